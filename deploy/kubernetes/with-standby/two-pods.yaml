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
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app.kubernetes.io/name: isthmus } }
