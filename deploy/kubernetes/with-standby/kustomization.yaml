namespace: bridge
resources: [../base, lease.yaml]
images: [{ name: isthmus, newName: isthmus, newTag: 0.14.0 }]
configMapGenerator: [{ name: isthmus, files: [isthmus.yaml] }]
generatorOptions: { disableNameSuffixHash: true }
patches:
  - path: two-pods.yaml
  # Let the bridge reach the API server, which stores the lease and listens on one of these ports.
  - target: { kind: NetworkPolicy }
    patch: |
      - { op: add, path: /spec/egress/-, value: { ports: [{ port: 443 }, { port: 6443 }] } }
