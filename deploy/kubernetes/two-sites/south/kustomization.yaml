namespace: bridge
resources: [../../with-standby, trunk.yaml]
images: [{ name: isthmus, newName: isthmus, newTag: 0.14.0 }]
configMapGenerator: [{ name: isthmus, behavior: replace, files: [isthmus.yaml] }]
generatorOptions: { disableNameSuffixHash: true }
patches:
  - target: { kind: NetworkPolicy }
    patch: |
      - { op: add, path: /spec/ingress/-, value: { ports: [{ port: 8443 }] } }
  - target: { kind: StatefulSet }
    patch: |
      - { op: add, path: /spec/template/spec/volumes/0/projected/sources/-, value: { secret: { name: isthmus-tls } } }
