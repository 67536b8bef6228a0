{{- $values := include "isthmus.values" . | fromJson }}
{{- if $values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ quote $values.name }}
  labels: {{- merge ($values.podMonitor.labels | default dict) (include "isthmus.labels" . | fromYaml) | include "isthmus.strings" | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "isthmus.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: admin
      {{- with $values.podMonitor.interval }}
      interval: {{ quote . }}
      {{- end }}
{{- end }}
