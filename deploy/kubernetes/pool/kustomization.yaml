namespace: bridge
resources: [../base, budget.yaml]
images: [{ name: isthmus, newName: isthmus, newTag: 0.4.0 }]
configMapGenerator: [{ name: isthmus, files: [isthmus.yaml] }]
generatorOptions: { disableNameSuffixHash: true }
patches:
  - path: three-pods.yaml
