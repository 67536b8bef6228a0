# Alert rules for Prometheus: add this file to rule_files in prometheus.yml.
groups:
  - name: isthmus
    rules:
      # When a scrape fails, `up` is the target's only series, so recognize a bridge by its job or by its earlier
      # metrics.
      - alert: IsthmusDown
        expr: |
          up{job=~".*isthmus.*"} == 0
            or up == 0 and on (job, instance) last_over_time(isthmus_build_info[1d])
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: The bridge has exited, or Prometheus cannot reach its admin server.
      - alert: IsthmusMissing
        expr: absent(isthmus_build_info)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: No bridge is running
          description: Prometheus gets no metrics from any bridge, so the clusters probably cannot reach each other.
      - alert: IsthmusNotReady
        expr: isthmus_ready == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: It reaches no cluster, or does worse than another bridge of its pool. /readyz says why.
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
          description: No traffic is forwarded. Check the lease service, and search the log for "lease".
      - alert: IsthmusNameMissing
        expr: sum by (instance, from, to, name) (isthmus_name_nodes) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.from }} cannot reach {{ $labels.name }} of {{ $labels.to }}"
          description: No connected node of the route has a process of this name. isthmus status shows which nodes are missing.
      - alert: IsthmusFunctionWithoutNode
        expr: |
          sum by (instance, from, to, name) (
            isthmus_route_nodes{kind="function", state=~"up|silent|starting|stopping"}
          ) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.from }} cannot call {{ $labels.name }} in {{ $labels.to }}"
          description: No connected node matches the route's nodes, or none has registered the name in the route's ready key. isthmus status says which.
      - alert: IsthmusNodeSilent
        expr: isthmus_node_silent == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.node }} of {{ $labels.cluster }} is connected but does not answer"
          description: The node is frozen, or the network to it is down. New calls go to other nodes if there are any.
      - alert: IsthmusNodeFailing
        expr: max by (job, from, to, name, node) (isthmus_node_failing) > 0
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: "Calls to {{ $labels.name }} fail on {{ $labels.node }}"
          description: The route's other nodes do far better. Read that node's log. The route option eject_failing avoids such a node.
      - alert: IsthmusNodeMissing
        expr: isthmus_discovery_nodes{connected="false"} > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot connect to {{ $value }} nodes of {{ $labels.cluster }}"
          description: The nodes are configured or discovered, but down or unreachable. isthmus status lists them with the reason.
      - alert: IsthmusRouteDegraded
        expr: |
          isthmus_route_nodes{state="up"} > 0
            and isthmus_route_nodes{state="up"} < floor(quantile_over_time(0.75, isthmus_route_nodes{state="up"}[1h]))
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.name }} of {{ $labels.to }} is served by fewer nodes than before"
          description: Calls still work. If you have scaled down on purpose, this alert ends within an hour.
      - alert: IsthmusReloadRefused
        expr: isthmus_config_last_reload_successful == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has refused its configuration"
          description: The previous configuration is still in use, and a restart would fail. isthmus status says why.
      - alert: IsthmusCertificateExpires
        # The second condition keeps the alert quiet for short-lived certificates, which may be valid for only a day.
        expr: |
          isthmus_certificate_remaining_seconds < 21 * 86400
            and isthmus_certificate_remaining_seconds < isthmus_certificate_lifetime_seconds / 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The certificate {{ $labels.key }} expires in {{ $value | humanizeDuration }}"
          description: TLS connections will fail once it has expired. Replace its file, and reload the bridge.
      - alert: IsthmusStateNotSaved
        expr: isthmus_state_saved == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot save its state file"
          description: After a restart, the proxy pids that the clusters hold would be invalid. isthmus status says why.
      - alert: IsthmusLogLost
        expr: increase(isthmus_log_lines_lost_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is losing log lines"
          description: The log's disk is full, or the program that reads the log has stopped.
      - alert: IsthmusCallsFail
        expr: |
          sum by (instance, from, to, name) (rate(isthmus_call_failures_total[5m]))
            > 0.05 * sum by (instance, from, to, name) (
              rate(isthmus_call_failures_total[5m]) + rate(isthmus_call_duration_seconds_count[5m])
            )
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanize }} calls a second from {{ $labels.from }} to {{ $labels.name }} fail"
          description: The process or its node is gone, the callers time out, or the function raises.
      - alert: IsthmusCallsSlow
        expr: |
          histogram_quantile(0.95,
            sum by (instance, from, to, name, le) (rate(isthmus_call_duration_seconds_bucket[5m]))
          ) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.name }} of {{ $labels.to }} takes {{ $value | humanizeDuration }} to answer"
          description: One call in 20 takes longer than this.
      - alert: IsthmusNodeSlow
        expr: isthmus_cluster_slow_nodes > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} nodes of {{ $labels.cluster }} read too slowly"
          description: Each has a send backlog of more than 1 MiB, and is disconnected at 64 MiB. isthmus top names them.
      - alert: IsthmusSignalsDenied
        expr: sum by (instance, cluster, name, reason) (rate(isthmus_denied_total[5m])) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanize }} signals a second from {{ $labels.cluster }} are denied"
          description: "{{ $labels.name }}: {{ $labels.reason }}. An application has changed, or this is an attack. The console has the details."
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
          description: The bridge keeps using the last list of nodes that it got.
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
          summary: "{{ $labels.instance }} keeps losing its lease"
          description: The lease service is slow or unreachable.
      - alert: IsthmusPoolShrunk
        # Compare with a quantile and not the maximum, because a rolling update briefly adds a bridge.
        expr: isthmus_pool_bridges < floor(quantile_over_time(0.75, isthmus_pool_bridges[1h]))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The pool {{ $labels.pool }} has shrunk to {{ $value }} bridges"
          description: The remaining bridges have taken over the calls. If you have scaled down on purpose, this alert ends within an hour.
      - alert: IsthmusPoolAlone
        expr: isthmus_pool_bridges < 2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is the only bridge of the pool {{ $labels.pool }}"
          description: Calls will fail when it stops or is upgraded. Start another bridge.
      - alert: IsthmusPoolBridgeLost
        expr: max by (job, pool, cluster, bridge) (isthmus_pool_lost_bridge) > 0
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.cluster }} has lost the bridge {{ $labels.bridge }}"
          description: The bridge has crashed, has frozen, or cannot reach this cluster. The other bridges have taken over its calls.
      - alert: IsthmusPoolEvictions
        expr: sum by (job, pool) (increase(isthmus_pool_evictions_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "The pool {{ $labels.pool }} has evicted a bridge"
          description: A bridge sent nothing for a second, and its calls in flight failed. The log names it. Check its CPU and its network.
      - alert: IsthmusPoolBridgeAvoided
        expr: isthmus_pool_withheld_routes > 0
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: "Callers in {{ $labels.cluster }} avoid {{ $labels.instance }}"
          description: This bridge reaches only a standby or silent nodes for some routes, while another bridge does better.
      - alert: IsthmusPoolDiffers
        expr: |
          count by (job, pool) (
            count by (job, pool, sha256) (isthmus_config_info * on (job, instance) group_left (pool) isthmus_pool_bridges)
          ) > 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The bridges of the pool {{ $labels.pool }} have different configurations"
          description: A rollout has probably stopped. Run isthmus status with a --url for each bridge.
      - alert: IsthmusBroadcastsLeftOut
        expr: max by (job, from, to, node) (isthmus_pool_left_out_node) > 0
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.node }} gets no broadcasts from {{ $labels.from }}"
          description: The bridge that forwards them cannot reach this node, and no other bridge of the pool reaches more nodes.
      - alert: IsthmusBusy
        expr: nodejs_eventloop_lag_p99_seconds > 0.2 and on (job, instance) isthmus_build_info
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} needs more CPU"
          description: Messages wait for {{ $value | humanizeDuration }} before they are forwarded.
