resources: [bridge.yaml]
labels: [{ pairs: { app.kubernetes.io/name: isthmus }, includeSelectors: true }]
# Keep the ConfigMap's name when it changes, so that the bridge reloads it without a restart.
generatorOptions: { disableNameSuffixHash: true }
