#include "extras/groups/objects/chunk_exchange.h"

#include <algorithm>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime::objects {
namespace {

// Every message of this protocol begins with this magic number and format version.
constexpr std::string_view kNoteMagic = "on\x01";
// A peer's request gets kTryAgain if this many requests are already being served.
constexpr size_t kServingMax = 24;
// A peer with pending requests is probed this many times per `fetch_timeout_micros`.
constexpr int64_t kProbesPerTimeout = 4;

// For each requested log entry, a response holds one Presence value, which says whether the entry's data follows.
enum class Presence : uint8_t { kFollows = 1, kAbsent = 2, kTryAgain = 3 };

std::string BeginNote(NoteKind kind) { return std::string(kNoteMagic) + static_cast<char>(kind); }

// Builds the response to a peer's request for `entries`. `packs` is null if this replica cannot serve the request now.
std::string MakeResponse(uint64_t id, const std::vector<DataReference>& entries, PackStore* packs) {
  std::string note = BeginNote(NoteKind::kResponse);
  AppendVarint(note, id);
  for (const DataReference& entry : entries) {
    const absl::StatusOr<SharedBytes> bytes = packs != nullptr ? packs->Load(entry) : absl::UnavailableError("");
    const bool is_absent = absl::IsNotFound(bytes.status()) || absl::IsDataLoss(bytes.status());
    AppendReference(note, entry);
    note += static_cast<char>(bytes.ok() ? Presence::kFollows : is_absent ? Presence::kAbsent : Presence::kTryAgain);
    if (bytes.ok()) note += bytes->view();
  }
  return note;
}

}  // namespace

void ChunkExchange::Request(std::vector<DataReference> entries, Index snapshot, Done done) {
  Pending pending{.lacking = std::move(entries), .snapshot = snapshot, .done = std::move(done)};
  pending.peers = callbacks_.peers();
  std::erase_if(silent_, [&](NodeId peer) { return !std::ranges::contains(pending.peers, peer); });
  std::stable_partition(pending.peers.begin(), pending.peers.end(),
                        [this](NodeId peer) { return !silent_.contains(peer); });
  pending_.emplace(next_id_, std::move(pending));
  AskNext(next_id_++);
}

void ChunkExchange::AskNext(uint64_t id) {
  Pending& pending = pending_.at(id);
  if (pending.lacking.empty() || pending.asked == pending.peers.size()) {
    absl::Status status;
    if (!pending.lacking.empty()) {
      const std::string chunk = absl::StrCat("the chunk of log entry ", ToString(pending.lacking.front().position));
      status = pending.is_certain
                   ? absl::DataLossError(absl::StrCat("no replica has an intact copy of ", chunk,
                                                      ": `lockstep groups status` names its object"))
                   : absl::UnavailableError(absl::StrCat("no replica that responds has an intact copy of ", chunk));
    }
    host_.scheduler.RunAfter(0, host_.lifetime.Guard([status, done = std::move(pending.done),
                                                      found = std::move(pending.found)] { done(status, found); }));
    pending_.erase(id);
    return;
  }
  std::string note = BeginNote(NoteKind::kRequest);
  AppendVarint(note, id);
  AppendVarint(note, pending.snapshot);
  for (const DataReference& entry : pending.lacking) AppendReference(note, entry);
  ++pending.asked;
  pending.next_probe = next_probe_;
  pending.deadline_micros = host_.NowMicros() + host_.options.fetch_timeout_micros;
  ScheduleProbes();
  callbacks_.send(pending.peer(), note);
}

// Passes the selected requests on to their next peers.
void ChunkExchange::GiveUpOnPeers(const std::function<bool(const Pending&)>& which) {
  for (auto at = pending_.begin(); at != pending_.end();) {
    auto& [id, pending] = *at++;
    if (!which(pending)) continue;
    silent_.insert(pending.peer());
    pending.is_certain = false;
    AskNext(id);
  }
}

void ChunkExchange::ScheduleProbes() {
  if (pending_.empty() || std::exchange(is_probe_scheduled_, true)) return;
  host_.scheduler.RunAfter(1 + host_.options.fetch_timeout_micros / kProbesPerTimeout,
                           host_.lifetime.Guard([this] { Probe(); }));
}

void ChunkExchange::Probe() {
  is_probe_scheduled_ = false;
  GiveUpOnPeers([now = host_.NowMicros()](const Pending& pending) { return pending.deadline_micros <= now; });
  std::map<NodeId, Index> snapshots;
  for (const auto& [id, pending] : pending_) {
    Index& snapshot = snapshots[pending.peer()];
    snapshot = std::max(snapshot, pending.snapshot);
  }
  for (const auto& [peer, snapshot] : snapshots) {
    std::string note = BeginNote(NoteKind::kProbe);
    AppendVarint(note, next_probe_++);
    AppendVarint(note, snapshot);
    callbacks_.send(peer, note);
  }
  ScheduleProbes();
}

void ChunkExchange::RestartTimeouts(NodeId peer, uint64_t first_id) {
  for (auto at = pending_.lower_bound(first_id); at != pending_.end(); ++at) {
    if (at->second.peer() == peer) at->second.deadline_micros = host_.NowMicros() + host_.options.fetch_timeout_micros;
  }
}

void ChunkExchange::Signal(NodeId dest, NoteKind signal) { callbacks_.send(dest, BeginNote(signal)); }

void ChunkExchange::Receive(NodeId source, std::string_view note) {
  FieldReader reader(note);
  const std::string_view head = reader.Bytes(kNoteMagic.size() + 1);
  if (!head.starts_with(kNoteMagic)) return;
  silent_.erase(source);
  const auto kind = static_cast<NoteKind>(head.back());
  if (kind == NoteKind::kRequest) return OnRequest(source, reader);
  if (kind == NoteKind::kResponse) return OnResponse(source, reader);
  if (kind == NoteKind::kProbe) return OnProbe(source, reader);
  if (kind == NoteKind::kDrained) return OnDrained(source, reader);
  if (!reader.done()) return;
  if (kind == NoteKind::kAlive) return RestartTimeouts(source, 0);
  callbacks_.signal(source, kind);
}

// The answers pass through the queue of reads, so that they follow all earlier responses and a hung disk sends none.
void ChunkExchange::OnProbe(NodeId source, FieldReader& reader) {
  std::string drained = BeginNote(NoteKind::kDrained);
  AppendVarint(drained, reader.Number());
  const Index snapshot = reader.Number();
  if (!reader.done() || !callbacks_.can_serve() || waiting_probes_ >= kServingMax) return;
  if (snapshot != 0) callbacks_.snapshot_in_use(snapshot);
  ++waiting_probes_;
  const auto answer = [this, source, drained](const absl::Status&) {
    --waiting_probes_;
    if (callbacks_.can_reach(source)) Signal(source, NoteKind::kAlive);
    callbacks_.send_bulk(source, drained);
  };
  host_.reader.RunInBackground([] { return absl::OkStatus(); }, host_.lifetime.Guard(answer));
}

void ChunkExchange::OnDrained(NodeId source, FieldReader& reader) {
  const uint64_t probe = reader.Number();
  if (!reader.done() || probe >= next_probe_) return;
  GiveUpOnPeers([&](const Pending& pending) { return pending.peer() == source && pending.next_probe <= probe; });
}

// The data of a response is used even if the request has moved on to another peer.
void ChunkExchange::OnResponse(NodeId source, FieldReader& reader) {
  const uint64_t id = reader.Number();
  const auto at = pending_.find(id);
  if (at == pending_.end()) return;
  Pending& pending = at->second;
  std::vector<DataReference> lacking;
  std::vector<Datum> found;
  bool is_certain = true;
  auto wanted = pending.lacking.begin();
  while (reader.ok() && !reader.done()) {
    const DataReference entry = reader.Reference();
    const uint64_t presence = reader.Number();
    const bool follows = presence == static_cast<uint64_t>(Presence::kFollows);
    const std::string_view data = reader.Bytes(follows ? entry.bytes : 0);
    if (wanted == pending.lacking.end() || entry != *wanted) continue;  // Another peer has supplied this entry.
    ++wanted;
    if (follows) {
      found.push_back({entry, SharedBytes(std::string(data))});
    } else {
      lacking.push_back(entry);
      is_certain = is_certain && presence == static_cast<uint64_t>(Presence::kAbsent);
    }
  }
  // Request ids are reused after a restart, so this response may belong to a request from before the restart.
  if (!reader.done() || wanted != pending.lacking.end()) return;
  // Later requests have waited behind this one, for the peer's disk and for the link.
  RestartTimeouts(source, id);
  pending.lacking = std::move(lacking);
  pending.found.insert(pending.found.end(), found.begin(), found.end());
  pending.is_certain = pending.is_certain && is_certain;
  if (pending.lacking.empty() || pending.peer() == source) AskNext(id);
}

void ChunkExchange::OnRequest(NodeId source, FieldReader& reader) {
  const uint64_t id = reader.Number();
  const Index snapshot = reader.Number();
  std::vector<DataReference> entries;
  uint64_t bytes = 0;
  while (reader.ok() && !reader.done() && entries.size() < kEntriesPerRequestMax) {
    entries.push_back(reader.Reference());
    bytes += entries.back().bytes;
  }
  if (!reader.done() || bytes > kEntryBytesMax) return;
  if (!callbacks_.can_serve() || serving_ >= kServingMax) {
    return callbacks_.send_bulk(source, MakeResponse(id, entries, nullptr));
  }
  if (snapshot != 0) callbacks_.snapshot_in_use(snapshot);
  ++serving_;
  auto response = std::make_shared<std::string>();
  host_.reader.RunInBackground(
      [&packs = host_.packs, id, entries = std::move(entries), response] {
        *response = MakeResponse(id, entries, &packs);
        return absl::OkStatus();
      },
      host_.lifetime.Guard([this, source, response](const absl::Status&) {
        --serving_;
        callbacks_.send_bulk(source, *response);
      }));
}

}  // namespace lockstep::runtime::objects
