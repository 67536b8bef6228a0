{{- $values := include "isthmus.values" . | fromJson }}
{{- $account := $values.serviceAccount }}
{{- if $account.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ quote $account.name }}
  labels: {{- include "isthmus.labels" . | nindent 4 }}
  {{- with $account.annotations }}
  annotations: {{- include "isthmus.strings" . | nindent 4 }}
  {{- end }}
{{- end }}
{{- range $values.discoveryNamespaces }}
{{- $name := printf "%s-%s-discovery" $.Release.Namespace $values.name }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ quote . }}
  labels: {{- include "isthmus.labels" $ | nindent 4 }}
rules: [{ apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ quote . }}
  labels: {{- include "isthmus.labels" $ | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $account.name | default "default" | quote }}, namespace: {{ quote $.Release.Namespace }} }
{{- end }}
