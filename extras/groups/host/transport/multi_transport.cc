#include "extras/groups/host/transport/multi_transport.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "extras/groups/host/transport/catch_up_limiter.h"
#include "extras/groups/host/transport/records.h"
#include "extras/groups/host/transport/replica_transport.h"
#include "extras/groups/host/transport/send_queues.h"
#include "runtime/prefetch.h"

namespace lockstep::runtime {
namespace {

constexpr size_t kClientAddressBytesMax = 1024;
// Limits how many peers' client addresses are kept. The client protocol carries at most 1000 addresses,
// including this process's own.
constexpr size_t kClientAddressesMax = 999;

}  // namespace

absl::Status ValidateMultiTransportOptions(const MultiTransportOptions& options) {
  const NodeId self = options.peers.self;
  if (self.number == 0 || self.incarnation > kProcessIncarnationMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("the id of a process needs a number of at least 1 and an incarnation up to ",
                     kProcessIncarnationMax, ", but is ", ToString(self)));
  }
  if (options.bulk_bytes_max == 0 || options.control_bytes_max == 0) {
    return absl::InvalidArgumentError("`bulk_bytes_max` and `control_bytes_max` must be positive");
  }
  const CatchUpOptions& catch_up = options.catch_up;
  if (catch_up.groups_max == 0 || catch_up.stall_micros <= 0 || catch_up.time_slice_micros <= 0) {
    return absl::InvalidArgumentError(
        "`groups_max`, `stall_micros` and `time_slice_micros` of `catch_up` must be positive");
  }
  return absl::OkStatus();
}

MultiTransport::MultiTransport(const Host& host, const MultiTransportOptions& options)
    : host_(host),
      options_(options),
      peers_(host.scheduler, host.entropy, host.network, options.peers, host.observer),
      queues_(std::make_unique<SendQueues>(
          host.scheduler, peers_,
          SendQueues::Options{{options.control_bytes_max, options.bulk_bytes_max}, options.peers.frames})),
      limiter_(std::make_unique<CatchUpLimiter>(
          host.clock, host.scheduler, options.catch_up,
          [this](uint64_t group, bool has_slot) { PlaceOf(group)->second->OnSlotChanged(has_slot); })) {
  LOCKSTEP_CHECK(ValidateMultiTransportOptions(options).ok());
  peers_.SetMultiplexer(*this);
}

MultiTransport::~MultiTransport() { LOCKSTEP_CHECK(replicas_.empty()); }

std::unique_ptr<GroupTransport> MultiTransport::Attach(uint64_t group, NodeId replica, uint32_t application_version) {
  LOCKSTEP_CHECK(group != 0 && ProcessOf(replica) == options_.peers.self);
  return std::make_unique<ReplicaTransport>(*this, group, replica, application_version);
}

void MultiTransport::Forget(NodeId process) {
  peers_.Forget(process);
  if (accepted_.contains(process)) accepted_[process] = 0;
  for (const Channel channel : {Channel::kMessages, Channel::kSnapshots}) queues_->OnLost(process, channel);
  const auto at = client_addresses_.find(process.number);
  if (at == client_addresses_.end() || at->second.incarnation != process.incarnation) return;
  client_addresses_.erase(at);
  ReportClientAddresses();
}

void MultiTransport::SetNoteReceiver(Topic topic, GroupTransport::ReceiveNote receive) {
  if (receive == nullptr) {
    note_receivers_.erase(topic);
  } else {
    note_receivers_[topic] = std::move(receive);
  }
}

void MultiTransport::SendNote(Topic topic, NodeId process, std::string_view bytes) {
  if (bytes.size() > kControlNoteBytesMax) {
    return ReportTrouble(
        process, absl::InvalidArgumentError(absl::StrCat("a note of ", bytes.size(), " bytes exceeds the limit of ",
                                                         kControlNoteBytesMax, " and is not sent")));
  }
  if (process == options_.peers.self) return;
  queues_->ProcessQueue(process).Push(EncodeNoteRecord({}, topic, bytes, options_.peers.frames));
}

MultiTransportStatistics MultiTransport::statistics() const {
  MultiTransportStatistics statistics = statistics_;
  statistics.sent_frames = queues_->counters().sent_frames;
  statistics.sent_records = queues_->counters().sent_records;
  statistics.dropped_over_budget = queues_->counters().dropped_records;
  statistics.queued_bytes = queues_->queued_bytes();
  statistics.catching_up = limiter_->holders();
  statistics.waiting_to_catch_up = limiter_->waiting();
  return statistics;
}

void MultiTransport::ReportTrouble(NodeId process, const absl::Status& why) const {
  if (host_.observer != nullptr) host_.observer->OnTrouble("node " + ToString(process), why);
}

// ---- Connections ---------------------------------------------------------------------------------------

absl::Status MultiTransport::OnFrame(NodeId process, const Frame& frame) {
  if (frame.kind != FrameKind::kMessage || frame.header.empty()) {
    return absl::InvalidArgumentError("a frame holds no records");
  }
  if (process.incarnation > kProcessIncarnationMax) {
    return absl::InvalidArgumentError("the incarnation of the process is out of range");
  }
  // A process tells its addresses only on a new connection, and nothing could be answered without them.
  if (const auto accepted = accepted_.find(process); accepted != accepted_.end() && accepted->second == 0) {
    return absl::UnavailableError("the process was forgotten, and must connect again");
  }
  // Records are read in batches, so that the state of their groups is prefetched into the CPU cache in parallel.
  constexpr size_t kBatchRecords = 8;
  std::array<TransportRecord, kBatchRecords> batch;
  absl::Status malformed;
  for (TransportRecordReader reader(frame, process, options_.peers.self); !reader.at_end() && malformed.ok();) {
    std::array<const ReplicaTransport*, kBatchRecords> replicas{};
    size_t count = 0;
    for (; count < kBatchRecords && !reader.at_end(); ++count) {
      const absl::StatusOr<TransportRecord> record = reader.Next();
      malformed = record.status();
      if (!record.ok()) break;
      batch[count] = *record;
      const auto at = PlaceOf(record->label.group);
      if (at == replicas_.end() || at->first != record->label.group) continue;
      replicas[count] = at->second;
      PrefetchObjects(at->second);
    }
    for (size_t i = 0; i < count; ++i) {
      if (replicas[i] != nullptr) replicas[i]->Prefetch(batch[i].label.source);
    }
    for (size_t i = 0; i < count; ++i) {
      if (absl::Status status = Deliver(batch[i]); !status.ok()) return status;
    }
  }
  return malformed;
}

MultiTransport::Replicas::iterator MultiTransport::PlaceOf(uint64_t group) {
  return std::ranges::lower_bound(replicas_, group, {}, &Replicas::value_type::first);
}

absl::Status MultiTransport::Deliver(const TransportRecord& record) {
  if (record.kind == TransportRecordKind::kClientAddress && record.label.group == 0) {
    if (record.header.empty() || record.header.size() > kClientAddressBytesMax) {
      return absl::InvalidArgumentError("a client address is empty or too long");
    }
    LearnClientAddress(ProcessOf(record.label.source), std::string(record.header));
    return absl::OkStatus();
  }
  if (record.kind == TransportRecordKind::kNote && record.label.group == 0) {
    const absl::StatusOr<DecodedNote> note = DecodeNoteRecord(record);
    if (!note.ok()) return note.status();
    const auto receiver = note_receivers_.find(note->topic);
    if (receiver != note_receivers_.end()) receiver->second(ProcessOf(record.label.source), note->bytes);
    return absl::OkStatus();
  }
  const auto at = PlaceOf(record.label.group);
  if (at != replicas_.end() && at->first == record.label.group) return at->second->Deliver(record);
  ++statistics_.dropped_unknown_group;
  return absl::OkStatus();
}

void MultiTransport::OnAccepted(NodeId process) { ++accepted_[process]; }

void MultiTransport::OnConnected(NodeId process, Channel channel) {
  if (channel == Channel::kMessages) SendClientAddress(process);
}

void MultiTransport::OnWritable(NodeId process, Channel channel) { queues_->OnWritable(process, channel); }

void MultiTransport::OnLost(NodeId process, Channel channel) { queues_->OnLost(process, channel); }

void MultiTransport::OnGone(NodeId process) {
  for (const auto& [group, replica] : replicas_) replica->OnProcessGone(process);
}

// ---- Client addresses ----------------------------------------------------------------------------------

void MultiTransport::ExchangeClientAddresses(std::string own, std::function<void(std::vector<std::string>)> changed) {
  client_address_ = std::move(own);
  client_addresses_changed_ = std::move(changed);
  for (const auto& [process, traffic] : peers_.traffic()) SendClientAddress(process);
  ReportClientAddresses();
}

// Tells `process` the address at which this process serves clients. No retry is needed, because the address is
// resent on every new connection.
void MultiTransport::SendClientAddress(NodeId process) {
  if (client_address_.empty() || client_address_.size() > kClientAddressBytesMax || process == options_.peers.self)
    return;
  peers_.SendFrame(process, Channel::kMessages,
                   EncodeRecordFrame(EncodeControlRecord(TransportRecordKind::kClientAddress, {}, client_address_)));
}

void MultiTransport::LearnClientAddress(NodeId process, std::string address) {
  if (client_addresses_.size() >= kClientAddressesMax && !client_addresses_.contains(process.number)) return;
  ClientAddress& known = client_addresses_[process.number];
  if (process.incarnation < known.incarnation) return;
  if (std::exchange(known.incarnation, process.incarnation) != process.incarnation) known.connection = 0;
  // Without a common group, this process would have no other reason to connect to that one.
  if (std::exchange(known.connection, accepted_[process]) != accepted_[process]) SendClientAddress(process);
  if (known.address == address) return;
  known.address = std::move(address);
  ReportClientAddresses();
}

void MultiTransport::ReportClientAddresses() {
  if (client_addresses_changed_ == nullptr) return;
  std::vector<std::string> addresses;
  if (!client_address_.empty()) addresses.push_back(client_address_);
  for (const auto& [number, known] : client_addresses_) addresses.push_back(known.address);
  std::ranges::sort(addresses);
  client_addresses_changed_(std::move(addresses));
}

}  // namespace lockstep::runtime
