namespace: bridge
resources: [../base]
images: [{ name: isthmus, newName: isthmus, newTag: 0.14.0 }]
configMapGenerator: [{ name: isthmus, files: [isthmus.yaml] }]
generatorOptions: { disableNameSuffixHash: true }
