#include "runtime/machine/sessions.h"

#include <algorithm>
#include <stdexcept>

#include "absl/strings/str_cat.h"
#include "base/little_endian.h"
#include "runtime/machine/epoch.h"
#include "runtime/machine/rest_of_source.h"
#include "runtime/machine/session_format.h"

namespace lockstep::runtime {
namespace {

using session_format::BodyBytes;
using session_format::kHeadBytes;
using session_format::Kind;
using session_format::KindOf;
using session_format::MillisOf;
using session_format::Reply;
using session_format::Verdict;
using session_format::VersionOf;

constexpr int64_t kTtlMillisMax = int64_t{1} << 40;

// Of notes: the log's time; each session, with its number behind this.
constexpr std::string_view kTimeKey = "sessions/time";
constexpr std::string_view kSessionKey = "sessions/of/";
constexpr std::string_view kVersionKey = "sessions/version";

// A table of format 1 ends after its sessions. Format 2 appends this number and the cluster version, and is written
// only once that version is above 0.
constexpr uint64_t kTableFormat = 2;
constexpr uint64_t kTableBytesMax = uint64_t{1} << 40;

// Takes a number off the front of `in`. Requires: it is there.
uint64_t TakeNumber(std::string_view& in) {
  const auto number = LoadLittle<uint64_t>(in.data());
  in.remove_prefix(8);
  return number;
}

// One piece of its own, then another source's.
class PrefixedSource final : public SnapshotSource {
 public:
  PrefixedSource(std::string prefix, std::unique_ptr<SnapshotSource> rest)
      : prefix_(std::move(prefix)), rest_(std::move(rest)) {}
  bool Seek() override { return prefix_.empty() && rest_->Seek(); }
  bool Await(std::function<void()> found) override { return rest_->Await(std::move(found)); }
  absl::StatusOr<std::string> Read(size_t bytes_wanted) override {
    if (!prefix_.empty()) return std::exchange(prefix_, {});
    return rest_->Read(bytes_wanted);
  }

 private:
  std::string prefix_;
  const std::unique_ptr<SnapshotSource> rest_;
};

}  // namespace

std::string EmptySessionTable() {
  constexpr uint64_t kEmptyTableBytes = 16;  // The time and the number of sessions are both 0.
  std::string bytes;
  AppendLittle(bytes, kEmptyTableBytes);
  return bytes.append(kEmptyTableBytes, '\0');
}

bool HasSessionNotes(std::span<const Note> notes) {
  return std::ranges::any_of(notes, [](const Note& note) { return note.key == kTimeKey; });
}

std::string SessionMachine::ProposedAt(int64_t millis, std::string_view command) const {
  std::string bytes(command);
  if (bytes.size() >= kHeadBytes) StoreLittle(&bytes[1], static_cast<uint64_t>(millis));
  return bytes;
}

// ---- Applying ------------------------------------------------------------------------------------------

void SessionMachine::Apply(std::span<const Command> commands, std::vector<std::string>& replies) {
  for (const Command& command : commands) ApplyOne(command, replies);
  Flush(replies);
}

std::function<void()> SessionMachine::Prefetch(std::span<const Command> commands) {
  std::vector<Command> inner;
  inner.reserve(commands.size());
  for (const Command& command : commands) {
    const auto kind = KindOf(command.bytes);
    if (kind != Kind::kPlain && kind != Kind::kCommand) continue;
    inner.push_back({command.index, command.term, command.bytes.substr(kHeadBytes + BodyBytes(*kind))});
  }
  return inner_.Prefetch(inner);
}

void SessionMachine::ApplyOne(const Command& command, std::vector<std::string>& replies) {
  std::string_view body = command.bytes;
  const std::optional<Kind> kind = KindOf(body);
  if (!kind.has_value()) {
    if (const auto version = VersionOf(body); version.has_value()) return RaiseClusterVersion(*version, replies);
    replies.push_back(Reply(Verdict::kMalformed));
    return;
  }
  body.remove_prefix(1);
  const int64_t millis = MillisOf(TakeNumber(body));
  // The inner machine may read log_millis(), so the commands before this one are applied at their own time.
  if (millis > log_millis_) Flush(replies);
  AdvanceTime(millis);
  switch (*kind) {
    case Kind::kPlain:
      return Pass(command, body, {}, replies);
    case Kind::kRegister:
      replies.push_back(Register(NameOfEntry(command.index, command.term), body));
      return;
    case Kind::kCommand:
      return ApplyOfSession(command, body, replies);
    case Kind::kEnd: {
      Flush(replies);  // Commands of the session may be on their way.
      const SessionId id = TakeNumber(body);
      replies.push_back(Reply(sessions_.contains(id) ? Verdict::kDone : Verdict::kNoSession));
      End(id);
      return;
    }
  }
}

absl::Status SessionMachine::CheckVersion(uint64_t version) const {
  if (version <= supported_version_) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("the cluster is at version ", version,
                                                    ", but this program supports only versions up to ",
                                                    supported_version_, ": upgrade it"));
}

void SessionMachine::RaiseClusterVersion(uint32_t version, std::vector<std::string>& replies) {
  Flush(replies);
  // Apply has no other way to stop the node.
  if (const absl::Status status = CheckVersion(version); !status.ok()) {
    throw std::runtime_error(std::string(status.message()));
  }
  cluster_version_ = std::max<uint32_t>(cluster_version_, version);
  replies.push_back(Reply(Verdict::kDone));
}

std::string SessionMachine::Register(SessionId id, std::string_view body) {
  if (sessions_.size() >= kSessionsMax) return Reply(Verdict::kTooMany);
  Session session;
  session.ttl_millis = static_cast<int64_t>(std::min<uint64_t>(TakeNumber(body), kTtlMillisMax));
  session.active_millis = log_millis_;
  by_end_.emplace(session.active_millis + session.ttl_millis, id);
  sessions_.emplace(id, std::move(session));
  Change(id);
  return Reply(Verdict::kDone, absl::StrCat(id));
}

void SessionMachine::ApplyOfSession(const Command& command, std::string_view body, std::vector<std::string>& replies) {
  const SessionId id = TakeNumber(body);
  const uint64_t sequence = TakeNumber(body);
  const uint64_t first_open = TakeNumber(body);
  const bool in_flight = std::any_of(pending_.begin(), pending_.end(), [&](const Pending& pending) {
    return pending.session == id && pending.sequence == sequence;
  });
  if (in_flight) Flush(replies);
  const auto at = sessions_.find(id);
  if (at == sessions_.end()) {
    replies.push_back(Reply(Verdict::kNoSession));
    return;
  }
  Session& session = at->second;
  Touch(id, session);
  session.first_open = std::max(session.first_open, std::min(first_open, sequence));
  session.replies.erase(session.replies.begin(), session.replies.lower_bound(session.first_open));
  if (sequence < session.first_open) {
    replies.push_back(Reply(Verdict::kForgotten));
  } else if (const auto known = session.replies.find(sequence); known != session.replies.end()) {
    replies.push_back(Reply(Verdict::kDone, known->second));
  } else if (sequence - session.first_open >= kOpenCommandsMax) {
    replies.push_back(Reply(Verdict::kTooMany));
  } else {
    Pass(command, body, {0, id, sequence}, replies);
  }
}

void SessionMachine::Pass(const Command& command, std::string_view bytes, Pending pending,
                          std::vector<std::string>& replies) {
  pending.reply = replies.size();
  replies.emplace_back();
  pending_.push_back(pending);
  passing_.push_back(
      {command.index, command.term, bytes, log_millis_, cluster_version_, command.logged, command.logged_crc32c});
}

void SessionMachine::Flush(std::vector<std::string>& replies) {
  if (passing_.empty()) return;
  std::vector<std::string> inner;
  inner.reserve(passing_.size());
  try {
    inner_.Apply(passing_, inner);
    if (inner.size() != pending_.size()) {
      throw std::logic_error(absl::StrCat("it added ", inner.size(), " replies for ", pending_.size(), " commands"));
    }
  } catch (...) {
    // The caller finds the command that failed by the number of replies.
    replies.resize(pending_[std::min(inner.size(), pending_.size() - 1)].reply);
    throw;
  }
  for (size_t i = 0; i < pending_.size(); ++i) {
    const Pending& pending = pending_[i];
    replies[pending.reply] = Reply(Verdict::kDone, inner[i]);
    const auto session = sessions_.find(pending.session);
    if (session != sessions_.end() && pending.sequence >= session->second.first_open) {
      session->second.replies[pending.sequence] = std::move(inner[i]);
    }
    std::string().swap(inner[i]);  // The next reply can reuse this memory.
  }
  passing_.clear();
  pending_.clear();
}

void SessionMachine::AdvanceTime(int64_t millis) {
  log_millis_ = std::max(log_millis_, millis);
  while (!by_end_.empty() && by_end_.begin()->first < log_millis_) End(by_end_.begin()->second);
}

void SessionMachine::Clear() {
  sessions_.clear();
  by_end_.clear();
  changed_.clear();
  log_millis_ = 0;
}

// Also when a reply of its own has been added: that is of a command that touched it.
void SessionMachine::Change(SessionId id) {
  if (inner_.durable() != nullptr) changed_.insert(id);
}

void SessionMachine::Touch(SessionId id, Session& session) {
  Change(id);
  by_end_.erase({session.active_millis + session.ttl_millis, id});
  session.active_millis = log_millis_;
  by_end_.emplace(session.active_millis + session.ttl_millis, id);
}

void SessionMachine::End(SessionId id) {
  const auto at = sessions_.find(id);
  if (at == sessions_.end()) return;
  by_end_.erase({at->second.active_millis + at->second.ttl_millis, id});
  sessions_.erase(at);
  Change(id);
}

// ---- Snapshots -----------------------------------------------------------------------------------------

void SessionMachine::EncodeSession(SessionId id, const Session& session, std::string& table) {
  AppendLittle(table, id);
  AppendLittle(table, static_cast<uint64_t>(session.ttl_millis));
  AppendLittle(table, static_cast<uint64_t>(session.active_millis));
  AppendLittle(table, session.first_open);
  AppendLittle(table, uint64_t{session.replies.size()});
  for (const auto& [sequence, reply] : session.replies) {
    AppendLittle(table, sequence);
    AppendLittle(table, uint64_t{reply.size()});
    table += reply;
  }
}

bool SessionMachine::DecodeSession(std::string_view& in) {
  if (in.size() < 40) return false;
  const SessionId id = TakeNumber(in);
  Session session;
  session.ttl_millis = static_cast<int64_t>(TakeNumber(in));
  session.active_millis = static_cast<int64_t>(TakeNumber(in));
  session.first_open = TakeNumber(in);
  for (uint64_t replies = TakeNumber(in); replies > 0; --replies) {
    if (in.size() < 16) return false;
    const uint64_t sequence = TakeNumber(in);
    const uint64_t bytes = TakeNumber(in);
    if (in.size() < bytes) return false;
    session.replies[sequence] = in.substr(0, bytes);
    in.remove_prefix(bytes);
  }
  by_end_.emplace(session.active_millis + session.ttl_millis, id);
  sessions_.emplace(id, std::move(session));
  return true;
}

std::string SessionMachine::EncodeTable() const {
  std::string table;
  AppendLittle(table, static_cast<uint64_t>(log_millis_));
  AppendLittle(table, uint64_t{sessions_.size()});
  for (const auto& [id, session] : sessions_) EncodeSession(id, session, table);
  if (cluster_version_ != 0) {
    AppendLittle(table, kTableFormat);
    AppendLittle(table, uint64_t{cluster_version_});
  }
  return table;
}

bool SessionMachine::DecodeTable(std::string_view in) {
  sessions_.clear();
  by_end_.clear();
  if (in.size() < 16) return false;
  log_millis_ = static_cast<int64_t>(TakeNumber(in));
  for (uint64_t count = TakeNumber(in); count > 0; --count) {
    if (!DecodeSession(in)) return false;
  }
  const bool has_version = in.size() == 16 && LoadLittle<uint64_t>(in.data()) == kTableFormat;
  cluster_version_ = has_version ? LoadLittle<uint32_t>(in.data() + 8) : 0;
  return has_version || in.empty();
}

std::unique_ptr<SnapshotSource> SessionMachine::Freeze() {
  const std::string table = EncodeTable();
  std::string prefix;
  AppendLittle(prefix, uint64_t{table.size()});
  prefix += table;
  std::unique_ptr<SnapshotSource> rest = inner_.Freeze();
  return rest == nullptr ? nullptr : std::make_unique<PrefixedSource>(std::move(prefix), std::move(rest));
}

// Returns what has been read behind the table.
absl::StatusOr<std::string> SessionMachine::ReadTable(SnapshotSource& source) {
  std::string head;
  uint64_t table_bytes = UINT64_MAX;
  while (table_bytes == UINT64_MAX || head.size() - 8 < table_bytes) {
    const auto piece = source.Read(1 << 20);
    if (!piece.ok()) return piece.status();
    if (piece->empty()) return absl::DataLossError("a snapshot that ends within its sessions");
    head += *piece;
    if (table_bytes != UINT64_MAX || head.size() < 8) continue;
    table_bytes = LoadLittle<uint64_t>(head.data());
    if (table_bytes > kTableBytesMax) return absl::DataLossError("the snapshot was not written by a SessionMachine");
  }
  if (!DecodeTable(std::string_view(head).substr(8, table_bytes))) {
    return absl::DataLossError("a snapshot whose sessions cannot be read");
  }
  if (absl::Status status = CheckVersion(cluster_version_); !status.ok()) return status;
  head.erase(0, 8 + table_bytes);
  return head;
}

absl::Status SessionMachine::Restore(SnapshotSource& source) {
  auto head = ReadTable(source);
  if (!head.ok()) return head.status();
  RestOfSource rest(*std::move(head), source);
  return inner_.Restore(rest);
}

// ---- On disk -------------------------------------------------------------------------------------------

std::vector<Note> SessionMachine::ChangedNotes() const {
  std::vector<Note> notes(1, {std::string(kTimeKey), ""});
  AppendLittle(notes[0].value, static_cast<uint64_t>(log_millis_));
  if (cluster_version_ != 0) {
    notes.push_back({std::string(kVersionKey), ""});
    AppendLittle(notes.back().value, uint64_t{cluster_version_});
  }
  for (const SessionId id : changed_) {
    Note& note = notes.emplace_back();
    note.key = kSessionKey;
    AppendLittle(note.key, id);
    const auto at = sessions_.find(id);
    if (at != sessions_.end()) EncodeSession(id, at->second, note.value);
  }
  return notes;
}

absl::StatusOr<LogPosition> SessionMachine::Open(std::vector<Note>& notes) {
  std::vector<Note> all;
  const auto last = inner_.durable()->Open(all);
  if (!last.ok()) return last;
  if (last->index == 0 && all.empty()) return last;
  if (absl::Status status = TakeNotes(std::move(all), notes); !status.ok()) return status;
  return last;
}

absl::Status SessionMachine::TakeNotes(std::vector<Note> all, std::vector<Note>& others) {
  if (!HasSessionNotes(all)) {
    return absl::FailedPreconditionError(
        "the state on disk was written without a SessionMachine, and has not been changed. To add sessions, start the "
        "unwrapped machine, take a backup and restore that with the wrapped one");
  }
  Clear();
  for (Note& note : all) {
    std::string_view value = note.value;
    if (note.key == kTimeKey && value.size() == 8) {
      log_millis_ = static_cast<int64_t>(TakeNumber(value));
    } else if (note.key == kVersionKey && value.size() == 8) {
      cluster_version_ = static_cast<uint32_t>(TakeNumber(value));
    } else if (!note.key.starts_with(kSessionKey)) {
      others.push_back(std::move(note));
    } else if (!DecodeSession(value)) {
      return absl::DataLossError("the state on disk has a session that cannot be read");
    }
  }
  return CheckVersion(cluster_version_);
}

absl::Status SessionMachine::RestoreFiles(LogPosition last, const Checkpoint& files, std::vector<Note>& notes) {
  std::vector<Note> all;
  if (absl::Status status = inner_.durable()->RestoreFiles(last, files, all); !status.ok()) return status;
  return TakeNotes(std::move(all), notes);
}

absl::Status SessionMachine::Commit(LogPosition last, std::span<const Note> notes) {
  std::vector<Note> all = ChangedNotes();
  all.insert(all.end(), notes.begin(), notes.end());
  absl::Status status = inner_.durable()->Commit(last, all);
  if (status.ok()) changed_.clear();
  return status;
}

absl::Status SessionMachine::Restore(LogPosition last, std::span<const Note> notes, SnapshotSource& source) {
  auto head = ReadTable(source);
  if (!head.ok()) return head.status();
  changed_.clear();
  for (const auto& [id, session] : sessions_) changed_.insert(id);
  std::vector<Note> all = ChangedNotes();
  all.insert(all.end(), notes.begin(), notes.end());
  RestOfSource rest(*std::move(head), source);
  absl::Status status = inner_.durable()->Restore(last, all, rest);
  changed_.clear();
  return status;
}

}  // namespace lockstep::runtime
