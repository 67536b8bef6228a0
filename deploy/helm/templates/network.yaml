apiVersion: v1
kind: Service
metadata: { name: {{ .Release.Name }}-admin }
spec:
  clusterIP: None
  # Keep collecting metrics while the bridge is not ready.
  publishNotReadyAddresses: true
  selector: {{- include "isthmus.selector" . | nindent 4 }}
  ports: [{ name: admin, port: 4390 }]
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: {{ .Release.Name | quote }} }
spec:
  podSelector:
    matchLabels: {{- include "isthmus.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: {{ .Values.networkPolicy.monitoringNamespace | quote }} }
      ports: [{ port: admin }]
    {{- with .Values.networkPolicy.ingress }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
