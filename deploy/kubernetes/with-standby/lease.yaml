apiVersion: v1
kind: ServiceAccount
metadata: { name: isthmus }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: isthmus }
rules:
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create] }
  - { apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [isthmus], verbs: [get, update] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: isthmus }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: isthmus }
subjects: [{ kind: ServiceAccount, name: isthmus }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: isthmus }
spec:
  maxUnavailable: 1
  # Otherwise, bridges that are unready because their clusters are down would block the drain of a node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector: { matchLabels: { app.kubernetes.io/name: isthmus } }
