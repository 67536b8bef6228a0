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
      # Kubernetes spreads pods over zones and hosts, but only if they have no topologySpreadConstraints.
