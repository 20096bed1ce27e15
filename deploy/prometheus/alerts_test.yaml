# promtool test rules alerts_test.yaml
rule_files: [alerts.yaml]
tests:
  - name: all nodes of one cluster stop and come back, beside a healthy cluster
    interval: 1m
    input_series:
      - {series: 'up{job="conclave",cluster="a",instance="n1"}', values: '1 0x9 1'}
      - {series: 'up{job="conclave",cluster="b",instance="n2"}', values: '1x11'}
      - {series: 'conclave_raft_has_leader{job="conclave",cluster="a",instance="n1"}', values: '1 stale _x9 1'}
      - {series: 'conclave_raft_has_leader{job="conclave",cluster="b",instance="n2"}', values: '1x11'}
    promql_expr_test:
      - expr: &firing count by (alertname, cluster) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="ConclaveNoLeader",cluster="a"}', value: 1}
          - {labels: '{alertname="ConclaveNodeDown",cluster="a"}', value: 1}
      - {expr: *firing, eval_time: 11m, exp_samples: []}
  - name: service discovery finds no node any more
    interval: 1m
    input_series:
      - {series: 'up{job="conclave",instance="n1"}', values: '1 stale'}
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
        exp_samples: [{labels: '{alertname="ConclaveNoLeader"}', value: 1}]
  - name: one cluster does not hide the troubles of another
    interval: 1m
    input_series:
      - {series: 'up{job="conclave",cluster="a"}', values: '1x20'}
      - {series: 'conclave_raft_has_leader{job="conclave",cluster="a"}', values: '1x20'}
      - {series: 'conclave_failure_tolerance{job="conclave",cluster="a"}', values: '0x20'}
      - {series: 'conclave_failure_tolerance{job="conclave",cluster="b"}', values: '1x20'}
      - {series: 'conclave_members{job="conclave",cluster="a",voter="true"}', values: '3x20'}
      - {series: 'conclave_member_settings_differ{job="conclave",cluster="a",member="n3"}', values: '1x20'}
      - {series: 'conclave_rooms{job="conclave",cluster="a"}', values: '81x20'}
      - {series: 'conclave_rooms_limit{job="conclave",cluster="a"}', values: '100x20'}
      - {series: 'conclave_lasting_rooms{job="conclave",cluster="a"}', values: '41x20'}
      - {series: 'conclave_caller_share_ratio{job="conclave",cluster="a",limit="rooms"}', values: '0.81x20'}
      - {series: 'conclave_peers{job="conclave",cluster="b"}', values: '81x20'}
      - {series: 'conclave_peers_limit{job="conclave",cluster="b"}', values: '100x20'}
      - {series: 'conclave_timer_delay_seconds{job="conclave",cluster="b"}', values: '0.045x20'}
      - {series: 'conclave_webhook_waiting_seconds{job="conclave",cluster="b",webhook="h"}', values: '0+60x20'}
      - {series: 'conclave_webhook_dropped_total{job="conclave",cluster="a",webhook="h"}', values: '0x10 1x9'}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="ConclaveNoFailureTolerated",cluster="a"}', value: 1}
          - {labels: '{alertname="ConclaveSettingsDiffer",cluster="a"}', value: 1}
          - {labels: '{alertname="ConclaveRoomsNearLimit",cluster="a"}', value: 1}
          - {labels: '{alertname="ConclaveSlowMachine",cluster="b"}', value: 1}
          - {labels: '{alertname="ConclaveWebhookWaits",cluster="b"}', value: 1}
          - {labels: '{alertname="ConclaveWebhookDrops",cluster="a"}', value: 1}
          - {labels: '{alertname="ConclavePeersNearLimit",cluster="b"}', value: 1}
          - {labels: '{alertname="ConclaveLastingRoomsNearShare",cluster="a"}', value: 1}
          - {labels: '{alertname="ConclaveCallerNearShare",cluster="a"}', value: 1}
  - name: slow writes and lasting refusals fire; waiting for locks and one election do not
    interval: 1m
    input_series:
      - {series: 'up{job="conclave",cluster="a"}', values: '1x20'}
      - {series: 'conclave_raft_has_leader{job="conclave",cluster="a"}', values: '1x20'}
      - {series: 'conclave_errors_total{job="conclave",cluster="a",code="unavailable"}', values: '0+5x20'}
      - {series: 'conclave_errors_total{job="conclave",cluster="c",code="unavailable"}', values: '0x18 900 900'}
      - {series: 'conclave_errors_total{job="conclave",cluster="c",code="conflict"}', values: '0+5x20'}
      - series: 'conclave_socket_request_seconds_bucket{job="conclave",cluster="a",le="0.1",do="put"}'
        values: 0+90x20
      - series: 'conclave_socket_request_seconds_bucket{job="conclave",cluster="a",le="1",do="put"}'
        values: 0+100x20
      - series: 'conclave_socket_request_seconds_bucket{job="conclave",cluster="a",le="+Inf",do="put"}'
        values: 0+100x20
      - series: 'conclave_http_request_seconds_bucket{job="conclave",cluster="b",le="0.1",
          method="POST",route="/v1/rooms/:room/txn"}'
        values: 0+90x20
      - series: 'conclave_http_request_seconds_bucket{job="conclave",cluster="b",le="1",
          method="POST",route="/v1/rooms/:room/txn"}'
        values: 0+100x20
      - series: 'conclave_http_request_seconds_bucket{job="conclave",cluster="b",le="+Inf",
          method="POST",route="/v1/rooms/:room/txn"}'
        values: 0+100x20
      - series: 'conclave_socket_request_seconds_bucket{job="conclave",cluster="c",le="0.1",do="put"}'
        values: 0+9000x20
      - series: 'conclave_socket_request_seconds_bucket{job="conclave",cluster="c",le="1",do="put"}'
        values: 0+9000x20
      - series: 'conclave_socket_request_seconds_bucket{job="conclave",cluster="c",le="+Inf",do="put"}'
        values: 0+9000x20
      - series: 'conclave_socket_request_seconds_bucket{job="conclave",cluster="c",le="0.1",do="acquire"}'
        values: 0+0x20
      - series: 'conclave_socket_request_seconds_bucket{job="conclave",cluster="c",le="1",do="acquire"}'
        values: 0+900x20
      - series: 'conclave_socket_request_seconds_bucket{job="conclave",cluster="c",le="+Inf",do="acquire"}'
        values: 0+900x20
      - series: 'conclave_http_request_seconds_bucket{job="conclave",cluster="c",le="0.1",
          method="POST",route="/v1/rooms/:room/locks/:store/:key"}'
        values: 0+0x20
      - series: 'conclave_http_request_seconds_bucket{job="conclave",cluster="c",le="1",
          method="POST",route="/v1/rooms/:room/locks/:store/:key"}'
        values: 0+900x20
      - series: 'conclave_http_request_seconds_bucket{job="conclave",cluster="c",le="+Inf",
          method="POST",route="/v1/rooms/:room/locks/:store/:key"}'
        values: 0+900x20
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="ConclaveUnavailable",cluster="a"}', value: 1}
          - {labels: '{alertname="ConclaveSlowWrites",cluster="a"}', value: 1}
          - {labels: '{alertname="ConclaveSlowWrites",cluster="b"}', value: 1}
  - name: a renewal fails while the certificate is still valid for a month, and a new node has none yet
    interval: 1m
    input_series:
      - {series: 'up{job="conclave",cluster="a"}', values: '1x70'}
      - {series: 'conclave_raft_has_leader{job="conclave",cluster="a"}', values: '1x70'}
      - {series: 'conclave_certificate_renewal_failing{job="conclave",cluster="a"}', values: '1x65 0x5'}
      - {series: 'conclave_certificate_expires_timestamp_seconds{job="conclave",cluster="a"}', values: '2592000x70'}
      - {series: 'conclave_certificate_expires_timestamp_seconds{job="conclave",cluster="b"}', values: '0x70'}
    promql_expr_test:
      - {expr: *firing, eval_time: 30m, exp_samples: []}
      - expr: *firing
        eval_time: 62m
        exp_samples: [{labels: '{alertname="ConclaveCertificateNotRenewed",cluster="a"}', value: 1}]
      - {expr: *firing, eval_time: 69m, exp_samples: []}
  - name: too many writes and too many connections have their own alerts, which end with their causes
    interval: 1m
    input_series:
      - {series: 'up{job="conclave",cluster="a"}', values: '1x15'}
      - {series: 'conclave_raft_has_leader{job="conclave",cluster="a"}', values: '1x15'}
      - {series: 'conclave_rate_limited_total{job="conclave",cluster="a",kind="overload"}', values: '0+10x10 100x5'}
      - {series: 'conclave_rate_limited_total{job="conclave",cluster="b",kind="peer"}', values: '0+10x15'}
      - {series: 'conclave_connections_dropped_total{job="conclave",cluster="b"}', values: '0+10x10 100x5'}
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="ConclaveTooManyWrites",cluster="a"}', value: 1}
          - {labels: '{alertname="ConclaveOverloaded",cluster="b"}', value: 1}
      - {expr: *firing, eval_time: 14m, exp_samples: []}
