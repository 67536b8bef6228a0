# ../node-services.yaml lets this account watch the nodes' Services.
apiVersion: v1
kind: ServiceAccount
metadata: { name: isthmus }
