# Alert rules for Prometheus. Each has a line that says what to do. The links lead to pages in docs.
# The rules are for the job `conclave`. The label `cluster` tells several clusters apart: see prometheus.yaml.
groups:
  - name: conclave
    rules:
      - alert: ConclaveNoLeader
        expr: >-
          count by (cluster) (up{job="conclave"}) unless count by (cluster) (conclave_raft_has_leader{job="conclave"} == 1)
          or absent(up{job="conclave"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: No node responds that knows a leader. If clients see the same, all writes fail.
          runbook: Run `conclave cluster status`. It says which nodes are down, and what to do (troubleshooting.md#who-is-down).
      - alert: ConclaveNodeDown
        expr: up{job="conclave"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Prometheus gets no metrics from {{ $labels.instance }}, so no other alert can fire for it.
          runbook: Run `conclave cluster status`. If the node is healthy, Prometheus's page of targets says what is wrong.
      - alert: ConclaveNodeRestarts
        # An upgrade restarts each node once, and its rollback once more.
        expr: changes(process_start_time_seconds{job="conclave"}[1h]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has restarted {{ $value }} times within an hour."
          runbook: Read its log before each start. If that names no cause, look for the OOM killer in the kernel's log.
      - alert: ConclaveSettingsDiffer
        expr: max by (cluster, member) (conclave_member_settings_differ{job="conclave"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The settings of {{ $labels.member }} differ from those of the other nodes.
          runbook: Run `conclave cluster status`. It names the settings (operations.md#settings).
      - alert: ConclaveNoFailureTolerated
        expr: >-
          max by (cluster) (conclave_failure_tolerance{job="conclave"}) == 0
          and max by (cluster) (conclave_members{job="conclave",voter="true"}) > 2
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: If one more voter fails, all writes fail.
          runbook: Run `conclave cluster status`, and repair the member or link that it names. Restart no other node before.
      - alert: ConclaveMemberUnhealthy
        expr: min by (cluster, member) (conclave_member_healthy{job="conclave"}) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The leader does not hear from {{ $labels.member }}.
          runbook: Read the log of that node. If its machine is lost, replace it (operations.md#add-remove-and-replace-nodes).
      - alert: ConclaveMemberLags
        expr: max by (cluster, member) (conclave_member_lag_entries{job="conclave"}) > 10000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} lacks {{ $value }} log entries."
          runbook: Look at its disk (conclave_disk_write_seconds), its processor and its network.
      - alert: ConclaveNotReady
        expr: conclave_ready{job="conclave"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs, but does not serve clients."
          runbook: "`conclave health --server {{ $labels.instance }} --operator-key FILE` gives the reasons."
      - alert: ConclaveDiskFull
        expr: conclave_disk_free_bytes{job="conclave"} < 2 * conclave_snapshots_bytes + 1e9
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left for its data. It stops when the disk is full."
          runbook: Delete what does not belong to the data directory, or enlarge the disk (operations.md#settings).
      - alert: ConclaveSlowDisk
        expr: histogram_quantile(0.99, sum by (cluster, instance, le) (rate(conclave_disk_write_duration_seconds_bucket{job="conclave",kind="append"}[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One of a hundred writes to the disk of {{ $labels.instance }} takes longer than {{ $value | humanizeDuration }}.
          runbook: Every write of a client waits for such writes. Look for other programs on this disk, or replace it.
      - alert: ConclaveSlowMachine
        expr: conclave_timer_delay_seconds{job="conclave"} > 0.03
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} gets too little processor time: its timers are {{ $value | humanizeDuration }} late."
          runbook: Look at the limit of its container, and at what else runs there (sizing.md#when-to-add-what).
      - alert: ConclaveSlowWrites
        # Without locks: an acquire takes as long as it waits.
        expr: >-
          histogram_quantile(0.99, sum by (cluster, le) (
          rate(conclave_socket_request_seconds_bucket{job="conclave",
          do=~"put|delete|update|append|remove|add|patch|merge|replace|txn|writes"}[5m])
          or rate(conclave_http_request_seconds_bucket{job="conclave",
          method=~"PUT|PATCH|POST|DELETE",route=~"/v1/rooms/:room/(stores/.*|txn)"}[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One of a hundred writes takes longer than {{ $value | humanizeDuration }}.
          runbook: Look at the nodes' processors, disks and network. `conclave top` says who causes the load.
      - alert: ConclaveUnavailable
        # The delay is longer than the window, so one change of the leader does not fire it.
        expr: sum by (cluster) (rate(conclave_errors_total{job="conclave",code="unavailable"}[3m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Clients keep getting the error `unavailable`, {{ $value | printf "%.2f" }} times a second.
          runbook: Run `conclave cluster status`. Send no clients to nodes that are not ready (troubleshooting.md#who-is-down).
      # Capacity alerts fire at 80 %, because a policy's reserve refuses guests before a limit is reached.
      - alert: ConclaveNearLimit
        expr: max by (cluster) (conclave_state_bytes{job="conclave"} / conclave_state_bytes_limit{job="conclave"}) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The rooms use {{ $value | humanizePercentage }} of the limit of bytes. Writes may be refused.
          runbook: End rooms that nobody needs, give the nodes more memory, or raise the limit (sizing.md#memory).
      - alert: ConclaveRoomsNearLimit
        expr: max by (cluster) (conclave_rooms{job="conclave"} / conclave_rooms_limit{job="conclave"}) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The cluster is at {{ $value | humanizePercentage }} of its limit of rooms. More may be refused.
          runbook: Give the nodes more memory, or raise the limit (sizing.md#memory).
      - alert: ConclavePeersNearLimit
        expr: max by (cluster) (conclave_peers{job="conclave"} / conclave_peers_limit{job="conclave"}) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The cluster is at {{ $value | humanizePercentage }} of its limit of peers. More may be refused.
          runbook: Give the nodes more memory, or raise the limit (sizing.md#memory).
      - alert: ConclaveCallerNearShare
        expr: max by (cluster, limit) (conclave_caller_share_ratio{job="conclave"}) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One caller has {{ $value | humanizePercentage }} of its share of the {{ $labels.limit }}.
          runbook: Look for it with `conclave top` or `conclave cluster status`. If it is yours, raise the limit (sizing.md#memory).
      - alert: ConclaveLastingRoomsNearShare
        expr: >-
          max by (cluster) (conclave_lasting_rooms{job="conclave"} / (conclave_rooms_limit / 2)) > 0.8
          or max by (cluster) (conclave_lasting_bytes{job="conclave"} / (conclave_state_bytes_limit / 2)) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Persistent rooms use {{ $value | humanizePercentage }} of their limit of rooms or bytes.
          runbook: Run `conclave cluster limits`. End rooms that nobody needs, or raise the limit (sizing.md#memory).
      - alert: ConclaveConnectionsAtLimit
        expr: sum by (cluster, instance) (rate(conclave_connections_refused_total{job="conclave",limit="node"}[3m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has reached its limit of connections, and keeps refusing new ones."
          runbook: Add a node, or raise the limit (limits.md#connection-limits).
      - alert: ConclaveOverloaded
        # The delay is longer than the window, so the reconnects after one restart do not fire it.
        expr: sum by (cluster, instance) (rate(conclave_connections_dropped_total{job="conclave"}[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is overloaded with connections, and keeps dropping them for lack of CPU time."
          runbook: Give the nodes more CPU time, or add a replica (sizing.md#overload).
      - alert: ConclaveTooManyWrites
        expr: sum by (cluster, instance) (rate(conclave_rate_limited_total{job="conclave",kind="overload"}[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is overloaded with writes, and keeps telling clients to wait."
          runbook: Find the busiest rooms with `conclave top`, or give the nodes more CPU time (sizing.md#overload).
      - alert: ConclaveWebhookWaits
        expr: max by (cluster, webhook) (conclave_webhook_waiting_seconds{job="conclave"}) > 900
        labels: {severity: warning}
        annotations:
          summary: The receiver of the webhook {{ $labels.webhook }} has not taken a result for {{ $value | humanizeDuration }}.
          runbook: Run `conclave webhook list`. It says whether the webhook is paused, and the last response (webhooks.md).
      - alert: ConclaveWebhookDrops
        expr: max by (cluster, webhook, reason) (increase(conclave_webhook_dropped_total{job="conclave"}[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: The webhook {{ $labels.webhook }} has dropped results ({{ $labels.reason }}).
          runbook: Fix the receiver, or raise max_bytes (webhooks.md#delivery).
      - alert: ConclaveStateDiffers
        expr: increase(conclave_state_divergence_total{job="conclave"}[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: A replica's state differs from that of the others.
          runbook: Follow troubleshooting.md#a-replicas-state-differs.
      - alert: ConclaveCertificateEnds
        expr: (conclave_certificate_expires_timestamp_seconds{job="conclave"} > 0) - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} ({{ $labels.port }}) ends in {{ $value | humanizeDuration }}."
          runbook: Copy a new file over the old one. No restart is needed (tls.md#tls).
      - alert: ConclaveCertificateNotRenewed
        expr: conclave_certificate_renewal_failing{job="conclave"} == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has been unable to obtain its HTTPS certificate for an hour."
          runbook: conclave cluster status names the cause and the next step (tls.md#automatic-certificates).
      - alert: ConclaveBackupOld
        expr: time() - conclave_backup_last_timestamp_seconds{job="conclave"} > 2 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has written no backup for two days."
          runbook: Its log says why. Look at the directory of --backup-dir (backups.md#back-up).
