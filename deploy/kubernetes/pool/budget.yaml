apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: isthmus }
spec: { maxUnavailable: 1, selector: { matchLabels: { app.kubernetes.io/name: isthmus } } }
