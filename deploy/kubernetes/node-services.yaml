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
