# The base of all overlays. A StatefulSet never runs two pods with one name, which matters because two bridges cannot share node names.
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
      # must be longer than shutdown.drain_seconds
      terminationGracePeriodSeconds: 30
      securityContext: { runAsNonRoot: true, runAsUser: 65532, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: isthmus
          image: isthmus
          ports: [{ name: admin, containerPort: 4390 }]
          # not /readyz, because a restart does not bring an unreachable cluster back
          livenessProbe: { httpGet: { path: /livez, port: admin }, periodSeconds: 10, timeoutSeconds: 5 }
          readinessProbe: { httpGet: { path: /readyz, port: admin }, periodSeconds: 5 }
          resources: { requests: { cpu: 250m, memory: 256Mi }, limits: { memory: 512Mi } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts: [{ name: files, mountPath: /etc/isthmus, readOnly: true }]
      volumes:
        # This folder holds the configuration, and one file for each key of the Secret.
        - name: files
          projected:
            sources:
              - configMap: { name: isthmus }
              - secret: { name: isthmus }
---
# The Service for monitoring. Do not call it `isthmus`. The host in the bridge's node name would then resolve,
# and nodes would hang while they dial it, because the network policy blocks them.
apiVersion: v1
kind: Service
metadata: { name: isthmus-admin }
spec:
  clusterIP: None
  # Keep collecting metrics while the bridge is not ready.
  publishNotReadyAddresses: true
  ports: [{ name: admin, port: 4390 }]
---
# Allows incoming connections only from the namespace `monitoring`.
# The bridge may reach DNS and the pods in namespaces with the label `isthmus: linked`.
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
