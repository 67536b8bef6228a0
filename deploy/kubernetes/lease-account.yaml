# The service account of bridges with `high_availability.lease: kubernetes`.
# You can restrict `get` and `update` with `resourceNames`, but Kubernetes cannot restrict `create` that way.
apiVersion: v1
kind: ServiceAccount
metadata: { name: isthmus }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: isthmus-lease }
rules:
  - apiGroups: ["coordination.k8s.io"]
    resources: ["leases"]
    verbs: ["get", "create", "update"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: isthmus-lease }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: isthmus-lease }
subjects:
  - { kind: ServiceAccount, name: isthmus }
