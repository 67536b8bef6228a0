{{- $isPool := gt (int .Values.replicas) 1 }}
{{- $config := include "isthmus.config" . }}
{{- if not $isPool }}
# A single bridge reloads this file, because a restart would fail calls.
apiVersion: v1
kind: ConfigMap
metadata: { name: {{ .Release.Name | quote }} }
data:
  isthmus.yaml: |
    {{- $config | nindent 4 }}
---
{{- end }}
apiVersion: apps/v1
kind: {{ ternary "Deployment" "StatefulSet" $isPool }}
metadata: { name: {{ .Release.Name | quote }} }
spec:
  replicas: {{ int .Values.replicas }}
  selector:
    matchLabels: {{- include "isthmus.selector" . | nindent 6 }}
  {{- if $isPool }}
  # An old bridge stops only after a new one has become ready, so a bad rollout stops at its first pod.
  strategy: { rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } }
  # gives discovery time to find every node
  minReadySeconds: 10
  {{- else }}
  # A StatefulSet never runs two pods with one name, which matters because two bridges cannot share node names.
  serviceName: {{ .Release.Name }}-admin
  podManagementPolicy: Parallel
  {{- end }}
  template:
    metadata:
      labels: {{- include "isthmus.selector" . | nindent 8 }}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "4390"
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
        {{- if $isPool }}
        # Each pod carries its own configuration. Helm would delete a ConfigMap that the old pods and a rollback still need.
        isthmus/config: |
          {{- $config | nindent 10 }}
        {{- end }}
    spec:
      {{- if .Values.discoveryNamespaces }}
      serviceAccountName: {{ .Release.Name | quote }}
      {{- else }}
      automountServiceAccountToken: false
      {{- end }}
      terminationGracePeriodSeconds: {{ add 20 (dig "shutdown" "drain_seconds" 10 (fromYaml $config)) }}
      securityContext: { runAsNonRoot: true, runAsUser: 65532, seccompProfile: { type: RuntimeDefault } }
      imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "isthmus.selector" . | nindent 14 }}
      containers:
        - name: isthmus
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          env: {{ toJson .Values.env }}
          ports: [{ name: admin, containerPort: 4390 }]
          # not /readyz, because a restart does not bring an unreachable cluster back
          livenessProbe: { httpGet: { path: /livez, port: admin }, periodSeconds: 10, timeoutSeconds: 5 }
          readinessProbe: { httpGet: { path: /readyz, port: admin }, periodSeconds: 5 }
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts: [{ name: files, mountPath: /etc/isthmus, readOnly: true }]
      volumes:
        - name: files
          projected:
            sources:
              {{- if $isPool }}
              - downwardAPI:
                  items: [{ path: isthmus.yaml, fieldRef: { fieldPath: "metadata.annotations['isthmus/config']" } }]
              {{- else }}
              - configMap: { name: {{ .Release.Name | quote }} }
              {{- end }}
              - secret: { name: {{ .Values.secretName | quote }} }
{{- if $isPool }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: {{ .Release.Name | quote }} }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "isthmus.selector" . | nindent 6 }}
{{- end }}
