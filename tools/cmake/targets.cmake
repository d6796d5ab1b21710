# tools/cmake/generate.py generated this file from the BUILD.bazel files.
lockstep_library(lockstep.core.types
  DIRECTORY core
  SOURCES types.cc)
lockstep_library(lockstep.core.node_set
  DIRECTORY core
  SOURCES node_set.cc
  LINKS absl::inlined_vector lockstep.core.types)
lockstep_library(lockstep.core.quorum
  DIRECTORY core
  SOURCES quorum.cc
  LINKS absl::inlined_vector lockstep.core.node_set)
lockstep_library(lockstep.core.configuration
  DIRECTORY core
  SOURCES configuration.cc
  LINKS absl::status absl::statusor absl::strings lockstep.core.node_set lockstep.core.quorum)
lockstep_library(lockstep.core.check
  DIRECTORY core
  SOURCES check.cc)
lockstep_library(lockstep.core.log
  DIRECTORY core
  SOURCES log.cc
  LINKS lockstep.core.check lockstep.core.configuration lockstep.core.types)
lockstep_library(lockstep.core.message
  DIRECTORY core
  SOURCES message.cc
  LINKS absl::status absl::strings lockstep.core.configuration lockstep.core.log lockstep.core.types)
lockstep_library(lockstep.core.effect
  DIRECTORY core
  SOURCES effect.cc
  LINKS absl::strings lockstep.core.configuration lockstep.core.message lockstep.core.types)
lockstep_library(lockstep.core.options
  DIRECTORY core
  SOURCES options.cc
  LINKS absl::status)
lockstep_library(lockstep.core.start
  DIRECTORY core
  SOURCES start.cc
  LINKS absl::status absl::statusor absl::strings lockstep.core.effect lockstep.core.log lockstep.core.message
    lockstep.core.options lockstep.core.types)
lockstep_library(lockstep.core.input
  DIRECTORY core
  SOURCES input.cc
  LINKS absl::strings lockstep.core.configuration lockstep.core.message lockstep.core.types)
lockstep_library(lockstep.core.progress
  DIRECTORY core
  SOURCES progress.cc
  LINKS lockstep.core.configuration lockstep.core.effect lockstep.core.log lockstep.core.message lockstep.core.options
    lockstep.core.types)
lockstep_library(lockstep.core.actions
  DIRECTORY core
  SOURCES action.cc apply.cc election.cc following.cc membership.cc read.cc replication.cc snapshot.cc
    stalled_peers.cc storage.cc transfer.cc
  LINKS absl::statusor lockstep.core.check lockstep.core.configuration lockstep.core.effect lockstep.core.input
    lockstep.core.log lockstep.core.message lockstep.core.options lockstep.core.progress lockstep.core.types)
lockstep_library(lockstep.core.step
  DIRECTORY core
  SOURCES step.cc
  LINKS lockstep.core.actions lockstep.core.effect lockstep.core.input lockstep.core.log lockstep.core.message
    lockstep.core.options lockstep.core.types)
lockstep_component(core
  LINKS lockstep.core.start lockstep.core.step)
lockstep_library(lockstep.spec.linearizability.main.group
  DIRECTORY spec/linearizability
  SOURCES value.cc history.cc model.cc models/abstract_types.cc models/store.cc access.cc certificate_checker.cc
    validate.cc witness.cc partition.cc zones.cc frontier.cc frontier_check.cc search.cc state_frontier.cc contest.cc
    conflict.cc check.cc explain.cc own_history.cc model_check.cc queue.cc
  PARTS 4
  LINKS absl::flat_hash_map absl::flat_hash_set absl::inlined_vector absl::status absl::statusor absl::strings)
lockstep_component(check
  LINKS lockstep.spec.linearizability.main.group)
lockstep_library(lockstep.runtime.files
  DIRECTORY runtime
  SOURCES files.cc
  LINKS absl::status absl::statusor absl::strings)
lockstep_library(lockstep.runtime.crc32c
  DIRECTORY runtime
  SOURCES crc32c_portable.cc
  SOURCES_x86_64 crc32c_x86.cc
  SOURCES_aarch64 crc32c_arm.cc
  SOURCES_other crc32c_any.cc)
lockstep_library(lockstep.runtime.machine.sessions
  DIRECTORY runtime/machine
  SOURCES session_format.cc sessions.cc
  LINKS absl::status absl::statusor absl::strings lockstep.core.effect lockstep.core.log lockstep.core.message
    lockstep.core.options lockstep.core.types lockstep.runtime.crc32c lockstep.runtime.files)
lockstep_library(lockstep.runtime.prometheus_text
  DIRECTORY runtime
  SOURCES prometheus_text.cc
  LINKS absl::strings)
lockstep_protos(lockstep.runtime.codec.codec_proto
  PROTOS runtime/codec/codec.proto)
lockstep_library(lockstep.runtime.codec.main.group
  DIRECTORY runtime/codec
  SOURCES configuration_codec.cc frame.cc hello.cc message_codec.cc
  PARTS 2
  LINKS absl::statusor absl::str_format absl::strings lockstep.core.check lockstep.core.configuration
    lockstep.core.log lockstep.core.message lockstep.core.types lockstep.runtime.codec.codec_proto
    lockstep.runtime.crc32c)
lockstep_library(lockstep.runtime.storage.blobs.data_log
  DIRECTORY runtime/storage/blobs
  SOURCES data_log.cc
  LINKS absl::status absl::statusor absl::strings lockstep.core.check lockstep.core.effect lockstep.core.log
    lockstep.core.message lockstep.runtime.crc32c lockstep.runtime.files)
lockstep_library(lockstep.runtime.storage.snapshots.main.group
  DIRECTORY runtime/storage/snapshots
  SOURCES image.cc checkpoint_image.cc file_snapshot_store.cc incoming_image.cc read_ahead.cc stored_checkpoint.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.check lockstep.core.effect
    lockstep.core.log lockstep.core.message lockstep.core.options lockstep.core.types
    lockstep.runtime.codec.codec_proto lockstep.runtime.codec.main.group lockstep.runtime.crc32c
    lockstep.runtime.files)
lockstep_library(lockstep.runtime.driver.main.group
  DIRECTORY runtime/driver
  SOURCES payload_cache.cc requests.cc writes.cc limits.cc applier.cc state_at_start.cc cluster_note.cc
    restore_machine.cc snapshotter.cc state_exporter.cc log_clock.cc driver.cc driver_effects.cc driver_handover.cc
    driver_requests.cc
  PARTS 2
  LINKS absl::inlined_vector absl::status absl::statusor absl::strings lockstep.core.check lockstep.core.configuration
    lockstep.core.effect lockstep.core.input lockstep.core.log lockstep.core.message lockstep.core.options
    lockstep.core.start lockstep.core.step lockstep.core.types lockstep.runtime.codec.main.group
    lockstep.runtime.crc32c lockstep.runtime.files lockstep.runtime.machine.sessions
    lockstep.runtime.storage.blobs.data_log lockstep.runtime.storage.snapshots.main.group)
lockstep_library(lockstep.runtime.peers.notice_buffer
  DIRECTORY runtime/peers
  SOURCES notice_buffer.cc
  LINKS lockstep.core.message lockstep.core.types lockstep.runtime.crc32c)
lockstep_library(lockstep.runtime.peers.outgoing
  DIRECTORY runtime/peers
  SOURCES outgoing.cc
  LINKS absl::status absl::statusor absl::strings lockstep.core.types lockstep.runtime.codec.main.group)
lockstep_library(lockstep.runtime.peers.peers
  DIRECTORY runtime/peers
  SOURCES peers.cc
  LINKS absl::status absl::statusor absl::strings lockstep.core.message lockstep.core.types
    lockstep.runtime.codec.main.group lockstep.runtime.crc32c lockstep.runtime.peers.notice_buffer
    lockstep.runtime.peers.outgoing)
lockstep_library(lockstep.runtime.group.bootstrap.main.group
  DIRECTORY runtime/group/bootstrap
  SOURCES founding.cc founding_text.cc founder.cc acknowledged_position.cc roster.cc rollback_detector.cc
  PARTS 2
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.configuration lockstep.core.effect
    lockstep.core.log lockstep.core.message lockstep.core.options lockstep.core.types lockstep.runtime.crc32c
    lockstep.runtime.files lockstep.runtime.peers.peers)
lockstep_library(lockstep.runtime.buffer_budget
  DIRECTORY runtime
  SOURCES buffer_budget.cc
  LINKS lockstep.core.types)
lockstep_library(lockstep.runtime.group.clients.main.group
  DIRECTORY runtime/group/clients
  SOURCES client_protocol.cc client_port.cc client_addresses.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.effect lockstep.core.log
    lockstep.core.message lockstep.core.options lockstep.core.types lockstep.runtime.buffer_budget
    lockstep.runtime.codec.main.group lockstep.runtime.crc32c lockstep.runtime.driver.main.group
    lockstep.runtime.peers.peers)
lockstep_library(lockstep.runtime.storage.wal.record
  DIRECTORY runtime/storage/wal
  SOURCES record.cc
  LINKS absl::status absl::statusor absl::strings lockstep.core.check lockstep.core.log lockstep.core.message
    lockstep.core.types lockstep.runtime.codec.main.group lockstep.runtime.crc32c)
lockstep_library(lockstep.runtime.storage.wal.log_index
  DIRECTORY runtime/storage/wal
  SOURCES log_index.cc
  LINKS absl::status absl::statusor absl::strings lockstep.core.check lockstep.core.effect lockstep.core.log
    lockstep.core.message lockstep.runtime.codec.main.group lockstep.runtime.crc32c lockstep.runtime.files
    lockstep.runtime.storage.wal.record)
lockstep_library(lockstep.runtime.storage.wal.newest_segment
  DIRECTORY runtime/storage/wal
  SOURCES newest_segment.cc
  LINKS absl::status absl::statusor absl::strings lockstep.runtime.crc32c lockstep.runtime.files)
lockstep_library(lockstep.runtime.storage.wal.replay
  DIRECTORY runtime/storage/wal
  SOURCES replay.cc
  LINKS absl::statusor absl::str_format absl::strings lockstep.runtime.files lockstep.runtime.storage.wal.log_index
    lockstep.runtime.storage.wal.record)
lockstep_library(lockstep.runtime.storage.wal.log
  DIRECTORY runtime/storage/wal
  SOURCES log.cc log_read.cc
  LINKS absl::status absl::statusor absl::strings lockstep.core.check lockstep.core.effect lockstep.core.log
    lockstep.core.message lockstep.runtime.codec.main.group lockstep.runtime.crc32c lockstep.runtime.files
    lockstep.runtime.storage.wal.log_index lockstep.runtime.storage.wal.newest_segment
    lockstep.runtime.storage.wal.record lockstep.runtime.storage.wal.replay)
lockstep_library(lockstep.runtime.group.main.group
  DIRECTORY runtime/group
  SOURCES group_options.cc group.cc group_requests.cc machine_kind.cc kind_exchange.cc cluster_version.cc
    state_comparison.cc backup.cc members.cc offline_files.cc data_directory.cc new_cluster.cc
  PARTS 3
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.check lockstep.core.configuration
    lockstep.core.effect lockstep.core.log lockstep.core.message lockstep.core.options lockstep.core.start
    lockstep.core.types lockstep.runtime.codec.main.group lockstep.runtime.crc32c lockstep.runtime.driver.main.group
    lockstep.runtime.files lockstep.runtime.group.bootstrap.main.group lockstep.runtime.group.clients.main.group
    lockstep.runtime.machine.sessions lockstep.runtime.peers.peers lockstep.runtime.storage.snapshots.main.group
    lockstep.runtime.storage.wal.log lockstep.runtime.storage.wal.replay)
set(lockstep_script [==[
digest=$(cat $INPUTS | sha256sum | cut -c1-16)
{
  echo '// Fingerprint of the sources of core/. Written by the build.'
  echo '#ifndef LOCKSTEP_RUNTIME_RECORDING_CORE_BUILD_H_'
  echo '#define LOCKSTEP_RUNTIME_RECORDING_CORE_BUILD_H_'
  echo '#include <cstdint>'
  echo 'namespace lockstep::runtime {'
  echo "inline constexpr uint64_t kCoreBuild = 0x$digest;"
  echo '}  // namespace lockstep::runtime'
  echo '#endif  // LOCKSTEP_RUNTIME_RECORDING_CORE_BUILD_H_'
} > "$OUTPUT"
]==])
lockstep_generated(lockstep.runtime.recording.make_core_build
  OUTPUT runtime/recording/core_build.h
  INPUTS core/action.cc core/action.h core/apply.cc core/apply.h core/check.cc core/check.h core/configuration.cc
    core/configuration.h core/effect.cc core/effect.h core/election.cc core/election.h core/fingerprint.cc
    core/fingerprint.h core/following.cc core/following.h core/input.cc core/input.h core/log.cc core/log.h
    core/membership.cc core/membership.h core/message.cc core/message.h core/node_set.cc core/node_set.h
    core/options.cc core/options.h core/progress.cc core/progress.h core/quorum.cc core/quorum.h core/read.cc
    core/read.h core/replication.cc core/replication.h core/snapshot.cc core/snapshot.h core/stalled_peers.cc
    core/stalled_peers.h core/start.cc core/start.h core/state.h core/step.cc core/step.h core/storage.cc
    core/storage.h core/transfer.cc core/transfer.h core/types.cc core/types.h core/varint.h)
lockstep_protos(lockstep.traces.core_proto
  PROTOS traces/core.proto)
lockstep_library(lockstep.core.fingerprint
  DIRECTORY core
  SOURCES fingerprint.cc
  LINKS lockstep.core.effect lockstep.core.input lockstep.core.log lockstep.core.message lockstep.core.options
    lockstep.core.types)
lockstep_protos(lockstep.traces.trace_proto
  PROTOS traces/trace.proto
  LINKS lockstep.traces.core_proto)
lockstep_library(lockstep.traces.main.group
  DIRECTORY traces
  SOURCES from_proto.cc to_proto.cc state_from_proto.cc state_to_proto.cc recording_digest.cc frame.cc
    recording_reader.cc
  PARTS 2
  LINKS absl::status absl::statusor absl::strings lockstep.core.configuration lockstep.core.effect
    lockstep.core.fingerprint lockstep.core.input lockstep.core.log lockstep.core.message lockstep.core.options
    lockstep.core.types lockstep.runtime.crc32c lockstep.traces.core_proto lockstep.traces.trace_proto)
lockstep_library(lockstep.runtime.recording.ring
  DIRECTORY runtime/recording
  SOURCES ring.cc
  LINKS absl::status absl::strings lockstep.runtime.files lockstep.traces.main.group)
lockstep_library(lockstep.runtime.recording.recorder
  DIRECTORY runtime/recording
  SOURCES recorder.cc
  LINKS absl::status absl::strings lockstep.core.effect lockstep.core.log lockstep.core.message lockstep.core.options
    lockstep.core.types lockstep.runtime.driver.main.group lockstep.runtime.files
    lockstep.runtime.recording.make_core_build lockstep.runtime.recording.ring lockstep.traces.main.group
    lockstep.traces.trace_proto pkg:protobuf)
lockstep_library(lockstep.runtime.posix.main.group
  DIRECTORY runtime/posix
  SOURCES system_calls.cc event_loop.cc posix_entropy.cc file_calls.cc folders.cc worker.cc io_uring_queue.cc
    posix_files.cc sync_queue.cc distinguished_name.cc tls.cc tls_credentials.cc name_lookup.cc resolver.cc
    socket_address.cc open_files.cc connecting.cc tcp_connection.cc tcp_listener.cc tcp_network.cc unix_socket.cc
  PARTS 3
  LINKS -pthread absl::status absl::statusor absl::strings lockstep.core.check lockstep.core.types
    lockstep.runtime.files pkg:libcrypto pkg:libssl pkg:liburing)
lockstep_library(lockstep.runtime.node.node
  DIRECTORY runtime/node
  SOURCES addresses.cc event_logger.cc node.cc node_metrics.cc
  LINKS absl::status absl::statusor absl::strings lockstep.core.configuration lockstep.core.effect lockstep.core.log
    lockstep.core.message lockstep.core.options lockstep.core.types lockstep.runtime.codec.main.group
    lockstep.runtime.crc32c lockstep.runtime.driver.main.group lockstep.runtime.files
    lockstep.runtime.group.bootstrap.main.group lockstep.runtime.group.clients.main.group
    lockstep.runtime.group.main.group lockstep.runtime.peers.peers lockstep.runtime.posix.main.group
    lockstep.runtime.prometheus_text lockstep.runtime.recording.recorder)
lockstep_library(lockstep.runtime.node.node_thread
  DIRECTORY runtime/node
  SOURCES node_thread.cc observer_thread.cc
  LINKS -pthread absl::status absl::statusor absl::strings lockstep.core.check lockstep.core.effect lockstep.core.log
    lockstep.core.message lockstep.core.options lockstep.core.types lockstep.runtime.driver.main.group
    lockstep.runtime.node.node lockstep.runtime.peers.peers lockstep.runtime.posix.main.group)
lockstep_component(node
  LINKS Lockstep::core absl::status absl::statusor lockstep.core.effect lockstep.core.log lockstep.core.message
    lockstep.core.options lockstep.core.types lockstep.runtime.crc32c lockstep.runtime.files
    lockstep.runtime.machine.sessions lockstep.runtime.node.node_thread lockstep.runtime.posix.main.group)
lockstep_library(lockstep.runtime.multi.transport.main.group
  DIRECTORY runtime/multi/transport
  SOURCES catch_up_limiter.cc multi_transport.cc records.cc replica_catch_up.cc replica_transport.cc send_queues.cc
  PARTS 1
  LINKS absl::inlined_vector absl::status absl::statusor absl::strings lockstep.core.check lockstep.core.message
    lockstep.core.types lockstep.runtime.codec.main.group lockstep.runtime.crc32c lockstep.runtime.peers.peers)
lockstep_library(lockstep.runtime.storage.shared_log.main.group
  DIRECTORY runtime/storage/shared_log
  SOURCES committer.cc format.cc frame_writer.cc live_index.cc payload_reader.cc recovery.cc replica_log.cc
    rewriter.cc segment_pool.cc shared_log.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.check lockstep.core.effect
    lockstep.core.log lockstep.core.message lockstep.core.types lockstep.runtime.codec.main.group
    lockstep.runtime.crc32c lockstep.runtime.files lockstep.runtime.storage.wal.record)
lockstep_library(lockstep.runtime.multi.main.group
  DIRECTORY runtime/multi
  SOURCES group_set_options.cc tick_scheduler.cc log_budget.cc group_set.cc bulk_identity.cc kind_guard.cc
    process_directory.cc replica.cc replica_files.cc replica_records.cc replica_removal.cc replica_table.cc
  PARTS 2
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.configuration lockstep.core.effect
    lockstep.core.log lockstep.core.message lockstep.core.options lockstep.core.types
    lockstep.runtime.codec.main.group lockstep.runtime.crc32c lockstep.runtime.driver.main.group
    lockstep.runtime.files lockstep.runtime.group.bootstrap.main.group lockstep.runtime.group.clients.main.group
    lockstep.runtime.group.main.group lockstep.runtime.machine.sessions lockstep.runtime.multi.transport.main.group
    lockstep.runtime.peers.peers lockstep.runtime.storage.shared_log.main.group
    lockstep.runtime.storage.snapshots.main.group)
lockstep_library(lockstep.runtime.multi.placement.main.group
  DIRECTORY runtime/multi/placement
  SOURCES leader_balancer.cc placement.cc replica_mover.cc
  PARTS 1
  LINKS absl::status absl::strings lockstep.core.check lockstep.core.types lockstep.runtime.driver.main.group
    lockstep.runtime.multi.main.group lockstep.runtime.multi.transport.main.group
    lockstep.runtime.storage.shared_log.main.group)
lockstep_library(lockstep.runtime.posix.pooled.group
  DIRECTORY runtime/posix
  SOURCES worker_pool.cc file_cache.cc pooled_files.cc
  PARTS 1
  LINKS -pthread absl::statusor absl::strings lockstep.runtime.files lockstep.runtime.posix.main.group)
lockstep_library(lockstep.runtime.recording.shared_recorder
  DIRECTORY runtime/recording
  SOURCES shared_recorder.cc
  LINKS absl::status lockstep.core.types lockstep.runtime.crc32c lockstep.runtime.driver.main.group
    lockstep.runtime.files lockstep.runtime.recording.make_core_build lockstep.runtime.recording.recorder
    lockstep.runtime.recording.ring lockstep.traces.main.group lockstep.traces.trace_proto pkg:protobuf)
lockstep_library(lockstep.runtime.node.multi.main.group
  DIRECTORY runtime/node/multi
  SOURCES linux_process.cc multi_metrics.cc multi_node.cc multi_node_options.cc observers.cc request_queue.cc
  PARTS 1
  LINKS -pthread absl::status absl::statusor absl::strings lockstep.core.check lockstep.runtime.driver.main.group
    lockstep.runtime.files lockstep.runtime.multi.main.group lockstep.runtime.multi.placement.main.group
    lockstep.runtime.multi.transport.main.group lockstep.runtime.node.node lockstep.runtime.node.node_thread
    lockstep.runtime.posix.main.group lockstep.runtime.posix.pooled.group lockstep.runtime.prometheus_text
    lockstep.runtime.recording.shared_recorder lockstep.runtime.storage.shared_log.main.group)
lockstep_component(groups
  LINKS Lockstep::node lockstep.runtime.node.multi.main.group)
lockstep_library(lockstep.runtime.rocks.main.group
  DIRECTORY runtime/rocks
  SOURCES storage_environment.cc state_copy.cc state_folders.cc deferring_file_system.cc options_file_system.cc
    rocksdb_options.cc state_files.cc state_files_writes.cc verifying_file_system.cc sorted_files.cc disk_tables.cc
  PARTS 3
  LINKS absl::function_ref absl::status absl::statusor lockstep.core.check lockstep.core.effect lockstep.core.log
    lockstep.core.message lockstep.core.options lockstep.core.types lockstep.runtime.crc32c lockstep.runtime.files
    pkg:rocksdb)
lockstep_component(disk
  LINKS Lockstep::node lockstep.runtime.rocks.main.group)
lockstep_protos(lockstep.kvsm.api.api_proto
  PROTOS kvsm/api/auth.proto kvsm/api/cluster.proto kvsm/api/election.proto kvsm/api/header.proto kvsm/api/kv.proto
    kvsm/api/lease.proto kvsm/api/lock.proto kvsm/api/maintenance.proto kvsm/api/permission.proto kvsm/api/store.proto
    kvsm/api/watch.proto)
lockstep_protos(lockstep.kvsm.command_proto
  PROTOS kvsm/command.proto
  LINKS lockstep.kvsm.api.api_proto)
lockstep_library(lockstep.kvsm.znodes.main.group
  DIRECTORY kvsm/znodes
  SOURCES batch.cc jute.cc request.cc acl.cc commands.cc journal.cc node.cc path.cc planner.cc reads.cc row_format.cc
    row_loader.cc schemes.cc sessions.cc state.cc tables.cc transaction.cc tree.cc
  PARTS 2
  LINKS absl::btree absl::function_ref absl::status absl::statusor absl::str_format absl::strings lockstep.core.check)
lockstep_library(lockstep.kvsm.main.group
  DIRECTORY kvsm
  SOURCES errors.cc command.cc auth.cc cluster_version.cc deferred_ranges.cc encoded.cc image.cc key_set.cc keys_of.cc
    persistence.cc lease_terms.cc leases.cc machine.cc members.cc permission.cc query.cc range_request.cc sorter.cc
    state_hasher.cc store.cc txn.cc version_reader.cc znode_host.cc znode_reader.cc
  PARTS 3
  LINKS absl::btree absl::function_ref absl::status absl::statusor absl::strings lockstep.core.check
    lockstep.kvsm.api.api_proto lockstep.kvsm.command_proto lockstep.kvsm.znodes.main.group)
lockstep_library(lockstep.kvsm.memory.main.group
  DIRECTORY kvsm/memory
  SOURCES key_index.cc versions.cc memory_engine.cc
  PARTS 1
  LINKS absl::function_ref absl::status absl::statusor lockstep.core.check)
lockstep_library(lockstep.server.etcd.service.kv_machine
  DIRECTORY server/etcd/service
  SOURCES kv_machine.cc
  LINKS absl::function_ref absl::status absl::statusor lockstep.core.check lockstep.core.effect lockstep.core.log
    lockstep.core.message lockstep.core.options lockstep.core.types lockstep.kvsm.main.group
    lockstep.kvsm.memory.main.group lockstep.runtime.crc32c lockstep.runtime.files)
lockstep_library(lockstep.server.etcd.service.keys
  DIRECTORY server/etcd/service
  SOURCES keys.cc
  LINKS absl::status absl::statusor lockstep.core.effect lockstep.core.log lockstep.core.message lockstep.core.options
    lockstep.core.types lockstep.kvsm.api.api_proto lockstep.kvsm.main.group lockstep.runtime.crc32c
    lockstep.runtime.files lockstep.server.etcd.service.kv_machine)
lockstep_component(kv
  LINKS Lockstep::node lockstep.server.etcd.service.keys)
lockstep_library(lockstep.server.kv.types
  DIRECTORY server/kv
  SOURCES types.cc
  LINKS absl::status absl::statusor)
lockstep_library(lockstep.server.rpc.rpc
  DIRECTORY server/rpc
  SOURCES rpc.cc
  LINKS lockstep.core.check)
lockstep_library(lockstep.server.http.main.group
  DIRECTORY server/http
  SOURCES grpc_format.cc http_access.cc send_queue.cc http1_parser.cc websocket.cc http1_request.cc http1_session.cc
    http2_call.cc http2_session.cc http_connection.cc http_server.cc http2_client.cc shared_port.cc http_get.cc
  PARTS 2
  LINKS absl::status absl::statusor absl::strings lockstep.core.check lockstep.core.types
    lockstep.runtime.buffer_budget lockstep.server.rpc.rpc pkg:libcrypto pkg:libnghttp2)
lockstep_library(lockstep.server.kv.main.group
  DIRECTORY server/kv
  SOURCES backup_stream.cc caller.cc contender.cc endpoints.cc errors.cc lease_keeper.cc local_reads.cc messages.cc
    operations.cc watch_stream.cc
  PARTS 1
  LINKS absl::status absl::strings lockstep.core.check lockstep.core.types lockstep.kvsm.api.api_proto
    lockstep.kvsm.main.group lockstep.server.http.main.group lockstep.server.kv.types lockstep.server.rpc.rpc
    pkg:libcrypto)
lockstep_library(lockstep.server.member.settings
  DIRECTORY server/member
  SOURCES settings.cc
  LINKS absl::statusor absl::strings lockstep.kvsm.main.group)
lockstep_library(lockstep.server.embed.client.group
  DIRECTORY server/embed
  SOURCES backup_call.cc client.cc dispatcher.cc future.cc handles.cc remote_loop.cc threads.cc
  PARTS 1
  LINKS absl::statusor absl::strings lockstep.runtime.posix.main.group lockstep.server.kv.main.group
    lockstep.server.kv.types lockstep.server.member.settings)
lockstep_component(kv_client
  LINKS Lockstep::kv lockstep.server.embed.client.group)
lockstep_protos(lockstep.server.etcd.files.etcd_files_proto
  PROTOS server/etcd/files/etcd_files.proto)
lockstep_library(lockstep.server.etcd.files.main.group
  DIRECTORY server/etcd/files
  SOURCES bbolt_reader.cc bbolt_writer.cc etcd_backup.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.core.check lockstep.core.effect lockstep.core.log
    lockstep.core.message lockstep.core.options lockstep.core.types lockstep.kvsm.main.group lockstep.runtime.crc32c
    lockstep.runtime.files lockstep.server.etcd.files.etcd_files_proto)
lockstep_library(lockstep.kvsm.disk.main.group
  DIRECTORY kvsm/disk
  SOURCES key_counts.cc records.cc bulk_rows.cc collector.cc cursors.cc database.cc deletions.cc disk_engine.cc
    garbage.cc key_cache.cc loader.cc prefetch.cc rows.cc tombstones.cc batches.cc
  PARTS 2
  LINKS absl::function_ref absl::status absl::statusor absl::strings lockstep.core.check lockstep.kvsm.main.group
    lockstep.runtime.rocks.main.group pkg:rocksdb)
lockstep_library(lockstep.runtime.group.save_snapshot
  DIRECTORY runtime/group
  SOURCES save_snapshot.cc
  LINKS absl::status absl::statusor lockstep.core.check lockstep.core.effect lockstep.core.log lockstep.core.message
    lockstep.core.options lockstep.core.types lockstep.runtime.crc32c lockstep.runtime.driver.main.group
    lockstep.runtime.files lockstep.runtime.group.main.group)
lockstep_library(lockstep.server.telemetry.main.group
  DIRECTORY server/telemetry
  SOURCES log_lines.cc process_metrics.cc peer_monitor.cc snapshot_monitor.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.configuration lockstep.core.effect
    lockstep.core.input lockstep.core.types lockstep.kvsm.main.group lockstep.runtime.peers.peers
    lockstep.runtime.prometheus_text)
lockstep_library(lockstep.server.common.request_error
  DIRECTORY server/common
  SOURCES request_error.cc
  LINKS absl::status lockstep.runtime.driver.main.group lockstep.server.rpc.rpc)
lockstep_library(lockstep.server.common.fresh_reads
  DIRECTORY server/common
  SOURCES fresh_reads.cc
  LINKS lockstep.core.types lockstep.runtime.driver.main.group lockstep.server.common.request_error
    lockstep.server.rpc.rpc)
lockstep_protos(lockstep.server.common.peer_request_proto
  PROTOS server/common/peer_request.proto)
lockstep_library(lockstep.server.common.pieces
  DIRECTORY server/common
  SOURCES pieces.cc
  LINKS lockstep.core.types lockstep.server.common.peer_request_proto)
lockstep_library(lockstep.server.common.peer_calls
  DIRECTORY server/common
  SOURCES peer_calls.cc
  LINKS lockstep.core.types lockstep.server.common.peer_request_proto lockstep.server.common.pieces
    lockstep.server.rpc.rpc)
lockstep_library(lockstep.server.common.request_router
  DIRECTORY server/common
  SOURCES request_router.cc
  LINKS lockstep.core.types lockstep.runtime.driver.main.group lockstep.server.common.peer_calls
    lockstep.server.common.request_error lockstep.server.rpc.rpc)
lockstep_library(lockstep.server.etcd.service.main.group
  DIRECTORY server/etcd/service
  SOURCES jwt.cc passwords.cc access.cc auth_service.cc cluster_service.cc cluster_versions.cc garbage_collector.cc
    context.cc corruption_check.cc errors.cc kv_service.cc leaderless.cc leader_duties.cc lease_service.cc line.cc
    lock_service.cc long_writes.cc maintenance_service.cc prefetcher.cc range_stream.cc request_checks.cc
    response_budget.cc services.cc submitter.cc slice_scheduler.cc watch_hub.cc watch_service.cc znode_quota.cc
  PARTS 3
  LINKS absl::function_ref absl::status absl::statusor absl::strings lockstep.core.check lockstep.core.configuration
    lockstep.core.effect lockstep.core.log lockstep.core.message lockstep.core.options lockstep.core.types
    lockstep.kvsm.api.api_proto lockstep.kvsm.command_proto lockstep.kvsm.main.group lockstep.kvsm.znodes.main.group
    lockstep.runtime.driver.main.group lockstep.server.common.fresh_reads lockstep.server.common.peer_request_proto
    lockstep.server.common.pieces lockstep.server.common.request_error lockstep.server.common.request_router
    lockstep.server.etcd.files.main.group lockstep.server.etcd.service.kv_machine lockstep.server.rpc.rpc pkg:libcrypt
    pkg:libcrypto pkg:nlohmann_json)
lockstep_library(lockstep.server.etcd.gateway.main.group
  DIRECTORY server/etcd/gateway
  SOURCES gateway_call.cc json_gateway.cc json_messages.cc paths.cc
  PARTS 1
  LINKS absl::statusor absl::strings lockstep.core.types lockstep.kvsm.api.api_proto lockstep.runtime.buffer_budget
    lockstep.server.rpc.rpc pkg:protobuf)
lockstep_library(lockstep.server.etcd.history.response_summary
  DIRECTORY server/etcd/history
  SOURCES response_summary.cc
  LINKS lockstep.kvsm.api.api_proto lockstep.traces.trace_proto pkg:libcrypto)
lockstep_library(lockstep.server.etcd.history.response_recorder
  DIRECTORY server/etcd/history
  SOURCES response_recorder.cc
  LINKS lockstep.core.types lockstep.server.etcd.history.response_summary lockstep.server.rpc.rpc
    lockstep.traces.trace_proto)
lockstep_protos(lockstep.server.rpc.introspection_proto
  PROTOS server/rpc/health.proto server/rpc/reflection.proto server/rpc/reflection_v1alpha.proto)
lockstep_library(lockstep.server.rpc.health
  DIRECTORY server/rpc
  SOURCES health.cc
  LINKS lockstep.server.rpc.introspection_proto lockstep.server.rpc.rpc)
lockstep_library(lockstep.server.rpc.reflection
  DIRECTORY server/rpc
  SOURCES reflection.cc
  LINKS lockstep.core.check lockstep.server.rpc.introspection_proto lockstep.server.rpc.rpc pkg:protobuf)
lockstep_library(lockstep.server.zookeeper.main.group
  DIRECTORY server/zookeeper
  SOURCES batcher.cc channel.cc client_connection.cc credentials.cc four_letter_words.cc frames.cc local_requests.cc
    owned_sessions.cc request_queue.cc server.cc watch_table.cc
  PARTS 2
  LINKS absl::function_ref absl::status absl::statusor absl::str_format absl::strings lockstep.core.check
    lockstep.core.types lockstep.kvsm.znodes.main.group lockstep.runtime.buffer_budget pkg:libcrypto)
lockstep_library(lockstep.server.etcd.restore.main.group
  DIRECTORY server/etcd/restore
  SOURCES latest_versions.cc plan.cc restored_image.cc staging.cc rendezvous.cc
  PARTS 1
  LINKS absl::function_ref absl::status absl::statusor absl::str_format absl::strings lockstep.core.check
    lockstep.core.effect lockstep.core.log lockstep.core.message lockstep.core.options lockstep.core.types
    lockstep.kvsm.main.group lockstep.kvsm.znodes.main.group lockstep.runtime.crc32c lockstep.runtime.files
    lockstep.runtime.group.bootstrap.main.group lockstep.runtime.group.main.group lockstep.runtime.peers.peers
    lockstep.runtime.storage.snapshots.main.group pkg:libcrypto pkg:nlohmann_json)
lockstep_library(lockstep.server.etcd.files.imports.group
  DIRECTORY server/etcd/files
  SOURCES etcd_entry.cc etcd_log.cc etcd_state.cc
  PARTS 1
  LINKS absl::btree absl::status absl::statusor absl::strings lockstep.core.effect lockstep.core.log
    lockstep.core.message lockstep.core.options lockstep.core.types lockstep.kvsm.api.api_proto
    lockstep.kvsm.command_proto lockstep.kvsm.main.group lockstep.runtime.crc32c lockstep.runtime.files
    lockstep.server.etcd.files.etcd_files_proto lockstep.server.etcd.files.main.group
    lockstep.server.etcd.restore.main.group)
lockstep_library(lockstep.server.zookeeper.files.main.group
  DIRECTORY server/zookeeper/files
  SOURCES conversion.cc data_tree.cc log_reader.cc recovery.cc snapshot_reader.cc stream.cc transaction.cc
  PARTS 1
  LINKS absl::function_ref absl::status absl::statusor absl::strings lockstep.kvsm.znodes.main.group
    lockstep.server.etcd.files.main.group pkg:snappy pkg:zlib)
lockstep_library(lockstep.server.member.main.group
  DIRECTORY server/member
  SOURCES join.cc member_file.cc members_page.cc etcd_advice.cc introduction.cc keys_on_disk.cc former_sessions.cc
    survivor.cc member_data.cc service_options.cc networks.cc auth_token.cc auto_compaction.cc full_disk_batch.cc
    certificate_monitor.cc client_servers.cc daemon.cc bootstrap_monitor.cc health_pages.cc member_book.cc
    member_monitor.cc metrics_page.cc node_monitor.cc pages.cc publication.cc refusals.cc service_monitor.cc
    space_guard.cc zookeeper_port.cc etcd_replay.cc backup_file.cc zookeeper_import.cc restore_finish.cc restore.cc
    member_server.cc
  PARTS 4
  LINKS absl::function_ref absl::status absl::statusor absl::str_format absl::strings lockstep.core.check
    lockstep.core.configuration lockstep.core.effect lockstep.core.input lockstep.core.log lockstep.core.message
    lockstep.core.options lockstep.core.types lockstep.kvsm.api.api_proto lockstep.kvsm.command_proto
    lockstep.kvsm.disk.main.group lockstep.kvsm.main.group lockstep.kvsm.znodes.main.group lockstep.runtime.crc32c
    lockstep.runtime.driver.main.group lockstep.runtime.files lockstep.runtime.group.main.group
    lockstep.runtime.group.save_snapshot lockstep.runtime.peers.peers lockstep.runtime.recording.recorder
    lockstep.server.etcd.files.imports.group lockstep.server.etcd.files.main.group
    lockstep.server.etcd.gateway.main.group lockstep.server.etcd.history.response_recorder
    lockstep.server.etcd.restore.main.group lockstep.server.etcd.service.kv_machine
    lockstep.server.etcd.service.main.group lockstep.server.http.main.group lockstep.server.member.settings
    lockstep.server.rpc.health lockstep.server.rpc.reflection lockstep.server.rpc.rpc
    lockstep.server.telemetry.main.group lockstep.server.zookeeper.files.main.group
    lockstep.server.zookeeper.main.group pkg:libcrypto pkg:nlohmann_json pkg:protobuf)
lockstep_library(lockstep.server.rpc.memory_rpc
  DIRECTORY server/rpc
  SOURCES memory_rpc.cc
  LINKS lockstep.core.check lockstep.server.rpc.rpc)
lockstep_library(lockstep.server.rpc.local_channel
  DIRECTORY server/rpc
  SOURCES local_channel.cc
  LINKS lockstep.core.types lockstep.server.rpc.memory_rpc lockstep.server.rpc.rpc)
lockstep_library(lockstep.server.kv.local_client
  DIRECTORY server/kv
  SOURCES local_client.cc
  LINKS lockstep.server.kv.main.group lockstep.server.member.main.group lockstep.server.rpc.local_channel)
lockstep_library(lockstep.server.member.posix.main.group
  DIRECTORY server/member/posix
  SOURCES memory_limit.cc recording_page.cc certificates.cc tcp_networks.cc backup_path.cc posix_environment.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.core.effect lockstep.core.log lockstep.core.message
    lockstep.core.options lockstep.core.types lockstep.kvsm.disk.main.group lockstep.runtime.crc32c
    lockstep.runtime.files lockstep.runtime.node.node lockstep.runtime.posix.main.group
    lockstep.server.etcd.files.imports.group lockstep.server.etcd.restore.main.group lockstep.server.member.main.group
    lockstep.server.member.settings lockstep.server.rpc.rpc lockstep.server.telemetry.main.group
    lockstep.server.zookeeper.files.main.group lockstep.traces.main.group pkg:libcrypto pkg:libssl)
lockstep_library(lockstep.server.embed.main.group
  DIRECTORY server/embed
  SOURCES server.cc server_loop.cc server_options.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.runtime.posix.main.group lockstep.server.embed.client.group
    lockstep.server.kv.local_client lockstep.server.member.main.group lockstep.server.member.posix.main.group
    lockstep.server.member.settings)
lockstep_component(kv_server
  LINKS Lockstep::disk Lockstep::kv_client lockstep.server.embed.main.group)
lockstep_library(lockstep.client.caller
  DIRECTORY client
  SOURCES caller.cc multi_caller.cc port_connection.cc
  LINKS absl::status absl::statusor absl::strings lockstep.core.types lockstep.runtime.codec.main.group
    lockstep.runtime.group.clients.main.group lockstep.runtime.machine.sessions)
lockstep_library(lockstep.client.client
  DIRECTORY client
  SOURCES client.cc
  LINKS -pthread absl::status absl::strings lockstep.client.caller lockstep.runtime.posix.main.group)
lockstep_component(client
  LINKS Lockstep::node lockstep.client.client)
lockstep_library(lockstep.runtime.objects.object_format
  DIRECTORY runtime/objects
  SOURCES object_format.cc
  LINKS absl::status absl::statusor absl::strings lockstep.core.log lockstep.runtime.crc32c)
lockstep_library(lockstep.client.objects.main.group
  DIRECTORY client/objects
  SOURCES download.cc object_caller.cc object_channel.cc upload.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.client.caller lockstep.runtime.crc32c
    lockstep.runtime.objects.object_format)
lockstep_library(lockstep.client.objects.object_client
  DIRECTORY client/objects
  SOURCES object_client.cc
  LINKS absl::status absl::statusor absl::strings lockstep.client.client lockstep.client.objects.main.group
    lockstep.runtime.objects.object_format)
lockstep_library(lockstep.runtime.storage.packs.main.group
  DIRECTORY runtime/storage/packs
  SOURCES catalog.cc pack_file.cc pack_format.cc pack_store.cc pack_writer.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.check lockstep.core.log
    lockstep.runtime.crc32c lockstep.runtime.files)
lockstep_library(lockstep.runtime.objects.main.group
  DIRECTORY runtime/objects
  SOURCES object_state.cc object_table.cc state_encoding.cc chunk_exchange.cc chunk_fetcher.cc chunk_pins.cc
    chunk_store.cc object_machine.cc object_reader.cc object_replica.cc object_snapshots.cc reclaimer.cc scrubber.cc
    space_guard.cc
  PARTS 2
  LINKS absl::status absl::statusor absl::strings lockstep.core.check lockstep.core.effect lockstep.core.log
    lockstep.core.message lockstep.core.node_set lockstep.core.options lockstep.core.types lockstep.runtime.crc32c
    lockstep.runtime.files lockstep.runtime.group.main.group lockstep.runtime.machine.sessions
    lockstep.runtime.multi.main.group lockstep.runtime.objects.object_format lockstep.runtime.storage.packs.main.group)
lockstep_component(objects
  LINKS Lockstep::client Lockstep::groups lockstep.client.objects.object_client lockstep.runtime.objects.main.group)
lockstep_library(lockstep.spec.properties.main.group
  DIRECTORY spec/properties
  SOURCES violation.cc term_runs.cc history.cc disk_model.cc paper.cc late_laws.cc step_laws.cc timer_laws.cc
    durability.cc membership.cc reads.cc requests.cc monitor.cc
  PARTS 4
  LINKS absl::flat_hash_map absl::inlined_vector absl::strings lockstep.core.check lockstep.core.configuration
    lockstep.core.effect lockstep.core.input lockstep.core.log lockstep.core.message lockstep.core.options
    lockstep.core.types)
lockstep_library(lockstep.spec.model.main.group
  DIRECTORY spec/model
  SOURCES election.cc following.cc message.cc node.cc read.cc receive.cc replication.cc storage.cc values.cc
  PARTS 1
  LINKS lockstep.core.types)
lockstep_library(lockstep.spec.refinement.main.group
  DIRECTORY spec/refinement
  SOURCES compare.cc map.cc refinement.cc step_check.cc
  PARTS 2
  LINKS lockstep.core.configuration lockstep.core.effect lockstep.core.input lockstep.core.log lockstep.core.message
    lockstep.core.node_set lockstep.core.options lockstep.core.types lockstep.spec.model.main.group)
lockstep_library(lockstep.spec.linearizability.online
  DIRECTORY spec/linearizability
  SOURCES online.cc
  LINKS absl::flat_hash_map absl::flat_hash_set absl::status lockstep.spec.linearizability.main.group)
lockstep_library(lockstep.sim.main.group
  DIRECTORY sim
  SOURCES choices.cc faults.cc run_names.cc event_queue.cc world.cc registers.cc client.cc history.cc membership.cc
    cuts.cc nemesis.cc operators.cc invariant.cc liveness.cc simulation.cc swarm.cc
  PARTS 2
  LINKS absl::status lockstep.core.check lockstep.core.configuration lockstep.core.effect lockstep.core.fingerprint
    lockstep.core.input lockstep.core.log lockstep.core.message lockstep.core.options lockstep.core.start
    lockstep.core.types lockstep.spec.linearizability.main.group lockstep.spec.linearizability.online
    lockstep.spec.properties.main.group lockstep.spec.refinement.main.group)
lockstep_library(lockstep.sim.core.main.group
  DIRECTORY sim/core
  SOURCES store.cc disk.cc network.cc node.cc node_effects.cc node_requests.cc core_cluster.cc
  PARTS 1
  LINKS absl::inlined_vector lockstep.core.check lockstep.core.effect lockstep.core.input lockstep.core.log
    lockstep.core.message lockstep.core.options lockstep.core.start lockstep.core.step lockstep.core.types
    lockstep.sim.main.group)
lockstep_library(lockstep.runtime.memory.main.group
  DIRECTORY runtime/memory
  SOURCES memory_clock.cc memory_files.cc memory_network.cc
  PARTS 1
  LINKS absl::btree absl::status absl::statusor absl::strings lockstep.core.check lockstep.core.types
    lockstep.runtime.files)
lockstep_library(lockstep.runtime.machine.file_machine
  DIRECTORY runtime/machine
  SOURCES file_machine.cc
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.effect lockstep.core.log
    lockstep.core.message lockstep.core.options lockstep.core.types lockstep.runtime.crc32c lockstep.runtime.files)
lockstep_library(lockstep.runtime.machine.map_machine
  DIRECTORY runtime/machine
  SOURCES map_machine.cc
  LINKS absl::status absl::statusor lockstep.core.effect lockstep.core.log lockstep.core.message lockstep.core.options
    lockstep.core.types lockstep.runtime.crc32c lockstep.runtime.files)
lockstep_library(lockstep.runtime.storage.blobs.file_data_store
  DIRECTORY runtime/storage/blobs
  SOURCES file_data_store.cc
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.log lockstep.runtime.crc32c
    lockstep.runtime.files)
lockstep_library(lockstep.sim.full.wires.group
  DIRECTORY sim/full
  SOURCES wires.cc
  PARTS 1
  LINKS absl::flat_hash_set lockstep.core.fingerprint lockstep.core.message lockstep.runtime.memory.main.group
    lockstep.sim.main.group)
lockstep_library(lockstep.sim.full.main.group
  DIRECTORY sim/full
  SOURCES seams.cc machine_faults.cc map_application.cc session_codec.cc stored_state.cc disk_damage.cc disk_audit.cc
    goals.cc log_time_check.cc removal_check.cc version_check.cc divergence_check.cc stall_check.cc member_operator.cc
    node.cc node_checks.cc node_disk.cc node_embedder.cc node_events.cc node_requests.cc node_wrappers.cc
    convergence.cc atlas.cc strangers.cc solo_node.cc survivor.cc recovery_checks.cc embedder_faults.cc older_copy.cc
    calling_clients.cc stack_cluster.cc
  PARTS 4
  LINKS absl::function_ref absl::status absl::statusor absl::strings lockstep.client.caller lockstep.core.check
    lockstep.core.configuration lockstep.core.effect lockstep.core.input lockstep.core.log lockstep.core.message
    lockstep.core.options lockstep.core.start lockstep.core.types lockstep.runtime.crc32c
    lockstep.runtime.driver.main.group lockstep.runtime.files lockstep.runtime.group.bootstrap.main.group
    lockstep.runtime.group.main.group lockstep.runtime.group.save_snapshot lockstep.runtime.machine.file_machine
    lockstep.runtime.machine.map_machine lockstep.runtime.machine.sessions lockstep.runtime.memory.main.group
    lockstep.runtime.peers.peers lockstep.runtime.storage.blobs.file_data_store
    lockstep.runtime.storage.snapshots.main.group lockstep.runtime.storage.wal.log_index
    lockstep.runtime.storage.wal.record lockstep.runtime.storage.wal.replay lockstep.sim.full.wires.group
    lockstep.sim.main.group)
lockstep_library(lockstep.sim.service.goals
  DIRECTORY sim/service
  SOURCES goals.cc)
lockstep_library(lockstep.kvsm.model.model
  DIRECTORY kvsm/model
  SOURCES model.cc users.cc
  LINKS lockstep.kvsm.api.api_proto lockstep.kvsm.command_proto lockstep.kvsm.main.group)
lockstep_library(lockstep.kvsm.memory.poisoning_engine
  DIRECTORY kvsm/memory
  SOURCES poisoning_engine.cc
  LINKS absl::function_ref absl::status absl::statusor lockstep.kvsm.memory.main.group)
lockstep_library(lockstep.sim.service.main.group
  DIRECTORY sim/service
  SOURCES connections.cc ledger.cc judge.cc judge_leases.cc judge_lines.cc judge_members.cc judge_responses.cc
    judge_users.cc judge_watches.cc plain_history.cc service_replica.cc client_calls.cc client_keys.cc
    client_leases.cc client_lines.cc client_members.cc client_space.cc client_users.cc client_watches.cc clients.cc
    service_application.cc
  PARTS 3
  LINKS absl::function_ref absl::status absl::statusor absl::strings lockstep.core.check lockstep.core.configuration
    lockstep.core.effect lockstep.core.log lockstep.core.message lockstep.core.options lockstep.core.types
    lockstep.kvsm.api.api_proto lockstep.kvsm.command_proto lockstep.kvsm.main.group
    lockstep.kvsm.memory.poisoning_engine lockstep.kvsm.model.model lockstep.runtime.crc32c
    lockstep.runtime.driver.main.group lockstep.runtime.files lockstep.runtime.peers.peers
    lockstep.server.etcd.history.response_recorder lockstep.server.etcd.service.kv_machine
    lockstep.server.etcd.service.main.group lockstep.server.rpc.memory_rpc lockstep.server.rpc.rpc
    lockstep.sim.full.main.group lockstep.sim.main.group lockstep.sim.service.goals
    lockstep.spec.linearizability.main.group lockstep.spec.linearizability.online)
lockstep_library(lockstep.sim.run
  DIRECTORY sim
  SOURCES run.cc
  LINKS lockstep.sim.core.main.group lockstep.sim.full.main.group lockstep.sim.main.group
    lockstep.sim.service.main.group)
set(lockstep_script [==[
digest=$(cat $INPUTS | sha256sum | cut -c1-16)
{
  echo '// Fingerprint of the sources that decide what happens in a run. Written by the build.'
  echo '#ifndef LOCKSTEP_SIM_RECORDING_BUILD_FINGERPRINT_H_'
  echo '#define LOCKSTEP_SIM_RECORDING_BUILD_FINGERPRINT_H_'
  echo '#include <cstdint>'
  echo 'namespace lockstep::sim {'
  echo "inline constexpr uint64_t kBuildFingerprint = 0x$digest;"
  echo '}  // namespace lockstep::sim'
  echo '#endif  // LOCKSTEP_SIM_RECORDING_BUILD_FINGERPRINT_H_'
} > "$OUTPUT"
]==])
lockstep_generated(lockstep.sim.recording.make_build_fingerprint
  OUTPUT sim/recording/build_fingerprint.h
  INPUTS client/answer.h client/caller.cc client/caller.h client/client.cc client/client.h client/member_connection.h
    client/multi_caller.cc client/multi_caller.h client/port_connection.cc client/port_connection.h
    client/objects/download.cc client/objects/object_caller.cc client/objects/object_caller.h
    client/objects/object_channel.cc client/objects/object_channel.h client/objects/object_client.cc
    client/objects/object_client.h client/objects/object_types.h client/objects/transfers.h client/objects/upload.cc
    core/action.cc core/action.h core/apply.cc core/apply.h core/check.cc core/check.h core/configuration.cc
    core/configuration.h core/effect.cc core/effect.h core/election.cc core/election.h core/fingerprint.cc
    core/fingerprint.h core/following.cc core/following.h core/input.cc core/input.h core/log.cc core/log.h
    core/membership.cc core/membership.h core/message.cc core/message.h core/node_set.cc core/node_set.h
    core/options.cc core/options.h core/progress.cc core/progress.h core/quorum.cc core/quorum.h core/read.cc
    core/read.h core/replication.cc core/replication.h core/snapshot.cc core/snapshot.h core/stalled_peers.cc
    core/stalled_peers.h core/start.cc core/start.h core/state.h core/step.cc core/step.h core/storage.cc
    core/storage.h core/transfer.cc core/transfer.h core/types.cc core/types.h core/varint.h kvsm/auth.cc kvsm/auth.h
    kvsm/cluster_version.cc kvsm/cluster_version.h kvsm/command.cc kvsm/command.h kvsm/command.proto
    kvsm/deferred_ranges.cc kvsm/deferred_ranges.h kvsm/encoded.cc kvsm/encoded.h kvsm/engine.h kvsm/errors.cc
    kvsm/errors.h kvsm/fields.h kvsm/image.cc kvsm/image.h kvsm/key_set.cc kvsm/key_set.h kvsm/keys_of.cc
    kvsm/keys_of.h kvsm/lease_terms.cc kvsm/lease_terms.h kvsm/leases.cc kvsm/leases.h kvsm/machine.cc kvsm/machine.h
    kvsm/members.cc kvsm/members.h kvsm/parse.h kvsm/permission.cc kvsm/permission.h kvsm/persistence.cc kvsm/query.cc
    kvsm/query.h kvsm/range_request.cc kvsm/range_request.h kvsm/sorter.cc kvsm/sorter.h kvsm/state_hasher.cc
    kvsm/state_hasher.h kvsm/storage.h kvsm/store.cc kvsm/store.h kvsm/txn.cc kvsm/txn.h kvsm/varint.h
    kvsm/version_reader.cc kvsm/version_reader.h kvsm/work.h kvsm/znode_host.cc kvsm/znode_host.h kvsm/znode_reader.cc
    kvsm/znode_reader.h kvsm/api/auth.proto kvsm/api/cluster.proto kvsm/api/election.proto kvsm/api/header.proto
    kvsm/api/health.proto kvsm/api/kv.proto kvsm/api/lease.proto kvsm/api/lock.proto kvsm/api/maintenance.proto
    kvsm/api/permission.proto kvsm/api/reflection.proto kvsm/api/reflection_v1alpha.proto kvsm/api/store.proto
    kvsm/api/watch.proto kvsm/disk/batches.cc kvsm/disk/bulk_rows.cc kvsm/disk/collector.cc kvsm/disk/collector.h
    kvsm/disk/cursors.cc kvsm/disk/cursors.h kvsm/disk/database.cc kvsm/disk/database.h kvsm/disk/deletions.cc
    kvsm/disk/disk_engine.cc kvsm/disk/disk_engine.h kvsm/disk/disk_options.h kvsm/disk/garbage.cc kvsm/disk/garbage.h
    kvsm/disk/key_cache.cc kvsm/disk/key_cache.h kvsm/disk/key_counts.cc kvsm/disk/key_counts.h kvsm/disk/loader.cc
    kvsm/disk/loader.h kvsm/disk/prefetch.cc kvsm/disk/records.cc kvsm/disk/records.h kvsm/disk/rows.cc
    kvsm/disk/rows.h kvsm/disk/tombstones.cc kvsm/disk/tombstones.h kvsm/memory/key_index.cc kvsm/memory/key_index.h
    kvsm/memory/memory_engine.cc kvsm/memory/memory_engine.h kvsm/memory/poisoning_engine.cc
    kvsm/memory/poisoning_engine.h kvsm/memory/versions.cc kvsm/memory/versions.h kvsm/znodes/acl.cc kvsm/znodes/acl.h
    kvsm/znodes/batch.cc kvsm/znodes/batch.h kvsm/znodes/commands.cc kvsm/znodes/commands.h kvsm/znodes/journal.cc
    kvsm/znodes/journal.h kvsm/znodes/jute.cc kvsm/znodes/jute.h kvsm/znodes/node.cc kvsm/znodes/node.h
    kvsm/znodes/observer.h kvsm/znodes/path.cc kvsm/znodes/path.h kvsm/znodes/planner.cc kvsm/znodes/planner.h
    kvsm/znodes/protocol.h kvsm/znodes/reads.cc kvsm/znodes/reads.h kvsm/znodes/request.cc kvsm/znodes/request.h
    kvsm/znodes/row_format.cc kvsm/znodes/row_format.h kvsm/znodes/row_loader.cc kvsm/znodes/row_loader.h
    kvsm/znodes/rows.h kvsm/znodes/schemes.cc kvsm/znodes/schemes.h kvsm/znodes/sessions.cc kvsm/znodes/sessions.h
    kvsm/znodes/state.cc kvsm/znodes/state.h kvsm/znodes/tables.cc kvsm/znodes/tables.h kvsm/znodes/test_state.h
    kvsm/znodes/transaction.cc kvsm/znodes/transaction.h kvsm/znodes/tree.cc kvsm/znodes/tree.h
    kvsm/znodes/model/generator.cc kvsm/znodes/model/generator.h kvsm/znodes/model/log_model.cc
    kvsm/znodes/model/log_model.h kvsm/znodes/model/model.cc kvsm/znodes/model/model.h kvsm/znodes/model/rules.cc
    kvsm/znodes/model/rules.h runtime/buffer_budget.cc runtime/buffer_budget.h runtime/bytes.h runtime/checkpoint.h
    runtime/clock.h runtime/crc32c.h runtime/crc32c_any.cc runtime/crc32c_arm.cc runtime/crc32c_portable.cc
    runtime/crc32c_x86.cc runtime/data_store.h runtime/durations.h runtime/entropy.h runtime/files.cc runtime/files.h
    runtime/lifetime.h runtime/little_endian.h runtime/log_store.h runtime/message_sender.h runtime/network.h
    runtime/payload.h runtime/prefetch.h runtime/prometheus_text.cc runtime/prometheus_text.h runtime/snapshot_store.h
    runtime/task_queue.h runtime/version.h runtime/codec/codec.proto runtime/codec/configuration_codec.cc
    runtime/codec/configuration_codec.h runtime/codec/frame.cc runtime/codec/frame.h runtime/codec/hello.cc
    runtime/codec/hello.h runtime/codec/message_codec.cc runtime/codec/message_codec.h runtime/driver/answer.h
    runtime/driver/applier.cc runtime/driver/applier.h runtime/driver/apply_backlog.h
    runtime/driver/background_source.h runtime/driver/cluster_note.cc runtime/driver/cluster_note.h
    runtime/driver/consensus.h runtime/driver/driver.cc runtime/driver/driver.h runtime/driver/driver_effects.cc
    runtime/driver/driver_handover.cc runtime/driver/driver_requests.cc runtime/driver/frozen_state.h
    runtime/driver/host.h runtime/driver/leadership.h runtime/driver/limits.cc runtime/driver/limits.h
    runtime/driver/log_clock.cc runtime/driver/log_clock.h runtime/driver/log_tail.h runtime/driver/machine_calls.h
    runtime/driver/memory_cluster.h runtime/driver/payload_cache.cc runtime/driver/payload_cache.h
    runtime/driver/peer_activity.h runtime/driver/requests.cc runtime/driver/requests.h
    runtime/driver/restore_machine.cc runtime/driver/restore_machine.h runtime/driver/shared_resources.h
    runtime/driver/snapshotter.cc runtime/driver/snapshotter.h runtime/driver/stall_detector.h
    runtime/driver/state_at_start.cc runtime/driver/state_at_start.h runtime/driver/state_exporter.cc
    runtime/driver/state_exporter.h runtime/driver/writes.cc runtime/driver/writes.h runtime/group/backup.cc
    runtime/group/backup.h runtime/group/cluster_version.cc runtime/group/cluster_version.h
    runtime/group/data_directory.cc runtime/group/data_directory.h runtime/group/forwarding_observer.h
    runtime/group/group.cc runtime/group/group.h runtime/group/group_options.cc runtime/group/group_options.h
    runtime/group/group_requests.cc runtime/group/kind_exchange.cc runtime/group/kind_exchange.h
    runtime/group/machine_kind.cc runtime/group/machine_kind.h runtime/group/members.cc runtime/group/members.h
    runtime/group/new_cluster.cc runtime/group/new_cluster.h runtime/group/observer.h runtime/group/offline_files.cc
    runtime/group/offline_files.h runtime/group/part_host.h runtime/group/promotion.h
    runtime/group/recorded_observer.h runtime/group/save_snapshot.cc runtime/group/save_snapshot.h
    runtime/group/shared_storage.h runtime/group/state_comparison.cc runtime/group/state_comparison.h
    runtime/group/bootstrap/acknowledged_position.cc runtime/group/bootstrap/acknowledged_position.h
    runtime/group/bootstrap/founder.cc runtime/group/bootstrap/founder.h runtime/group/bootstrap/founding.cc
    runtime/group/bootstrap/founding.h runtime/group/bootstrap/founding_text.cc
    runtime/group/bootstrap/position_store.h runtime/group/bootstrap/rollback_detector.cc
    runtime/group/bootstrap/rollback_detector.h runtime/group/bootstrap/roster.cc runtime/group/bootstrap/roster.h
    runtime/group/bootstrap/testimony.h runtime/group/bootstrap/witness.h runtime/group/clients/client_addresses.cc
    runtime/group/clients/client_addresses.h runtime/group/clients/client_port.cc runtime/group/clients/client_port.h
    runtime/group/clients/client_protocol.cc runtime/group/clients/client_protocol.h runtime/machine/durable_machine.h
    runtime/machine/exceptions.h runtime/machine/file_machine.cc runtime/machine/file_machine.h
    runtime/machine/forwarding_machine.h runtime/machine/map_machine.cc runtime/machine/map_machine.h
    runtime/machine/position_row.h runtime/machine/rest_of_source.h runtime/machine/retired.h
    runtime/machine/session_format.cc runtime/machine/session_format.h runtime/machine/sessions.cc
    runtime/machine/sessions.h runtime/machine/state_machine.h runtime/machine/text_source.h
    runtime/memory/memory_clock.cc runtime/memory/memory_clock.h runtime/memory/memory_entropy.h
    runtime/memory/memory_files.cc runtime/memory/memory_files.h runtime/memory/memory_log.cc
    runtime/memory/memory_log.h runtime/memory/memory_messages.h runtime/memory/memory_network.cc
    runtime/memory/memory_network.h runtime/memory/memory_snapshots.cc runtime/memory/memory_snapshots.h
    runtime/multi/bulk_identity.cc runtime/multi/bulk_identity.h runtime/multi/environment.h runtime/multi/group_id.h
    runtime/multi/group_set.cc runtime/multi/group_set.h runtime/multi/group_set_options.cc
    runtime/multi/group_set_options.h runtime/multi/kind_guard.cc runtime/multi/kind_guard.h
    runtime/multi/log_budget.cc runtime/multi/log_budget.h runtime/multi/process_directory.cc
    runtime/multi/process_directory.h runtime/multi/replica.cc runtime/multi/replica.h runtime/multi/replica_files.cc
    runtime/multi/replica_files.h runtime/multi/replica_machine.h runtime/multi/replica_records.cc
    runtime/multi/replica_records.h runtime/multi/replica_removal.cc runtime/multi/replica_table.cc
    runtime/multi/replica_table.h runtime/multi/tick_scheduler.cc runtime/multi/tick_scheduler.h
    runtime/multi/placement/leader_balancer.cc runtime/multi/placement/leader_balancer.h
    runtime/multi/placement/placement.cc runtime/multi/placement/placement.h runtime/multi/placement/replica_mover.cc
    runtime/multi/placement/replica_mover.h runtime/multi/transport/catch_up_limiter.cc
    runtime/multi/transport/catch_up_limiter.h runtime/multi/transport/multi_transport.cc
    runtime/multi/transport/multi_transport.h runtime/multi/transport/records.cc runtime/multi/transport/records.h
    runtime/multi/transport/replica_catch_up.cc runtime/multi/transport/replica_id.h
    runtime/multi/transport/replica_transport.cc runtime/multi/transport/replica_transport.h
    runtime/multi/transport/send_queues.cc runtime/multi/transport/send_queues.h runtime/objects/chunk_exchange.cc
    runtime/objects/chunk_exchange.h runtime/objects/chunk_fetcher.cc runtime/objects/chunk_fetcher.h
    runtime/objects/chunk_pins.cc runtime/objects/chunk_pins.h runtime/objects/chunk_store.cc
    runtime/objects/chunk_store.h runtime/objects/fields.h runtime/objects/object_format.cc
    runtime/objects/object_format.h runtime/objects/object_machine.cc runtime/objects/object_machine.h
    runtime/objects/object_options.h runtime/objects/object_reader.cc runtime/objects/object_reader.h
    runtime/objects/object_replica.cc runtime/objects/object_replica.h runtime/objects/object_snapshots.cc
    runtime/objects/object_snapshots.h runtime/objects/object_state.cc runtime/objects/object_state.h
    runtime/objects/object_table.cc runtime/objects/object_table.h runtime/objects/reclaimer.cc
    runtime/objects/reclaimer.h runtime/objects/replica_host.h runtime/objects/scrubber.cc runtime/objects/scrubber.h
    runtime/objects/space_guard.cc runtime/objects/space_guard.h runtime/objects/state_encoding.cc
    runtime/peers/group_transport.h runtime/peers/notice_buffer.cc runtime/peers/notice_buffer.h
    runtime/peers/outgoing.cc runtime/peers/outgoing.h runtime/peers/peers.cc runtime/peers/peers.h
    runtime/peers/topic.h runtime/rocks/background_work.h runtime/rocks/deferring_file_system.cc
    runtime/rocks/deferring_file_system.h runtime/rocks/disk_tables.cc runtime/rocks/disk_tables.h
    runtime/rocks/options_file_system.cc runtime/rocks/options_file_system.h runtime/rocks/rocksdb_options.cc
    runtime/rocks/rocksdb_options.h runtime/rocks/rocksdb_versions.h runtime/rocks/sorted_files.cc
    runtime/rocks/sorted_files.h runtime/rocks/state_copy.cc runtime/rocks/state_copy.h runtime/rocks/state_files.cc
    runtime/rocks/state_files.h runtime/rocks/state_files_writes.cc runtime/rocks/state_folders.cc
    runtime/rocks/state_folders.h runtime/rocks/storage_environment.cc runtime/rocks/storage_environment.h
    runtime/rocks/verifying_file_system.cc runtime/rocks/verifying_file_system.h runtime/storage/blobs/data_log.cc
    runtime/storage/blobs/data_log.h runtime/storage/blobs/file_data_store.cc runtime/storage/blobs/file_data_store.h
    runtime/storage/packs/catalog.cc runtime/storage/packs/catalog.h runtime/storage/packs/pack_file.cc
    runtime/storage/packs/pack_file.h runtime/storage/packs/pack_format.cc runtime/storage/packs/pack_format.h
    runtime/storage/packs/pack_store.cc runtime/storage/packs/pack_store.h runtime/storage/packs/pack_writer.cc
    runtime/storage/packs/pack_writer.h runtime/storage/shared_log/committer.cc runtime/storage/shared_log/committer.h
    runtime/storage/shared_log/format.cc runtime/storage/shared_log/format.h
    runtime/storage/shared_log/frame_writer.cc runtime/storage/shared_log/frame_writer.h
    runtime/storage/shared_log/live_index.cc runtime/storage/shared_log/live_index.h
    runtime/storage/shared_log/options.h runtime/storage/shared_log/payload_reader.cc
    runtime/storage/shared_log/payload_reader.h runtime/storage/shared_log/recovery.cc
    runtime/storage/shared_log/recovery.h runtime/storage/shared_log/replica_log.cc
    runtime/storage/shared_log/replica_log.h runtime/storage/shared_log/rewriter.cc
    runtime/storage/shared_log/rewriter.h runtime/storage/shared_log/segment_pool.cc
    runtime/storage/shared_log/segment_pool.h runtime/storage/shared_log/shared_log.cc
    runtime/storage/shared_log/shared_log.h runtime/storage/snapshots/checkpoint_image.cc
    runtime/storage/snapshots/checkpoint_image.h runtime/storage/snapshots/file_snapshot_store.cc
    runtime/storage/snapshots/file_snapshot_store.h runtime/storage/snapshots/image.cc
    runtime/storage/snapshots/image.h runtime/storage/snapshots/incoming_image.cc
    runtime/storage/snapshots/incoming_image.h runtime/storage/snapshots/read_ahead.cc
    runtime/storage/snapshots/read_ahead.h runtime/storage/snapshots/stored_checkpoint.cc
    runtime/storage/snapshots/stored_checkpoint.h runtime/storage/wal/log.cc runtime/storage/wal/log.h
    runtime/storage/wal/log_index.cc runtime/storage/wal/log_index.h runtime/storage/wal/log_read.cc
    runtime/storage/wal/newest_segment.cc runtime/storage/wal/newest_segment.h runtime/storage/wal/record.cc
    runtime/storage/wal/record.h runtime/storage/wal/replay.cc runtime/storage/wal/replay.h
    server/common/fresh_reads.cc server/common/fresh_reads.h server/common/own_tasks.h server/common/peer_calls.cc
    server/common/peer_calls.h server/common/peer_request.proto server/common/pieces.cc server/common/pieces.h
    server/common/request_error.cc server/common/request_error.h server/common/request_router.cc
    server/common/request_router.h server/common/side_channel.h server/etcd/files/bbolt_format.h
    server/etcd/files/bbolt_reader.cc server/etcd/files/bbolt_reader.h server/etcd/files/bbolt_writer.cc
    server/etcd/files/bbolt_writer.h server/etcd/files/etcd_backup.cc server/etcd/files/etcd_backup.h
    server/etcd/files/etcd_entry.cc server/etcd/files/etcd_entry.h server/etcd/files/etcd_files.proto
    server/etcd/files/etcd_form.h server/etcd/files/etcd_log.cc server/etcd/files/etcd_log.h
    server/etcd/files/etcd_state.cc server/etcd/files/etcd_state.h server/etcd/gateway/gateway_call.cc
    server/etcd/gateway/gateway_call.h server/etcd/gateway/json_gateway.cc server/etcd/gateway/json_gateway.h
    server/etcd/gateway/json_messages.cc server/etcd/gateway/json_messages.h server/etcd/gateway/paths.cc
    server/etcd/gateway/paths.h server/etcd/restore/latest_versions.cc server/etcd/restore/latest_versions.h
    server/etcd/restore/plan.cc server/etcd/restore/plan.h server/etcd/restore/rendezvous.cc
    server/etcd/restore/rendezvous.h server/etcd/restore/restored_image.cc server/etcd/restore/restored_image.h
    server/etcd/restore/sha256.h server/etcd/restore/staging.cc server/etcd/restore/staging.h
    server/etcd/service/access.cc server/etcd/service/access.h server/etcd/service/auth_service.cc
    server/etcd/service/auth_service.h server/etcd/service/cluster_service.cc server/etcd/service/cluster_service.h
    server/etcd/service/cluster_versions.cc server/etcd/service/cluster_versions.h server/etcd/service/context.cc
    server/etcd/service/context.h server/etcd/service/corruption_check.cc server/etcd/service/corruption_check.h
    server/etcd/service/errors.cc server/etcd/service/errors.h server/etcd/service/garbage_collector.cc
    server/etcd/service/garbage_collector.h server/etcd/service/jwt.cc server/etcd/service/jwt.h
    server/etcd/service/keys.cc server/etcd/service/keys.h server/etcd/service/kv_machine.cc
    server/etcd/service/kv_machine.h server/etcd/service/kv_service.cc server/etcd/service/kv_service.h
    server/etcd/service/leader_duties.cc server/etcd/service/leader_duties.h server/etcd/service/leaderless.cc
    server/etcd/service/leaderless.h server/etcd/service/lease_ids.h server/etcd/service/lease_service.cc
    server/etcd/service/lease_service.h server/etcd/service/line.cc server/etcd/service/line.h
    server/etcd/service/lock_service.cc server/etcd/service/lock_service.h server/etcd/service/long_writes.cc
    server/etcd/service/long_writes.h server/etcd/service/maintenance_service.cc
    server/etcd/service/maintenance_service.h server/etcd/service/member_id.h server/etcd/service/options.h
    server/etcd/service/passwords.cc server/etcd/service/passwords.h server/etcd/service/prefetcher.cc
    server/etcd/service/prefetcher.h server/etcd/service/range_index.h server/etcd/service/range_stream.cc
    server/etcd/service/range_stream.h server/etcd/service/request_checks.cc server/etcd/service/request_checks.h
    server/etcd/service/response_budget.cc server/etcd/service/response_budget.h
    server/etcd/service/service_observer.h server/etcd/service/services.cc server/etcd/service/services.h
    server/etcd/service/slice_scheduler.cc server/etcd/service/slice_scheduler.h server/etcd/service/submitter.cc
    server/etcd/service/submitter.h server/etcd/service/watch_hub.cc server/etcd/service/watch_hub.h
    server/etcd/service/watch_service.cc server/etcd/service/watch_service.h server/etcd/service/znode_quota.cc
    server/etcd/service/znode_quota.h server/http/grpc_format.cc server/http/grpc_format.h server/http/http1_parser.cc
    server/http/http1_parser.h server/http/http1_request.cc server/http/http1_request.h server/http/http1_session.cc
    server/http/http1_session.h server/http/http2_call.cc server/http/http2_call.h server/http/http2_client.cc
    server/http/http2_client.h server/http/http2_session.cc server/http/http2_session.h server/http/http_access.cc
    server/http/http_access.h server/http/http_connection.cc server/http/http_connection.h server/http/http_get.cc
    server/http/http_get.h server/http/http_options.h server/http/http_pages.h server/http/http_server.cc
    server/http/http_server.h server/http/send_queue.cc server/http/send_queue.h server/http/shared_port.cc
    server/http/shared_port.h server/http/websocket.cc server/http/websocket.h server/kv/backup_stream.cc
    server/kv/backup_stream.h server/kv/caller.cc server/kv/caller.h server/kv/client_core.h server/kv/contender.cc
    server/kv/contender.h server/kv/endpoints.cc server/kv/endpoints.h server/kv/errors.cc server/kv/errors.h
    server/kv/lease_keeper.cc server/kv/lease_keeper.h server/kv/local_client.cc server/kv/local_client.h
    server/kv/local_reads.cc server/kv/local_reads.h server/kv/messages.cc server/kv/messages.h
    server/kv/operations.cc server/kv/operations.h server/kv/result.h server/kv/types.cc server/kv/types.h
    server/kv/watch_stream.cc server/kv/watch_stream.h server/member/auth_token.cc server/member/auth_token.h
    server/member/auto_compaction.cc server/member/auto_compaction.h server/member/backup_file.cc
    server/member/backup_file.h server/member/bootstrap_monitor.cc server/member/bootstrap_monitor.h
    server/member/certificate_monitor.cc server/member/certificate_monitor.h server/member/client_servers.cc
    server/member/client_servers.h server/member/daemon.cc server/member/daemon.h server/member/environment.h
    server/member/etcd_advice.cc server/member/etcd_advice.h server/member/etcd_replay.cc server/member/etcd_replay.h
    server/member/former_sessions.cc server/member/former_sessions.h server/member/full_disk_batch.cc
    server/member/full_disk_batch.h server/member/health_pages.cc server/member/health_pages.h
    server/member/introduction.cc server/member/introduction.h server/member/join.cc server/member/join.h
    server/member/keys_on_disk.cc server/member/keys_on_disk.h server/member/member_book.cc
    server/member/member_book.h server/member/member_data.cc server/member/member_data.h server/member/member_file.cc
    server/member/member_file.h server/member/member_monitor.cc server/member/member_monitor.h
    server/member/member_server.cc server/member/member_server.h server/member/members_page.cc
    server/member/members_page.h server/member/metrics_page.cc server/member/metrics_page.h server/member/networks.cc
    server/member/networks.h server/member/node_monitor.cc server/member/node_monitor.h server/member/pages.cc
    server/member/pages.h server/member/publication.cc server/member/publication.h server/member/refusals.cc
    server/member/refusals.h server/member/restore.cc server/member/restore.h server/member/restore_finish.cc
    server/member/restore_finish.h server/member/restore_options.h server/member/restore_progress.h
    server/member/service_monitor.cc server/member/service_monitor.h server/member/service_options.cc
    server/member/service_options.h server/member/settings.cc server/member/settings.h server/member/space_guard.cc
    server/member/space_guard.h server/member/survivor.cc server/member/survivor.h server/member/zookeeper_import.cc
    server/member/zookeeper_import.h server/member/zookeeper_port.cc server/member/zookeeper_port.h
    server/rpc/health.cc server/rpc/health.h server/rpc/health.proto server/rpc/local_channel.cc
    server/rpc/local_channel.h server/rpc/memory_rpc.cc server/rpc/memory_rpc.h server/rpc/reflection.cc
    server/rpc/reflection.h server/rpc/reflection.proto server/rpc/reflection_v1alpha.proto server/rpc/rpc.cc
    server/rpc/rpc.h server/rpc/rpc_channel.h server/rpc/rpc_client.h server/telemetry/log_lines.cc
    server/telemetry/log_lines.h server/telemetry/log_rotation.h server/telemetry/metrics.h
    server/telemetry/peer_monitor.cc server/telemetry/peer_monitor.h server/telemetry/process_metrics.cc
    server/telemetry/round_trips.h server/telemetry/snapshot_monitor.cc server/telemetry/snapshot_monitor.h
    server/telemetry/timed_machine.h server/telemetry/write_times.h server/zookeeper/batcher.cc
    server/zookeeper/batcher.h server/zookeeper/channel.cc server/zookeeper/channel.h
    server/zookeeper/client_connection.cc server/zookeeper/client_connection.h server/zookeeper/context.h
    server/zookeeper/credentials.cc server/zookeeper/credentials.h server/zookeeper/four_letter_words.cc
    server/zookeeper/four_letter_words.h server/zookeeper/frames.cc server/zookeeper/frames.h
    server/zookeeper/local_requests.cc server/zookeeper/local_requests.h server/zookeeper/options.h
    server/zookeeper/owned_sessions.cc server/zookeeper/owned_sessions.h server/zookeeper/replica.h
    server/zookeeper/request_queue.cc server/zookeeper/request_queue.h server/zookeeper/server.cc
    server/zookeeper/server.h server/zookeeper/traffic.h server/zookeeper/watch_table.cc
    server/zookeeper/watch_table.h server/zookeeper/files/conversion.cc server/zookeeper/files/conversion.h
    server/zookeeper/files/data_tree.cc server/zookeeper/files/data_tree.h server/zookeeper/files/log_reader.cc
    server/zookeeper/files/log_reader.h server/zookeeper/files/recovery.cc server/zookeeper/files/recovery.h
    server/zookeeper/files/snapshot_reader.cc server/zookeeper/files/snapshot_reader.h
    server/zookeeper/files/stream.cc server/zookeeper/files/stream.h server/zookeeper/files/transaction.cc
    server/zookeeper/files/transaction.h server/zookeeper/files/testing/ensemble.cc
    server/zookeeper/files/testing/ensemble.h server/zookeeper/files/testing/file_writer.cc
    server/zookeeper/files/testing/file_writer.h server/zookeeper/files/testing/memory_file_system.h sim/campaign.cc
    sim/campaign.h sim/choices.cc sim/choices.h sim/client.cc sim/client.h sim/clock.h sim/command.h
    sim/conversation.h sim/cuts.cc sim/disk_runner.cc sim/disk_runner.h sim/disk_stall.h sim/event_queue.cc
    sim/event_queue.h sim/faults.cc sim/faults.h sim/history.cc sim/history.h sim/invariant.cc sim/invariant.h
    sim/links.h sim/liveness.cc sim/membership.cc sim/membership.h sim/nemesis.cc sim/nemesis.h sim/observer.h
    sim/operators.cc sim/pool.h sim/registers.cc sim/registers.h sim/run.cc sim/run.h sim/run_names.cc sim/runner.h
    sim/scenario.h sim/server.h sim/server_disk.h sim/simulation.cc sim/simulation.h sim/swarm.cc sim/swarm.h
    sim/workload.h sim/world.cc sim/world.h sim/core/core_cluster.cc sim/core/core_cluster.h sim/core/disk.cc
    sim/core/disk.h sim/core/network.cc sim/core/network.h sim/core/node.cc sim/core/node.h sim/core/node_effects.cc
    sim/core/node_requests.cc sim/core/store.cc sim/core/store.h sim/full/application.h sim/full/atlas.cc
    sim/full/atlas.h sim/full/calling_clients.cc sim/full/calling_clients.h sim/full/convergence.cc
    sim/full/convergence.h sim/full/disk_audit.cc sim/full/disk_audit.h sim/full/disk_damage.cc sim/full/disk_damage.h
    sim/full/divergence_check.cc sim/full/divergence_check.h sim/full/durable_monitor.h sim/full/embedder_faults.cc
    sim/full/embedder_faults.h sim/full/goals.cc sim/full/goals.h sim/full/log_time_check.cc sim/full/log_time_check.h
    sim/full/machine_faults.cc sim/full/machine_faults.h sim/full/map_application.cc sim/full/map_application.h
    sim/full/member_operator.cc sim/full/member_operator.h sim/full/node.cc sim/full/node.h sim/full/node_checks.cc
    sim/full/node_disk.cc sim/full/node_embedder.cc sim/full/node_events.cc sim/full/node_requests.cc
    sim/full/node_wrappers.cc sim/full/node_wrappers.h sim/full/older_copy.cc sim/full/older_copy.h
    sim/full/outcome_check.h sim/full/recovery_checks.cc sim/full/recovery_checks.h sim/full/removal_check.cc
    sim/full/removal_check.h sim/full/restore_watch.h sim/full/seams.cc sim/full/seams.h sim/full/session_codec.cc
    sim/full/session_codec.h sim/full/solo_node.cc sim/full/solo_node.h sim/full/stack_cluster.cc
    sim/full/stack_cluster.h sim/full/stall_check.cc sim/full/stall_check.h sim/full/stored_state.cc
    sim/full/stored_state.h sim/full/strangers.cc sim/full/strangers.h sim/full/survivor.cc sim/full/survivor.h
    sim/full/version_check.cc sim/full/version_check.h sim/full/wires.cc sim/full/wires.h sim/member/administrator.cc
    sim/member/administrator.h sim/member/api.cc sim/member/api.h sim/member/auth_clients.cc sim/member/auth_clients.h
    sim/member/bad_requests.cc sim/member/bad_requests.h sim/member/command_line.cc sim/member/command_line.h
    sim/member/context.cc sim/member/context.h sim/member/damage.cc sim/member/damage.h sim/member/etcd_wal.cc
    sim/member/etcd_wal.h sim/member/fleet.h sim/member/goals.h sim/member/host.cc sim/member/host.h
    sim/member/http1_exchange.cc sim/member/http2_exchange.cc sim/member/http_exchange.cc sim/member/http_exchange.h
    sim/member/monitor.cc sim/member/monitor.h sim/member/nemesis.cc sim/member/nemesis.h sim/member/operator.cc
    sim/member/operator.h sim/member/procedure.cc sim/member/procedure.h sim/member/process.cc sim/member/process.h
    sim/member/restore_command.cc sim/member/restore_command.h sim/member/rpc_response.cc sim/member/rpc_response.h
    sim/member/run.cc sim/member/run.h sim/member/simulated_node.cc sim/member/simulated_node.h
    sim/member/simulation.cc sim/member/simulation.h sim/member/stalled_client.cc sim/member/stalled_client.h
    sim/member/typed_clients.cc sim/member/typed_clients.h sim/member/typed_context.h sim/member/typed_errands.cc
    sim/member/typed_errands.h sim/member/typed_leases.cc sim/member/typed_leases.h sim/member/typed_registers.cc
    sim/member/typed_registers.h sim/member/visitors.cc sim/member/visitors.h sim/member/watcher.cc
    sim/member/watcher.h sim/member/workload.cc sim/member/workload.h sim/member/zookeeper_clients.cc
    sim/member/zookeeper_clients.h sim/member/zookeeper_import.cc sim/member/zookeeper_import.h
    sim/multi/client_process.cc sim/multi/client_process.h sim/multi/context.cc sim/multi/context.h sim/multi/goals.h
    sim/multi/group_record.h sim/multi/host.cc sim/multi/host.h sim/multi/machines.cc sim/multi/machines.h
    sim/multi/nemesis.cc sim/multi/nemesis.h sim/multi/object_requests.cc sim/multi/object_requests.h
    sim/multi/operator.cc sim/multi/operator.h sim/multi/procedure.cc sim/multi/procedure.h sim/multi/process.cc
    sim/multi/process.h sim/multi/process_checker.cc sim/multi/process_checker.h sim/multi/recovery.cc
    sim/multi/recovery.h sim/multi/replica_checker.cc sim/multi/replica_checker.h sim/multi/seeds_main.cc
    sim/multi/simulation.cc sim/multi/simulation.h sim/multi/space_checks.cc sim/multi/space_checks.h
    sim/multi/tuning.cc sim/multi/tuning.h sim/multi/workload.cc sim/multi/workload.h sim/own/batching_replica.cc
    sim/own/batching_replica.h sim/own/exercised_machine.cc sim/own/exercised_machine.h sim/own/model_judge.cc
    sim/own/model_judge.h sim/own/modelled_application.cc sim/own/modelled_application.h sim/own/modelled_replica.cc
    sim/own/modelled_replica.h sim/own/quoted.cc sim/own/quoted.h sim/own/state_images.cc sim/own/state_images.h
    sim/own/user_call.cc sim/own/user_call.h sim/own/user_machine.cc sim/own/user_machine.h sim/process/directories.cc
    sim/process/directories.h sim/process/process_network.cc sim/process/process_network.h sim/process/run_result.cc
    sim/process/run_result.h sim/process/step_queue.cc sim/process/step_queue.h sim/process/task_list.h
    sim/rocks/disk_engine_options.cc sim/rocks/disk_engine_options.h sim/rocks/disk_tables_options.cc
    sim/rocks/disk_tables_options.h sim/rocks/fiber.cc sim/rocks/fiber.h sim/rocks/rocksdb_hooks.cc
    sim/rocks/rocksdb_hooks.h sim/rocks/simulated_environment.cc sim/rocks/simulated_environment.h
    sim/rocks/simulated_file_system.cc sim/rocks/simulated_file_system.h sim/rocks/simulated_threads.cc
    sim/rocks/simulated_threads.h sim/rocks/table_map.cc sim/rocks/table_map.h sim/service/client_calls.cc
    sim/service/client_calls.h sim/service/client_keys.cc sim/service/client_keys.h sim/service/client_leases.cc
    sim/service/client_leases.h sim/service/client_lines.cc sim/service/client_lines.h sim/service/client_members.cc
    sim/service/client_members.h sim/service/client_space.cc sim/service/client_space.h sim/service/client_users.cc
    sim/service/client_users.h sim/service/client_watches.cc sim/service/client_watches.h sim/service/clients.cc
    sim/service/clients.h sim/service/connections.cc sim/service/connections.h sim/service/disk_application.cc
    sim/service/disk_application.h sim/service/goals.cc sim/service/goals.h sim/service/habits.h sim/service/judge.cc
    sim/service/judge.h sim/service/judge_leases.cc sim/service/judge_lines.cc sim/service/judge_members.cc
    sim/service/judge_responses.cc sim/service/judge_users.cc sim/service/judge_watches.cc sim/service/ledger.cc
    sim/service/ledger.h sim/service/not_built.cc sim/service/plain_history.cc sim/service/plain_history.h
    sim/service/service_application.cc sim/service/service_application.h sim/service/service_replica.cc
    sim/service/service_replica.h sim/zookeeper/connection.cc sim/zookeeper/connection.h sim/zookeeper/context.cc
    sim/zookeeper/context.h sim/zookeeper/goals.h sim/zookeeper/judge.cc sim/zookeeper/judge.h sim/zookeeper/ledger.cc
    sim/zookeeper/ledger.h sim/zookeeper/lock_client.cc sim/zookeeper/lock_client.h sim/zookeeper/random_client.cc
    sim/zookeeper/random_client.h sim/zookeeper/request_generator.cc sim/zookeeper/request_generator.h
    sim/zookeeper/session.cc sim/zookeeper/session.h sim/zookeeper/socket.h sim/zookeeper/stalled_client.cc
    sim/zookeeper/stalled_client.h sim/zookeeper/tree_comparison.cc sim/zookeeper/tree_comparison.h
    sim/zookeeper/visitors.cc sim/zookeeper/visitors.h sim/zookeeper/watch_table.cc sim/zookeeper/watch_table.h
    sim/zookeeper/wire.cc sim/zookeeper/wire.h spec/properties/cluster_facts.cc spec/properties/cluster_facts.h
    spec/properties/determinism.cc spec/properties/determinism.h spec/properties/disk_model.cc
    spec/properties/disk_model.h spec/properties/durability.cc spec/properties/durability.h
    spec/properties/followed_node.cc spec/properties/followed_node.h spec/properties/goals.h
    spec/properties/history.cc spec/properties/history.h spec/properties/late_laws.cc spec/properties/lone_node.cc
    spec/properties/lone_node.h spec/properties/membership.cc spec/properties/membership.h spec/properties/monitor.cc
    spec/properties/monitor.h spec/properties/paper.cc spec/properties/paper.h spec/properties/reads.cc
    spec/properties/reads.h spec/properties/registry.h spec/properties/requests.cc spec/properties/requests.h
    spec/properties/step_laws.cc spec/properties/step_laws.h spec/properties/term_runs.cc spec/properties/term_runs.h
    spec/properties/timer_laws.cc spec/properties/violation.cc spec/properties/violation.h spec/properties/watch.h)
lockstep_library(lockstep.traces.writer
  DIRECTORY traces
  SOURCES writer.cc
  LINKS absl::status absl::statusor absl::strings lockstep.traces.main.group lockstep.traces.trace_proto)
lockstep_library(lockstep.sim.recording.main.group
  DIRECTORY sim/recording
  SOURCES scenario_record.cc recorder.cc record.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.core.effect lockstep.core.log lockstep.core.message
    lockstep.core.options lockstep.core.types lockstep.sim.main.group lockstep.sim.run lockstep.traces.main.group
    lockstep.traces.trace_proto lockstep.traces.writer)
lockstep_library(lockstep.sim.campaign
  DIRECTORY sim
  SOURCES campaign.cc
  LINKS -pthread lockstep.sim.main.group lockstep.sim.run)
lockstep_library(lockstep.traces.text
  DIRECTORY traces
  SOURCES text.cc
  LINKS absl::statusor absl::strings lockstep.core.configuration lockstep.core.effect lockstep.core.input
    lockstep.core.message lockstep.traces.main.group lockstep.traces.trace_proto)
lockstep_library(lockstep.cli.fuzz_verb.group
  DIRECTORY cli
  SOURCES program.cc terminal.cc interrupt.cc progress.cc coverage_table.cc campaign_report.cc escape.cc failure.cc
  PARTS 1
  LINKS absl::statusor absl::strings lockstep.core.effect lockstep.core.types lockstep.runtime.crc32c
    lockstep.sim.campaign lockstep.sim.full.main.group lockstep.sim.main.group lockstep.sim.recording.main.group
    lockstep.sim.recording.make_build_fingerprint lockstep.sim.run lockstep.sim.service.goals lockstep.traces.text
    pkg:nlohmann_json)
lockstep_library(lockstep.sim.own.main.group
  DIRECTORY sim/own
  SOURCES quoted.cc user_call.cc batching_replica.cc exercised_machine.cc model_judge.cc modelled_application.cc
    modelled_replica.cc state_images.cc user_machine.cc
  PARTS 1
  LINKS absl::function_ref absl::status absl::statusor absl::strings lockstep.core.check lockstep.core.effect
    lockstep.core.log lockstep.core.message lockstep.core.options lockstep.core.types lockstep.runtime.crc32c
    lockstep.runtime.files lockstep.runtime.machine.sessions lockstep.sim.full.main.group lockstep.sim.main.group
    lockstep.sim.run)
lockstep_library(lockstep.cli.isolation.main.group
  DIRECTORY cli/isolation
  SOURCES crash_handler.cc watchdog.cc worker_process.cc isolated_runner.cc run_stream.cc
  PARTS 1
  LINKS absl::function_ref absl::status absl::statusor absl::strings absl::symbolize lockstep.core.start
    lockstep.core.step lockstep.sim.main.group lockstep.sim.own.main.group lockstep.sim.run lockstep.traces.main.group)
set(lockstep_script [==[
literal() {
  printf 'const std::string_view %s = R"page~(' "$1"
  cat
  echo ')page~";'
}
{
  echo '#include "traces/view/page_template.h"'
  echo 'namespace lockstep::traces::view {'
  literal kStyle < traces/view/style.css
  literal kTraceHtml < traces/view/trace.html
  { echo "'use strict';"; echo '(() => {'
    cat traces/view/trace_run.js traces/view/trace_picture.js traces/view/trace_controls.js
    echo '})();'; } | literal kTraceScript
  literal kCampaignHtml < traces/view/campaign.html
  literal kCampaignScript < traces/view/campaign.js
  echo '}  // namespace lockstep::traces::view'
} > "$OUTPUT"
]==])
lockstep_generated(lockstep.traces.view.page_template_cc
  OUTPUT traces/view/page_template.cc
  INPUTS traces/view/style.css traces/view/trace.html traces/view/trace_run.js traces/view/trace_picture.js
    traces/view/trace_controls.js traces/view/campaign.html traces/view/campaign.js)
lockstep_library(lockstep.traces.view.page
  DIRECTORY traces/view
  SOURCES page.cc
  LINKS lockstep.traces.view.page_template_cc pkg:nlohmann_json)
lockstep_library(lockstep.traces.view.campaign_page
  DIRECTORY traces/view
  SOURCES campaign_page.cc
  LINKS lockstep.traces.view.page lockstep.traces.view.page_template_cc pkg:nlohmann_json)
lockstep_library(lockstep.cli.campaign_verbs.group
  DIRECTORY cli
  SOURCES campaign_plan.cc campaign_summary.cc campaign_file.cc campaign_shard.cc campaign_merge.cc
    campaign_verdict.cc campaign_output.cc campaign_html.cc fuzz.cc merge.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.cli.fuzz_verb.group
    lockstep.runtime.crc32c lockstep.sim.campaign lockstep.sim.main.group lockstep.traces.view.campaign_page pkg:CLI11
    pkg:nlohmann_json)
lockstep_library(lockstep.traces.readers.group
  DIRECTORY traces
  SOURCES reader.cc json.cc diff.cc state_text.cc recording_index.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.core.effect lockstep.core.log lockstep.core.message
    lockstep.core.options lockstep.core.types lockstep.runtime.crc32c lockstep.traces.main.group lockstep.traces.text
    lockstep.traces.trace_proto pkg:nlohmann_json pkg:protobuf)
lockstep_library(lockstep.spec.trace.main.group
  DIRECTORY spec/trace
  SOURCES line.cc tracer.cc check.cc
  PARTS 1
  LINKS lockstep.core.effect lockstep.core.input lockstep.core.log lockstep.core.message lockstep.core.options
    lockstep.core.types lockstep.spec.model.main.group lockstep.spec.refinement.main.group pkg:nlohmann_json)
lockstep_library(lockstep.sim.script.main.group
  DIRECTORY sim/script
  SOURCES directive.cc script.cc setup.cc likeness.cc stage.cc stage_events.cc expectation.cc player.cc
  PARTS 2
  LINKS absl::status absl::statusor absl::strings lockstep.core.message lockstep.core.options lockstep.core.start
    lockstep.core.types lockstep.sim.core.main.group lockstep.sim.main.group)
lockstep_library(lockstep.sim.recording.playback.group
  DIRECTORY sim/recording
  SOURCES play_record.cc replay.cc recorded_check.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.core.effect lockstep.core.log lockstep.core.message
    lockstep.core.options lockstep.core.types lockstep.sim.main.group lockstep.sim.recording.main.group
    lockstep.sim.run lockstep.sim.script.main.group lockstep.traces.main.group lockstep.traces.readers.group
    lockstep.traces.trace_proto)
lockstep_library(lockstep.spec.properties.cluster_facts
  DIRECTORY spec/properties
  SOURCES cluster_facts.cc
  LINKS absl::strings lockstep.core.effect lockstep.core.input lockstep.core.log lockstep.core.message
    lockstep.core.options lockstep.core.types lockstep.spec.properties.main.group)
lockstep_library(lockstep.spec.properties.followed_node
  DIRECTORY spec/properties
  SOURCES followed_node.cc
  LINKS absl::flat_hash_set absl::strings lockstep.core.effect lockstep.core.input lockstep.core.log
    lockstep.core.message lockstep.core.options lockstep.core.types lockstep.spec.properties.main.group)
lockstep_library(lockstep.sim.shrink.main.group
  DIRECTORY sim/shrink
  SOURCES transcriber.cc parallel.cc events.cc lines.cc draws.cc
  PARTS 1
  LINKS lockstep.sim.main.group lockstep.sim.run lockstep.sim.script.main.group lockstep.spec.properties.main.group)
lockstep_library(lockstep.sim.incident.main.group
  DIRECTORY sim/incident
  SOURCES member.cc incident.cc order.cc window.cc excerpt.cc reenactment.cc schedule.cc story.cc leadership.cc
    forced_restart.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings absl::time lockstep.core.effect
    lockstep.core.fingerprint lockstep.core.input lockstep.core.log lockstep.core.message lockstep.core.options
    lockstep.core.start lockstep.core.step lockstep.core.types lockstep.sim.main.group
    lockstep.sim.recording.main.group lockstep.sim.script.main.group lockstep.sim.shrink.main.group
    lockstep.spec.properties.cluster_facts lockstep.spec.properties.followed_node lockstep.spec.refinement.main.group
    lockstep.traces.main.group lockstep.traces.readers.group lockstep.traces.trace_proto)
lockstep_library(lockstep.traces.shared_recording
  DIRECTORY traces
  SOURCES shared_recording.cc
  LINKS absl::statusor absl::strings lockstep.runtime.crc32c lockstep.traces.main.group lockstep.traces.trace_proto)
lockstep_library(lockstep.cli.group_recordings
  DIRECTORY cli
  SOURCES group_recordings.cc
  LINKS absl::status absl::strings lockstep.traces.shared_recording)
lockstep_library(lockstep.traces.view.columns
  DIRECTORY traces/view
  SOURCES columns.cc
  LINKS absl::strings lockstep.traces.text lockstep.traces.trace_proto)
lockstep_library(lockstep.traces.view.trace_page
  DIRECTORY traces/view
  SOURCES trace_page.cc
  LINKS absl::strings lockstep.traces.text lockstep.traces.trace_proto lockstep.traces.view.columns
    lockstep.traces.view.page lockstep.traces.view.page_template_cc pkg:nlohmann_json)
lockstep_library(lockstep.cli.replay_verbs.group
  DIRECTORY cli
  SOURCES own_program.cc coverage.cc operation_counts.cc dispatch.cc run_verbs.cc trace_printer.cc model_trace.cc
    scenario_replay.cc time_text.cc recording_replay.cc recording_scenario.cc replay.cc shrink.cc view.cc
  PARTS 4
  LINKS absl::status absl::statusor absl::strings absl::time lockstep.cli.campaign_verbs.group
    lockstep.cli.fuzz_verb.group lockstep.cli.group_recordings lockstep.cli.isolation.main.group lockstep.core.effect
    lockstep.core.log lockstep.core.message lockstep.core.options lockstep.core.types
    lockstep.runtime.recording.make_core_build lockstep.sim.campaign lockstep.sim.incident.main.group
    lockstep.sim.main.group lockstep.sim.own.main.group lockstep.sim.recording.main.group
    lockstep.sim.recording.playback.group lockstep.sim.run lockstep.sim.script.main.group
    lockstep.sim.shrink.main.group lockstep.spec.trace.main.group lockstep.traces.main.group
    lockstep.traces.readers.group lockstep.traces.shared_recording lockstep.traces.text lockstep.traces.trace_proto
    lockstep.traces.view.trace_page pkg:CLI11 pkg:nlohmann_json)
lockstep_component(sim
  LINKS Lockstep::check Lockstep::kv lockstep.cli.replay_verbs.group lockstep.sim.campaign)
lockstep_library(lockstep.sim.rocks.main.group
  DIRECTORY sim/rocks
  SOURCES fiber.cc rocksdb_hooks.cc simulated_environment.cc simulated_file_system.cc simulated_threads.cc
    disk_tables_options.cc
  PARTS 1
  LINKS -ldl absl::function_ref absl::status lockstep.core.check lockstep.core.types
    lockstep.runtime.memory.main.group lockstep.runtime.rocks.main.group lockstep.sim.full.main.group pkg:rocksdb)
lockstep_component(sim_disk
  LINKS Lockstep::disk Lockstep::sim lockstep.sim.rocks.main.group)
lockstep_protos(lockstep.spec.linearizability.format.history_proto
  PROTOS spec/linearizability/format/history.proto)
lockstep_library(lockstep.spec.linearizability.format.main.group
  DIRECTORY spec/linearizability/format
  SOURCES packed_text.cc source.cc output.cc utf8.cc edn.cc json.cc event.cc history_file.cc value_reader.cc infer.cc
    settings.cc assembler.cc assembler_transactions.cc intervals.cc initial_value.cc event_time.cc map_formats.cc
    jepsen_log.cc event_order.cc protobuf.cc read.cc write.cc ignored_input.cc interval_record.cc etcd_report.cc
  PARTS 3
  LINKS absl::cleanup absl::flat_hash_map absl::flat_hash_set absl::status absl::statusor absl::strings absl::time
    lockstep.spec.linearizability.format.history_proto lockstep.spec.linearizability.main.group pkg:nlohmann_json
    pkg:protobuf pkg:zlib)
set(lockstep_script [==[
{
  echo '#include "spec/model/configs.h"'
  echo 'namespace lockstep::model {'
  echo 'const std::vector<ConfigText>& ConfigTexts() {'
  echo '  static const std::vector<ConfigText> texts = {'
  for file in $INPUTS; do
    name="$(basename "$file" .cfg)"
    echo "{\"${name#MC}\", R\"cfg("
    cat "$file"
    echo ')cfg"},'
  done
  echo '  };'
  echo '  return texts;'
  echo '}'
  echo '}  // namespace lockstep::model'
} >"$OUTPUT"
]==])
lockstep_generated(lockstep.spec.model.config_texts
  OUTPUT spec/model/config_texts.cc
  INPUTS spec/MCDemote.cfg spec/MCElection.cfg spec/MCFailure.cfg spec/MCFigure8.cfg spec/MCJoint.cfg
    spec/MCLeaderDisk.cfg spec/MCLearner.cfg spec/MCLiveness.cfg spec/MCRead.cfg spec/MCReplication.cfg
    spec/MCSnapshot.cfg spec/MCSplitVote.cfg spec/MCStaleLeader.cfg spec/MCStall.cfg spec/MCStallLiveness.cfg
    spec/MCTransfer.cfg)
lockstep_library(lockstep.spec.model.searches.group
  DIRECTORY spec/model
  SOURCES durability_properties.cc local.cc member_properties.cc paper_properties.cc properties.cc space.cc
    step_laws.cc transitions.cc search.cc configs.cc
  PARTS 1
  LINKS absl::flat_hash_map lockstep.core.types lockstep.spec.model.main.group lockstep.spec.model.config_texts)
lockstep_library(lockstep.spec.properties.lone_node
  DIRECTORY spec/properties
  SOURCES lone_node.cc
  LINKS absl::strings lockstep.core.effect lockstep.core.input lockstep.core.log lockstep.core.message
    lockstep.core.options lockstep.core.types lockstep.spec.properties.main.group)
lockstep_library(lockstep.sim.explore.main.group
  DIRECTORY sim/explore
  SOURCES bounds.cc process.cc rename.cc ghost.cc checkpoint.cc outcomes.cc space.cc search.cc
  PARTS 2
  LINKS -pthread absl::flat_hash_map absl::inlined_vector absl::status absl::statusor absl::strings
    lockstep.core.check lockstep.core.configuration lockstep.core.effect lockstep.core.fingerprint lockstep.core.input
    lockstep.core.log lockstep.core.message lockstep.core.options lockstep.core.start lockstep.core.step
    lockstep.core.types lockstep.spec.properties.lone_node lockstep.spec.properties.main.group)
lockstep_library(lockstep.spec.linearizability.revisions
  DIRECTORY spec/linearizability
  SOURCES revisions.cc
  LINKS absl::flat_hash_map absl::flat_hash_set absl::strings)
lockstep_library(lockstep.sim.incident.answers
  DIRECTORY sim/incident
  SOURCES answers.cc
  LINKS absl::status absl::statusor absl::strings lockstep.core.types lockstep.sim.incident.main.group
    lockstep.spec.linearizability.revisions lockstep.traces.main.group lockstep.traces.readers.group
    lockstep.traces.trace_proto)
set(lockstep_script [==[
{
  echo '#include "spec/linearizability/report/page_template.h"'
  echo 'namespace lockstep::linearizability::report {'
  printf 'const std::string_view kPageHtml = R"page~('
  cat spec/linearizability/report/page.html
  echo ')page~";'
  printf 'const std::string_view kPageScript = R"page~('
  cat spec/linearizability/report/page.js
  echo ')page~";'
  echo '}  // namespace lockstep::linearizability::report'
} > "$OUTPUT"
]==])
lockstep_generated(lockstep.spec.linearizability.report.page_template_cc
  OUTPUT spec/linearizability/report/page_template.cc
  INPUTS spec/linearizability/report/page.html spec/linearizability/report/page.js)
lockstep_library(lockstep.spec.linearizability.transactions.main.group
  DIRECTORY spec/linearizability/transactions
  SOURCES anomaly.cc inference.cc version_order.cc cycles.cc transaction_check.cc
  PARTS 1
  LINKS absl::flat_hash_map absl::flat_hash_set absl::statusor absl::strings lockstep.spec.linearizability.main.group)
lockstep_library(lockstep.spec.linearizability.report.main.group
  DIRECTORY spec/linearizability/report
  SOURCES statistics.cc page_data.cc page.cc certificate_file.cc basis.cc
  PARTS 1
  LINKS absl::flat_hash_map absl::flat_hash_set absl::status absl::statusor absl::str_format absl::strings
    lockstep.spec.linearizability.format.main.group lockstep.spec.linearizability.main.group
    lockstep.spec.linearizability.report.page_template_cc lockstep.spec.linearizability.transactions.main.group
    pkg:nlohmann_json)
lockstep_library(lockstep.spec.linearizability.declared.main.group
  DIRECTORY spec/linearizability/declared
  SOURCES expression.cc declared_model.cc parser.cc declared_history.cc state_store.cc rule_machine.cc components.cc
  PARTS 1
  LINKS absl::flat_hash_map absl::flat_hash_set absl::status absl::statusor absl::strings
    lockstep.spec.linearizability.format.main.group lockstep.spec.linearizability.main.group
    lockstep.spec.linearizability.report.main.group)
lockstep_library(lockstep.spec.linearizability.etcd.etcd_model
  DIRECTORY spec/linearizability/etcd
  SOURCES etcd_model.cc
  LINKS absl::flat_hash_map absl::flat_hash_set lockstep.spec.linearizability.format.main.group
    lockstep.spec.linearizability.main.group)
lockstep_library(lockstep.spec.linearizability.etcd.etcd_check
  DIRECTORY spec/linearizability/etcd
  SOURCES etcd_check.cc
  LINKS absl::flat_hash_map absl::flat_hash_set absl::strings lockstep.spec.linearizability.etcd.etcd_model
    lockstep.spec.linearizability.format.main.group lockstep.spec.linearizability.main.group)
lockstep_library(lockstep.cli.other_verbs.group
  DIRECTORY cli
  SOURCES memory.cc check.cc explore_model.cc explore.cc recording.cc recording_check.cc check_verdict.cc
    check_file.cc
  PARTS 2
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.cli.fuzz_verb.group
    lockstep.cli.replay_verbs.group lockstep.runtime.posix.main.group lockstep.server.etcd.history.response_summary
    lockstep.server.http.main.group lockstep.server.member.posix.main.group lockstep.sim.explore.main.group
    lockstep.sim.incident.answers lockstep.sim.incident.main.group lockstep.spec.linearizability.declared.main.group
    lockstep.spec.linearizability.etcd.etcd_check lockstep.spec.linearizability.format.main.group
    lockstep.spec.linearizability.main.group lockstep.spec.linearizability.report.main.group
    lockstep.spec.linearizability.transactions.main.group lockstep.spec.model.searches.group
    lockstep.spec.refinement.main.group lockstep.traces.main.group lockstep.traces.readers.group pkg:CLI11
    pkg:nlohmann_json)
lockstep_library(lockstep.cli.version
  DIRECTORY cli
  SOURCES version.cc
  DEFINES LOCKSTEP_BUILD_MODE=\"optimised\"
  LINKS pkg:CLI11)
lockstep_library(lockstep.kvsm.znodes.model.main.group
  DIRECTORY kvsm/znodes/model
  SOURCES log_model.cc model.cc rules.cc generator.cc
  PARTS 1
  LINKS absl::strings lockstep.kvsm.znodes.main.group)
lockstep_library(lockstep.sim.zookeeper.main.group
  DIRECTORY sim/zookeeper
  SOURCES context.cc wire.cc ledger.cc tree_comparison.cc judge.cc watch_table.cc connection.cc lock_client.cc
    random_client.cc request_generator.cc session.cc stalled_client.cc visitors.cc
  PARTS 2
  LINKS absl::status absl::statusor absl::strings lockstep.core.check lockstep.core.effect lockstep.core.log
    lockstep.core.message lockstep.core.options lockstep.core.types lockstep.kvsm.main.group
    lockstep.kvsm.memory.main.group lockstep.kvsm.znodes.main.group lockstep.kvsm.znodes.model.main.group
    lockstep.runtime.crc32c lockstep.runtime.files lockstep.runtime.memory.main.group lockstep.sim.main.group)
lockstep_library(lockstep.sim.process.main.group
  DIRECTORY sim/process
  SOURCES process_network.cc directories.cc step_queue.cc run_result.cc
  PARTS 1
  LINKS absl::status absl::statusor lockstep.core.check lockstep.core.types lockstep.runtime.files
    lockstep.runtime.memory.main.group lockstep.sim.main.group)
lockstep_library(lockstep.sim.rocks.disk_engine_options
  DIRECTORY sim/rocks
  SOURCES disk_engine_options.cc
  LINKS absl::status lockstep.sim.rocks.main.group)
lockstep_library(lockstep.server.zookeeper.files.testing.main.group
  DIRECTORY server/zookeeper/files/testing
  SOURCES ensemble.cc file_writer.cc
  PARTS 1
  LINKS absl::strings lockstep.core.check lockstep.kvsm.znodes.main.group lockstep.server.zookeeper.files.main.group
    pkg:snappy pkg:zlib)
lockstep_library(lockstep.sim.rocks.table_map
  DIRECTORY sim/rocks
  SOURCES table_map.cc
  LINKS absl::status absl::statusor lockstep.core.effect lockstep.core.log lockstep.core.message lockstep.core.options
    lockstep.core.types lockstep.runtime.crc32c lockstep.runtime.files lockstep.runtime.machine.map_machine
    lockstep.sim.rocks.main.group)
lockstep_library(lockstep.sim.service.disk_application
  DIRECTORY sim/service
  SOURCES disk_application.cc
  LINKS lockstep.kvsm.disk.main.group lockstep.runtime.memory.main.group lockstep.sim.full.main.group
    lockstep.sim.main.group lockstep.sim.rocks.disk_engine_options lockstep.sim.service.main.group)
lockstep_library(lockstep.sim.disk_runner
  DIRECTORY sim
  SOURCES disk_runner.cc
  LINKS lockstep.sim.full.main.group lockstep.sim.main.group lockstep.sim.rocks.table_map lockstep.sim.run
    lockstep.sim.service.disk_application)
lockstep_library(lockstep.sim.multi.main.group
  DIRECTORY sim/multi
  SOURCES tuning.cc context.cc process.cc replica_checker.cc machines.cc process_checker.cc host.cc procedure.cc
    operator.cc client_process.cc object_requests.cc workload.cc nemesis.cc space_checks.cc recovery.cc simulation.cc
  PARTS 2
  LINKS absl::flat_hash_set absl::status absl::statusor absl::strings lockstep.client.caller
    lockstep.client.objects.main.group lockstep.core.configuration lockstep.core.effect lockstep.core.fingerprint
    lockstep.core.log lockstep.core.message lockstep.core.options lockstep.core.types lockstep.runtime.crc32c
    lockstep.runtime.driver.main.group lockstep.runtime.files lockstep.runtime.group.main.group
    lockstep.runtime.machine.map_machine lockstep.runtime.memory.main.group lockstep.runtime.multi.main.group
    lockstep.runtime.multi.placement.main.group lockstep.runtime.multi.transport.main.group
    lockstep.runtime.objects.main.group lockstep.runtime.objects.object_format lockstep.runtime.peers.peers
    lockstep.runtime.storage.packs.main.group lockstep.runtime.storage.shared_log.main.group
    lockstep.sim.full.wires.group lockstep.sim.main.group lockstep.sim.process.main.group
    lockstep.spec.properties.main.group lockstep.spec.refinement.main.group)
lockstep_library(lockstep.sim.member.main.group
  DIRECTORY sim/member
  SOURCES context.cc process.cc simulated_node.cc command_line.cc damage.cc restore_command.cc host.cc
    http1_exchange.cc http2_exchange.cc http_exchange.cc rpc_response.cc api.cc workload.cc procedure.cc operator.cc
    auth_clients.cc stalled_client.cc monitor.cc bad_requests.cc watcher.cc administrator.cc visitors.cc etcd_wal.cc
    zookeeper_clients.cc zookeeper_import.cc nemesis.cc typed_clients.cc typed_errands.cc typed_leases.cc
    typed_registers.cc simulation.cc run.cc
  PARTS 4
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.check lockstep.core.effect
    lockstep.core.log lockstep.core.message lockstep.core.options lockstep.core.types lockstep.kvsm.api.api_proto
    lockstep.kvsm.disk.main.group lockstep.kvsm.main.group lockstep.kvsm.znodes.main.group
    lockstep.kvsm.znodes.model.main.group lockstep.runtime.crc32c lockstep.runtime.driver.main.group
    lockstep.runtime.files lockstep.runtime.group.main.group lockstep.runtime.memory.main.group
    lockstep.runtime.peers.peers lockstep.runtime.recording.recorder lockstep.server.etcd.files.etcd_files_proto
    lockstep.server.http.main.group lockstep.server.kv.local_client lockstep.server.kv.main.group
    lockstep.server.member.main.group lockstep.server.member.settings lockstep.server.rpc.introspection_proto
    lockstep.server.rpc.rpc lockstep.server.telemetry.main.group lockstep.server.zookeeper.files.testing.main.group
    lockstep.sim.disk_runner lockstep.sim.full.wires.group lockstep.sim.main.group lockstep.sim.multi.main.group
    lockstep.sim.process.main.group lockstep.sim.rocks.disk_engine_options lockstep.sim.zookeeper.main.group
    pkg:libcrypto pkg:libnghttp2 pkg:nlohmann_json pkg:protobuf)
lockstep_program(lockstep
  DIRECTORY cli
  SOURCES main.cc
  LINKS -l:libtcmalloc_minimal.so.4 lockstep.cli.fuzz_verb.group lockstep.cli.other_verbs.group
    lockstep.cli.replay_verbs.group lockstep.cli.version lockstep.sim.member.main.group)
lockstep_program(lockstep-fuzz
  DIRECTORY cli
  SOURCES fuzz_main.cc
  LINKS -l:libtcmalloc_minimal.so.4 lockstep.cli.campaign_verbs.group lockstep.cli.fuzz_verb.group
    lockstep.sim.member.main.group)
lockstep_library(lockstep.server.lockstepd.main.group
  DIRECTORY server/lockstepd
  SOURCES flag_table.cc flags.cc plain_text.cc log_file.cc zookeeper_flags.cc flag_settings.cc restore_flags.cc
  PARTS 2
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.check
    lockstep.runtime.codec.main.group lockstep.runtime.posix.main.group lockstep.server.member.posix.main.group
    lockstep.server.member.settings lockstep.server.zookeeper.main.group pkg:nlohmann_json pkg:yaml-cpp)
lockstep_library(lockstep.server.lockstepd.main
  DIRECTORY server/lockstepd
  SOURCES main.cc
  LINKS -l:libtcmalloc_minimal.so.4 absl::strings lockstep.kvsm.main.group lockstep.runtime.posix.main.group
    lockstep.server.embed.main.group lockstep.server.lockstepd.main.group lockstep.server.member.main.group
    lockstep.server.member.posix.main.group)
lockstep_program(lockstepd
  DIRECTORY server/lockstepd
  LINKS lockstep.server.lockstepd.main)
