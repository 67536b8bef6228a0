{{- define "isthmus.selector" -}}
app.kubernetes.io/name: isthmus
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The user's configuration, with what the probes and the kind of workload need. */}}
{{- define "isthmus.config" -}}
{{- $given := required "Set config to the bridge's configuration, for example with --set-file config=isthmus.yaml." .Values.config }}
{{- $config := deepCopy $given }}
{{- if kindIs "string" $given }}{{ $config = fromYaml $given }}{{ end }}
{{- if hasKey $config "Error" }}{{ fail (printf "config is not valid YAML: %s" $config.Error) }}{{ end }}
{{- $isPool := gt (int .Values.replicas) 1 }}
{{- if and $isPool (not (hasKey $config "pool")) }}
{{- fail "With more than one replica, config needs \"pool: {}\", and ${HOSTNAME} in the bridge's node names." }}
{{- end }}
{{- range $id, $cluster := $config.clusters }}
{{- if and $isPool $cluster.node (not (contains "${" $cluster.node)) }}
{{- fail (printf "All replicas would be named %s. Put ${HOSTNAME} into clusters.%s.node." $cluster.node $id) }}
{{- end }}
{{- end }}
{{- $admin := $config.admin | default dict }}
{{- $_ := set $admin "listen" (dict "host" "0.0.0.0" "port" 4390) }}
{{- $service := printf "%s-admin.%s.svc" .Release.Name .Release.Namespace }}
{{- $_ = set $admin "hosts" (concat ($admin.hosts | default list) (list $service (print $service ".cluster.local")) | uniq) }}
{{- if .Values.networkPolicy.enabled }}{{ $admin = merge $admin (dict "accept_warnings" "open_admin_port") }}{{ end }}
{{- $_ = set $config "admin" $admin }}
{{- $_ = set $config "watch_config" true }}
{{- toYaml $config }}
{{- end }}
