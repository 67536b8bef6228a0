# An update replaces one pod at a time, and continues once callers can use the new bridge.
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: isthmus }
spec:
  replicas: 3
  updateStrategy: { type: RollingUpdate }
  # gives discovery time to find every node
  minReadySeconds: 10
  template:
    spec:
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app.kubernetes.io/name: isthmus } }
