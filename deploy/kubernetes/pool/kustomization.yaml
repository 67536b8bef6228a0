namespace: bridge
resources: [../base, budget.yaml, account.yaml]
images: [{ name: isthmus, newName: isthmus, newTag: 0.14.0 }]
# The ConfigMap's name includes a hash of the file. A change is therefore rolled out pod by pod, and can be undone.
configMapGenerator: [{ name: isthmus, files: [isthmus.yaml] }]
patches:
  # The bridges of a pool have unique names, so they need no StatefulSet.
  - target: { kind: StatefulSet }
    options: { allowKindChange: true }
    patch: |
      - { op: replace, path: /kind, value: Deployment }
      - { op: remove, path: /spec/serviceName }
      - { op: remove, path: /spec/podManagementPolicy }
  - { target: { kind: Deployment }, path: three-pods.yaml }
  # Let the bridge reach the API server, which listens on one of these ports.
  - target: { kind: NetworkPolicy }
    patch: |
      - { op: add, path: /spec/egress/-, value: { ports: [{ port: 443 }, { port: 6443 }] } }
