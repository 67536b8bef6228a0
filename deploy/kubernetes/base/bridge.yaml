# What every bridge has. A StatefulSet never runs two pods of one name: two bridges with the same node names would push each other out.
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: isthmus }
spec:
  replicas: 1
  serviceName: isthmus-admin
  podManagementPolicy: Parallel
  template:
    metadata:
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "4390" }
    spec:
      automountServiceAccountToken: false
      # more than shutdown.drain_seconds
      terminationGracePeriodSeconds: 30
      securityContext: { runAsNonRoot: true, runAsUser: 65532, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: isthmus
          image: isthmus
          ports: [{ name: admin, containerPort: 4390 }]
          # not readiness: a restart brings no cluster back
          livenessProbe: { httpGet: { path: /livez, port: admin }, periodSeconds: 10, timeoutSeconds: 5 }
          readinessProbe: { httpGet: { path: /readyz, port: admin }, periodSeconds: 5 }
          resources: { requests: { cpu: 100m, memory: 128Mi }, limits: { memory: 512Mi } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts: [{ name: files, mountPath: /etc/isthmus, readOnly: true }]
      volumes:
        # one folder: the configuration, and each secret as a file with the name of its key
        - name: files
          projected:
            sources:
              - configMap: { name: isthmus }
              - secret: { name: isthmus }
---
# For monitoring. Not called `isthmus`: the name of the bridge's node would resolve, and nodes would wait for a connection that is not allowed.
apiVersion: v1
kind: Service
metadata: { name: isthmus-admin }
spec:
  clusterIP: None
  # a bridge that is not ready has most to tell
  publishNotReadyAddresses: true
  ports: [{ name: admin, port: 4390 }]
---
# In: only monitoring. Out: name servers, and the pods of the namespaces with the label `isthmus: linked`.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: isthmus }
spec:
  podSelector: { matchLabels: { app.kubernetes.io/name: isthmus } }
  policyTypes: [Ingress, Egress]
  ingress:
    - from: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: monitoring } } }]
      ports: [{ port: admin }]
  egress:
    - ports: [{ port: 53, protocol: UDP }, { port: 53 }]
    - to: [{ namespaceSelector: { matchLabels: { isthmus: linked } } }]
