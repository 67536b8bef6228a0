{{/* The text that the bridge reads. A file is passed on unchanged, so that only the bridge's own parser decides what it means. */}}
{{- define "isthmus.config" -}}
{{- $given := .Values.config | default "" | required "Set config to the bridge's configuration, for example with --set-file config=isthmus.yaml." }}
{{- if kindIs "string" $given }}{{ $given }}{{ else }}{{ toYaml $given }}{{ "\n" }}{{ end }}
{{- end }}

{{/*
One value of the configuration as Helm's parser reads it, for the checks and defaults below. The argument is a list of
the root context and the keys. The result is empty if the value is missing, or if Helm cannot parse the file.
`${NAME:-default}` is resolved where the values say what the variable will be, and is otherwise left as it is.
*/}}
{{- define "isthmus.setting" -}}
{{- $root := first . }}
{{- $value := include "isthmus.config" $root | fromYaml }}
{{- range rest . }}{{ if kindIs "map" $value }}{{ $value = get $value . }}{{ else }}{{ $value = "" }}{{ end }}{{ end }}
{{- $value = ternary "" $value (kindIs "invalid" $value) | include "isthmus.text" }}
{{- $variable := `^\$\{(\w+)(?::-([^${}]*))?\}$` }}
{{- if regexMatch $variable $value }}
{{- $found := ternary (regexReplaceAll $variable $value "${2}") "" (empty $root.Values.envFrom) }}
{{- range $root.Values.env }}
{{- if eq .name (regexReplaceAll $variable $value "${1}") }}{{ $found = .value | default "" | include "isthmus.text" }}{{ end }}
{{- end }}
{{- if not (contains "$(" $found) }}{{ $value = $found | default $value }}{{ end }}
{{- end }}
{{- $value }}
{{- end }}

{{/* If the drain time is unknown, allow the longest. The bridge exits as soon as it has drained. */}}
{{- define "isthmus.gracePeriod" -}}
{{- $drain := include "isthmus.setting" (list . "shutdown" "drain_seconds") }}
{{- if not (include "isthmus.config" . | regexMatch `(?m)^[^#]*drain_seconds`) }}{{ $drain = "10" }}{{ end }}
{{- if not (kindIs "invalid" .Values.terminationGracePeriodSeconds) }}{{ int .Values.terminationGracePeriodSeconds }}
{{- else if regexMatch `^[0-9.]+$` $drain }}{{ add 20 (ceil $drain) }}
{{- else }}3620
{{- end }}
{{- end }}

{{- define "isthmus.trunkPort" -}}
{{- $port := include "isthmus.setting" (list . "trunk" "listen" "port") }}
{{- $isKnown := regexMatch `^[1-9][0-9]*$` $port }}
{{- $given := int .Values.trunk.port }}
{{- if and $isKnown $given (ne $given (int $port)) }}
{{- fail (printf "trunk.port is %d, but trunk.listen.port in config is %s. Remove trunk.port." $given $port) }}
{{- else if not (or $isKnown $given) }}
{{- fail "trunk.enabled needs trunk.listen.port in config. If that port comes from a variable, also set the value trunk.port." }}
{{- end }}
{{- $given | default $port }}
{{- end }}

{{/* The sites whose address is the same in every pod, as a JSON list. */}}
{{- define "isthmus.sharedTrunks" -}}
{{- $trunk := (include "isthmus.config" . | fromYaml).trunk }}
{{- $shared := list }}
{{- if kindIs "map" $trunk }}
{{- range $name, $_ := ternary $trunk.sites dict (kindIs "map" $trunk.sites) }}
{{- $address := include "isthmus.setting" (list $ "trunk" "sites" $name "connect") }}
{{- if regexMatch `(nats|tls)://` $address }}{{ $address = print $address (include "isthmus.setting" (list $ "trunk" "nats" "prefix")) }}{{ end }}
{{- $isOurs := eq $name (include "isthmus.setting" (list $ "trunk" "site")) }}
{{- if and $address (not $isOurs) (not (contains "${" $address)) }}{{ $shared = append $shared $name }}{{ end }}
{{- end }}
{{- end }}
{{- toJson $shared }}
{{- end }}

{{/* Refuses values and configurations that cannot work together in a pod. */}}
{{- define "isthmus.check" -}}
{{- $values := include "isthmus.values" . | fromJson }}
{{- $config := include "isthmus.config" . | fromYaml }}
{{- $clusters := ternary $config.clusters dict (kindIs "map" $config.clusters) }}

{{- /* Kubernetes stores only UTF-8, and JSON replaces every other byte. */}}
{{- $text := include "isthmus.config" . }}
{{- if ne $text (list $text | toJson | fromJsonArray | first) }}
{{- fail "config is not UTF-8, so the bridge would get a different text. Save the file as UTF-8." }}
{{- end }}

{{- if regexMatch `^[^\s{]+$` $text }}
{{- fail "config looks like the name of a file. Pass the file with --set-file instead of --set." }}
{{- end }}

{{- $lease := ternary $config.high_availability dict (kindIs "map" $config.high_availability) }}
{{- if and (eq (toString $lease.lease) "kubernetes") (not (or $values.serviceAccount.automount $lease.url $lease.token $lease.token_file)) }}
{{- fail "high_availability uses a kubernetes lease, which needs a token. Remove it from config, or set serviceAccount.name to an account that may use leases." }}
{{- end }}

{{- if $values.isPool }}
{{- if $values.persistence.enabled }}
{{- fail "A pool cannot have persistence, because its pods would share one state file. Use a separate release with one replica for state_file or people." }}
{{- end }}
{{- if $values.trunk.enabled }}
{{- fail "A pool cannot have trunk.enabled, because each of its bridges needs an address of its own. Use one replica at each site." }}
{{- end }}
{{- if not (or (hasKey $config "pool") (hasKey $config "Error")) }}
{{- fail "With more than one replica, config needs \"pool: {}\"." }}
{{- end }}
{{- range $id, $cluster := $clusters }}
{{- if kindIs "map" $cluster }}
{{- if and $cluster.node (not (contains "${" (toString $cluster.node))) }}
{{- $advice := printf "Remove clusters.%s.node, or put ${HOSTNAME} into it." $id }}
{{- if $cluster.clients }}
{{- $advice = printf "Clients dial that name, so end clusters.%s.node in @${BRIDGE_HOST}, and set that variable from status.podIP in the value env." $id }}
{{- end }}
{{- fail (printf "All replicas would be named %v. %s" $cluster.node $advice) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- $writable := list "/dev" }}
{{- if $values.persistence.enabled }}{{ $writable = append $writable "/var/lib/isthmus" }}{{ end }}
{{- range $values.volumeMounts }}{{ if not .readOnly }}{{ $writable = append $writable (clean .mountPath) }}{{ end }}{{ end }}
{{- range $key := list "state_file" "people.record" }}
{{- $path := include "isthmus.setting" (prepend (splitList "." $key) $) }}
{{- $absolute := ternary $path (print "/etc/isthmus/" $path) (isAbs $path) | clean }}
{{- $isFine := or (not $path) (contains "${" $path) (not (get ($values.securityContext | default dict) "readOnlyRootFilesystem")) }}
{{- range $writable }}{{ if hasPrefix (print . "/") (print $absolute "/") }}{{ $isFine = true }}{{ end }}{{ end }}
{{- if not $isFine }}
{{- $advice := ternary "A pool has no persistence, so remove it from config." "Put it in /var/lib/isthmus, and set persistence.enabled=true." $values.isPool }}
{{- fail (printf "%s is %s, where the bridge cannot write. %s" $key $path $advice) }}
{{- end }}
{{- end }}

{{- range $id, $cluster := ternary dict $clusters $values.serviceAccount.automount }}
{{- $discovery := dict }}
{{- if kindIs "map" $cluster }}{{ if kindIs "map" $cluster.discovery }}{{ $discovery = $cluster.discovery }}{{ end }}{{ end }}
{{- $topologies := ternary $discovery.topologies dict (kindIs "map" $discovery.topologies) }}
{{- range append (values $topologies) $discovery }}
{{- if kindIs "map" . }}
{{- $hasOwnAccess := regexMatch `"\w*(master|service_account_path|token_file|cert_file)":` (toJson .config) }}
{{- if and (regexMatch `(^k|Strategy\.K)ubernetes$` (toString .strategy)) (not $hasOwnAccess) }}
{{- fail (printf "clusters.%s uses the kubernetes strategy, which needs a token. Set discoveryNamespaces to the namespaces of your nodes, or serviceAccount.name to an account that may watch them." $id) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
