"""What each release added to the offers of the earlier ones. An entry is never removed."""

OFFERS = {
    "88e9bd0": {
        "headers": """
            core/configuration.h core/options.h core/types.h kvsm/api/kv.pb.h kvsm/command.h runtime/bytes.h
            runtime/clock.h runtime/crc32c.h runtime/data/data_log.h runtime/data/file_data_store.h runtime/data_store.h
            runtime/driver/host.h runtime/driver/memory_cluster.h runtime/driver/requests.h runtime/entropy.h
            runtime/files.h runtime/little_endian.h runtime/log_store.h runtime/machine/map_machine.h
            runtime/machine/sessions.h runtime/machine/state_machine.h runtime/machine/text_source.h
            runtime/memory/memory_files.h runtime/memory/memory_log.h runtime/memory/memory_messages.h
            runtime/memory/memory_snapshots.h runtime/message_sender.h runtime/network.h runtime/node/node.h
            runtime/node/node_options.h runtime/node/node_thread.h runtime/payload.h runtime/peers/peers.h
            runtime/service/kv_machine.h runtime/snapshot_store.h runtime/snapshots/file_snapshot_store.h
            runtime/task_queue.h runtime/wal/log.h
        """,
        "libraries": """
            //core:configuration //core:options //core:types //kvsm/api:api_cc_proto //kvsm:command
            //runtime/data:data_log //runtime/data:file_data_store //runtime/driver:host //runtime/driver:memory_cluster
            //runtime/driver:requests //runtime/machine:map_machine //runtime/machine:sessions
            //runtime/machine:state_machine //runtime/machine:text_source //runtime/memory:memory_files
            //runtime/memory:memory_log //runtime/memory:memory_messages //runtime/memory:memory_snapshots
            //runtime/node:node //runtime/node:node_thread //runtime/peers:peers //runtime/service:kv_machine
            //runtime/snapshots:file_snapshot_store //runtime/wal:log //runtime:bytes //runtime:clock //runtime:crc32c
            //runtime:data_store //runtime:entropy //runtime:files //runtime:little_endian //runtime:log_store
            //runtime:message_sender //runtime:network //runtime:payload //runtime:snapshot_store //runtime:task_queue
        """,
        "programs": """
            //cli:lockstep //examples:counter //examples:keys //runtime/lockstepd:lockstepd
        """,
        "commands": {
            "./run help": """
                bench browser chaos check explore fuzz fuzz-bytes help replay serve shrink soak test tlc version view
                zoo
            """,
            "./run bench": """
                check cluster core etcd formats kvsm log sim
            """,
            "lockstepd --help": """
                --advertise-client-urls --advertised-version --auth-token --auth-token-ttl --auto-compaction-mode
                --auto-compaction-retention --auto-tls --backend-batch-interval --backend-batch-limit --bcrypt-cost
                --cert-file --cipher-suites --client-cert-auth --client-crl-file --config-file --cors --data-dir --debug
                --election-timeout --enable-grpc-gateway --enable-pprof --enable-v2
                --experimental-compaction-batch-limit --experimental-corrupt-check-time
                --experimental-enable-lease-checkpoint --experimental-initial-corrupt-check
                --experimental-warning-apply-duration --experimental-watch-progress-notify-interval
                --grpc-keepalive-interval --grpc-keepalive-min-time --grpc-keepalive-timeout --heartbeat-interval --help
                --host-whitelist --initial-advertise-peer-urls --initial-cluster --initial-cluster-state
                --initial-cluster-token --initial-election-tick-advance --key-file --listen-client-urls
                --listen-metrics-urls --listen-peer-urls --log-level --log-output --log-outputs --log-package-levels
                --logger --max-concurrent-streams --max-request-bytes --max-snapshots --max-txn-ops --max-wals --metrics
                --name --peer-auto-tls --peer-cert-file --peer-client-cert-auth --peer-crl-file --peer-key-file
                --peer-trusted-ca-file --pre-vote --quota-backend-bytes --snapshot-count --strict-reconfig-check
                --trusted-ca-file --version --wal-dir
            """,
            "lockstep check --help": """
                --budget --budget-bytes --certificate --failed-cas --format --html --independent --initial --initial-of
                --model --nil-read --quiet --report --write
            """,
            "lockstep explore --help": """
                --cancels --candidates --changes --checkpoint --cluster-only --config --crashes --duplicates --elections
                --entries --heartbeats --in-flight --jobs --keep-dead --leader --memory --no-check-quorum --no-pre-vote
                --no-symmetry --nodes --order --quorum-checks --reads --reorder-completions --slow-apply
                --snapshot-chunks --snapshots --target --terms --transfers --unreachables --voters --write-failures
            """,
            "lockstep explore --model --help": """
                --config --depth --levels --list --messages --model --no-symmetry --property --states
            """,
            "lockstep fuzz --help": """
                --faults --html --jobs --list-faults --minutes --no-color --nodes --output --seeds --stack --start-seed
            """,
            "lockstep replay --help": """
                --compare --from --json --model --ndjson --no-color --recorded --tla --to --verbose
            """,
            "lockstep shrink --help": """
                --jobs --output --seconds
            """,
            "lockstep view --help": """
                --output
            """,
        },
    },
    "3eb15a3": {
        "headers": """
            cli/own_program.h client/answer.h client/client.h lockstep/check.h lockstep/cli/own_program.h
            lockstep/client.h lockstep/client/answer.h lockstep/client/client.h lockstep/core.h
            lockstep/core/configuration.h lockstep/core/effect.h lockstep/core/fingerprint.h lockstep/core/input.h
            lockstep/core/log.h lockstep/core/message.h lockstep/core/node_set.h lockstep/core/options.h
            lockstep/core/quorum.h lockstep/core/start.h lockstep/core/state.h lockstep/core/step.h
            lockstep/core/types.h lockstep/disk.h lockstep/kv.h lockstep/node.h lockstep/runtime/bytes.h
            lockstep/runtime/checkpoint.h lockstep/runtime/clients/client_addresses.h
            lockstep/runtime/clients/client_port.h lockstep/runtime/clients/client_protocol.h lockstep/runtime/clock.h
            lockstep/runtime/codec/frame.h lockstep/runtime/codec/hello.h lockstep/runtime/crc32c.h
            lockstep/runtime/data/data_log.h lockstep/runtime/data_store.h lockstep/runtime/driver/applier.h
            lockstep/runtime/driver/consensus.h lockstep/runtime/driver/data_directory.h
            lockstep/runtime/driver/driver.h lockstep/runtime/driver/host.h lockstep/runtime/driver/leadership.h
            lockstep/runtime/driver/log_clock.h lockstep/runtime/driver/machine_calls.h
            lockstep/runtime/driver/payload_cache.h lockstep/runtime/driver/requests.h
            lockstep/runtime/driver/snapshotter.h lockstep/runtime/driver/writes.h lockstep/runtime/entropy.h
            lockstep/runtime/files.h lockstep/runtime/founding/founder.h lockstep/runtime/founding/founding.h
            lockstep/runtime/founding/testimony.h lockstep/runtime/founding/witness.h lockstep/runtime/lifetime.h
            lockstep/runtime/little_endian.h lockstep/runtime/log_store.h lockstep/runtime/machine/durable_machine.h
            lockstep/runtime/machine/retired.h lockstep/runtime/machine/sessions.h
            lockstep/runtime/machine/state_machine.h lockstep/runtime/machine/text_source.h
            lockstep/runtime/members/members.h lockstep/runtime/message_sender.h lockstep/runtime/network.h
            lockstep/runtime/node/node.h lockstep/runtime/node/node_options.h lockstep/runtime/node/node_thread.h
            lockstep/runtime/payload.h lockstep/runtime/peers/peers.h lockstep/runtime/posix/event_loop.h
            lockstep/runtime/posix/file_calls.h lockstep/runtime/posix/folders.h lockstep/runtime/posix/name_lookup.h
            lockstep/runtime/posix/open_files.h lockstep/runtime/posix/posix_entropy.h
            lockstep/runtime/posix/posix_files.h lockstep/runtime/posix/resolver.h
            lockstep/runtime/posix/socket_address.h lockstep/runtime/posix/sync_queue.h
            lockstep/runtime/posix/system_calls.h lockstep/runtime/posix/tcp_network.h
            lockstep/runtime/posix/tcp_options.h lockstep/runtime/posix/tls.h lockstep/runtime/rocks/disk_tables.h
            lockstep/runtime/rocks/state_files.h lockstep/runtime/service/keys.h lockstep/runtime/snapshot_store.h
            lockstep/runtime/snapshots/checkpoint_image.h lockstep/runtime/snapshots/file_snapshot_store.h
            lockstep/runtime/snapshots/image.h lockstep/runtime/snapshots/incoming_image.h
            lockstep/runtime/snapshots/read_ahead.h lockstep/runtime/snapshots/stored_checkpoint.h
            lockstep/runtime/task_queue.h lockstep/runtime/wal/log.h lockstep/runtime/wal/log_index.h
            lockstep/runtime/wal/record.h lockstep/runtime/wal/replay.h lockstep/sim.h lockstep/sim/campaign.h
            lockstep/sim/choices.h lockstep/sim/command.h lockstep/sim/faults.h lockstep/sim/full/application.h
            lockstep/sim/links.h lockstep/sim/observer.h lockstep/sim/own/modelled_application.h lockstep/sim/run.h
            lockstep/sim/runner.h lockstep/sim/scenario.h lockstep/spec/linearizability/budget.h
            lockstep/spec/linearizability/certificate.h lockstep/spec/linearizability/certificate_checker.h
            lockstep/spec/linearizability/check.h lockstep/spec/linearizability/history.h
            lockstep/spec/linearizability/model.h lockstep/spec/linearizability/own_history.h
            lockstep/spec/linearizability/value.h lockstep/spec/linearizability/witness.h
            runtime/machine/durable_machine.h runtime/posix/open_files.h runtime/rocks/disk_tables.h
            runtime/service/keys.h sim/own/modelled_application.h
        """,
        "libraries": """
            //:check //:client //:core //:disk //:kv //:node //:sim //cli:own_program //client:answer //client:caller
            //client:client //runtime/machine:durable_machine //runtime/posix:open_files //runtime/rocks:disk_tables
            //runtime/service:keys //sim/own:modelled_application
        """,
        "programs": """
            //examples:bare_core
        """,
        "commands": {
            "./run help": """
                install lint package recording
            """,
            "./run bench": """
                long recording versus
            """,
            "lockstepd --help": """
                --backend-bbolt-freelist-type --backup-format --bootstrap-defrag-threshold-megabytes --cache-bytes
                --client-cert-allowed-cn --client-cert-allowed-hostname --client-cert-file --client-key-file
                --compact-hash-check-time --compaction-batch-limit --compaction-sleep-interval --corrupt-check-time
                --discovery --discovery-cacert --discovery-cert --discovery-dial-timeout --discovery-endpoints
                --discovery-fallback --discovery-insecure-skip-tls-verify --discovery-insecure-transport
                --discovery-keepalive-time --discovery-keepalive-timeout --discovery-key --discovery-password
                --discovery-proxy --discovery-request-timeout --discovery-srv --discovery-srv-name --discovery-token
                --discovery-user --distributed-tracing-address --distributed-tracing-instance-id
                --distributed-tracing-sampling-rate --distributed-tracing-service-name --downgrade-check-time
                --enable-distributed-tracing --enable-log-rotation --experimental-compact-hash-check-enabled
                --experimental-enable-lease-checkpoint-persist --experimental-stop-grpc-service-on-defrag
                --experimental-txn-mode-write-with-shared-buffer --feature-gates --force-new-cluster
                --listen-client-http-urls --log-format --log-rotation-config-json --max-learners --memory-mlock
                --peer-cert-allowed-cn --peer-cert-allowed-hostname --peer-client-cert-file --peer-client-key-file
                --peer-skip-client-san-verification --raft-read-timeout --raft-write-timeout --record-answers
                --record-answers-salt --recording-bytes --self-signed-cert-validity --snapshot-catchup-entries
                --socket-reuse-address --socket-reuse-port --storage-engine --tls-max-version --tls-min-version
                --unsafe-may-vote-twice --unsafe-no-fsync --v2-deprecation --warning-apply-duration
                --warning-unary-request-duration --watch-progress-notify-interval
            """,
            "lockstep check --help": """
                --clock-error --keys --order --salt --seconds
            """,
            "lockstep replay --help": """
                --at --scenario --seconds
            """,
            "own-simulator coverage --help": """
                --jobs --seeds --start-seed
            """,
            "lockstep explore --help": """
                --lease --ticks
            """,
            "lockstep fuzz --help": """
                --disk-engine
            """,
            "lockstep recording save --help": """
                --output --since
            """,
            "lockstep view --help": """
                --at --seconds
            """,
        },
    },
    "77c0248": {
        "headers": """
            client/objects/object_client.h client/objects/object_types.h lockstep/client/objects/object_client.h
            lockstep/client/objects/object_types.h lockstep/groups.h lockstep/kv_client.h lockstep/kv_server.h
            lockstep/kvsm/cluster_version.h lockstep/kvsm/command.h lockstep/kvsm/errors.h lockstep/objects.h
            lockstep/runtime/driver/answer.h lockstep/runtime/driver/apply_backlog.h
            lockstep/runtime/driver/peer_activity.h lockstep/runtime/driver/shared_resources.h
            lockstep/runtime/driver/stall_detector.h lockstep/runtime/driver/state_exporter.h
            lockstep/runtime/founding/acknowledged_position.h lockstep/runtime/founding/position_store.h
            lockstep/runtime/founding/rollback_detector.h lockstep/runtime/group/bootstrap/acknowledged_position.h
            lockstep/runtime/group/bootstrap/founder.h lockstep/runtime/group/bootstrap/founding.h
            lockstep/runtime/group/bootstrap/position_store.h lockstep/runtime/group/bootstrap/rollback_detector.h
            lockstep/runtime/group/bootstrap/testimony.h lockstep/runtime/group/bootstrap/witness.h
            lockstep/runtime/group/clients/client_addresses.h lockstep/runtime/group/clients/client_port.h
            lockstep/runtime/group/clients/client_protocol.h lockstep/runtime/group/data_directory.h
            lockstep/runtime/group/forwarding_observer.h lockstep/runtime/group/group.h
            lockstep/runtime/group/group_options.h lockstep/runtime/group/members.h lockstep/runtime/group/observer.h
            lockstep/runtime/group/shared_storage.h lockstep/runtime/machine/exceptions.h
            lockstep/runtime/machine/forwarding_machine.h lockstep/runtime/multi/environment.h
            lockstep/runtime/multi/group_id.h lockstep/runtime/multi/group_set.h
            lockstep/runtime/multi/group_set_options.h lockstep/runtime/multi/placement/placement.h
            lockstep/runtime/multi/replica_machine.h lockstep/runtime/multi/transport/multi_transport.h
            lockstep/runtime/multi/transport/replica_id.h lockstep/runtime/node/event_logger.h
            lockstep/runtime/node/multi/multi_node.h lockstep/runtime/node/multi/multi_node_options.h
            lockstep/runtime/objects/object_format.h lockstep/runtime/objects/object_options.h
            lockstep/runtime/objects/object_replica.h lockstep/runtime/peers/group_transport.h
            lockstep/runtime/peers/topic.h lockstep/runtime/posix/worker_pool.h
            lockstep/runtime/storage/blobs/data_log.h lockstep/runtime/storage/packs/pack_store.h
            lockstep/runtime/storage/shared_log/options.h lockstep/runtime/storage/shared_log/shared_log.h
            lockstep/runtime/storage/snapshots/checkpoint_image.h
            lockstep/runtime/storage/snapshots/file_snapshot_store.h lockstep/runtime/storage/snapshots/image.h
            lockstep/runtime/storage/snapshots/incoming_image.h lockstep/runtime/storage/snapshots/read_ahead.h
            lockstep/runtime/storage/snapshots/stored_checkpoint.h lockstep/runtime/storage/wal/log.h
            lockstep/runtime/storage/wal/log_index.h lockstep/runtime/storage/wal/record.h
            lockstep/runtime/storage/wal/replay.h lockstep/server/embed/client.h lockstep/server/embed/future.h
            lockstep/server/embed/handles.h lockstep/server/embed/server.h lockstep/server/embed/server_options.h
            lockstep/server/etcd/service/keys.h lockstep/server/kv/result.h lockstep/server/kv/types.h
            lockstep/server/member/restore_options.h lockstep/server/member/settings.h
            lockstep/server/telemetry/log_rotation.h lockstep/server/zookeeper/options.h
            lockstep/sim/rocks/disk_tables_options.h lockstep/sim/server_disk.h lockstep/sim_disk.h
            runtime/driver/answer.h runtime/group/group_options.h runtime/group/observer.h
            runtime/multi/group_set_options.h runtime/multi/replica_machine.h runtime/node/multi/multi_node.h
            runtime/node/multi/multi_node_options.h runtime/objects/object_options.h runtime/objects/object_replica.h
            server/embed/client.h server/embed/future.h server/embed/handles.h server/embed/server.h
            server/embed/server_options.h server/etcd/service/keys.h server/kv/result.h server/kv/types.h
        """,
        "libraries": """
            //:groups //:kv_client //:kv_server //:objects //:sim_disk //client/objects:object_client
            //client/objects:object_types //runtime/driver:answer //runtime/group:group_options //runtime/group:observer
            //runtime/multi:group_set_options //runtime/multi:replica_machine //runtime/node/multi:multi_node
            //runtime/objects:object_options //runtime/objects:object_replica //server/embed:client
            //server/embed:server //server/etcd/service:keys //server/kv:types
        """,
        "programs": """
            //cli:lockstep-fuzz //cli:lockstep-fuzz-nodes //examples:job_queue //examples:scheduler
            //server/lockstepd:lockstepd //sim/multi:seeds
        """,
        "commands": {
            "./run help": """
                adoption coverage filestore merge platforms prove schedulers upgrade zookeeper-clients
            """,
            "./run bench": """
                bugs embed groups objects transactions zookeeper
            """,
            "lockstepd --help": """
                --bump-revision --initial-memory-map-size --mark-compacted --max-client-buffer-bytes
                --max-response-bytes --max-watch-bytes --skip-hash-check --zookeeper-4lw-commands-whitelist
                --zookeeper-client-address --zookeeper-client-port --zookeeper-data-log-dir
                --zookeeper-max-client-connections --zookeeper-max-request-bytes --zookeeper-max-session-timeout
                --zookeeper-min-session-timeout --zookeeper-secure-client-port --zookeeper-super-digest
            """,
            "lockstep fuzz --help": """
                --checkpoint-seconds --json --junit --keep-going --result --shard
            """,
            "lockstep check --help": """
                --consistency --ignore-field --json --junit --missing-result --ties
            """,
            "lockstep replay --help": """
                --group
            """,
            "lockstep view --help": """
                --group
            """,
        },
    },
    "ef9bbf2": {
        "headers": """
            client/group_admin.h core/effect.h core/input.h core/start.h core/step.h lockstep/client/group_admin.h
            lockstep/core/rpc_code.h lockstep/runtime/driver/deliveries.h lockstep/runtime/driver/outcome.h
            lockstep/runtime/founding/roster.h lockstep/runtime/group/bootstrap/roster.h
            lockstep/runtime/multi/admin/admin_options.h lockstep/runtime/multi/admin/reports.h
            lockstep/runtime/posix/call_timeout.h lockstep/runtime/posix/thread_primitives.h
            lockstep/runtime/posix/tls_files.h lockstep/server/embed/this_process.h
            lockstep/sim/application/deployment.h lockstep/sim/draw.h lockstep/sim/swarm.h lockstep/sim_kv.h
            runtime/checkpoint.h runtime/driver/consensus.h runtime/driver/outcome.h runtime/group/data_directory.h
            runtime/group/group.h runtime/multi/admin/admin_options.h runtime/multi/group_id.h runtime/multi/group_set.h
            runtime/node/event_logger.h runtime/posix/call_timeout.h runtime/posix/event_loop.h
            runtime/posix/tls_files.h runtime/rocks/state_files.h server/embed/this_process.h
            server/member/restore_options.h sim/application/deployment.h sim/campaign.h sim/rocks/disk_tables_options.h
            spec/linearizability/budget.h spec/linearizability/certificate_checker.h spec/linearizability/check.h
            spec/linearizability/history.h spec/linearizability/own_history.h
        """,
        "libraries": """
            //:sim_kv
        """,
        "programs": """
            //examples/standby:fuzz
        """,
        "commands": {
            "./run help": """
                groups objects
            """,
            "lockstepd --help": """
                --dry-run --zookeeper-allow-failed-sasl --zookeeper-config --zookeeper-digest-algorithm
                --zookeeper-enforce-auth-schemes --zookeeper-jaas-file --zookeeper-jaas-properties-file
                --zookeeper-jaas-section --zookeeper-kerberos-auth-to-local --zookeeper-kerberos-remove-host
                --zookeeper-kerberos-remove-realm --zookeeper-read-only-mode --zookeeper-sasl-super-users
                --zookeeper-skip-acl
            """,
            "lockstep check --help": """
                --drain --key-types --last-return --map --missing-flag --missing-key --value-types
            """,
            "lockstep fuzz --help": """
                --save
            """,
            "lockstep groups --help": """
                --cacert --cert --check-hosts --cluster --key --servers --timeout add backup create destroy
                force-restart list move remove replace restore status
            """,
            "lockstep groups backup --help": """
                --on --stale
            """,
            "lockstep groups force-restart --help": """
                --on --yes
            """,
            "lockstep groups replace --help": """
                --voters --with
            """,
            "lockstep groups restore --help": """
                --from-group --on
            """,
            "lockstep objects --help": """
                export list verify
            """,
            "lockstep objects export --help": """
                --bulk --group --output --prefix
            """,
        },
    },
    "72a09da2": {
        "headers": """
            lockstep/runtime/machine/epoch.h lockstep/server/common/url.h lockstep/server/embed/local_files.h
            lockstep/server/embed/messenger.h lockstep/sim/application/fault_script.h runtime/machine/epoch.h
            server/embed/local_files.h server/embed/messenger.h
        """,
        "libraries": "",
        "programs": "",
        "commands": {
            "./run help": """
                adapters conform demo
            """,
            "./run bench": """
                adapter environments overload
            """,
            "lockstepd --help": """
                --observer --zookeeper-admin-path --zookeeper-admin-urls --zookeeper-client-auth
                --zookeeper-port-unification --zookeeper-secure-client-address
            """,
            "lockstep check --help": """
                --print-map
            """,
            "lockstep conform --help": """
                --adapter --new-processes --output --patience --waive
            """,
            "lockstep fuzz --help": """
                --adapter --counters --new-processes --patience --waive
            """,
            "lockstep groups --help": """
                drain forget replicate verify
            """,
            "lockstep merge --help": """
                --counters
            """,
            "lockstep replay --help": """
                --adapter --new-processes --patience
            """,
            "lockstep shrink --help": """
                --adapter --new-processes --patience --runs
            """,
        },
    },
}
