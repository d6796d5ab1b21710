# tools/cmake/generate.py generated this file from the BUILD.bazel files.
lockstep_library(lockstep.core.core
  DIRECTORY core
  SOURCES action.cc apply.cc check.cc configuration.cc effect.cc election.cc fingerprint.cc following.cc input.cc
    log.cc membership.cc message.cc node_set.cc options.cc progress.cc quorum.cc read.cc replication.cc snapshot.cc
    stalled_peers.cc start.cc step.cc storage.cc transfer.cc types.cc
  PARTS 2
  LINKS absl::inlined_vector absl::status absl::statusor absl::strings)
lockstep_component(core
  LINKS lockstep.core.core)
lockstep_library(lockstep.spec.linearizability.linearizability
  DIRECTORY spec/linearizability
  SOURCES access.cc certificate_checker.cc check.cc conflict.cc contest.cc counter.cc explain.cc frontier.cc
    frontier_check.cc history.cc impasse.cc invariants.cc model.cc model_check.cc models/abstract_types.cc
    models/store.cc online.cc own_history.cc partition.cc queue.cc refute.cc revisions.cc search.cc set.cc
    state_frontier.cc validate.cc value.cc windows.cc witness.cc zones.cc
  PARTS 2
  LINKS absl::flat_hash_map absl::flat_hash_set absl::inlined_vector absl::status absl::statusor absl::str_format
    absl::strings)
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
lockstep_library(lockstep.spec.linearizability.report.drawing
  DIRECTORY spec/linearizability/report
  SOURCES drawing.cc own_page.cc page_data.cc
  PARTS 1
  LINKS absl::flat_hash_map absl::strings lockstep.spec.linearizability.linearizability
    lockstep.spec.linearizability.report.page_template_cc)
lockstep_component(check
  LINKS lockstep.spec.linearizability.linearizability lockstep.spec.linearizability.report.drawing)
lockstep_library(lockstep.runtime.crc32c
  DIRECTORY runtime
  SOURCES crc32c_portable.cc
  SOURCES_x86_64 crc32c_x86.cc
  SOURCES_aarch64 crc32c_arm.cc
  SOURCES_other crc32c_any.cc)
lockstep_library(lockstep.runtime.runtime
  DIRECTORY runtime
  SOURCES files.cc link_progress.cc prometheus_text.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.core.core lockstep.runtime.crc32c)
lockstep_library(lockstep.runtime.machine.machine
  DIRECTORY runtime/machine
  SOURCES file_machine.cc map_machine.cc session_format.cc sessions.cc
  PARTS 2
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.core lockstep.runtime.crc32c
    lockstep.runtime.runtime)
lockstep_library(lockstep.runtime.remedy
  DIRECTORY runtime
  SOURCES remedy.cc
  LINKS absl::status absl::strings)
lockstep_library(lockstep.runtime.web_access
  DIRECTORY runtime
  SOURCES web_access.cc
  LINKS absl::strings)
lockstep_library(lockstep.runtime.protos.protos
  DIRECTORY runtime/protos
  SOURCES descriptors.cc
  LINKS absl::strings lockstep.core.core pkg:protobuf)
lockstep_protos(lockstep.runtime.codec.codec_proto
  PROTOS runtime/codec/codec.proto
  LINKS lockstep.runtime.protos.protos)
lockstep_library(lockstep.runtime.codec.codec
  DIRECTORY runtime/codec
  SOURCES configuration_codec.cc frame.cc hello.cc message_codec.cc
  PARTS 2
  LINKS absl::statusor absl::str_format absl::strings lockstep.core.core lockstep.runtime.codec.codec_proto
    lockstep.runtime.crc32c lockstep.runtime.runtime)
lockstep_library(lockstep.runtime.descriptors.descriptors
  DIRECTORY runtime/descriptors
  SOURCES directory_handle.cc forks.cc standard_streams.cc
  PARTS 1
  LINKS -pthread absl::function_ref absl::status)
lockstep_library(lockstep.runtime.storage.blobs.blobs
  DIRECTORY runtime/storage/blobs
  SOURCES data_log.cc file_data_store.cc
  PARTS 1
  LINKS absl::str_format absl::strings lockstep.core.core lockstep.runtime.crc32c lockstep.runtime.runtime)
lockstep_library(lockstep.runtime.storage.snapshots.snapshots
  DIRECTORY runtime/storage/snapshots
  SOURCES checkpoint_image.cc file_snapshot_store.cc image.cc incoming_image.cc read_ahead.cc stored_checkpoint.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.core lockstep.runtime.codec.codec
    lockstep.runtime.codec.codec_proto lockstep.runtime.crc32c lockstep.runtime.runtime)
lockstep_library(lockstep.runtime.driver.driver
  DIRECTORY runtime/driver
  SOURCES append_queue.cc applier.cc catch_up_throttle.cc cluster_note.cc deliveries.cc driver.cc driver_effects.cc
    driver_handover.cc driver_outcomes.cc driver_requests.cc driver_start.cc handover.cc latencies.cc limits.cc
    log_clock.cc payload_cache.cc quorum_time.cc read_ahead.cc requests.cc restore_machine.cc silence.cc
    snapshotter.cc state_at_start.cc state_exporter.cc timeouts.cc writes.cc
  PARTS 2
  LINKS absl::inlined_vector absl::status absl::statusor absl::strings lockstep.core.core lockstep.runtime.codec.codec
    lockstep.runtime.machine.machine lockstep.runtime.runtime lockstep.runtime.storage.blobs.blobs
    lockstep.runtime.storage.snapshots.snapshots)
lockstep_library(lockstep.runtime.peers.peers
  DIRECTORY runtime/peers
  SOURCES notice_buffer.cc outgoing.cc peers.cc peers_incoming.cc peers_notes.cc
  PARTS 1
  LINKS absl::status absl::strings lockstep.runtime.codec.codec lockstep.runtime.runtime)
lockstep_library(lockstep.runtime.group.bootstrap.bootstrap
  DIRECTORY runtime/group/bootstrap
  SOURCES acknowledged_position.cc ancestry.cc founder.cc founding.cc founding_text.cc removal.cc rollback_detector.cc
    rollback_handshake.cc roster.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.core lockstep.runtime.crc32c
    lockstep.runtime.machine.machine lockstep.runtime.peers.peers lockstep.runtime.runtime)
lockstep_library(lockstep.runtime.limits.limits
  DIRECTORY runtime/limits
  SOURCES admission_queue.cc connection_turns.cc memory_budget.cc
  LINKS lockstep.core.core lockstep.runtime.runtime)
lockstep_library(lockstep.runtime.group.clients.clients
  DIRECTORY runtime/group/clients
  SOURCES call_admission.cc client_addresses.cc client_port.cc client_protocol.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.core lockstep.runtime.codec.codec
    lockstep.runtime.crc32c lockstep.runtime.driver.driver lockstep.runtime.limits.limits lockstep.runtime.peers.peers
    lockstep.runtime.runtime)
lockstep_library(lockstep.runtime.storage.segments.segments
  DIRECTORY runtime/storage/segments
  SOURCES seal.cc segment_pool.cc
  PARTS 1
  LINKS absl::status absl::strings lockstep.runtime.crc32c lockstep.runtime.runtime)
lockstep_library(lockstep.runtime.storage.wal.wal
  DIRECTORY runtime/storage/wal
  SOURCES log.cc log_index.cc log_open.cc log_read.cc newest_segment.cc record.cc replay.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.core lockstep.runtime.codec.codec
    lockstep.runtime.crc32c lockstep.runtime.runtime lockstep.runtime.storage.segments.segments)
lockstep_library(lockstep.runtime.group.group
  DIRECTORY runtime/group
  SOURCES backup.cc cluster_version.cc data_directory.cc divergence_record.cc group.cc group_options.cc
    group_requests.cc kind_exchange.cc machine_kind.cc members.cc new_cluster.cc offline_files.cc promise_record.cc
    save_snapshot.cc state_comparison.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.core lockstep.runtime.codec.codec
    lockstep.runtime.crc32c lockstep.runtime.driver.driver lockstep.runtime.group.bootstrap.bootstrap
    lockstep.runtime.group.clients.clients lockstep.runtime.machine.machine lockstep.runtime.peers.peers
    lockstep.runtime.remedy lockstep.runtime.runtime lockstep.runtime.storage.snapshots.snapshots
    lockstep.runtime.storage.wal.wal)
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
  INPUTS core/action.cc core/action.h core/apply.cc core/apply.h core/big_endian.h core/byte_reader.h core/check.cc
    core/check.h core/configuration.cc core/configuration.h core/effect.cc core/effect.h core/election.cc
    core/election.h core/fingerprint.cc core/fingerprint.h core/following.cc core/following.h core/input.cc
    core/input.h core/log.cc core/log.h core/membership.cc core/membership.h core/message.cc core/message.h
    core/node_set.cc core/node_set.h core/options.cc core/options.h core/peer_quorum.h core/progress.cc
    core/progress.h core/quorum.cc core/quorum.h core/read.cc core/read.h core/replication.cc core/replication.h
    core/rpc_code.h core/snapshot.cc core/snapshot.h core/stalled_peers.cc core/stalled_peers.h core/start.cc
    core/start.h core/state.h core/step.cc core/step.h core/storage.cc core/storage.h core/transfer.cc core/transfer.h
    core/types.cc core/types.h core/varint.h)
lockstep_library(lockstep.runtime.timing.timing
  DIRECTORY runtime/timing
  SOURCES recorded_notes.cc service_summary.cc step_times.cc
  PARTS 1
  LINKS absl::strings lockstep.core.core lockstep.runtime.runtime)
lockstep_protos(lockstep.traces.core_proto
  PROTOS traces/core.proto
  LINKS lockstep.runtime.protos.protos)
lockstep_protos(lockstep.traces.trace_proto
  PROTOS traces/trace.proto
  LINKS lockstep.traces.core_proto lockstep.runtime.protos.protos)
lockstep_library(lockstep.traces.traces
  DIRECTORY traces
  SOURCES frame.cc from_proto.cc recording_digest.cc recording_reader.cc state_from_proto.cc state_to_proto.cc text.cc
    to_proto.cc writer.cc
  PARTS 2
  LINKS absl::status absl::statusor absl::strings lockstep.core.core lockstep.runtime.crc32c lockstep.runtime.runtime
    lockstep.traces.core_proto lockstep.traces.trace_proto)
lockstep_library(lockstep.runtime.recording.recording
  DIRECTORY runtime/recording
  SOURCES log_notes.cc recorder.cc ring.cc ring_writer.cc shared_recorder.cc
  PARTS 2
  LINKS absl::status absl::strings lockstep.core.core lockstep.runtime.crc32c lockstep.runtime.driver.driver
    lockstep.runtime.recording.make_core_build lockstep.runtime.runtime lockstep.runtime.timing.timing
    lockstep.traces.trace_proto lockstep.traces.traces pkg:protobuf)
lockstep_library(lockstep.runtime.posix.threads
  DIRECTORY runtime/posix
  SOURCES thread_primitives.cc threads.cc
  PARTS 1
  LINKS -pthread absl::statusor absl::strings)
lockstep_library(lockstep.runtime.posix.posix
  DIRECTORY runtime/posix
  SOURCES connecting.cc distinguished_name.cc event_loop.cc file_calls.cc folders.cc io_uring_queue.cc loop.cc
    loop_thread.cc name_lookup.cc open_files.cc posix_entropy.cc posix_files.cc resolver.cc simulator.cc
    socket_address.cc sync_queue.cc system_calls.cc tcp_connection.cc tcp_listener.cc tcp_network.cc tls.cc
    tls_credentials.cc tls_file_watch.cc unix_socket.cc worker.cc
  PARTS 2
  LINKS -pthread absl::cleanup absl::status absl::statusor absl::strings lockstep.core.core
    lockstep.runtime.descriptors.descriptors lockstep.runtime.posix.threads lockstep.runtime.remedy
    lockstep.runtime.runtime pkg:libcrypto pkg:libssl pkg:liburing)
lockstep_library(lockstep.runtime.storage.stamp.stamp
  DIRECTORY runtime/storage/stamp
  SOURCES node_stamps.cc stamp.cc
  PARTS 1
  LINKS absl::strings lockstep.runtime.runtime)
lockstep_library(lockstep.runtime.node.node
  DIRECTORY runtime/node
  SOURCES addresses.cc disk_space.cc event_logger.cc former_members.cc id_probe.cc incarnation.cc member_ids.cc
    node.cc node_metrics.cc node_thread.cc node_vitals.cc observer_thread.cc request_queue.cc
  PARTS 1
  LINKS -pthread absl::status absl::statusor absl::strings lockstep.core.core lockstep.runtime.codec.codec
    lockstep.runtime.descriptors.descriptors lockstep.runtime.driver.driver lockstep.runtime.group.bootstrap.bootstrap
    lockstep.runtime.group.clients.clients lockstep.runtime.group.group lockstep.runtime.limits.limits
    lockstep.runtime.machine.machine lockstep.runtime.peers.peers lockstep.runtime.posix.posix
    lockstep.runtime.posix.threads lockstep.runtime.recording.recording lockstep.runtime.remedy
    lockstep.runtime.runtime lockstep.runtime.storage.stamp.stamp lockstep.runtime.storage.wal.wal
    lockstep.runtime.timing.timing lockstep.runtime.web_access)
lockstep_component(node
  LINKS Lockstep::core lockstep.runtime.machine.machine lockstep.runtime.node.node lockstep.runtime.posix.posix)
lockstep_library(lockstep.runtime.multi.transport.transport
  DIRECTORY runtime/multi/transport
  SOURCES catch_up_limiter.cc multi_transport.cc records.cc replica_catch_up.cc replica_transport.cc send_queues.cc
  PARTS 1
  LINKS absl::inlined_vector absl::status absl::statusor absl::strings lockstep.core.core lockstep.runtime.codec.codec
    lockstep.runtime.crc32c lockstep.runtime.peers.peers lockstep.runtime.runtime)
lockstep_library(lockstep.runtime.storage.shared_log.shared_log
  DIRECTORY runtime/storage/shared_log
  SOURCES committer.cc format.cc frame_writer.cc live_index.cc payload_reader.cc recovery.cc replica_log.cc
    rewriter.cc shared_log.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.core lockstep.runtime.codec.codec
    lockstep.runtime.crc32c lockstep.runtime.runtime lockstep.runtime.storage.segments.segments
    lockstep.runtime.storage.wal.wal)
lockstep_library(lockstep.runtime.multi.multi
  DIRECTORY runtime/multi
  SOURCES bulk_identity.cc group_set.cc group_set_options.cc inventory.cc kind_guard.cc log_budget.cc
    process_directory.cc replica.cc replica_files.cc replica_records.cc replica_recovery.cc replica_removal.cc
    replica_table.cc rival_watch.cc tick_scheduler.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.core lockstep.runtime.codec.codec
    lockstep.runtime.crc32c lockstep.runtime.driver.driver lockstep.runtime.group.bootstrap.bootstrap
    lockstep.runtime.group.clients.clients lockstep.runtime.group.group lockstep.runtime.machine.machine
    lockstep.runtime.multi.transport.transport lockstep.runtime.peers.peers lockstep.runtime.remedy
    lockstep.runtime.runtime lockstep.runtime.storage.shared_log.shared_log
    lockstep.runtime.storage.snapshots.snapshots lockstep.runtime.storage.stamp.stamp)
lockstep_library(lockstep.runtime.multi.admin.admin_protocol
  DIRECTORY runtime/multi/admin
  SOURCES admin_protocol.cc
  LINKS absl::status absl::statusor absl::strings lockstep.core.core)
lockstep_library(lockstep.runtime.multi.placement.placement
  DIRECTORY runtime/multi/placement
  SOURCES leader_balancer.cc placement.cc replica_mover.cc replica_rebuilder.cc
  PARTS 1
  LINKS absl::status absl::strings lockstep.core.core lockstep.runtime.driver.driver lockstep.runtime.group.group
    lockstep.runtime.multi.multi lockstep.runtime.multi.transport.transport lockstep.runtime.runtime
    lockstep.runtime.storage.shared_log.shared_log)
lockstep_library(lockstep.runtime.multi.admin.admin
  DIRECTORY runtime/multi/admin
  SOURCES admin_service.cc
  LINKS absl::status absl::statusor absl::strings lockstep.runtime.group.group
    lockstep.runtime.multi.admin.admin_protocol lockstep.runtime.multi.multi
    lockstep.runtime.multi.placement.placement lockstep.runtime.runtime lockstep.runtime.storage.snapshots.snapshots)
lockstep_library(lockstep.runtime.posix.pooled
  DIRECTORY runtime/posix
  SOURCES file_cache.cc pooled_files.cc worker_pool.cc
  PARTS 1
  LINKS -pthread absl::statusor absl::strings lockstep.runtime.posix.posix lockstep.runtime.runtime)
lockstep_library(lockstep.runtime.node.multi.multi_node
  DIRECTORY runtime/node/multi
  SOURCES backup_directories.cc linux_process.cc multi_metrics.cc multi_node.cc multi_node_members.cc
    multi_node_options.cc observers.cc
  PARTS 1
  LINKS -pthread absl::status absl::statusor absl::strings lockstep.core.core lockstep.runtime.driver.driver
    lockstep.runtime.multi.admin.admin lockstep.runtime.multi.multi lockstep.runtime.multi.placement.placement
    lockstep.runtime.multi.transport.transport lockstep.runtime.node.node lockstep.runtime.posix.pooled
    lockstep.runtime.posix.posix lockstep.runtime.recording.recording lockstep.runtime.runtime
    lockstep.runtime.storage.shared_log.shared_log)
lockstep_component(groups
  LINKS Lockstep::node lockstep.runtime.node.multi.multi_node)
lockstep_library(lockstep.runtime.rocks.rocks
  DIRECTORY runtime/rocks
  SOURCES deferring_file_system.cc disk_tables.cc manifest_tail.cc options_file_system.cc rocksdb_options.cc
    sorted_files.cc state_copy.cc state_files.cc state_files_writes.cc state_folders.cc storage_environment.cc
    table_metadata.cc table_scrub.cc verifying_file_system.cc
  PARTS 1
  LINKS absl::function_ref absl::status absl::statusor lockstep.core.core lockstep.runtime.crc32c
    lockstep.runtime.descriptors.descriptors lockstep.runtime.machine.machine lockstep.runtime.runtime pkg:rocksdb)
lockstep_component(disk
  LINKS Lockstep::node lockstep.runtime.rocks.rocks)
lockstep_protos(lockstep.kvsm.api.api_proto
  PROTOS kvsm/api/auth.proto kvsm/api/cluster.proto kvsm/api/election.proto kvsm/api/header.proto kvsm/api/kv.proto
    kvsm/api/lease.proto kvsm/api/lock.proto kvsm/api/maintenance.proto kvsm/api/permission.proto kvsm/api/store.proto
    kvsm/api/watch.proto
  LINKS lockstep.runtime.protos.protos)
lockstep_protos(lockstep.kvsm.command_proto
  PROTOS kvsm/command.proto
  LINKS lockstep.kvsm.api.api_proto lockstep.runtime.protos.protos)
lockstep_library(lockstep.kvsm.znodes.znodes
  DIRECTORY kvsm/znodes
  SOURCES acl.cc batch.cc commands.cc journal.cc jute.cc node.cc path.cc planner.cc reads.cc request.cc row_format.cc
    row_loader.cc schemes.cc sessions.cc state.cc tables.cc transaction.cc tree.cc
  PARTS 1
  LINKS absl::btree absl::function_ref absl::status absl::statusor absl::str_format absl::strings lockstep.core.core)
lockstep_library(lockstep.kvsm.kvsm
  DIRECTORY kvsm
  SOURCES auth.cc cache_misses.cc cluster_version.cc command.cc deferred_ranges.cc encoded.cc errors.cc image.cc
    key_set.cc keys_of.cc lease_terms.cc leases.cc machine.cc members.cc page_counts.cc permission.cc persistence.cc
    query.cc range_request.cc revocation.cc sorter.cc state_hasher.cc store.cc txn.cc version_reader.cc znode_host.cc
    znode_reader.cc
  PARTS 2
  LINKS absl::btree absl::cleanup absl::function_ref absl::status absl::statusor absl::strings lockstep.core.core
    lockstep.kvsm.api.api_proto lockstep.kvsm.command_proto lockstep.kvsm.znodes.znodes)
lockstep_library(lockstep.kvsm.memory.memory
  DIRECTORY kvsm/memory
  SOURCES key_index.cc memory_engine.cc versions.cc
  PARTS 1
  LINKS absl::function_ref absl::status absl::statusor lockstep.core.core)
lockstep_library(lockstep.server.store.store
  DIRECTORY server/store
  SOURCES kv_machine.cc
  PARTS 1
  LINKS absl::function_ref absl::status absl::statusor absl::strings lockstep.core.core lockstep.kvsm.kvsm
    lockstep.kvsm.memory.memory lockstep.runtime.machine.machine lockstep.runtime.runtime)
lockstep_library(lockstep.server.etcd.service.keys
  DIRECTORY server/etcd/service
  SOURCES keys.cc plain_store.cc
  PARTS 1
  LINKS absl::statusor lockstep.kvsm.api.api_proto lockstep.kvsm.kvsm lockstep.runtime.machine.machine
    lockstep.server.store.store)
lockstep_component(kv
  LINKS Lockstep::node lockstep.server.etcd.service.keys)
lockstep_library(lockstep.server.rpc.rpc
  DIRECTORY server/rpc
  SOURCES memory_rpc.cc rpc.cc
  PARTS 1
  LINKS lockstep.core.core lockstep.runtime.limits.limits)
lockstep_library(lockstep.server.http.http
  DIRECTORY server/http
  SOURCES call_meter.cc grpc_format.cc http1_parser.cc http1_request.cc http1_session.cc http2_call.cc http2_client.cc
    http2_session.cc http_access.cc http_connection.cc http_get.cc http_server.cc send_queue.cc shared_port.cc
    websocket.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.core.core lockstep.runtime.limits.limits
    lockstep.runtime.runtime lockstep.runtime.web_access lockstep.server.rpc.rpc pkg:libcrypto pkg:libnghttp2)
lockstep_library(lockstep.server.kv.kv
  DIRECTORY server/kv
  SOURCES administration.cc backup_stream.cc caller.cc contender.cc endpoints.cc errors.cc lease_keeper.cc
    local_reads.cc messages.cc operations.cc types.cc watch_stream.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.core.core lockstep.kvsm.api.api_proto lockstep.kvsm.kvsm
    lockstep.runtime.driver.driver lockstep.runtime.protos.protos lockstep.runtime.runtime lockstep.server.http.http
    lockstep.server.rpc.rpc pkg:libcrypto)
lockstep_library(lockstep.server.common.url
  DIRECTORY server/common
  SOURCES url.cc
  LINKS absl::statusor absl::strings)
lockstep_library(lockstep.server.member.settings
  DIRECTORY server/member
  SOURCES settings.cc
  LINKS absl::statusor absl::strings lockstep.kvsm.kvsm lockstep.server.common.url)
lockstep_library(lockstep.server.embed.dispatcher
  DIRECTORY server/embed
  SOURCES call_labels.cc callback_gates.cc dispatcher.cc exit_hook.cc future.cc this_process.cc
  PARTS 1
  LINKS absl::statusor absl::strings lockstep.runtime.posix.posix lockstep.runtime.posix.threads
    lockstep.runtime.runtime lockstep.server.kv.kv lockstep.server.member.settings)
lockstep_library(lockstep.server.embed.client
  DIRECTORY server/embed
  SOURCES backup_call.cc client.cc handles.cc remote_loop.cc
  PARTS 1
  LINKS absl::statusor absl::strings lockstep.runtime.descriptors.descriptors lockstep.runtime.posix.posix
    lockstep.runtime.posix.threads lockstep.runtime.runtime lockstep.server.embed.dispatcher lockstep.server.kv.kv
    lockstep.server.member.settings)
lockstep_library(lockstep.server.embed.program
  DIRECTORY server/embed
  SOURCES local_files.cc message_hub.cc messenger.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.core.core lockstep.runtime.descriptors.descriptors
    lockstep.runtime.posix.threads lockstep.runtime.runtime lockstep.server.embed.dispatcher lockstep.server.kv.kv)
lockstep_component(kv_client
  LINKS Lockstep::kv lockstep.server.embed.client lockstep.server.embed.program)
lockstep_protos(lockstep.server.common.peer_request_proto
  PROTOS server/common/peer_request.proto
  LINKS lockstep.runtime.protos.protos)
lockstep_library(lockstep.server.common.common
  DIRECTORY server/common
  SOURCES accepted_requests.cc fresh_reads.cc peer_calls.cc pieces.cc request_error.cc request_router.cc
    request_router_serving.cc
  PARTS 1
  LINKS absl::btree absl::status lockstep.core.core lockstep.runtime.driver.driver lockstep.runtime.runtime
    lockstep.server.common.peer_request_proto lockstep.server.rpc.rpc)
lockstep_protos(lockstep.server.etcd.files.etcd_files_proto
  PROTOS server/etcd/files/etcd_files.proto
  LINKS lockstep.runtime.protos.protos)
lockstep_library(lockstep.server.etcd.files.files
  DIRECTORY server/etcd/files
  SOURCES bbolt_reader.cc bbolt_writer.cc etcd_backup.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.core.core lockstep.kvsm.kvsm lockstep.runtime.runtime
    lockstep.server.etcd.files.etcd_files_proto)
lockstep_library(lockstep.server.etcd.service.service
  DIRECTORY server/etcd/service
  SOURCES access.cc auth_service.cc capacities.cc cluster_service.cc cluster_versions.cc composed_response.cc
    context.cc corruption_check.cc dismissal.cc draft.cc errors.cc garbage_collector.cc held_renewals.cc jwt.cc
    kv_service.cc leader_duties.cc leaderless.cc lease_service.cc line.cc line_search.cc lock_service.cc
    long_writes.cc maintenance_service.cc parsed_request.cc passwords.cc prefetcher.cc quota.cc quota_keeper.cc
    range_stream.cc request_checks.cc reservation_line.cc response_budget.cc service_call.cc services.cc
    slice_scheduler.cc snapshot_stream.cc submitter.cc watch_hub.cc watch_service.cc
  PARTS 2
  LINKS absl::function_ref absl::inlined_vector absl::status absl::statusor absl::strings lockstep.core.core
    lockstep.kvsm.api.api_proto lockstep.kvsm.command_proto lockstep.kvsm.kvsm lockstep.kvsm.znodes.znodes
    lockstep.runtime.driver.driver lockstep.runtime.group.group lockstep.runtime.limits.limits
    lockstep.runtime.protos.protos lockstep.runtime.runtime lockstep.server.common.common
    lockstep.server.common.peer_request_proto lockstep.server.common.url lockstep.server.etcd.files.files
    lockstep.server.etcd.service.keys lockstep.server.rpc.rpc lockstep.server.store.store pkg:libcrypt pkg:libcrypto
    pkg:nlohmann_json)
lockstep_library(lockstep.kvsm.disk.disk
  DIRECTORY kvsm/disk
  SOURCES batches.cc buckets.cc bulk_rows.cc collector.cc cursors.cc database.cc deletions.cc disk_engine.cc
    garbage.cc key_cache.cc key_counts.cc loader.cc prefetch.cc records.cc rows.cc tombstones.cc
  PARTS 1
  LINKS absl::cleanup absl::function_ref absl::status absl::statusor absl::strings lockstep.core.core
    lockstep.kvsm.kvsm lockstep.runtime.rocks.rocks lockstep.runtime.runtime pkg:rocksdb)
lockstep_library(lockstep.server.etcd.restore.restore
  DIRECTORY server/etcd/restore
  SOURCES latest_versions.cc plan.cc raised_image.cc rendezvous.cc restored_image.cc staging.cc
  PARTS 1
  LINKS absl::function_ref absl::status absl::statusor absl::str_format absl::strings lockstep.core.core
    lockstep.kvsm.kvsm lockstep.kvsm.znodes.znodes lockstep.runtime.crc32c lockstep.runtime.group.bootstrap.bootstrap
    lockstep.runtime.group.group lockstep.runtime.peers.peers lockstep.runtime.runtime
    lockstep.runtime.storage.snapshots.snapshots pkg:libcrypto pkg:nlohmann_json)
lockstep_library(lockstep.server.etcd.files.imports
  DIRECTORY server/etcd/files
  SOURCES etcd_entry.cc etcd_log.cc etcd_state.cc
  PARTS 1
  LINKS absl::btree absl::statusor absl::strings lockstep.kvsm.api.api_proto lockstep.kvsm.command_proto
    lockstep.kvsm.kvsm lockstep.runtime.crc32c lockstep.runtime.runtime lockstep.server.etcd.files.etcd_files_proto
    lockstep.server.etcd.files.files lockstep.server.etcd.restore.restore)
lockstep_library(lockstep.server.etcd.gateway.json_gateway
  DIRECTORY server/etcd/gateway
  SOURCES gateway_call.cc json_gateway.cc json_messages.cc json_reader.cc json_writer.cc paths.cc
  PARTS 1
  LINKS absl::statusor absl::strings lockstep.core.core lockstep.kvsm.api.api_proto lockstep.kvsm.kvsm
    lockstep.runtime.limits.limits lockstep.runtime.protos.protos lockstep.runtime.runtime lockstep.server.http.http
    lockstep.server.rpc.rpc pkg:nlohmann_json pkg:protobuf)
lockstep_library(lockstep.server.etcd.history.history
  DIRECTORY server/etcd/history
  SOURCES response_recorder.cc response_summary.cc
  PARTS 1
  LINKS lockstep.kvsm.api.api_proto lockstep.kvsm.kvsm lockstep.runtime.runtime lockstep.server.rpc.rpc
    lockstep.traces.trace_proto pkg:libcrypto)
lockstep_protos(lockstep.server.rpc.introspection_proto
  PROTOS server/rpc/health.proto server/rpc/reflection.proto server/rpc/reflection_v1alpha.proto
  LINKS lockstep.runtime.protos.protos)
lockstep_library(lockstep.server.rpc.services
  DIRECTORY server/rpc
  SOURCES health.cc local_channel.cc reflection.cc
  PARTS 1
  LINKS lockstep.core.core lockstep.runtime.protos.protos lockstep.runtime.runtime
    lockstep.server.rpc.introspection_proto lockstep.server.rpc.rpc pkg:protobuf)
lockstep_library(lockstep.server.telemetry.telemetry
  DIRECTORY server/telemetry
  SOURCES log_lines.cc peer_monitor.cc process_metrics.cc snapshot_monitor.cc symptom.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.core lockstep.kvsm.kvsm
    lockstep.runtime.machine.machine lockstep.runtime.peers.peers lockstep.runtime.runtime
    lockstep.runtime.timing.timing)
lockstep_library(lockstep.server.zookeeper.hashes
  DIRECTORY server/zookeeper
  SOURCES hashes.cc
  PARTS 1
  LINKS pkg:libcrypto)
lockstep_library(lockstep.server.zookeeper.server
  DIRECTORY server/zookeeper
  SOURCES admin_commands.cc batcher.cc channel.cc check_options.cc client_connection.cc credentials.cc digest_md5.cc
    event_batcher.cc four_letter_words.cc frames.cc lease.cc local_requests.cc output_queue.cc overview.cc
    owned_sessions.cc recovery_gate.cc reported_sessions.cc request_queue.cc server.cc silence_report.cc
    watch_table.cc
  PARTS 1
  LINKS absl::function_ref absl::status absl::statusor absl::str_format absl::strings lockstep.core.core
    lockstep.kvsm.znodes.znodes lockstep.runtime.limits.limits lockstep.runtime.runtime
    lockstep.server.zookeeper.hashes pkg:libcrypto pkg:nlohmann_json)
lockstep_library(lockstep.server.zookeeper.files.files
  DIRECTORY server/zookeeper/files
  SOURCES compatibility.cc conversion.cc data_tree.cc log_reader.cc recovery.cc snapshot_reader.cc snapshot_writer.cc
    stream.cc transaction.cc
  PARTS 1
  LINKS absl::function_ref absl::status absl::statusor absl::strings lockstep.core.core lockstep.kvsm.znodes.znodes
    pkg:snappy pkg:zlib)
lockstep_library(lockstep.server.member.member
  DIRECTORY server/member
  SOURCES auth_token.cc auto_compaction.cc client_servers.cc corrupt_leader.cc daemon.cc forced_revision.cc
    forced_start_page.cc former_sessions.cc full_disk_batch.cc inspection.cc introduction.cc join.cc keys_on_disk.cc
    member_addresses.cc member_book.cc member_data.cc member_file.cc member_file_writer.cc member_monitor.cc
    member_server.cc member_stamps.cc members_page.cc monitoring/bootstrap_monitor.cc monitoring/call_monitor.cc
    monitoring/certificate_monitor.cc monitoring/health_pages.cc monitoring/latency_monitor.cc
    monitoring/memory_monitor.cc monitoring/metrics_page.cc monitoring/node_monitor.cc monitoring/pages.cc
    monitoring/service_monitor.cc monitoring/vitals.cc networks.cc publication.cc recovery_plan.cc refusals.cc
    restore/backup_file.cc restore/etcd_advice.cc restore/etcd_replay.cc restore/restore.cc restore/restore_finish.cc
    restore/restored_member.cc restore/zookeeper_export.cc restore/zookeeper_import.cc rival_search.cc
    service_options.cc session_ending.cc space_guard.cc stale_files.cc survivor.cc zookeeper_port.cc
  PARTS 3
  LINKS absl::function_ref absl::status absl::statusor absl::str_format absl::strings absl::time lockstep.core.core
    lockstep.kvsm.api.api_proto lockstep.kvsm.command_proto lockstep.kvsm.disk.disk lockstep.kvsm.kvsm
    lockstep.kvsm.znodes.znodes lockstep.runtime.driver.driver lockstep.runtime.group.bootstrap.bootstrap
    lockstep.runtime.group.group lockstep.runtime.limits.limits lockstep.runtime.protos.protos
    lockstep.runtime.recording.recording lockstep.runtime.remedy lockstep.runtime.runtime
    lockstep.runtime.storage.stamp.stamp lockstep.runtime.timing.timing lockstep.server.common.common
    lockstep.server.etcd.files.files lockstep.server.etcd.files.imports lockstep.server.etcd.gateway.json_gateway
    lockstep.server.etcd.history.history lockstep.server.etcd.restore.restore lockstep.server.etcd.service.service
    lockstep.server.http.http lockstep.server.member.settings lockstep.server.rpc.rpc lockstep.server.rpc.services
    lockstep.server.store.store lockstep.server.telemetry.telemetry lockstep.server.zookeeper.files.files
    lockstep.server.zookeeper.hashes lockstep.server.zookeeper.server pkg:libcrypto pkg:nlohmann_json pkg:protobuf)
lockstep_library(lockstep.server.kv.local_client
  DIRECTORY server/kv
  SOURCES local_client.cc
  LINKS lockstep.server.kv.kv lockstep.server.member.member lockstep.server.rpc.services)
lockstep_library(lockstep.server.member.posix.posix
  DIRECTORY server/member/posix
  SOURCES backup_path.cc certificates.cc last_words.cc memory_limit.cc posix_environment.cc recording_page.cc
    tcp_networks.cc watchdog.cc
  PARTS 1
  LINKS absl::statusor absl::str_format absl::strings lockstep.kvsm.disk.disk lockstep.runtime.descriptors.descriptors
    lockstep.runtime.limits.limits lockstep.runtime.node.node lockstep.runtime.posix.posix
    lockstep.runtime.recording.recording lockstep.runtime.runtime lockstep.runtime.timing.timing
    lockstep.server.etcd.files.imports lockstep.server.etcd.restore.restore lockstep.server.http.http
    lockstep.server.member.member lockstep.server.member.settings lockstep.server.telemetry.telemetry
    lockstep.server.zookeeper.files.files lockstep.traces.traces pkg:libcrypto pkg:libssl)
lockstep_library(lockstep.server.embed.server_loop
  DIRECTORY server/embed
  SOURCES loader.cc server_loop.cc server_options.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.runtime.machine.machine lockstep.runtime.posix.posix
    lockstep.runtime.remedy lockstep.server.embed.dispatcher lockstep.server.etcd.service.service
    lockstep.server.kv.local_client lockstep.server.member.member lockstep.server.member.posix.posix
    lockstep.server.member.settings)
lockstep_library(lockstep.server.embed.server
  DIRECTORY server/embed
  SOURCES server.cc
  PARTS 1
  LINKS absl::statusor absl::strings lockstep.runtime.posix.posix lockstep.server.embed.client
    lockstep.server.embed.server_loop lockstep.server.member.member lockstep.server.member.posix.posix)
lockstep_component(kv_server
  LINKS Lockstep::disk Lockstep::kv_client lockstep.server.embed.server)
lockstep_library(lockstep.client.caller
  DIRECTORY client
  SOURCES caller.cc multi_caller.cc port_connection.cc
  PARTS 1
  LINKS absl::status absl::strings lockstep.runtime.codec.codec lockstep.runtime.driver.driver
    lockstep.runtime.group.clients.clients lockstep.runtime.machine.machine lockstep.runtime.runtime)
lockstep_library(lockstep.client.admin.admin
  DIRECTORY client/admin
  SOURCES admin_caller.cc assignments.cc decisions.cc member_plans.cc plans.cc survey.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.client.caller lockstep.runtime.group.bootstrap.bootstrap
    lockstep.runtime.machine.machine lockstep.runtime.multi.admin.admin_protocol lockstep.runtime.remedy
    lockstep.runtime.runtime)
lockstep_library(lockstep.client.client
  DIRECTORY client
  SOURCES client.cc group_admin.cc
  LINKS -pthread absl::status absl::statusor absl::strings lockstep.client.admin.admin lockstep.client.caller
    lockstep.runtime.multi.admin.admin_protocol lockstep.runtime.posix.posix)
lockstep_component(client
  LINKS Lockstep::node lockstep.client.client)
lockstep_library(lockstep.runtime.objects.object_format
  DIRECTORY runtime/objects
  SOURCES object_format.cc
  LINKS absl::status absl::statusor absl::strings lockstep.core.core lockstep.runtime.crc32c lockstep.runtime.runtime)
lockstep_library(lockstep.client.objects.objects
  DIRECTORY client/objects
  SOURCES download.cc object_caller.cc object_channel.cc upload.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.client.caller lockstep.runtime.crc32c
    lockstep.runtime.objects.object_format)
lockstep_library(lockstep.client.objects.object_client
  DIRECTORY client/objects
  SOURCES object_client.cc
  LINKS absl::statusor absl::strings lockstep.client.client lockstep.client.objects.objects
    lockstep.runtime.posix.threads)
lockstep_library(lockstep.runtime.storage.packs.pack_store
  DIRECTORY runtime/storage/packs
  SOURCES catalog.cc pack_file.cc pack_format.cc pack_store.cc pack_writer.cc scrub_mark.cc
  PARTS 1
  LINKS absl::btree absl::status absl::statusor absl::str_format absl::strings lockstep.core.core
    lockstep.runtime.crc32c lockstep.runtime.runtime)
lockstep_library(lockstep.runtime.objects.objects
  DIRECTORY runtime/objects
  SOURCES chunk_exchange.cc chunk_fetcher.cc chunk_pins.cc chunk_store.cc log_replay.cc log_salvager.cc object.cc
    object_backup.cc object_machine.cc object_reader.cc object_replica.cc object_report.cc object_snapshots.cc
    object_state.cc object_table.cc pack_label.cc reclaimer.cc scrubber.cc space_guard.cc state_encoding.cc
    stored_objects.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.core.core lockstep.runtime.crc32c
    lockstep.runtime.group.group lockstep.runtime.machine.machine lockstep.runtime.multi.multi
    lockstep.runtime.multi.transport.transport lockstep.runtime.objects.object_format lockstep.runtime.remedy
    lockstep.runtime.runtime lockstep.runtime.storage.packs.pack_store lockstep.runtime.storage.snapshots.snapshots
    lockstep.runtime.storage.stamp.stamp)
lockstep_component(objects
  LINKS Lockstep::client Lockstep::groups lockstep.client.objects.object_client lockstep.runtime.objects.objects)
lockstep_library(lockstep.cli.console
  DIRECTORY cli
  SOURCES cgroups.cc escape.cc memory.cc safe_output.cc terminal.cc
  PARTS 1
  LINKS absl::strings pkg:CLI11 pkg:nlohmann_json)
lockstep_library(lockstep.runtime.memory.memory
  DIRECTORY runtime/memory
  SOURCES memory_clock.cc memory_files.cc memory_log.cc memory_network.cc memory_snapshots.cc
  PARTS 1
  LINKS absl::cleanup absl::strings lockstep.core.core lockstep.runtime.runtime)
lockstep_library(lockstep.spec.properties.properties
  DIRECTORY spec/properties
  SOURCES cluster_facts.cc determinism.cc disk_model.cc durability.cc followed_node.cc history.cc late_laws.cc
    lone_node.cc membership.cc monitor.cc paper.cc portable.cc reads.cc requests.cc step_laws.cc term_runs.cc
    timer_laws.cc violation.cc
  PARTS 1
  LINKS absl::flat_hash_map absl::flat_hash_set absl::inlined_vector absl::strings lockstep.core.core)
lockstep_library(lockstep.spec.model.model
  DIRECTORY spec/model
  SOURCES election.cc following.cc message.cc node.cc read.cc receive.cc replication.cc storage.cc values.cc
  PARTS 1
  LINKS lockstep.core.core)
lockstep_library(lockstep.spec.refinement.refinement
  DIRECTORY spec/refinement
  SOURCES compare.cc map.cc refinement.cc step_check.cc
  PARTS 2
  LINKS lockstep.core.core lockstep.spec.model.model)
lockstep_library(lockstep.sim.sim
  DIRECTORY sim
  SOURCES calm_scenario.cc choices.cc client.cc cuts.cc disturbance.cc disturbances.cc event_queue.cc faults.cc
    forecast.cc history.cc invariant.cc liveness.cc load_comparison.cc lost_voters.cc membership.cc nemesis.cc
    operators.cc promises.cc quiet_periods.cc rare_moments.cc registers.cc run_names.cc simulation.cc stream_replay.cc
    swarm.cc world.cc
  PARTS 2
  LINKS absl::status lockstep.core.core lockstep.runtime.limits.limits lockstep.runtime.machine.machine
    lockstep.runtime.memory.memory lockstep.spec.linearizability.linearizability lockstep.spec.properties.properties
    lockstep.spec.refinement.refinement)
lockstep_library(lockstep.sim.campaign
  DIRECTORY sim
  SOURCES campaign.cc first_difference.cc
  LINKS -pthread absl::strings lockstep.sim.sim)
lockstep_library(lockstep.sim.core.core
  DIRECTORY sim/core
  SOURCES core_cluster.cc disk.cc network.cc node.cc node_effects.cc node_requests.cc store.cc
  PARTS 1
  LINKS absl::inlined_vector absl::strings lockstep.core.core lockstep.sim.sim)
lockstep_library(lockstep.sim.adapter.adapter
  DIRECTORY sim/adapter
  SOURCES adapter.cc adapter_cluster.cc adapter_node.cc adapter_runner.cc adapter_step.cc applied_commands.cc child.cc
    child_cpu.cc conformance.cc findings.cc kept_run.cc node_processes.cc protocol.cc record_disk.cc transcript.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.core.core lockstep.runtime.crc32c lockstep.sim.core.core
    lockstep.sim.sim lockstep.spec.properties.properties)
lockstep_library(lockstep.sim.recording.recording
  DIRECTORY sim/recording
  SOURCES record.cc recorder.cc scenario_record.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.core.core lockstep.sim.sim lockstep.traces.trace_proto
    lockstep.traces.traces)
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
  INPUTS client/answer.h client/caller.cc client/caller.h client/client.cc client/client.h client/group_admin.cc
    client/group_admin.h client/member_connection.h client/multi_caller.cc client/multi_caller.h
    client/port_connection.cc client/port_connection.h client/progress_clock.h client/admin/admin_caller.cc
    client/admin/admin_caller.h client/admin/assignments.cc client/admin/assignments.h client/admin/decisions.cc
    client/admin/decisions.h client/admin/member_plans.cc client/admin/plans.cc client/admin/plans.h
    client/admin/survey.cc client/admin/survey.h client/objects/download.cc client/objects/object_caller.cc
    client/objects/object_caller.h client/objects/object_channel.cc client/objects/object_channel.h
    client/objects/object_client.cc client/objects/object_client.h client/objects/object_types.h
    client/objects/transfers.h client/objects/upload.cc core/action.cc core/action.h core/apply.cc core/apply.h
    core/big_endian.h core/byte_reader.h core/check.cc core/check.h core/configuration.cc core/configuration.h
    core/effect.cc core/effect.h core/election.cc core/election.h core/fingerprint.cc core/fingerprint.h
    core/following.cc core/following.h core/input.cc core/input.h core/log.cc core/log.h core/membership.cc
    core/membership.h core/message.cc core/message.h core/node_set.cc core/node_set.h core/options.cc core/options.h
    core/peer_quorum.h core/progress.cc core/progress.h core/quorum.cc core/quorum.h core/read.cc core/read.h
    core/replication.cc core/replication.h core/rpc_code.h core/snapshot.cc core/snapshot.h core/stalled_peers.cc
    core/stalled_peers.h core/start.cc core/start.h core/state.h core/step.cc core/step.h core/storage.cc
    core/storage.h core/transfer.cc core/transfer.h core/types.cc core/types.h core/varint.h kvsm/auth.cc kvsm/auth.h
    kvsm/cache_misses.cc kvsm/cache_misses.h kvsm/cluster_version.cc kvsm/cluster_version.h kvsm/command.cc
    kvsm/command.h kvsm/command.proto kvsm/deferred_ranges.cc kvsm/deferred_ranges.h kvsm/encoded.cc kvsm/encoded.h
    kvsm/engine.h kvsm/errors.cc kvsm/errors.h kvsm/fields.h kvsm/image.cc kvsm/image.h kvsm/key_set.cc kvsm/key_set.h
    kvsm/keys_of.cc kvsm/keys_of.h kvsm/lease_terms.cc kvsm/lease_terms.h kvsm/leases.cc kvsm/leases.h kvsm/machine.cc
    kvsm/machine.h kvsm/members.cc kvsm/members.h kvsm/page_counts.cc kvsm/page_counts.h kvsm/parse.h
    kvsm/permission.cc kvsm/permission.h kvsm/persistence.cc kvsm/query.cc kvsm/query.h kvsm/range_request.cc
    kvsm/range_request.h kvsm/revocation.cc kvsm/revocation.h kvsm/sorter.cc kvsm/sorter.h kvsm/state_hasher.cc
    kvsm/state_hasher.h kvsm/storage.h kvsm/store.cc kvsm/store.h kvsm/txn.cc kvsm/txn.h kvsm/varint.h
    kvsm/version_reader.cc kvsm/version_reader.h kvsm/work.h kvsm/znode_host.cc kvsm/znode_host.h kvsm/znode_reader.cc
    kvsm/znode_reader.h kvsm/api/auth.proto kvsm/api/cluster.proto kvsm/api/election.proto kvsm/api/header.proto
    kvsm/api/health.proto kvsm/api/kv.proto kvsm/api/lease.proto kvsm/api/lock.proto kvsm/api/maintenance.proto
    kvsm/api/permission.proto kvsm/api/reflection.proto kvsm/api/reflection_v1alpha.proto kvsm/api/store.proto
    kvsm/api/watch.proto kvsm/disk/batches.cc kvsm/disk/buckets.cc kvsm/disk/bulk_rows.cc kvsm/disk/collection_delay.h
    kvsm/disk/collector.cc kvsm/disk/collector.h kvsm/disk/cursors.cc kvsm/disk/cursors.h kvsm/disk/database.cc
    kvsm/disk/database.h kvsm/disk/deletions.cc kvsm/disk/disk_engine.cc kvsm/disk/disk_engine.h
    kvsm/disk/disk_options.h kvsm/disk/garbage.cc kvsm/disk/garbage.h kvsm/disk/key_cache.cc kvsm/disk/key_cache.h
    kvsm/disk/key_counts.cc kvsm/disk/key_counts.h kvsm/disk/loader.cc kvsm/disk/loader.h kvsm/disk/pins.h
    kvsm/disk/prefetch.cc kvsm/disk/records.cc kvsm/disk/records.h kvsm/disk/rows.cc kvsm/disk/rows.h
    kvsm/disk/tombstones.cc kvsm/disk/tombstones.h kvsm/memory/key_index.cc kvsm/memory/key_index.h
    kvsm/memory/memory_engine.cc kvsm/memory/memory_engine.h kvsm/memory/poisoning_engine.cc
    kvsm/memory/poisoning_engine.h kvsm/memory/versions.cc kvsm/memory/versions.h kvsm/znodes/acl.cc kvsm/znodes/acl.h
    kvsm/znodes/batch.cc kvsm/znodes/batch.h kvsm/znodes/commands.cc kvsm/znodes/commands.h kvsm/znodes/journal.cc
    kvsm/znodes/journal.h kvsm/znodes/jute.cc kvsm/znodes/jute.h kvsm/znodes/node.cc kvsm/znodes/node.h
    kvsm/znodes/observer.h kvsm/znodes/path.cc kvsm/znodes/path.h kvsm/znodes/planner.cc kvsm/znodes/planner.h
    kvsm/znodes/protocol.h kvsm/znodes/quota.h kvsm/znodes/reads.cc kvsm/znodes/reads.h
    kvsm/znodes/recovered_sessions.h kvsm/znodes/request.cc kvsm/znodes/request.h kvsm/znodes/row_format.cc
    kvsm/znodes/row_format.h kvsm/znodes/row_loader.cc kvsm/znodes/row_loader.h kvsm/znodes/rows.h
    kvsm/znodes/schemes.cc kvsm/znodes/schemes.h kvsm/znodes/sessions.cc kvsm/znodes/sessions.h kvsm/znodes/state.cc
    kvsm/znodes/state.h kvsm/znodes/tables.cc kvsm/znodes/tables.h kvsm/znodes/test_state.h kvsm/znodes/transaction.cc
    kvsm/znodes/transaction.h kvsm/znodes/tree.cc kvsm/znodes/tree.h kvsm/znodes/model/generator.cc
    kvsm/znodes/model/generator.h kvsm/znodes/model/log_model.cc kvsm/znodes/model/log_model.h
    kvsm/znodes/model/model.cc kvsm/znodes/model/model.h kvsm/znodes/model/rules.cc kvsm/znodes/model/rules.h
    runtime/bytes.h runtime/checkpoint.h runtime/clock.h runtime/crc32c.h runtime/crc32c_any.cc runtime/crc32c_arm.cc
    runtime/crc32c_portable.cc runtime/crc32c_x86.cc runtime/data_store.h runtime/durations.h runtime/entropy.h
    runtime/files.cc runtime/files.h runtime/half_close.h runtime/lifetime.h runtime/link_progress.cc
    runtime/link_progress.h runtime/little_endian.h runtime/log_store.h runtime/message_sender.h runtime/network.h
    runtime/payload.h runtime/prefetch.h runtime/prometheus_text.cc runtime/prometheus_text.h runtime/remedy.cc
    runtime/remedy.h runtime/shell_word.h runtime/snapshot_store.h runtime/task_queue.h runtime/version.h
    runtime/web_access.cc runtime/web_access.h runtime/limits/admission_queue.cc runtime/limits/admission_queue.h
    runtime/limits/connection_turns.cc runtime/limits/connection_turns.h runtime/limits/memory_budget.cc
    runtime/limits/memory_budget.h runtime/codec/codec.proto runtime/codec/configuration_codec.cc
    runtime/codec/configuration_codec.h runtime/codec/frame.cc runtime/codec/frame.h runtime/codec/hello.cc
    runtime/codec/hello.h runtime/codec/message_codec.cc runtime/codec/message_codec.h runtime/driver/answer.h
    runtime/driver/append_queue.cc runtime/driver/append_queue.h runtime/driver/applier.cc runtime/driver/applier.h
    runtime/driver/apply_backlog.h runtime/driver/apply_delay.h runtime/driver/background_source.h
    runtime/driver/catch_up_throttle.cc runtime/driver/catch_up_throttle.h runtime/driver/cluster_note.cc
    runtime/driver/cluster_note.h runtime/driver/consensus.h runtime/driver/deliveries.cc runtime/driver/deliveries.h
    runtime/driver/driver.cc runtime/driver/driver.h runtime/driver/driver_effects.cc
    runtime/driver/driver_handover.cc runtime/driver/driver_outcomes.cc runtime/driver/driver_requests.cc
    runtime/driver/driver_start.cc runtime/driver/estimate.h runtime/driver/frozen_state.h runtime/driver/handover.cc
    runtime/driver/handover.h runtime/driver/host.h runtime/driver/latencies.cc runtime/driver/latencies.h
    runtime/driver/leadership.h runtime/driver/limits.cc runtime/driver/limits.h runtime/driver/log_clock.cc
    runtime/driver/log_clock.h runtime/driver/log_tail.h runtime/driver/machine_calls.h
    runtime/driver/memory_cluster.h runtime/driver/open_outcomes.h runtime/driver/outcome.h
    runtime/driver/payload_cache.cc runtime/driver/payload_cache.h runtime/driver/peer_activity.h
    runtime/driver/quorum_time.cc runtime/driver/quorum_time.h runtime/driver/read_ahead.cc
    runtime/driver/read_ahead.h runtime/driver/requests.cc runtime/driver/requests.h runtime/driver/restore_machine.cc
    runtime/driver/restore_machine.h runtime/driver/restore_progress.h runtime/driver/shared_resources.h
    runtime/driver/silence.cc runtime/driver/silence.h runtime/driver/snapshotter.cc runtime/driver/snapshotter.h
    runtime/driver/stall_detector.h runtime/driver/state_at_start.cc runtime/driver/state_at_start.h
    runtime/driver/state_exporter.cc runtime/driver/state_exporter.h runtime/driver/timeouts.cc
    runtime/driver/timeouts.h runtime/driver/writes.cc runtime/driver/writes.h runtime/group/backup.cc
    runtime/group/backup.h runtime/group/cluster_version.cc runtime/group/cluster_version.h
    runtime/group/data_directory.cc runtime/group/data_directory.h runtime/group/divergence_record.cc
    runtime/group/divergence_record.h runtime/group/forwarding_observer.h runtime/group/group.cc runtime/group/group.h
    runtime/group/group_options.cc runtime/group/group_options.h runtime/group/group_requests.cc
    runtime/group/kind_exchange.cc runtime/group/kind_exchange.h runtime/group/machine_kind.cc
    runtime/group/machine_kind.h runtime/group/members.cc runtime/group/members.h runtime/group/new_cluster.cc
    runtime/group/new_cluster.h runtime/group/observer.h runtime/group/offline_files.cc runtime/group/offline_files.h
    runtime/group/part_host.h runtime/group/promise_record.cc runtime/group/promise_record.h runtime/group/promotion.h
    runtime/group/read_only_files.h runtime/group/recorded_observer.h runtime/group/save_snapshot.cc
    runtime/group/save_snapshot.h runtime/group/shared_storage.h runtime/group/state_comparison.cc
    runtime/group/state_comparison.h runtime/group/bootstrap/acknowledged_position.cc
    runtime/group/bootstrap/acknowledged_position.h runtime/group/bootstrap/ancestry.cc
    runtime/group/bootstrap/ancestry.h runtime/group/bootstrap/founder.cc runtime/group/bootstrap/founder.h
    runtime/group/bootstrap/founding.cc runtime/group/bootstrap/founding.h runtime/group/bootstrap/founding_text.cc
    runtime/group/bootstrap/number_line.h runtime/group/bootstrap/position_store.h runtime/group/bootstrap/removal.cc
    runtime/group/bootstrap/removal.h runtime/group/bootstrap/rollback_detector.cc
    runtime/group/bootstrap/rollback_detector.h runtime/group/bootstrap/rollback_handshake.cc
    runtime/group/bootstrap/roster.cc runtime/group/bootstrap/roster.h runtime/group/bootstrap/sole_voter.h
    runtime/group/bootstrap/testimony.h runtime/group/bootstrap/witness.h runtime/group/clients/call_admission.cc
    runtime/group/clients/call_admission.h runtime/group/clients/client_addresses.cc
    runtime/group/clients/client_addresses.h runtime/group/clients/client_port.cc runtime/group/clients/client_port.h
    runtime/group/clients/client_protocol.cc runtime/group/clients/client_protocol.h runtime/machine/durable_machine.h
    runtime/machine/epoch.h runtime/machine/exceptions.h runtime/machine/file_machine.cc
    runtime/machine/file_machine.h runtime/machine/forwarding_machine.h runtime/machine/map_machine.cc
    runtime/machine/map_machine.h runtime/machine/position_row.h runtime/machine/rest_of_source.h
    runtime/machine/retired.h runtime/machine/session_format.cc runtime/machine/session_format.h
    runtime/machine/sessions.cc runtime/machine/sessions.h runtime/machine/state_machine.h
    runtime/machine/text_source.h runtime/memory/background_work.h runtime/memory/memory_clock.cc
    runtime/memory/memory_clock.h runtime/memory/memory_entropy.h runtime/memory/memory_files.cc
    runtime/memory/memory_files.h runtime/memory/memory_log.cc runtime/memory/memory_log.h
    runtime/memory/memory_messages.h runtime/memory/memory_network.cc runtime/memory/memory_network.h
    runtime/memory/memory_snapshots.cc runtime/memory/memory_snapshots.h runtime/multi/bulk_identity.cc
    runtime/multi/bulk_identity.h runtime/multi/data_disk.h runtime/multi/environment.h
    runtime/multi/forwarding_transport.h runtime/multi/group_id.h runtime/multi/group_set.cc runtime/multi/group_set.h
    runtime/multi/group_set_options.cc runtime/multi/group_set_options.h runtime/multi/inventory.cc
    runtime/multi/inventory.h runtime/multi/kind_guard.cc runtime/multi/kind_guard.h runtime/multi/log_budget.cc
    runtime/multi/log_budget.h runtime/multi/majority.h runtime/multi/process_directory.cc
    runtime/multi/process_directory.h runtime/multi/replica.cc runtime/multi/replica.h runtime/multi/replica_files.cc
    runtime/multi/replica_files.h runtime/multi/replica_machine.h runtime/multi/replica_records.cc
    runtime/multi/replica_records.h runtime/multi/replica_recovery.cc runtime/multi/replica_removal.cc
    runtime/multi/replica_table.cc runtime/multi/replica_table.h runtime/multi/rival_watch.cc
    runtime/multi/rival_watch.h runtime/multi/tick_scheduler.cc runtime/multi/tick_scheduler.h
    runtime/multi/transport_of.h runtime/multi/admin/admin_options.h runtime/multi/admin/admin_protocol.cc
    runtime/multi/admin/admin_protocol.h runtime/multi/admin/admin_service.cc runtime/multi/admin/admin_service.h
    runtime/multi/admin/reports.h runtime/multi/placement/leader_balancer.cc runtime/multi/placement/leader_balancer.h
    runtime/multi/placement/placement.cc runtime/multi/placement/placement.h runtime/multi/placement/replica_mover.cc
    runtime/multi/placement/replica_mover.h runtime/multi/placement/replica_rebuilder.cc
    runtime/multi/placement/replica_rebuilder.h runtime/multi/transport/catch_up_limiter.cc
    runtime/multi/transport/catch_up_limiter.h runtime/multi/transport/multi_transport.cc
    runtime/multi/transport/multi_transport.h runtime/multi/transport/records.cc runtime/multi/transport/records.h
    runtime/multi/transport/replica_catch_up.cc runtime/multi/transport/replica_id.h
    runtime/multi/transport/replica_transport.cc runtime/multi/transport/replica_transport.h
    runtime/multi/transport/send_queues.cc runtime/multi/transport/send_queues.h runtime/objects/bare_machine.h
    runtime/objects/chunk_exchange.cc runtime/objects/chunk_exchange.h runtime/objects/chunk_fetcher.cc
    runtime/objects/chunk_fetcher.h runtime/objects/chunk_pins.cc runtime/objects/chunk_pins.h
    runtime/objects/chunk_store.cc runtime/objects/chunk_store.h runtime/objects/disk_watch.h runtime/objects/fields.h
    runtime/objects/log_replay.cc runtime/objects/log_replay.h runtime/objects/log_salvager.cc
    runtime/objects/log_salvager.h runtime/objects/object.cc runtime/objects/object.h runtime/objects/object_backup.cc
    runtime/objects/object_backup.h runtime/objects/object_format.cc runtime/objects/object_format.h
    runtime/objects/object_machine.cc runtime/objects/object_machine.h runtime/objects/object_options.h
    runtime/objects/object_reader.cc runtime/objects/object_reader.h runtime/objects/object_replica.cc
    runtime/objects/object_replica.h runtime/objects/object_report.cc runtime/objects/object_report.h
    runtime/objects/object_snapshots.cc runtime/objects/object_snapshots.h runtime/objects/object_state.cc
    runtime/objects/object_state.h runtime/objects/object_table.cc runtime/objects/object_table.h
    runtime/objects/pack_label.cc runtime/objects/pack_label.h runtime/objects/reclaimer.cc
    runtime/objects/reclaimer.h runtime/objects/replica_host.h runtime/objects/scrubber.cc runtime/objects/scrubber.h
    runtime/objects/space_guard.cc runtime/objects/space_guard.h runtime/objects/state_encoding.cc
    runtime/objects/stored_objects.cc runtime/objects/stored_objects.h runtime/peers/group_transport.h
    runtime/peers/notice_buffer.cc runtime/peers/notice_buffer.h runtime/peers/outgoing.cc runtime/peers/outgoing.h
    runtime/peers/peers.cc runtime/peers/peers.h runtime/peers/peers_incoming.cc runtime/peers/peers_notes.cc
    runtime/peers/peers_parts.h runtime/peers/slow_attempt.h runtime/peers/topic.h runtime/rocks/background_work.h
    runtime/rocks/cached_only.h runtime/rocks/deferring_file_system.cc runtime/rocks/deferring_file_system.h
    runtime/rocks/disk_tables.cc runtime/rocks/disk_tables.h runtime/rocks/manifest_tail.cc
    runtime/rocks/manifest_tail.h runtime/rocks/options_file_system.cc runtime/rocks/options_file_system.h
    runtime/rocks/rocksdb_options.cc runtime/rocks/rocksdb_options.h runtime/rocks/rocksdb_versions.h
    runtime/rocks/sorted_files.cc runtime/rocks/sorted_files.h runtime/rocks/state_copy.cc runtime/rocks/state_copy.h
    runtime/rocks/state_files.cc runtime/rocks/state_files.h runtime/rocks/state_files_writes.cc
    runtime/rocks/state_folders.cc runtime/rocks/state_folders.h runtime/rocks/storage_environment.cc
    runtime/rocks/storage_environment.h runtime/rocks/table_metadata.cc runtime/rocks/table_metadata.h
    runtime/rocks/table_scrub.cc runtime/rocks/table_scrub.h runtime/rocks/verifying_file_system.cc
    runtime/rocks/verifying_file_system.h runtime/storage/blobs/data_log.cc runtime/storage/blobs/data_log.h
    runtime/storage/blobs/file_data_store.cc runtime/storage/blobs/file_data_store.h runtime/storage/packs/catalog.cc
    runtime/storage/packs/catalog.h runtime/storage/packs/pack_file.cc runtime/storage/packs/pack_file.h
    runtime/storage/packs/pack_format.cc runtime/storage/packs/pack_format.h runtime/storage/packs/pack_store.cc
    runtime/storage/packs/pack_store.h runtime/storage/packs/pack_writer.cc runtime/storage/packs/pack_writer.h
    runtime/storage/packs/scrub_mark.cc runtime/storage/packs/scrub_mark.h runtime/storage/segments/blocks.h
    runtime/storage/segments/seal.cc runtime/storage/segments/seal.h runtime/storage/segments/segment_pool.cc
    runtime/storage/segments/segment_pool.h runtime/storage/shared_log/committer.cc
    runtime/storage/shared_log/committer.h runtime/storage/shared_log/format.cc runtime/storage/shared_log/format.h
    runtime/storage/shared_log/frame_writer.cc runtime/storage/shared_log/frame_writer.h
    runtime/storage/shared_log/live_index.cc runtime/storage/shared_log/live_index.h
    runtime/storage/shared_log/options.h runtime/storage/shared_log/payload_reader.cc
    runtime/storage/shared_log/payload_reader.h runtime/storage/shared_log/recovery.cc
    runtime/storage/shared_log/recovery.h runtime/storage/shared_log/replica_log.cc
    runtime/storage/shared_log/replica_log.h runtime/storage/shared_log/rewriter.cc
    runtime/storage/shared_log/rewriter.h runtime/storage/shared_log/shared_log.cc
    runtime/storage/shared_log/shared_log.h runtime/storage/snapshots/checkpoint_image.cc
    runtime/storage/snapshots/checkpoint_image.h runtime/storage/snapshots/file_snapshot_store.cc
    runtime/storage/snapshots/file_snapshot_store.h runtime/storage/snapshots/image.cc
    runtime/storage/snapshots/image.h runtime/storage/snapshots/incoming_image.cc
    runtime/storage/snapshots/incoming_image.h runtime/storage/snapshots/lazy_file.h
    runtime/storage/snapshots/read_ahead.cc runtime/storage/snapshots/read_ahead.h
    runtime/storage/snapshots/stored_checkpoint.cc runtime/storage/snapshots/stored_checkpoint.h
    runtime/storage/wal/log.cc runtime/storage/wal/log.h runtime/storage/wal/log_index.cc
    runtime/storage/wal/log_index.h runtime/storage/wal/log_open.cc runtime/storage/wal/log_read.cc
    runtime/storage/wal/newest_segment.cc runtime/storage/wal/newest_segment.h runtime/storage/wal/record.cc
    runtime/storage/wal/record.h runtime/storage/wal/replay.cc runtime/storage/wal/replay.h runtime/timing/episode.h
    runtime/timing/recorded_notes.cc runtime/timing/recorded_notes.h runtime/timing/service_summary.cc
    runtime/timing/service_summary.h runtime/timing/stalls.h runtime/timing/step_times.cc runtime/timing/step_times.h
    server/common/accepted_requests.cc server/common/accepted_requests.h server/common/apply_stall.h
    server/common/command_tag.h server/common/file_input.h server/common/fresh_reads.cc server/common/fresh_reads.h
    server/common/own_tasks.h server/common/patience.h server/common/peer_calls.cc server/common/peer_calls.h
    server/common/peer_request.proto server/common/pieces.cc server/common/pieces.h server/common/request_error.cc
    server/common/request_error.h server/common/request_router.cc server/common/request_router.h
    server/common/request_router_serving.cc server/common/sha256.h server/common/side_channel.h server/common/url.cc
    server/common/url.h server/etcd/files/bbolt_format.h server/etcd/files/bbolt_reader.cc
    server/etcd/files/bbolt_reader.h server/etcd/files/bbolt_writer.cc server/etcd/files/bbolt_writer.h
    server/etcd/files/etcd_backup.cc server/etcd/files/etcd_backup.h server/etcd/files/etcd_entry.cc
    server/etcd/files/etcd_entry.h server/etcd/files/etcd_files.proto server/etcd/files/etcd_form.h
    server/etcd/files/etcd_log.cc server/etcd/files/etcd_log.h server/etcd/files/etcd_state.cc
    server/etcd/files/etcd_state.h server/etcd/gateway/gateway_call.cc server/etcd/gateway/gateway_call.h
    server/etcd/gateway/json_gateway.cc server/etcd/gateway/json_gateway.h server/etcd/gateway/json_messages.cc
    server/etcd/gateway/json_messages.h server/etcd/gateway/json_reader.cc server/etcd/gateway/json_reader.h
    server/etcd/gateway/json_writer.cc server/etcd/gateway/json_writer.h server/etcd/gateway/paths.cc
    server/etcd/gateway/paths.h server/etcd/restore/latest_versions.cc server/etcd/restore/latest_versions.h
    server/etcd/restore/plan.cc server/etcd/restore/plan.h server/etcd/restore/raised_image.cc
    server/etcd/restore/raised_image.h server/etcd/restore/rendezvous.cc server/etcd/restore/rendezvous.h
    server/etcd/restore/restored_image.cc server/etcd/restore/restored_image.h server/etcd/restore/staging.cc
    server/etcd/restore/staging.h server/etcd/service/access.cc server/etcd/service/access.h
    server/etcd/service/admit_call.h server/etcd/service/auth_service.cc server/etcd/service/auth_service.h
    server/etcd/service/capacities.cc server/etcd/service/capacities.h server/etcd/service/cluster_service.cc
    server/etcd/service/cluster_service.h server/etcd/service/cluster_versions.cc
    server/etcd/service/cluster_versions.h server/etcd/service/composed_response.cc
    server/etcd/service/composed_response.h server/etcd/service/context.cc server/etcd/service/context.h
    server/etcd/service/corruption_check.cc server/etcd/service/corruption_check.h server/etcd/service/dismissal.cc
    server/etcd/service/dismissal.h server/etcd/service/draft.cc server/etcd/service/draft.h
    server/etcd/service/errors.cc server/etcd/service/errors.h server/etcd/service/garbage_collector.cc
    server/etcd/service/garbage_collector.h server/etcd/service/held_renewals.cc server/etcd/service/held_renewals.h
    server/etcd/service/jwt.cc server/etcd/service/jwt.h server/etcd/service/keys.cc server/etcd/service/keys.h
    server/etcd/service/kv_machine.h server/etcd/service/kv_service.cc server/etcd/service/kv_service.h
    server/etcd/service/lasting_calls.h server/etcd/service/leader_duties.cc server/etcd/service/leader_duties.h
    server/etcd/service/leaderless.cc server/etcd/service/leaderless.h server/etcd/service/lease_ids.h
    server/etcd/service/lease_service.cc server/etcd/service/lease_service.h server/etcd/service/line.cc
    server/etcd/service/line.h server/etcd/service/line_search.cc server/etcd/service/line_search.h
    server/etcd/service/lock_service.cc server/etcd/service/lock_service.h server/etcd/service/long_writes.cc
    server/etcd/service/long_writes.h server/etcd/service/maintenance_service.cc
    server/etcd/service/maintenance_service.h server/etcd/service/member_id.h server/etcd/service/options.h
    server/etcd/service/parsed_request.cc server/etcd/service/parsed_request.h server/etcd/service/passwords.cc
    server/etcd/service/passwords.h server/etcd/service/plain_store.cc server/etcd/service/prefetcher.cc
    server/etcd/service/prefetcher.h server/etcd/service/quota.cc server/etcd/service/quota.h
    server/etcd/service/quota_keeper.cc server/etcd/service/quota_keeper.h server/etcd/service/range_index.h
    server/etcd/service/range_stream.cc server/etcd/service/range_stream.h server/etcd/service/request_checks.cc
    server/etcd/service/request_checks.h server/etcd/service/reservation_line.cc
    server/etcd/service/reservation_line.h server/etcd/service/response_budget.cc
    server/etcd/service/response_budget.h server/etcd/service/service_call.cc server/etcd/service/service_call.h
    server/etcd/service/service_observer.h server/etcd/service/services.cc server/etcd/service/services.h
    server/etcd/service/slice_scheduler.cc server/etcd/service/slice_scheduler.h
    server/etcd/service/snapshot_stream.cc server/etcd/service/snapshot_stream.h server/etcd/service/submitter.cc
    server/etcd/service/submitter.h server/etcd/service/watch_hub.cc server/etcd/service/watch_hub.h
    server/etcd/service/watch_service.cc server/etcd/service/watch_service.h server/http/body_reservation.h
    server/http/call_meter.cc server/http/call_meter.h server/http/grpc_format.cc server/http/grpc_format.h
    server/http/http1_parser.cc server/http/http1_parser.h server/http/http1_request.cc server/http/http1_request.h
    server/http/http1_session.cc server/http/http1_session.h server/http/http2_call.cc server/http/http2_call.h
    server/http/http2_client.cc server/http/http2_client.h server/http/http2_session.cc server/http/http2_session.h
    server/http/http_access.cc server/http/http_access.h server/http/http_connection.cc server/http/http_connection.h
    server/http/http_get.cc server/http/http_get.h server/http/http_options.h server/http/http_pages.h
    server/http/http_server.cc server/http/http_server.h server/http/send_queue.cc server/http/send_queue.h
    server/http/shared_port.cc server/http/shared_port.h server/http/websocket.cc server/http/websocket.h
    server/kv/administration.cc server/kv/administration.h server/kv/backup_stream.cc server/kv/backup_stream.h
    server/kv/caller.cc server/kv/caller.h server/kv/client_core.h server/kv/contender.cc server/kv/contender.h
    server/kv/endpoints.cc server/kv/endpoints.h server/kv/errors.cc server/kv/errors.h server/kv/invoke.h
    server/kv/lease_keeper.cc server/kv/lease_keeper.h server/kv/local_client.cc server/kv/local_client.h
    server/kv/local_reads.cc server/kv/local_reads.h server/kv/messages.cc server/kv/messages.h
    server/kv/operations.cc server/kv/operations.h server/kv/result.h server/kv/types.cc server/kv/types.h
    server/kv/watch_stream.cc server/kv/watch_stream.h server/member/auth_token.cc server/member/auth_token.h
    server/member/auto_compaction.cc server/member/auto_compaction.h server/member/client_servers.cc
    server/member/client_servers.h server/member/corrupt_leader.cc server/member/corrupt_leader.h
    server/member/daemon.cc server/member/daemon.h server/member/environment.h server/member/forced_revision.cc
    server/member/forced_revision.h server/member/forced_start_page.cc server/member/forced_start_page.h
    server/member/former_sessions.cc server/member/former_sessions.h server/member/full_disk_batch.cc
    server/member/full_disk_batch.h server/member/inspection.cc server/member/inspection.h
    server/member/introduction.cc server/member/introduction.h server/member/join.cc server/member/join.h
    server/member/keys_on_disk.cc server/member/keys_on_disk.h server/member/member_addresses.cc
    server/member/member_addresses.h server/member/member_book.cc server/member/member_book.h
    server/member/member_data.cc server/member/member_data.h server/member/member_file.cc server/member/member_file.h
    server/member/member_file_writer.cc server/member/member_file_writer.h server/member/member_monitor.cc
    server/member/member_monitor.h server/member/member_server.cc server/member/member_server.h
    server/member/member_stamps.cc server/member/member_stamps.h server/member/members_page.cc
    server/member/members_page.h server/member/monitoring/bootstrap_monitor.cc
    server/member/monitoring/bootstrap_monitor.h server/member/monitoring/call_monitor.cc
    server/member/monitoring/call_monitor.h server/member/monitoring/certificate_monitor.cc
    server/member/monitoring/certificate_monitor.h server/member/monitoring/health_pages.cc
    server/member/monitoring/health_pages.h server/member/monitoring/latency_monitor.cc
    server/member/monitoring/latency_monitor.h server/member/monitoring/memory_monitor.cc
    server/member/monitoring/memory_monitor.h server/member/monitoring/metrics_page.cc
    server/member/monitoring/metrics_page.h server/member/monitoring/node_monitor.cc
    server/member/monitoring/node_monitor.h server/member/monitoring/pages.cc server/member/monitoring/pages.h
    server/member/monitoring/service_monitor.cc server/member/monitoring/service_monitor.h
    server/member/monitoring/vitals.cc server/member/monitoring/vitals.h server/member/networks.cc
    server/member/networks.h server/member/publication.cc server/member/publication.h server/member/recovery_plan.cc
    server/member/recovery_plan.h server/member/refusals.cc server/member/refusals.h
    server/member/restore/backup_file.cc server/member/restore/backup_file.h server/member/restore/etcd_advice.cc
    server/member/restore/etcd_advice.h server/member/restore/etcd_replay.cc server/member/restore/etcd_replay.h
    server/member/restore/restore.cc server/member/restore/restore.h server/member/restore/restore_finish.cc
    server/member/restore/restore_finish.h server/member/restore/restore_progress.h
    server/member/restore/restored_member.cc server/member/restore/restored_member.h
    server/member/restore/zookeeper_export.cc server/member/restore/zookeeper_export.h
    server/member/restore/zookeeper_import.cc server/member/restore/zookeeper_import.h server/member/restore_options.h
    server/member/rival_search.cc server/member/rival_search.h server/member/service_options.cc
    server/member/service_options.h server/member/session_ending.cc server/member/session_ending.h
    server/member/settings.cc server/member/settings.h server/member/space_guard.cc server/member/space_guard.h
    server/member/stale_files.cc server/member/stale_files.h server/member/survivor.cc server/member/survivor.h
    server/member/zookeeper_port.cc server/member/zookeeper_port.h server/rpc/congestion.h server/rpc/health.cc
    server/rpc/health.h server/rpc/health.proto server/rpc/local_channel.cc server/rpc/local_channel.h
    server/rpc/memory_rpc.cc server/rpc/memory_rpc.h server/rpc/reflection.cc server/rpc/reflection.h
    server/rpc/reflection.proto server/rpc/reflection_v1alpha.proto server/rpc/rpc.cc server/rpc/rpc.h
    server/rpc/rpc_channel.h server/rpc/rpc_client.h server/store/image_source.h server/store/kv_machine.cc
    server/store/kv_machine.h server/store/replicated_store.h server/telemetry/log_lines.cc
    server/telemetry/log_lines.h server/telemetry/log_rotation.h server/telemetry/metrics.h
    server/telemetry/peer_monitor.cc server/telemetry/peer_monitor.h server/telemetry/process_metrics.cc
    server/telemetry/process_metrics.h server/telemetry/snapshot_monitor.cc server/telemetry/snapshot_monitor.h
    server/telemetry/symptom.cc server/telemetry/symptom.h server/telemetry/timed_machine.h
    server/zookeeper/admin_commands.cc server/zookeeper/admin_commands.h server/zookeeper/batcher.cc
    server/zookeeper/batcher.h server/zookeeper/channel.cc server/zookeeper/channel.h
    server/zookeeper/check_options.cc server/zookeeper/client_connection.cc server/zookeeper/client_connection.h
    server/zookeeper/context.h server/zookeeper/credentials.cc server/zookeeper/credentials.h
    server/zookeeper/digest_md5.cc server/zookeeper/digest_md5.h server/zookeeper/event_batcher.cc
    server/zookeeper/event_batcher.h server/zookeeper/four_letter_words.cc server/zookeeper/four_letter_words.h
    server/zookeeper/frames.cc server/zookeeper/frames.h server/zookeeper/gssapi.h server/zookeeper/hashes.cc
    server/zookeeper/hashes.h server/zookeeper/held_output.h server/zookeeper/kerberos.cc server/zookeeper/kerberos.h
    server/zookeeper/lease.cc server/zookeeper/lease.h server/zookeeper/local_requests.cc
    server/zookeeper/local_requests.h server/zookeeper/options.h server/zookeeper/output_queue.cc
    server/zookeeper/output_queue.h server/zookeeper/overview.cc server/zookeeper/overview.h
    server/zookeeper/owned_sessions.cc server/zookeeper/owned_sessions.h server/zookeeper/principal_rules.cc
    server/zookeeper/principal_rules.h server/zookeeper/recovery_gate.cc server/zookeeper/recovery_gate.h
    server/zookeeper/replica.h server/zookeeper/reported_sessions.cc server/zookeeper/reported_sessions.h
    server/zookeeper/request_queue.cc server/zookeeper/request_queue.h server/zookeeper/sasl.h
    server/zookeeper/server.cc server/zookeeper/server.h server/zookeeper/silence_report.cc
    server/zookeeper/silence_report.h server/zookeeper/traffic.h server/zookeeper/watch_table.cc
    server/zookeeper/watch_table.h server/zookeeper/files/compatibility.cc server/zookeeper/files/compatibility.h
    server/zookeeper/files/conversion.cc server/zookeeper/files/conversion.h server/zookeeper/files/data_tree.cc
    server/zookeeper/files/data_tree.h server/zookeeper/files/log_reader.cc server/zookeeper/files/log_reader.h
    server/zookeeper/files/recovery.cc server/zookeeper/files/recovery.h server/zookeeper/files/snapshot_reader.cc
    server/zookeeper/files/snapshot_reader.h server/zookeeper/files/snapshot_writer.cc
    server/zookeeper/files/snapshot_writer.h server/zookeeper/files/stream.cc server/zookeeper/files/stream.h
    server/zookeeper/files/transaction.cc server/zookeeper/files/transaction.h
    server/zookeeper/files/testing/ensemble.cc server/zookeeper/files/testing/ensemble.h
    server/zookeeper/files/testing/file_writer.cc server/zookeeper/files/testing/file_writer.h
    server/zookeeper/files/testing/memory_file_system.h sim/application_run.h sim/calm_scenario.cc sim/calm_scenario.h
    sim/campaign.cc sim/campaign.h sim/choices.cc sim/choices.h sim/client.cc sim/client.h sim/clock.h sim/command.h
    sim/conversation.h sim/cuts.cc sim/disk_runner.cc sim/disk_runner.h sim/disk_stall.h sim/disturbance.cc
    sim/disturbance.h sim/disturbances.cc sim/disturbances.h sim/draw.h sim/entry_timer.h sim/event_queue.cc
    sim/event_queue.h sim/excuses.h sim/faults.cc sim/faults.h sim/faulty_disk.cc sim/faulty_disk.h
    sim/first_difference.cc sim/first_difference.h sim/forecast.cc sim/forecast.h sim/history.cc sim/history.h
    sim/invariant.cc sim/invariant.h sim/links.h sim/liveness.cc sim/load_comparison.cc sim/load_comparison.h
    sim/lost_voters.cc sim/lost_voters.h sim/membership.cc sim/membership.h sim/nemesis.cc sim/nemesis.h
    sim/node_runner.cc sim/node_runner.h sim/observer.h sim/operators.cc sim/pool.h sim/portable_watch.h
    sim/promises.cc sim/promises.h sim/quiet_periods.cc sim/rare_moments.cc sim/rare_moments.h sim/registers.cc
    sim/registers.h sim/request_note.h sim/run.cc sim/run.h sim/run_names.cc sim/runner.h sim/scenario.h sim/server.h
    sim/server_disk.h sim/settings.h sim/simulation.cc sim/simulation.h sim/stack_info.h sim/stream_replay.cc
    sim/stream_replay.h sim/swarm.cc sim/swarm.h sim/table_runner.cc sim/table_runner.h sim/wires.cc sim/wires.h
    sim/workload.h sim/world.cc sim/world.h sim/adapter/adapter.cc sim/adapter/adapter.h
    sim/adapter/adapter_cluster.cc sim/adapter/adapter_cluster.h sim/adapter/adapter_node.cc
    sim/adapter/adapter_node.h sim/adapter/adapter_runner.cc sim/adapter/adapter_runner.h sim/adapter/adapter_step.cc
    sim/adapter/applied_commands.cc sim/adapter/applied_commands.h sim/adapter/child.cc sim/adapter/child.h
    sim/adapter/child_cpu.cc sim/adapter/child_cpu.h sim/adapter/conformance.cc sim/adapter/conformance.h
    sim/adapter/findings.cc sim/adapter/findings.h sim/adapter/goals.h sim/adapter/kept_run.cc sim/adapter/kept_run.h
    sim/adapter/node_processes.cc sim/adapter/node_processes.h sim/adapter/protocol.cc sim/adapter/protocol.h
    sim/adapter/record_disk.cc sim/adapter/record_disk.h sim/adapter/removals.h sim/adapter/repeatable.h
    sim/adapter/stack_info.h sim/adapter/transcript.cc sim/adapter/transcript.h sim/core/core_cluster.cc
    sim/core/core_cluster.h sim/core/disk.cc sim/core/disk.h sim/core/network.cc sim/core/network.h sim/core/node.cc
    sim/core/node.h sim/core/node_effects.cc sim/core/node_requests.cc sim/core/stack_info.h sim/core/store.cc
    sim/core/store.h sim/full/application.h sim/full/atlas.cc sim/full/atlas.h sim/full/calling_clients.cc
    sim/full/calling_clients.h sim/full/convergence.cc sim/full/convergence.h sim/full/crash_point_check.cc
    sim/full/crash_point_check.h sim/full/disk_audit.cc sim/full/disk_audit.h sim/full/disk_damage.cc
    sim/full/disk_damage.h sim/full/divergence_check.cc sim/full/divergence_check.h sim/full/durable_monitor.h
    sim/full/embedder_faults.cc sim/full/embedder_faults.h sim/full/former_promise_check.h sim/full/goals.cc
    sim/full/goals.h sim/full/log_time_check.cc sim/full/log_time_check.h sim/full/machine_faults.cc
    sim/full/machine_faults.h sim/full/map_application.cc sim/full/map_application.h sim/full/member_operator.cc
    sim/full/member_operator.h sim/full/node.cc sim/full/node.h sim/full/node_checks.cc sim/full/node_disk.cc
    sim/full/node_embedder.cc sim/full/node_events.cc sim/full/node_requests.cc sim/full/node_settings.cc
    sim/full/node_settings.h sim/full/node_wrappers.cc sim/full/node_wrappers.h sim/full/older_copy.cc
    sim/full/older_copy.h sim/full/outcome_check.h sim/full/recovery_checks.cc sim/full/recovery_checks.h
    sim/full/removal_check.cc sim/full/removal_check.h sim/full/resend_check.cc sim/full/resend_check.h
    sim/full/restore_watch.h sim/full/seams.cc sim/full/seams.h sim/full/session_codec.cc sim/full/session_codec.h
    sim/full/solo_node.cc sim/full/solo_node.h sim/full/stack_cluster.cc sim/full/stack_cluster.h
    sim/full/stack_info.h sim/full/stall_check.cc sim/full/stall_check.h sim/full/stored_state.cc
    sim/full/stored_state.h sim/full/strangers.cc sim/full/strangers.h sim/full/survivor.cc sim/full/survivor.h
    sim/full/version_check.cc sim/full/version_check.h sim/member/checks/calm_run.cc sim/member/checks/calm_run.h
    sim/member/checks/dense_load.cc sim/member/checks/dense_load.h sim/member/checks/disturbance_trials.cc
    sim/member/checks/duty_trials.cc sim/member/checks/failed_snapshot.cc sim/member/checks/failed_snapshot.h
    sim/member/checks/floods.cc sim/member/checks/floods.h sim/member/checks/idle_checks.cc
    sim/member/checks/idle_checks.h sim/member/checks/late_sessions.cc sim/member/checks/late_sessions.h
    sim/member/checks/limit_trials.cc sim/member/checks/memory_trials.cc sim/member/checks/older_log.cc
    sim/member/checks/older_log.h sim/member/checks/standing_calls.cc sim/member/checks/standing_calls.h
    sim/member/checks/steady_load.cc sim/member/checks/steady_load.h sim/member/checks/timed_leases.cc
    sim/member/checks/timed_leases.h sim/member/checks/trial.cc sim/member/checks/trial.h
    sim/member/checks/typed_backlog.cc sim/member/checks/typed_backlog.h sim/member/checks/typed_model.cc
    sim/member/checks/typed_model.h sim/member/clients/administrator.cc sim/member/clients/administrator.h
    sim/member/clients/api.cc sim/member/clients/api.h sim/member/clients/auth_clients.cc
    sim/member/clients/auth_clients.h sim/member/clients/bad_requests.cc sim/member/clients/bad_requests.h
    sim/member/clients/brittle_client.h sim/member/clients/careless_clients.cc sim/member/clients/careless_clients.h
    sim/member/clients/http1_exchange.cc sim/member/clients/http2_exchange.cc sim/member/clients/http_exchange.cc
    sim/member/clients/http_exchange.h sim/member/clients/lock_clients.cc sim/member/clients/lock_clients.h
    sim/member/clients/monitor.cc sim/member/clients/monitor.h sim/member/clients/rpc_response.cc
    sim/member/clients/rpc_response.h sim/member/clients/stalled_client.cc sim/member/clients/stalled_client.h
    sim/member/clients/stream.h sim/member/clients/typed_clients.cc sim/member/clients/typed_clients.h
    sim/member/clients/typed_context.h sim/member/clients/typed_errands.cc sim/member/clients/typed_errands.h
    sim/member/clients/typed_generator.cc sim/member/clients/typed_generator.h sim/member/clients/typed_leases.cc
    sim/member/clients/typed_leases.h sim/member/clients/typed_registers.cc sim/member/clients/typed_registers.h
    sim/member/clients/visitors.cc sim/member/clients/visitors.h sim/member/clients/watcher.cc
    sim/member/clients/watcher.h sim/member/clients/workload.cc sim/member/clients/workload.h
    sim/member/clients/zookeeper_clients.cc sim/member/clients/zookeeper_clients.h sim/member/command_line.cc
    sim/member/command_line.h sim/member/context.cc sim/member/context.h sim/member/fleet.h sim/member/goals.h
    sim/member/host.cc sim/member/host.h sim/member/nemesis.cc sim/member/nemesis.h sim/member/operator/etcd_wal.cc
    sim/member/operator/etcd_wal.h sim/member/operator/file_mistakes.cc sim/member/operator/file_mistakes.h
    sim/member/operator/older_copies.cc sim/member/operator/operator.cc sim/member/operator/operator.h
    sim/member/operator/outages.cc sim/member/operator/outages.h sim/member/operator/procedure.cc
    sim/member/operator/procedure.h sim/member/operator/restore_command.cc sim/member/operator/restore_command.h
    sim/member/operator/site.cc sim/member/operator/site.h sim/member/operator/site_host.cc
    sim/member/operator/site_host.h sim/member/operator/wrong_files.cc sim/member/operator/wrong_files.h
    sim/member/operator/zookeeper_import.cc sim/member/operator/zookeeper_import.h sim/member/process.cc
    sim/member/process.h sim/member/simulated_node.cc sim/member/simulated_node.h sim/member/simulation.cc
    sim/member/simulation.h sim/member/stack_info.h sim/multi/admin_command.cc sim/multi/admin_command.h
    sim/multi/backups.cc sim/multi/catch_up.cc sim/multi/client_process.cc sim/multi/client_process.h
    sim/multi/context.cc sim/multi/context.h sim/multi/disasters.cc sim/multi/failed_commands.cc
    sim/multi/failed_commands.h sim/multi/goals.h sim/multi/group_record.h sim/multi/host.cc sim/multi/host.h
    sim/multi/limit_trials.cc sim/multi/lost_chunks.cc sim/multi/machines.cc sim/multi/machines.h
    sim/multi/mishandled_files.cc sim/multi/mishandled_files.h sim/multi/mistakes.cc sim/multi/nemesis.cc
    sim/multi/nemesis.h sim/multi/object_requests.cc sim/multi/object_requests.h sim/multi/operator.cc
    sim/multi/operator.h sim/multi/procedure.cc sim/multi/procedure.h sim/multi/process.cc sim/multi/process.h
    sim/multi/process_checker.cc sim/multi/process_checker.h sim/multi/quiet_periods.cc sim/multi/recovery.cc
    sim/multi/recovery.h sim/multi/replica_checker.cc sim/multi/replica_checker.h sim/multi/rollback.cc
    sim/multi/seeds_main.cc sim/multi/settings.cc sim/multi/simulation.cc sim/multi/simulation.h sim/multi/site.cc
    sim/multi/site.h sim/multi/site_host.cc sim/multi/site_host.h sim/multi/slow_transfers.cc
    sim/multi/space_checks.cc sim/multi/space_checks.h sim/multi/stack_info.h sim/multi/tuning.cc sim/multi/tuning.h
    sim/multi/workload.cc sim/multi/workload.h sim/own/batching_replica.cc sim/own/batching_replica.h
    sim/own/exercised_machine.cc sim/own/exercised_machine.h sim/own/model_judge.cc sim/own/model_judge.h
    sim/own/modelled_application.cc sim/own/modelled_application.h sim/own/modelled_replica.cc
    sim/own/modelled_replica.h sim/own/quoted.cc sim/own/quoted.h sim/own/short_reads.h sim/own/state_images.cc
    sim/own/state_images.h sim/own/user_call.cc sim/own/user_call.h sim/own/user_machine.cc sim/own/user_machine.h
    sim/process/client_computer.cc sim/process/client_computer.h sim/process/damage.cc sim/process/damage.h
    sim/process/directories.cc sim/process/directories.h sim/process/field_count.h sim/process/moments.h
    sim/process/process_nemesis.cc sim/process/process_nemesis.h sim/process/process_network.cc
    sim/process/process_network.h sim/process/run_result.cc sim/process/run_result.h sim/process/simulated_process.cc
    sim/process/simulated_process.h sim/process/stack_context.cc sim/process/stack_context.h
    sim/process/step_checker.cc sim/process/step_checker.h sim/process/step_queue.cc sim/process/step_queue.h
    sim/process/supervisor.cc sim/process/supervisor.h sim/process/task_list.h sim/rocks/disk_engine_options.cc
    sim/rocks/disk_engine_options.h sim/rocks/disk_tables_options.cc sim/rocks/disk_tables_options.h
    sim/rocks/fiber.cc sim/rocks/fiber.h sim/rocks/rocksdb_hooks.cc sim/rocks/rocksdb_hooks.h
    sim/rocks/simulated_environment.cc sim/rocks/simulated_environment.h sim/rocks/simulated_file_system.cc
    sim/rocks/simulated_file_system.h sim/rocks/simulated_threads.cc sim/rocks/simulated_threads.h
    sim/rocks/table_map.cc sim/rocks/table_map.h sim/service/call_audit.cc sim/service/call_audit.h
    sim/service/client_calls.cc sim/service/client_calls.h sim/service/client_generated.cc
    sim/service/client_generated.h sim/service/client_keys.cc sim/service/client_keys.h sim/service/client_leases.cc
    sim/service/client_leases.h sim/service/client_lines.cc sim/service/client_lines.h sim/service/client_members.cc
    sim/service/client_members.h sim/service/client_space.cc sim/service/client_space.h sim/service/client_users.cc
    sim/service/client_users.h sim/service/client_watches.cc sim/service/client_watches.h sim/service/clients.cc
    sim/service/clients.h sim/service/connections.cc sim/service/connections.h sim/service/disk_application.cc
    sim/service/disk_application.h sim/service/evidence.cc sim/service/evidence.h sim/service/goals.cc
    sim/service/goals.h sim/service/habits.h sim/service/judge.cc sim/service/judge.h sim/service/judge_leases.cc
    sim/service/judge_lines.cc sim/service/judge_members.cc sim/service/judge_responses.cc sim/service/judge_users.cc
    sim/service/judge_watches.cc sim/service/ledger.cc sim/service/ledger.h sim/service/patience_check.cc
    sim/service/patience_check.h sim/service/plain_history.cc sim/service/plain_history.h sim/service/reload_check.cc
    sim/service/reload_check.h sim/service/replica_failover.cc sim/service/replica_progress.cc
    sim/service/request_generator.cc sim/service/request_generator.h sim/service/request_rules.cc
    sim/service/request_rules.h sim/service/service_application.cc sim/service/service_application.h
    sim/service/service_replica.cc sim/service/service_replica.h sim/service/stack_info.h
    sim/service/starving_scheduler.h sim/service/watch_audit.cc sim/stacks/any_stack.cc sim/stacks/any_stack.h
    sim/stacks/stacks.cc sim/stacks/stacks.h sim/zookeeper/connection.cc sim/zookeeper/connection.h
    sim/zookeeper/context.cc sim/zookeeper/context.h sim/zookeeper/evidence.cc sim/zookeeper/evidence.h
    sim/zookeeper/export_check.cc sim/zookeeper/export_check.h sim/zookeeper/goals.h sim/zookeeper/judge.cc
    sim/zookeeper/judge.h sim/zookeeper/kerberos.cc sim/zookeeper/kerberos.h sim/zookeeper/ledger.cc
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
    spec/properties/monitor.h spec/properties/paper.cc spec/properties/paper.h spec/properties/portable.cc
    spec/properties/portable.h spec/properties/reads.cc spec/properties/reads.h spec/properties/registry.h
    spec/properties/requests.cc spec/properties/requests.h spec/properties/step_laws.cc spec/properties/step_laws.h
    spec/properties/term_runs.cc spec/properties/term_runs.h spec/properties/timer_laws.cc
    spec/properties/violation.cc spec/properties/violation.h spec/properties/watch.h)
lockstep_library(lockstep.sim.service.goals
  DIRECTORY sim/service
  SOURCES goals.cc)
lockstep_library(lockstep.sim.stacks.stacks
  DIRECTORY sim/stacks
  SOURCES stacks.cc
  LINKS lockstep.core.core lockstep.sim.service.goals lockstep.sim.sim lockstep.spec.properties.properties)
lockstep_library(lockstep.traces.readers
  DIRECTORY traces
  SOURCES diff.cc groups.cc json.cc reader.cc recording_index.cc shared_recording.cc state_text.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.core.core lockstep.runtime.crc32c lockstep.runtime.runtime
    lockstep.traces.trace_proto lockstep.traces.traces pkg:nlohmann_json pkg:protobuf)
lockstep_library(lockstep.cli.fuzz_verb
  DIRECTORY cli
  SOURCES campaign/report.cc campaign/situations.cc coverage_table.cc cpus.cc failure.cc fault_story.cc
    process_story.cc interrupt.cc program.cc progress.cc subjects.cc
  PARTS 1
  LINKS absl::statusor absl::strings lockstep.cli.console lockstep.core.core lockstep.runtime.crc32c
    lockstep.runtime.runtime lockstep.sim.adapter.adapter lockstep.sim.campaign
    lockstep.sim.recording.make_build_fingerprint lockstep.sim.recording.recording lockstep.sim.sim
    lockstep.sim.stacks.stacks lockstep.spec.properties.properties lockstep.traces.readers lockstep.traces.traces
    pkg:nlohmann_json)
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
  { cat traces/view/story.js; echo '(() => {'
    cat traces/view/trace_run.js traces/view/trace_picture.js traces/view/trace_controls.js
    echo '})();'; } | literal kTraceScript
  literal kCampaignHtml < traces/view/campaign.html
  literal kCampaignScript < traces/view/campaign.js
  literal kIncidentHtml < traces/view/incident.html
  literal kIncidentScript < traces/view/incident.js
  literal kApplicationHtml < traces/view/application.html
  cat traces/view/story.js traces/view/application.js | literal kApplicationScript
  echo '}  // namespace lockstep::traces::view'
} > "$OUTPUT"
]==])
lockstep_generated(lockstep.traces.view.page_template_cc
  OUTPUT traces/view/page_template.cc
  INPUTS traces/view/style.css traces/view/story.js traces/view/trace.html traces/view/trace_run.js
    traces/view/trace_picture.js traces/view/trace_controls.js traces/view/campaign.html traces/view/campaign.js
    traces/view/incident.html traces/view/incident.js traces/view/application.html traces/view/application.js)
lockstep_library(lockstep.traces.view.view
  DIRECTORY traces/view
  SOURCES application_page.cc application_story.cc campaign_page.cc chronicle.cc cluster_story.cc columns.cc
    entry_story.cc explanation.cc fault_story.cc incident_page.cc known_log.cc page.cc story.cc storyteller.cc
    trace_page.cc
  PARTS 1
  LINKS absl::statusor absl::str_format absl::strings lockstep.traces.readers lockstep.traces.trace_proto
    lockstep.traces.traces lockstep.traces.view.page_template_cc pkg:nlohmann_json)
lockstep_library(lockstep.cli.campaign_verbs
  DIRECTORY cli
  SOURCES adapter_arguments.cc campaign/file.cc campaign/html.cc campaign/merge.cc campaign/output.cc
    campaign/overview.cc campaign/plan.cc campaign/shard.cc campaign/summary.cc campaign/verdict.cc conform.cc fuzz.cc
    hang_guard.cc merge.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.cli.fuzz_verb lockstep.runtime.crc32c
    lockstep.sim.adapter.adapter lockstep.sim.campaign lockstep.sim.sim lockstep.sim.stacks.stacks
    lockstep.traces.trace_proto lockstep.traces.view.view pkg:CLI11 pkg:nlohmann_json)
lockstep_library(lockstep.sim.script.script
  DIRECTORY sim/script
  SOURCES assumptions.cc directive.cc expectation.cc likeness.cc player.cc script.cc setup.cc stage.cc stage_events.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.core.core lockstep.sim.core.core lockstep.sim.sim
    lockstep.spec.properties.properties)
lockstep_library(lockstep.sim.recording.playback
  DIRECTORY sim/recording
  SOURCES alignment.cc play_record.cc recorded_check.cc replay.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.core.core lockstep.sim.recording.recording
    lockstep.sim.script.script lockstep.sim.sim lockstep.traces.readers lockstep.traces.trace_proto
    lockstep.traces.traces)
lockstep_library(lockstep.sim.shrink.shrink
  DIRECTORY sim/shrink
  SOURCES coarse.cc draws.cc events.cc lines.cc parallel.cc streams.cc transcriber.cc
  PARTS 1
  LINKS lockstep.sim.script.script lockstep.sim.sim lockstep.sim.stacks.stacks lockstep.spec.properties.properties)
lockstep_library(lockstep.spec.trace.trace
  DIRECTORY spec/trace
  SOURCES check.cc line.cc tracer.cc
  PARTS 1
  LINKS lockstep.core.core lockstep.spec.model.model lockstep.spec.refinement.refinement pkg:nlohmann_json)
lockstep_library(lockstep.cli.trace_verbs
  DIRECTORY cli
  SOURCES dispatch.cc group_recordings.cc model_trace.cc replay.cc scenario_replay.cc shrink.cc trace_printer.cc
    view.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.cli.campaign_verbs lockstep.cli.fuzz_verb
    lockstep.core.core lockstep.sim.recording.playback lockstep.sim.recording.recording lockstep.sim.script.script
    lockstep.sim.shrink.shrink lockstep.sim.sim lockstep.sim.stacks.stacks lockstep.spec.trace.trace
    lockstep.traces.readers lockstep.traces.trace_proto lockstep.traces.traces lockstep.traces.view.view pkg:CLI11
    pkg:nlohmann_json)
lockstep_library(lockstep.sim.faulty_disk
  DIRECTORY sim
  SOURCES faulty_disk.cc
  PARTS 1
  LINKS absl::status absl::strings lockstep.runtime.memory.memory lockstep.sim.sim)
lockstep_library(lockstep.sim.wires
  DIRECTORY sim
  SOURCES wires.cc
  PARTS 1
  LINKS absl::flat_hash_set lockstep.core.core lockstep.runtime.memory.memory lockstep.sim.sim)
lockstep_library(lockstep.sim.full.full
  DIRECTORY sim/full
  SOURCES atlas.cc calling_clients.cc convergence.cc crash_point_check.cc disk_audit.cc disk_damage.cc
    divergence_check.cc embedder_faults.cc goals.cc log_time_check.cc machine_faults.cc map_application.cc
    member_operator.cc node.cc node_checks.cc node_disk.cc node_embedder.cc node_events.cc node_requests.cc
    node_settings.cc node_wrappers.cc older_copy.cc recovery_checks.cc removal_check.cc resend_check.cc seams.cc
    session_codec.cc solo_node.cc stack_cluster.cc stall_check.cc stored_state.cc strangers.cc survivor.cc
    version_check.cc
  PARTS 2
  LINKS absl::function_ref absl::status absl::strings lockstep.client.caller lockstep.core.core
    lockstep.runtime.crc32c lockstep.runtime.driver.driver lockstep.runtime.group.bootstrap.bootstrap
    lockstep.runtime.group.group lockstep.runtime.machine.machine lockstep.runtime.memory.memory
    lockstep.runtime.peers.peers lockstep.runtime.runtime lockstep.runtime.storage.blobs.blobs
    lockstep.runtime.storage.snapshots.snapshots lockstep.runtime.storage.wal.wal lockstep.sim.faulty_disk
    lockstep.sim.sim lockstep.sim.wires)
lockstep_library(lockstep.sim.node_runner
  DIRECTORY sim
  SOURCES node_runner.cc
  LINKS lockstep.sim.core.core lockstep.sim.full.full lockstep.sim.sim)
lockstep_library(lockstep.sim.service.request_generator
  DIRECTORY sim/service
  SOURCES request_generator.cc
  LINKS absl::strings lockstep.core.core lockstep.kvsm.api.api_proto lockstep.sim.sim pkg:protobuf)
lockstep_library(lockstep.kvsm.memory.poisoning_engine
  DIRECTORY kvsm/memory
  SOURCES poisoning_engine.cc
  LINKS absl::function_ref absl::status absl::statusor lockstep.kvsm.memory.memory)
lockstep_library(lockstep.kvsm.model.model
  DIRECTORY kvsm/model
  SOURCES model.cc tape.cc users.cc
  PARTS 1
  LINKS lockstep.kvsm.api.api_proto lockstep.kvsm.command_proto lockstep.kvsm.kvsm)
lockstep_library(lockstep.sim.service.service
  DIRECTORY sim/service
  SOURCES call_audit.cc client_calls.cc client_generated.cc client_keys.cc client_leases.cc client_lines.cc
    client_members.cc client_space.cc client_users.cc client_watches.cc clients.cc connections.cc evidence.cc judge.cc
    judge_leases.cc judge_lines.cc judge_members.cc judge_responses.cc judge_users.cc judge_watches.cc ledger.cc
    patience_check.cc plain_history.cc reload_check.cc replica_failover.cc replica_progress.cc request_rules.cc
    service_application.cc service_replica.cc watch_audit.cc
  PARTS 2
  LINKS absl::function_ref absl::status absl::statusor absl::strings lockstep.core.core lockstep.kvsm.api.api_proto
    lockstep.kvsm.command_proto lockstep.kvsm.kvsm lockstep.kvsm.memory.memory lockstep.kvsm.memory.poisoning_engine
    lockstep.kvsm.model.model lockstep.runtime.driver.driver lockstep.runtime.machine.machine
    lockstep.runtime.memory.memory lockstep.runtime.peers.peers lockstep.server.common.common
    lockstep.server.etcd.history.history lockstep.server.etcd.service.keys lockstep.server.etcd.service.service
    lockstep.server.rpc.rpc lockstep.sim.full.full lockstep.sim.service.goals lockstep.sim.service.request_generator
    lockstep.sim.sim lockstep.spec.linearizability.linearizability)
lockstep_library(lockstep.sim.run
  DIRECTORY sim
  SOURCES run.cc
  LINKS lockstep.sim.full.full lockstep.sim.node_runner lockstep.sim.service.service)
lockstep_library(lockstep.sim.own.own
  DIRECTORY sim/own
  SOURCES batching_replica.cc exercised_machine.cc model_judge.cc modelled_application.cc modelled_replica.cc
    quoted.cc state_images.cc user_call.cc user_machine.cc
  PARTS 1
  LINKS absl::function_ref absl::status absl::statusor absl::strings lockstep.core.core lockstep.runtime.crc32c
    lockstep.runtime.machine.machine lockstep.runtime.runtime lockstep.sim.full.full lockstep.sim.run lockstep.sim.sim)
lockstep_library(lockstep.cli.isolation.isolation
  DIRECTORY cli/isolation
  SOURCES crash_handler.cc isolated_runner.cc run_stream.cc watchdog.cc worker_process.cc
  PARTS 1
  LINKS absl::function_ref absl::status absl::statusor absl::strings absl::symbolize lockstep.core.core
    lockstep.sim.own.own lockstep.sim.run lockstep.sim.sim lockstep.sim.stacks.stacks lockstep.traces.traces)
lockstep_library(lockstep.sim.incident.incident
  DIRECTORY sim/incident
  SOURCES answers.cc background.cc bounds.cc collapse.cc common_time.cc coverage.cc diagnosis.cc excerpt.cc
    forced_restart.cc impact.cc incident.cc leadership.cc member.cc order.cc reenactment.cc schedule.cc stalls.cc
    story.cc story_lines.cc survey.cc trouble.cc window.cc
  PARTS 1
  LINKS absl::flat_hash_map absl::status absl::statusor absl::str_format absl::strings absl::time lockstep.core.core
    lockstep.runtime.timing.timing lockstep.sim.recording.recording lockstep.sim.run lockstep.sim.script.script
    lockstep.sim.shrink.shrink lockstep.sim.sim lockstep.spec.linearizability.linearizability
    lockstep.spec.properties.properties lockstep.spec.refinement.refinement lockstep.traces.readers
    lockstep.traces.trace_proto lockstep.traces.traces)
lockstep_library(lockstep.cli.replay_verbs
  DIRECTORY cli
  SOURCES coverage.cc incident_view.cc operation_counts.cc own_program.cc recording_replay.cc recording_scenario.cc
    run_verbs.cc time_text.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings absl::time lockstep.cli.campaign_verbs lockstep.cli.fuzz_verb
    lockstep.cli.isolation.isolation lockstep.cli.trace_verbs lockstep.core.core
    lockstep.runtime.recording.make_core_build lockstep.sim.campaign lockstep.sim.incident.incident
    lockstep.sim.own.own lockstep.sim.run lockstep.sim.script.script lockstep.sim.sim lockstep.traces.readers
    lockstep.traces.trace_proto lockstep.traces.traces lockstep.traces.view.view pkg:CLI11 pkg:nlohmann_json)
lockstep_component(sim
  LINKS Lockstep::check Lockstep::kv lockstep.cli.replay_verbs lockstep.sim.campaign)
lockstep_library(lockstep.sim.rocks.rocks
  DIRECTORY sim/rocks
  SOURCES disk_engine_options.cc disk_tables_options.cc fiber.cc rocksdb_hooks.cc simulated_environment.cc
    simulated_file_system.cc simulated_threads.cc table_map.cc
  PARTS 1
  LINKS -ldl absl::function_ref absl::status lockstep.core.core lockstep.runtime.machine.machine
    lockstep.runtime.memory.memory lockstep.runtime.rocks.rocks lockstep.runtime.runtime lockstep.sim.full.full
    lockstep.sim.sim pkg:rocksdb)
lockstep_component(sim_disk
  LINKS Lockstep::disk Lockstep::sim lockstep.sim.rocks.rocks)
lockstep_library(lockstep.sim.application.hooks
  DIRECTORY sim/application
  SOURCES real_calls.cc repeatable_heap.cc
  PARTS 1
  LINKS -ldl -no-pie absl::flat_hash_set lockstep.sim.run lockstep.sim.sim)
lockstep_library(lockstep.sim.process.process
  DIRECTORY sim/process
  SOURCES client_computer.cc damage.cc directories.cc process_nemesis.cc process_network.cc run_result.cc
    simulated_process.cc stack_context.cc step_checker.cc step_queue.cc supervisor.cc
  PARTS 1
  LINKS absl::flat_hash_set absl::status absl::strings lockstep.core.core lockstep.runtime.group.group
    lockstep.runtime.memory.memory lockstep.runtime.runtime lockstep.sim.faulty_disk lockstep.sim.sim
    lockstep.sim.wires)
lockstep_library(lockstep.kvsm.znodes.model.model
  DIRECTORY kvsm/znodes/model
  SOURCES generator.cc log_model.cc model.cc rules.cc
  PARTS 1
  LINKS absl::strings lockstep.kvsm.znodes.znodes)
lockstep_library(lockstep.server.zookeeper.kerberos
  DIRECTORY server/zookeeper
  SOURCES kerberos.cc principal_rules.cc
  LINKS absl::statusor absl::strings lockstep.server.zookeeper.server)
lockstep_library(lockstep.sim.zookeeper.zookeeper
  DIRECTORY sim/zookeeper
  SOURCES connection.cc context.cc evidence.cc export_check.cc judge.cc kerberos.cc ledger.cc lock_client.cc
    random_client.cc request_generator.cc session.cc stalled_client.cc tree_comparison.cc visitors.cc watch_table.cc
    wire.cc
  PARTS 1
  LINKS absl::strings lockstep.core.core lockstep.kvsm.kvsm lockstep.kvsm.memory.memory
    lockstep.kvsm.znodes.model.model lockstep.kvsm.znodes.znodes lockstep.runtime.machine.machine
    lockstep.runtime.memory.memory lockstep.runtime.runtime lockstep.server.zookeeper.files.files
    lockstep.server.zookeeper.hashes lockstep.server.zookeeper.kerberos lockstep.sim.process.process lockstep.sim.sim)
lockstep_library(lockstep.sim.member.environment
  DIRECTORY sim/member
  SOURCES command_line.cc context.cc process.cc simulated_node.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::strings lockstep.kvsm.disk.disk lockstep.kvsm.kvsm
    lockstep.runtime.group.group lockstep.runtime.machine.machine lockstep.runtime.memory.memory
    lockstep.runtime.recording.recording lockstep.server.member.member lockstep.server.member.settings
    lockstep.sim.process.process lockstep.sim.rocks.rocks lockstep.sim.sim lockstep.sim.zookeeper.zookeeper)
lockstep_library(lockstep.sim.application.application
  DIRECTORY sim/application
  SOURCES call_stack.cc deployment.cc fiber_loop.cc fiber_threads.cc future_waits.cc impossible_faults.cc kernel.cc
    lanes.cc lease_watch.cc loop_files.cc loop_network.cc operator.cc program_disk.cc program_faults.cc
    program_host.cc program_nodes.cc program_tables.cc resource_call.cc
  PARTS 1
  LINKS absl::cleanup absl::status absl::strings lockstep.kvsm.api.api_proto lockstep.kvsm.kvsm
    lockstep.runtime.crc32c lockstep.runtime.memory.memory lockstep.runtime.node.node lockstep.runtime.posix.posix
    lockstep.runtime.rocks.rocks lockstep.runtime.runtime lockstep.server.embed.client lockstep.server.embed.program
    lockstep.server.embed.server lockstep.server.etcd.service.service lockstep.server.member.settings
    lockstep.sim.application.hooks lockstep.sim.member.environment lockstep.sim.own.own lockstep.sim.process.process
    lockstep.sim.rocks.rocks lockstep.sim.run lockstep.sim.sim)
lockstep_component(sim_kv
  LINKS Lockstep::client Lockstep::kv_server Lockstep::sim_disk lockstep.sim.application.application)
lockstep_library(lockstep.cli.group_verbs
  DIRECTORY cli
  SOURCES group_reports.cc groups.cc objects.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.cli.campaign_verbs
    lockstep.client.admin.admin lockstep.client.client lockstep.runtime.multi.admin.admin_protocol
    lockstep.runtime.objects.objects lockstep.runtime.posix.posix pkg:CLI11)
lockstep_protos(lockstep.spec.linearizability.format.history_proto
  PROTOS spec/linearizability/format/history.proto
  LINKS lockstep.runtime.protos.protos)
lockstep_library(lockstep.spec.linearizability.format.format
  DIRECTORY spec/linearizability/format
  SOURCES assembler.cc assembler_drains.cc assembler_fields.cc assembler_parts.cc assembler_transactions.cc
    cell_texts.cc csv.cc edn.cc etcd_report.cc event.cc event_order.cc event_time.cc field_map.cc field_names.cc
    fields.cc history_file.cc ignored_input.cc infer.cc initial_value.cc interval_record.cc intervals.cc jepsen_log.cc
    json.cc map_formats.cc numbers.cc outcomes.cc output.cc packed_text.cc protobuf.cc read.cc record_conventions.cc
    record_list.cc record_times.cc settings.cc source.cc survey.cc survey_map.cc unused_fields.cc value_reader.cc
    write.cc
  PARTS 2
  LINKS absl::cleanup absl::flat_hash_map absl::flat_hash_set absl::status absl::statusor absl::strings absl::time
    lockstep.spec.linearizability.format.history_proto lockstep.spec.linearizability.linearizability pkg:nlohmann_json
    pkg:protobuf pkg:zlib)
lockstep_library(lockstep.spec.linearizability.transactions.transactions
  DIRECTORY spec/linearizability/transactions
  SOURCES anomaly.cc chain_search.cc cycles.cc execution.cc inference.cc point_order.cc transaction_check.cc
    version_order.cc visibility.cc
  PARTS 1
  LINKS absl::flat_hash_map absl::flat_hash_set absl::status absl::statusor absl::strings
    lockstep.spec.linearizability.linearizability)
lockstep_library(lockstep.spec.linearizability.report.report
  DIRECTORY spec/linearizability/report
  SOURCES basis.cc certificate_file.cc jepsen_summary.cc longest_order.cc page.cc statistics.cc
  PARTS 1
  LINKS absl::flat_hash_map absl::flat_hash_set absl::status absl::statusor absl::str_format absl::strings
    lockstep.spec.linearizability.format.format lockstep.spec.linearizability.linearizability
    lockstep.spec.linearizability.report.drawing lockstep.spec.linearizability.transactions.transactions
    pkg:nlohmann_json)
lockstep_library(lockstep.spec.linearizability.declared.declared
  DIRECTORY spec/linearizability/declared
  SOURCES components.cc conditions.cc dead_rules.cc declared_history.cc declared_model.cc explanation.cc expression.cc
    parser.cc refutation.cc rule_machine.cc state_store.cc
  PARTS 1
  LINKS absl::flat_hash_map absl::int128 absl::status absl::statusor absl::strings
    lockstep.spec.linearizability.format.format lockstep.spec.linearizability.linearizability
    lockstep.spec.linearizability.report.report)
lockstep_library(lockstep.spec.linearizability.etcd.etcd
  DIRECTORY spec/linearizability/etcd
  SOURCES etcd_check.cc etcd_model.cc
  PARTS 1
  LINKS absl::flat_hash_map absl::flat_hash_set absl::strings lockstep.spec.linearizability.format.format
    lockstep.spec.linearizability.linearizability)
lockstep_library(lockstep.cli.check.check
  DIRECTORY cli/check
  SOURCES check_file.cc check_verdict.cc command.cc counterexample.cc directories.cc readings.cc run_parts.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.cli.console
    lockstep.spec.linearizability.declared.declared lockstep.spec.linearizability.etcd.etcd
    lockstep.spec.linearizability.format.format lockstep.spec.linearizability.linearizability
    lockstep.spec.linearizability.report.report lockstep.spec.linearizability.transactions.transactions pkg:CLI11
    pkg:nlohmann_json)
lockstep_library(lockstep.sim.explore.explore
  DIRECTORY sim/explore
  SOURCES bounds.cc checkpoint.cc ghost.cc outcomes.cc process.cc rename.cc search.cc space.cc
  PARTS 2
  LINKS -pthread absl::flat_hash_map absl::inlined_vector absl::status absl::statusor absl::strings lockstep.core.core
    lockstep.spec.properties.properties)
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
lockstep_library(lockstep.spec.model.searches
  DIRECTORY spec/model
  SOURCES configs.cc durability_properties.cc local.cc member_properties.cc paper_properties.cc properties.cc
    search.cc space.cc step_laws.cc transitions.cc
  PARTS 1
  LINKS absl::flat_hash_map lockstep.core.core lockstep.spec.model.model lockstep.spec.model.config_texts)
lockstep_library(lockstep.cli.other_verbs
  DIRECTORY cli
  SOURCES check.cc explore.cc explore_model.cc recording.cc recording_check.cc
  PARTS 1
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.cli.campaign_verbs
    lockstep.cli.check.check lockstep.cli.fuzz_verb lockstep.cli.replay_verbs lockstep.runtime.posix.posix
    lockstep.runtime.timing.timing lockstep.server.etcd.history.history lockstep.server.http.http
    lockstep.server.member.posix.posix lockstep.sim.explore.explore lockstep.sim.incident.incident
    lockstep.spec.linearizability.linearizability lockstep.spec.model.searches lockstep.spec.refinement.refinement
    lockstep.traces.readers lockstep.traces.traces pkg:CLI11 pkg:nlohmann_json)
lockstep_library(lockstep.cli.version
  DIRECTORY cli
  SOURCES version.cc
  DEFINES LOCKSTEP_BUILD_MODE=\"optimised\"
  LINKS lockstep.cli.campaign_verbs lockstep.cli.fuzz_verb pkg:CLI11)
lockstep_library(lockstep.sim.table_runner
  DIRECTORY sim
  SOURCES table_runner.cc
  LINKS lockstep.sim.full.full lockstep.sim.node_runner lockstep.sim.rocks.rocks lockstep.sim.sim)
lockstep_library(lockstep.sim.service.disk_application
  DIRECTORY sim/service
  SOURCES disk_application.cc
  LINKS lockstep.kvsm.disk.disk lockstep.runtime.memory.memory lockstep.sim.full.full lockstep.sim.rocks.rocks
    lockstep.sim.service.service lockstep.sim.sim)
lockstep_library(lockstep.sim.disk_runner
  DIRECTORY sim
  SOURCES disk_runner.cc
  LINKS lockstep.sim.run lockstep.sim.service.disk_application lockstep.sim.table_runner)
lockstep_library(lockstep.server.zookeeper.files.testing.testing
  DIRECTORY server/zookeeper/files/testing
  SOURCES ensemble.cc file_writer.cc
  PARTS 1
  LINKS absl::strings lockstep.core.core lockstep.kvsm.znodes.znodes lockstep.server.zookeeper.files.files pkg:snappy
    pkg:zlib)
lockstep_library(lockstep.sim.careless.careless
  DIRECTORY sim/careless
  SOURCES ledger.cc operator.cc site.cc site_host.cc
  PARTS 1
  LINKS absl::status absl::strings lockstep.core.core lockstep.runtime.memory.memory lockstep.runtime.remedy
    lockstep.runtime.runtime lockstep.sim.process.process lockstep.sim.sim)
lockstep_library(lockstep.sim.member.member
  DIRECTORY sim/member
  SOURCES checks/calm_run.cc checks/dense_load.cc checks/disturbance_trials.cc checks/duty_trials.cc
    checks/failed_snapshot.cc checks/floods.cc checks/idle_checks.cc checks/late_sessions.cc checks/limit_trials.cc
    checks/memory_trials.cc checks/older_log.cc checks/standing_calls.cc checks/steady_load.cc checks/timed_leases.cc
    checks/trial.cc checks/typed_backlog.cc checks/typed_model.cc clients/administrator.cc clients/api.cc
    clients/auth_clients.cc clients/bad_requests.cc clients/careless_clients.cc clients/http1_exchange.cc
    clients/http2_exchange.cc clients/http_exchange.cc clients/lock_clients.cc clients/monitor.cc
    clients/rpc_response.cc clients/stalled_client.cc clients/typed_clients.cc clients/typed_errands.cc
    clients/typed_generator.cc clients/typed_leases.cc clients/typed_registers.cc clients/visitors.cc
    clients/watcher.cc clients/workload.cc clients/zookeeper_clients.cc host.cc nemesis.cc operator/etcd_wal.cc
    operator/file_mistakes.cc operator/older_copies.cc operator/operator.cc operator/outages.cc operator/procedure.cc
    operator/restore_command.cc operator/site.cc operator/site_host.cc operator/wrong_files.cc
    operator/zookeeper_import.cc simulation.cc
  PARTS 3
  LINKS absl::status absl::statusor absl::str_format absl::strings lockstep.core.core lockstep.kvsm.api.api_proto
    lockstep.kvsm.command_proto lockstep.kvsm.disk.disk lockstep.kvsm.kvsm lockstep.kvsm.znodes.model.model
    lockstep.kvsm.znodes.znodes lockstep.runtime.crc32c lockstep.runtime.group.bootstrap.bootstrap
    lockstep.runtime.group.group lockstep.runtime.machine.machine lockstep.runtime.memory.memory
    lockstep.runtime.protos.protos lockstep.runtime.recording.recording lockstep.runtime.remedy
    lockstep.runtime.runtime lockstep.runtime.storage.wal.wal lockstep.server.etcd.files.etcd_files_proto
    lockstep.server.etcd.gateway.json_gateway lockstep.server.etcd.service.service lockstep.server.http.http
    lockstep.server.kv.kv lockstep.server.kv.local_client lockstep.server.member.member
    lockstep.server.member.settings lockstep.server.rpc.introspection_proto lockstep.server.rpc.rpc
    lockstep.server.telemetry.telemetry lockstep.server.zookeeper.files.testing.testing lockstep.sim.careless.careless
    lockstep.sim.member.environment lockstep.sim.process.process lockstep.sim.rocks.rocks
    lockstep.sim.service.disk_application lockstep.sim.service.request_generator lockstep.sim.service.service
    lockstep.sim.sim lockstep.sim.wires lockstep.sim.zookeeper.zookeeper pkg:libcrypto pkg:libnghttp2
    pkg:nlohmann_json pkg:protobuf)
lockstep_library(lockstep.sim.multi.multi
  DIRECTORY sim/multi
  SOURCES admin_command.cc backups.cc catch_up.cc client_process.cc context.cc disasters.cc failed_commands.cc host.cc
    limit_trials.cc lost_chunks.cc machines.cc mishandled_files.cc mistakes.cc nemesis.cc object_requests.cc
    operator.cc procedure.cc process.cc process_checker.cc quiet_periods.cc recovery.cc replica_checker.cc rollback.cc
    settings.cc simulation.cc site.cc site_host.cc slow_transfers.cc space_checks.cc tuning.cc workload.cc
  PARTS 2
  LINKS absl::flat_hash_set absl::statusor absl::strings lockstep.client.admin.admin lockstep.client.caller
    lockstep.client.objects.objects lockstep.core.core lockstep.runtime.crc32c
    lockstep.runtime.group.bootstrap.bootstrap lockstep.runtime.group.group lockstep.runtime.limits.limits
    lockstep.runtime.machine.machine lockstep.runtime.memory.memory lockstep.runtime.multi.admin.admin
    lockstep.runtime.multi.multi lockstep.runtime.multi.placement.placement lockstep.runtime.multi.transport.transport
    lockstep.runtime.objects.object_format lockstep.runtime.objects.objects lockstep.runtime.remedy
    lockstep.runtime.runtime lockstep.runtime.storage.shared_log.shared_log lockstep.sim.careless.careless
    lockstep.sim.process.process lockstep.sim.sim lockstep.sim.wires lockstep.spec.properties.properties
    lockstep.spec.refinement.refinement)
lockstep_library(lockstep.sim.stacks.any_stack
  DIRECTORY sim/stacks
  SOURCES any_stack.cc
  LINKS lockstep.sim.disk_runner lockstep.sim.member.member lockstep.sim.multi.multi lockstep.sim.node_runner
    lockstep.sim.sim lockstep.sim.stacks.stacks lockstep.sim.table_runner)
lockstep_program(lockstep
  DIRECTORY cli
  SOURCES main.cc
  LINKS -l:libtcmalloc_minimal.so.4 lockstep.cli.campaign_verbs lockstep.cli.fuzz_verb lockstep.cli.group_verbs
    lockstep.cli.other_verbs lockstep.cli.replay_verbs lockstep.cli.version lockstep.sim.stacks.any_stack)
lockstep_program(lockstep-fuzz
  DIRECTORY cli
  SOURCES fuzz_main.cc
  LINKS -l:libtcmalloc_minimal.so.4 lockstep.cli.campaign_verbs lockstep.sim.stacks.any_stack)
lockstep_program(lockstep-harness
  DIRECTORY cli
  SOURCES harness_main.cc
  LINKS lockstep.cli.campaign_verbs lockstep.cli.fuzz_verb lockstep.cli.trace_verbs)
lockstep_program(lockstep-check
  DIRECTORY cli/check
  SOURCES main.cc
  LINKS lockstep.cli.check.check lockstep.cli.console)
lockstep_library(lockstep.server.lockstepd.library
  DIRECTORY server/lockstepd
  SOURCES directory_choice.cc export_command.cc flag_settings.cc flag_table.cc flags.cc gssapi_loader.cc heap_guard.cc
    inspect_command.cc jaas_file.cc java_properties.cc log_file.cc plain_text.cc restore_flags.cc zoo_config.cc
    zookeeper_flags.cc
  PARTS 1
  LINKS -ldl absl::status absl::statusor absl::str_format absl::strings lockstep.core.core
    lockstep.runtime.codec.codec lockstep.runtime.descriptors.descriptors lockstep.runtime.posix.posix
    lockstep.server.member.member lockstep.server.member.posix.posix lockstep.server.member.settings
    lockstep.server.telemetry.telemetry lockstep.server.zookeeper.hashes lockstep.server.zookeeper.kerberos
    lockstep.server.zookeeper.server pkg:nlohmann_json pkg:yaml-cpp)
lockstep_library(lockstep.server.lockstepd.main
  DIRECTORY server/lockstepd
  SOURCES main.cc
  LINKS -l:libtcmalloc_minimal.so.4 absl::strings lockstep.kvsm.kvsm lockstep.runtime.posix.posix
    lockstep.runtime.remedy lockstep.runtime.runtime lockstep.server.embed.server_loop
    lockstep.server.lockstepd.library lockstep.server.member.member lockstep.server.member.posix.posix)
lockstep_program(lockstepd
  DIRECTORY server/lockstepd
  LINKS lockstep.server.lockstepd.main)
