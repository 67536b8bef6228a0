apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: isthmus }
spec:
  maxUnavailable: 1
  # Otherwise, bridges that are unready because their clusters are down would block the drain of a node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector: { matchLabels: { app.kubernetes.io/name: isthmus } }
