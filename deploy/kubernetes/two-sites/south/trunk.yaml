# Only the active pod listens, so each pod has its own address, and the other site tries both.
apiVersion: v1
kind: Service
metadata: { name: isthmus-0 }
spec:
  type: LoadBalancer
  selector: { statefulset.kubernetes.io/pod-name: isthmus-0 }
  ports: [{ name: trunk, port: 8443 }]
---
apiVersion: v1
kind: Service
metadata: { name: isthmus-1 }
spec:
  type: LoadBalancer
  selector: { statefulset.kubernetes.io/pod-name: isthmus-1 }
  ports: [{ name: trunk, port: 8443 }]
