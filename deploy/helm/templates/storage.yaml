{{- $values := include "isthmus.values" . | fromJson }}
{{- with $values.persistence }}
{{- if and .enabled (not .existingClaim) }}
# This is not one of the StatefulSet's volumeClaimTemplates, because an upgrade cannot add those.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ quote $values.name }}
  labels: {{- include "isthmus.labels" $ | nindent 4 }}
  # The record of people must outlive an uninstall or a rollback.
  annotations: {{- merge (.annotations | default dict) (dict "helm.sh/resource-policy" "keep") | include "isthmus.strings" | nindent 4 }}
spec:
  accessModes: {{ .accessModes | default (list "ReadWriteOnce") | toJson }}
  resources: { requests: { storage: {{ .size | default "1Gi" | quote }} } }
  {{- with .storageClass }}
  storageClassName: {{ ternary "" . (eq . "-") | quote }}
  {{- end }}
{{- end }}
{{- end }}
