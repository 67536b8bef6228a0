# The bridge's configuration, as in isthmus.yaml. You can also pass that file: --set-file config=isthmus.yaml
# The chart sets `admin.listen` and `watch_config`.
config: ~

# One bridge runs as a StatefulSet. More than one run as a Deployment, and need `pool` in the configuration.
replicas: 1

image:
  repository: isthmus
  # Default: the chart's appVersion.
  tag: ""
  pullSecrets: []

# An existing Secret. Each of its keys becomes a file next to the configuration, as in `cookie: { file: shop, check_permissions: false }`.
secretName: isthmus

# The namespaces in which the `kubernetes` discovery strategy may watch EndpointSlices.
discoveryNamespaces: []

networkPolicy:
  # Only this namespace may connect to the bridge's pods, and only to the admin port, which has no authentication.
  enabled: true
  monitoringNamespace: monitoring
  # Further ingress rules, for example for a trunk.
  ingress: []

resources:
  requests: { cpu: 100m, memory: 128Mi }
  limits: { memory: 512Mi }
env: []
podAnnotations: {}
nodeSelector: {}
tolerations: []
