# A release with `isthmus form` next to each node.
# To use it, copy the first two objects, the init container and its volume into your own manifest.
apiVersion: v1
kind: ConfigMap
metadata: { name: isthmus-form }
data:
  form.yaml: |
    node: { name: "${RELEASE_NODE}", cookie: "${RELEASE_COOKIE}" }
    topologies:
      pods: { strategy: kubernetes-dns, config: { service: shop-nodes, application_name: shop } }
    watch_config: true
---
# This headless Service lists the address of each pod, even before the pod is ready.
apiVersion: v1
kind: Service
metadata: { name: shop-nodes }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: shop }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: shop, labels: &shop { app.kubernetes.io/name: shop } }
spec:
  replicas: 3
  selector: { matchLabels: *shop }
  template:
    metadata: { labels: *shop }
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      securityContext: { runAsNonRoot: true, runAsUser: 65532, seccompProfile: { type: RuntimeDefault } }
      initContainers:
        # `restartPolicy: Always` makes this a sidecar, which starts before the release and stops after it.
        # It has no probes, because a failed probe would take the pod out of its Services, although the release still works.
        - name: isthmus
          restartPolicy: Always
          image: isthmus:0.14.0
          args: [form, /etc/isthmus/form.yaml]
          # The cookie comes from a variable, so that the sidecar and the node keep the same one until the pod is replaced.
          env: &node
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: RELEASE_DISTRIBUTION, value: name }
            - { name: RELEASE_NODE, value: shop@$(POD_IP) }
            - { name: RELEASE_COOKIE, valueFrom: { secretKeyRef: { name: shop, key: cookie } } }
            # A release needs a writable folder for its runtime configuration.
            - { name: RELEASE_TMP, value: /tmp }
          resources: { requests: { cpu: 10m, memory: 96Mi }, limits: { memory: 256Mi } }
          securityContext: &restricted
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts: [{ name: form, mountPath: /etc/isthmus, readOnly: true }]
      containers:
        - name: shop
          image: shop:1.0.0
          env: *node
          securityContext: *restricted
          volumeMounts: [{ name: tmp, mountPath: /tmp }]
      volumes:
        - { name: form, configMap: { name: isthmus-form } }
        - { name: tmp, emptyDir: {} }
