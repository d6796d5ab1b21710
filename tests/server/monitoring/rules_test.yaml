# This is input for `promtool test rules`. In each series, the first trouble is brief and the second lasts.
rule_files: [../../../tools/monitoring/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'lockstep_open_sync_seconds{instance="a"}', values: 0 9 0x18 9+60x20}
      - {series: 'lockstep_calls_dropped_total{instance="a"}', values: 0 900x19 900+60x20}
      - {series: 'lockstep_loop_blocked_seconds_total{instance="a"}', values: 0 50x19 50+20x20}
      - {series: 'lockstep_healthy{instance="a",group="1"}', values: 1 0 1x18 0x20}
      - {series: 'lockstep_healthy{instance="a",group="2"}', values: 1 0 1x18 0x20}
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[20m])
        eval_time: 20m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="LockstepDiskStalled"}', value: 1}
          - {labels: '{alertname="LockstepCallsDropped"}', value: 1}
          - {labels: '{alertname="LockstepEventLoopBlocked"}', value: 1}
          - {labels: '{alertname="LockstepGroupsUnhealthy"}', value: 1}
