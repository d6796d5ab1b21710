#include "runtime/objects/chunk_exchange.h"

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
  std::erase_if(silent_, [&](NodeId peer) { return std::ranges::count(pending.peers, peer) == 0; });
  std::stable_partition(pending.peers.begin(), pending.peers.end(),
                        [this](NodeId peer) { return !silent_.contains(peer); });
  AskNext(std::move(pending));
}

void ChunkExchange::AskNext(Pending pending) {
  if (pending.lacking.empty() || pending.asked == pending.peers.size()) {
    absl::Status status;
    if (!pending.lacking.empty()) {
      const std::string chunk = absl::StrCat("the chunk of log entry ", ToString(pending.lacking.front().position));
      status = pending.is_certain
                   ? absl::DataLossError(absl::StrCat("no replica has an intact copy of ", chunk))
                   : absl::UnavailableError(absl::StrCat("no replica that responds has an intact copy of ", chunk));
    }
    host_.scheduler.RunAfter(0, host_.lifetime.Guard([status, done = std::move(pending.done),
                                                      found = std::move(pending.found)] { done(status, found); }));
    return;
  }
  const uint64_t id = next_id_++;
  std::string note = BeginNote(NoteKind::kRequest);
  AppendVarint(note, id);
  AppendVarint(note, pending.snapshot);
  for (const DataReference& entry : pending.lacking) AppendReference(note, entry);
  const NodeId peer = pending.peers[pending.asked++];
  pending.deadline_micros = host_.NowMicros() + host_.options.fetch_timeout_micros;
  pending_.emplace(id, std::move(pending));
  AwaitDeadline(id, host_.options.fetch_timeout_micros);
  callbacks_.send(peer, note);
}

void ChunkExchange::AwaitDeadline(uint64_t id, int64_t delay_micros) {
  const auto check = [this, id] {
    const auto at = pending_.find(id);
    if (at == pending_.end()) return;
    const int64_t remaining_micros = at->second.deadline_micros - host_.NowMicros();
    if (remaining_micros > 0) return AwaitDeadline(id, remaining_micros);
    Pending pending = std::move(pending_.extract(at).mapped());
    silent_.insert(pending.peers[pending.asked - 1]);
    pending.is_certain = false;
    AskNext(std::move(pending));
  };
  host_.scheduler.RunAfter(delay_micros, host_.lifetime.Guard(check));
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
  if (reader.done()) callbacks_.signal(source, kind);
}

void ChunkExchange::OnResponse(NodeId source, FieldReader& reader) {
  const auto at = pending_.find(reader.Number());
  if (at == pending_.end() || at->second.peers[at->second.asked - 1] != source) return;
  std::vector<DataReference> lacking;
  std::vector<Datum> found;
  bool is_certain = true;
  for (const DataReference& entry : at->second.lacking) {
    // Request ids are reused after a restart, so this response may belong to a request from before the restart.
    if (reader.Reference() != entry) return;
    const uint64_t presence = reader.Number();
    if (presence == static_cast<uint64_t>(Presence::kFollows)) {
      found.push_back({entry, SharedBytes(std::string(reader.Bytes(entry.bytes)))});
    } else {
      lacking.push_back(entry);
      is_certain = is_certain && presence == static_cast<uint64_t>(Presence::kAbsent);
    }
  }
  if (!reader.done()) return;
  // Restart the timeouts of later requests to the same peer. They were queued behind this request, and on a slow
  // link that wait could make them time out.
  for (auto later = std::next(at); later != pending_.end(); ++later) {
    Pending& other = later->second;
    if (other.peers[other.asked - 1] != source) continue;
    other.deadline_micros = host_.NowMicros() + host_.options.fetch_timeout_micros;
  }
  Pending pending = std::move(pending_.extract(at).mapped());
  pending.lacking = std::move(lacking);
  pending.found.insert(pending.found.end(), found.begin(), found.end());
  pending.is_certain = pending.is_certain && is_certain;
  AskNext(std::move(pending));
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
    return callbacks_.send(source, MakeResponse(id, entries, nullptr));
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
        callbacks_.send(source, *response);
      }));
}

}  // namespace lockstep::runtime::objects
