# A release with `isthmus form` beside each node: copy the init container, its volume and the first two objects into your own manifest.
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
# gives the address of each pod, also before it is ready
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
        # `Always` makes it a sidecar: it starts before the release, and stops after it. It has no probe: one that fails would take the release out
        # of its Services, although its cluster stays as it is without the sidecar
        - name: isthmus
          restartPolicy: Always
          image: isthmus:0.3.0
          args: [form, /etc/isthmus/form.yaml]
          # not a file: the node, too, keeps its cookie until the pod is replaced
          env: &node
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: RELEASE_DISTRIBUTION, value: name }
            - { name: RELEASE_NODE, value: shop@$(POD_IP) }
            - { name: RELEASE_COOKIE, valueFrom: { secretKeyRef: { name: shop, key: cookie } } }
            # a release writes its configuration there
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
