# A standby counts as ready, so a rolling update can replace one pod at a time while the other pod is active.
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: isthmus }
spec:
  replicas: 2
  template:
    spec:
      serviceAccountName: isthmus
      automountServiceAccountToken: true
      # Kubernetes' default spreading is weaker than its preference for an empty machine.
      # A topologySpreadConstraint would turn off the default spreading over zones.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: { matchLabels: { app.kubernetes.io/name: isthmus } }
