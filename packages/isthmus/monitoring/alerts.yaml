# Alert rules for Prometheus: add this file to rule_files in prometheus.yml.
groups:
  - name: isthmus
    rules:
      # a target that cannot be scraped has no other series than `up`
      - alert: IsthmusDown
        expr: |
          up{job=~".*isthmus.*"} == 0
            or up == 0 and on (job, instance) last_over_time(isthmus_build_info[1d])
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: The bridge has ended, or Prometheus cannot reach its admin server.
      - alert: IsthmusMissing
        expr: absent(isthmus_build_info)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: No bridge is running
          description: Prometheus gets no metrics from any bridge. Nothing crosses.
      - alert: IsthmusNotReady
        expr: isthmus_ready == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: No cluster can be reached. /readyz says why.
      - alert: IsthmusClusterAway
        expr: sum by (instance, cluster) (isthmus_cluster_connections) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is connected to no node of {{ $labels.cluster }}"
          description: Other clusters cannot reach it. /readyz and the log say why.
      - alert: IsthmusNoActiveBridge
        expr: sum by (job) (isthmus_state{state="running"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No bridge of {{ $labels.job }} is active"
          description: Nothing crosses. Check the service of the lease, and the log for "lease".
      - alert: IsthmusNameMissing
        expr: sum by (instance, from, to, name) (isthmus_name_nodes) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.from }} cannot reach {{ $labels.name }} of {{ $labels.to }}"
          description: No connected node of the route has a process of this name. isthmus status shows which nodes are missing.
      - alert: IsthmusReloadRefused
        expr: isthmus_config_last_reload_successful == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has refused its configuration"
          description: The configuration before it is in force, and the next start will fail. isthmus status says why.
      - alert: IsthmusCertificateExpires
        # some are valid only for a day
        expr: |
          isthmus_certificate_remaining_seconds < 21 * 86400
            and isthmus_certificate_remaining_seconds < isthmus_certificate_lifetime_seconds / 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The certificate {{ $labels.key }} expires in {{ $value | humanizeDuration }}"
          description: After that no TLS connection can be made with it. Replace its file, and reload the bridge.
      - alert: IsthmusStateNotSaved
        expr: isthmus_state_saved == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot save its state file"
          description: After a restart, pids that clusters have of each other would be dead. isthmus status says why.
      - alert: IsthmusLogLost
        expr: increase(isthmus_log_lines_lost_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} loses lines of its log"
          description: The disk of the log is full, or its reader has stopped.
      - alert: IsthmusCallsFail
        expr: |
          sum by (instance, from, to, name) (rate(isthmus_call_failures_total[5m]))
            > 0.05 * sum by (instance, from, to, name) (
              rate(isthmus_call_failures_total[5m]) + rate(isthmus_call_duration_seconds_count[5m])
            )
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanize }} calls a second of {{ $labels.from }} to {{ $labels.name }} fail"
          description: The process or its node is gone, or it answers too late.
      - alert: IsthmusCallsSlow
        expr: |
          histogram_quantile(0.95,
            sum by (instance, from, to, name, le) (rate(isthmus_call_duration_seconds_bucket[5m]))
          ) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.name }} of {{ $labels.to }} takes {{ $value | humanizeDuration }} to answer"
          description: One of 20 calls takes longer than this.
      - alert: IsthmusNodeSlow
        expr: isthmus_cluster_slow_nodes > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} nodes of {{ $labels.cluster }} read too slowly"
          description: More than 1 MiB waits for each. Beyond 64 MiB they are disconnected. isthmus top names them.
      - alert: IsthmusSignalsDenied
        expr: sum by (instance, cluster, name, reason) (rate(isthmus_denied_total[5m])) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanize }} signals a second of {{ $labels.cluster }} are denied"
          description: "{{ $labels.name }}: {{ $labels.reason }}. A program has changed, or someone attacks. The console has the details."
      - alert: IsthmusLimitNear
        expr: isthmus_limit_usage > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.cluster }} uses {{ $value | humanizePercentage }} of its limit {{ $labels.limit }}"
          description: Beyond the limit, signals are denied.
      - alert: IsthmusDiscoveryFails
        expr: isthmus_discovery_failed == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Discovery {{ $labels.topology }} of {{ $labels.cluster }} does not answer"
          description: The bridge uses its last answer.
      - alert: IsthmusTrunkSessionLost
        expr: increase(isthmus_trunk_losses_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "A session with the site {{ $labels.site }} was lost"
          description: Callers got noconnection.
      - alert: IsthmusTrunkUnstable
        expr: increase(isthmus_trunk_resumptions_total[10m]) > 5
        labels: { severity: warning }
        annotations:
          summary: "The network to the site {{ $labels.site }} is unstable"
          description: The session was resumed more than 5 times in 10 minutes.
      - alert: IsthmusLeaseUnstable
        expr: increase(isthmus_lease_losses_total[1h]) > 1
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} loses its lease again and again"
          description: The service of the lease is slow or unreachable.
      - alert: IsthmusBusy
        expr: nodejs_eventloop_lag_p99_seconds > 0.2 and on (job, instance) isthmus_build_info
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} needs more CPU"
          description: Messages wait for {{ $value | humanizeDuration }} before they are forwarded.
