# The bridge discovers your nodes through these headless Services. Change each selector to match the pods of your release.
apiVersion: v1
kind: Service
metadata: { name: shop-nodes, namespace: shop }
spec:
  clusterIP: None
  # lets the bridge connect while a node is still booting
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: shop }
---
apiVersion: v1
kind: Service
metadata: { name: billing-nodes, namespace: billing }
spec:
  clusterIP: None
  # lets the bridge connect while a node is still booting
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: billing }
---
# A pool watches these Services through the API. The other setups use DNS, and do not need the Roles.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: isthmus-discovery, namespace: shop }
rules: [{ apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: isthmus-discovery, namespace: shop }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: isthmus-discovery }
subjects: [{ kind: ServiceAccount, name: isthmus, namespace: bridge }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: isthmus-discovery, namespace: billing }
rules: [{ apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: isthmus-discovery, namespace: billing }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: isthmus-discovery }
subjects: [{ kind: ServiceAccount, name: isthmus, namespace: bridge }]
