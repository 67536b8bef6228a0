{{- $values := include "isthmus.values" . | fromJson }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $values.name }}-admin
  labels: {{- include "isthmus.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # Keep collecting metrics while the bridge is not ready.
  publishNotReadyAddresses: true
  selector: {{- include "isthmus.selector" . | nindent 4 }}
  ports: [{ name: admin, port: 4390 }]
{{- if $values.trunk.enabled }}
---
# The trunk has its own Service, so that a load balancer never exposes the admin port.
apiVersion: v1
kind: Service
metadata:
  name: {{ $values.name }}-trunk
  labels: {{- include "isthmus.labels" . | nindent 4 }}
  {{- with $values.trunk.annotations }}
  annotations: {{- include "isthmus.strings" . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $values.trunk.type | default "ClusterIP" }}
  {{- with $values.trunk.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  # A bridge may become ready only after the other site has connected.
  publishNotReadyAddresses: true
  selector: {{- include "isthmus.selector" . | nindent 4 }}
  ports: [{ name: trunk, port: {{ include "isthmus.trunkPort" . }}, targetPort: trunk }]
{{- end }}
{{- if $values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ quote $values.name }}
  labels: {{- include "isthmus.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "isthmus.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: {{ $values.networkPolicy.monitoringNamespace | default "" | include "isthmus.text" | quote }} }
      ports: [{ port: admin }]
    {{- if $values.trunk.enabled }}
    - ports: [{ port: trunk }]
    {{- end }}
    {{- with $values.networkPolicy.ingress }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
