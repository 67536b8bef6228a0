namespace: bridge
resources: [../../with-standby]
images: [{ name: isthmus, newName: isthmus, newTag: 0.14.0 }]
configMapGenerator: [{ name: isthmus, behavior: replace, files: [isthmus.yaml] }]
generatorOptions: { disableNameSuffixHash: true }
patches:
  - target: { kind: NetworkPolicy }
    patch: |
      - { op: add, path: /spec/egress/-, value: { ports: [{ port: 8443 }] } }
