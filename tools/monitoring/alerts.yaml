# These Prometheus alerts complement those of etcd's monitoring mixin. The links lead to the manual as the package lockstepd
# installs it; replace their prefix if you publish it elsewhere.
groups:
  - name: lockstep
    rules:
      - alert: LockstepDiskStalled
        expr: lockstep_open_sync_seconds > 5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A sync of the log does not finish."
          runbook_url: file:///usr/share/doc/lockstepd/manual/docs/operations/incidents.md#the-cluster-is-slow
      - alert: LockstepDiskFailing
        expr: lockstep_storage_ok == 0 or lockstep_storage_failing == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: The log cannot be written."
          runbook_url: file:///usr/share/doc/lockstepd/manual/docs/operations/incidents.md#the-cluster-is-slow
      - alert: LockstepDiskSpaceLow
        expr: lockstep_disk_free_bytes / lockstep_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Less than a tenth of the disk is free."
          runbook_url: file:///usr/share/doc/lockstepd/manual/docs/operations/storage.md#full-disk
      - alert: LockstepEventLoopBlocked
        expr: rate(lockstep_loop_blocked_seconds_total[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The event loop is blocked for more than a tenth of the time."
          runbook_url: file:///usr/share/doc/lockstepd/manual/docs/operations/incidents.md#the-cluster-is-slow
      - alert: LockstepBackPressure
        expr: lockstep_calls_waiting + lockstep_client_connections_limited > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Calls keep waiting for their turn."
          runbook_url: file:///usr/share/doc/lockstepd/manual/docs/operations/memory.md#overload
      - alert: LockstepCallsDropped
        expr: rate(lockstep_calls_dropped_total[5m]) > 0.1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: Calls are refused, or expire before their turn."
          runbook_url: file:///usr/share/doc/lockstepd/manual/docs/operations/memory.md#overload
      - alert: LockstepMemoryShort
        expr: >-
          lockstep_memory_waiting > 0 or rate(lockstep_client_buffer_evictions_total[5m]) > 0
          or rate(lockstep_client_buffer_refusals_total[5m]) > 0
          or sum without (reason) (rate(lockstep_client_connections_closed_total{reason="no_room"}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Clients wait for memory, or lose their connections for lack of it."
          runbook_url: file:///usr/share/doc/lockstepd/manual/docs/operations/memory.md#sizing
      - alert: LockstepDescriptorsShort
        expr: rate(lockstep_client_accept_paused_seconds_total[5m]) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: New clients wait, because the others have used up the file descriptors."
          runbook_url: file:///usr/share/doc/lockstepd/manual/docs/operations/memory.md#connections
      - alert: LockstepCertificateExpiring
        expr: lockstep_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The certificate for {{ $labels.to }} expires within two weeks."
          runbook_url: file:///usr/share/doc/lockstepd/manual/docs/operations/security.md#rotation-and-revocation
      - alert: LockstepZooKeeperNotServing
        expr: lockstep_zookeeper_serving == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: ZooKeeper sessions are refused."
          runbook_url: file:///usr/share/doc/lockstepd/manual/docs/operations/monitoring.md#zookeeper
      - alert: LockstepZooKeeperSessionsExpiring
        expr: increase(lockstep_zookeeper_sessions_expired_total[5m]) > 2 + lockstep_zookeeper_sessions / 10
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Many ZooKeeper sessions have expired."
          runbook_url: file:///usr/share/doc/lockstepd/manual/docs/operations/monitoring.md#zookeeper
      - alert: LockstepGroupsUnhealthy
        expr: count without (group) (lockstep_healthy == 0 or lockstep_replica_failed == 1)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} of the replicas cannot serve."
          runbook_url: file:///usr/share/doc/lockstepd/manual/docs/groups.md#metrics-and-recordings
