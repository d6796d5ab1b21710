#include "kvsm/znodes/state.h"

#include <algorithm>
#include <utility>

#include "kvsm/znodes/acl.h"
#include "kvsm/znodes/commands.h"
#include "kvsm/znodes/quota.h"
#include "kvsm/znodes/reads.h"
#include "kvsm/znodes/row_loader.h"
#include "kvsm/znodes/tables.h"

namespace lockstep::znodes {

bool Permits(std::span<const Acl> acl, int32_t permissions, Identities identities) {
  return (GrantedPermissions(acl, identities) & permissions) != 0;
}

struct State::Parts {
  explicit Parts(kvsm::Work& work) : tables(work), commands(tables) {}

  Tables tables;
  Commands commands;
};

State::State(kvsm::Work& work) : parts_(std::make_unique<Parts>(work)) { parts_->tables.AddSystemNodes(); }

State::State(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

State::~State() = default;

// ---- Commands.

bool State::ApplySome(std::string_view batch, int64_t log_millis, bool no_space, const kvsm::Slice& slice,
                      Observer* observer) {
  return parts_->commands.ApplySome(batch, log_millis, no_space, slice, observer);
}

bool State::HasExpired(int64_t log_millis) const { return parts_->commands.HasExpired(log_millis); }

bool State::ExpireSome(int64_t log_millis, const kvsm::Slice& slice, Observer* observer) {
  return parts_->commands.ExpireSome(log_millis, slice, observer);
}

void State::ExtendLeases(int64_t log_millis) { parts_->commands.ExtendLeases(log_millis); }

bool State::NeedsExtension(int64_t log_millis) const {
  const Tables& tables = parts_->tables;
  // Only a command starts a clock that has not run yet, or whose log time has been set back.
  bool is_needed = tables.head.log_millis < 0 || tables.head.log_millis > log_millis;
  tables.sessions.VisitLeases([&is_needed](OwnerId owner, std::optional<int64_t> deadline_millis) {
    is_needed = is_needed || owner > 0 || !deadline_millis.has_value();
  });
  return is_needed;
}

void State::DisownSessions() { parts_->tables.sessions.DisownAll(); }

void State::SetConfig(std::string_view servers, Observer* observer) { parts_->commands.SetConfig(servers, observer); }

// ---- Reads.

bool State::is_in_transaction() const { return parts_->commands.is_in_transaction(); }

Zxid State::zxid() const { return parts_->tables.head.zxid; }

Statistics State::statistics() const {
  const Tables& tables = parts_->tables;
  return {.nodes = tables.tree.size(),
          .ephemerals = tables.tree.ephemeral_count(),
          .sessions = tables.sessions.size(),
          .bytes = tables.tree.bytes() + kSessionQuotaBytes * tables.sessions.size()};
}

int64_t State::clock_millis() const { return parts_->tables.head.clock_millis; }

std::optional<int64_t> State::LeaseLeftMillis(OwnerId owner, int64_t log_millis) const {
  std::optional<int64_t> left;
  parts_->tables.sessions.VisitLeases([&](OwnerId any, std::optional<int64_t> deadline_millis) {
    if (any == owner && deadline_millis.has_value()) left = *deadline_millis - parts_->tables.ClockAt(log_millis);
  });
  return left;
}

int64_t State::LongestLeaseMillis(OwnerId other_than) const {
  int64_t longest = 0;
  parts_->tables.sessions.VisitLeases([&](OwnerId owner, std::optional<int64_t> deadline_millis) {
    if (owner == other_than) return;
    longest = std::max(longest, deadline_millis.value_or(0) - parts_->tables.head.clock_millis);
  });
  return longest;
}

Error State::Read(const Operation& read, SessionId session, Identities identities, size_t bytes_max,
                  std::string& out) const {
  return ExecuteRead(parts_->tables.tree, parts_->tables.work, read, session, identities, bytes_max, out);
}

std::optional<NodeInfo> State::Find(std::string_view path) const {
  const Node* const node = FindForRead(parts_->tables.tree, path);
  if (node == nullptr) return std::nullopt;
  return NodeInfo{node->stat(), node->acl.list()};
}

std::optional<SessionRow> State::FindSession(SessionId id) const {
  const SessionRow* const session = parts_->tables.sessions.Find(id);
  if (session == nullptr) return std::nullopt;
  return *session;
}

void State::VisitSessions(absl::FunctionRef<void(const SessionRow&)> visitor) const {
  parts_->tables.sessions.Visit(visitor);
}

void State::VisitEphemerals(SessionId id, absl::FunctionRef<void(std::string_view path)> visitor) const {
  parts_->tables.tree.ScanEphemerals(id, "", [&](const Node& node) {
    parts_->tables.work.Spend(1);
    visitor(node.path());
    return true;
  });
}

// ---- Persistence.

void State::TrackChangedRows(bool all) { parts_->tables.journal.TrackChangedRows(all); }

bool State::TakeChangedRows(const kvsm::Slice& slice, RowVisitor visitor) {
  return parts_->tables.journal.TakeChangedRows(slice, visitor);
}

std::unique_ptr<State::Frozen> State::Freeze() { return parts_->tables.journal.Freeze(); }

bool State::Dismantle(const kvsm::Slice& slice) {
  Tables& tables = parts_->tables;
  return tables.journal.Dismantle(slice) || tables.tree.Dismantle(slice) || tables.sessions.Dismantle(slice);
}

struct State::Loader::Progress {
  explicit Progress(kvsm::Work& work) : parts(std::make_unique<Parts>(work)), rows(parts->tables) {}

  std::unique_ptr<Parts> parts;
  RowLoader rows;
};

State::Loader::Loader(kvsm::Work& work) : progress_(std::make_unique<Progress>(work)) {}

State::Loader::~Loader() = default;

absl::Status State::Loader::Add(std::string_view name, std::string_view value) {
  return progress_->rows.Add(name, value);
}

absl::StatusOr<std::unique_ptr<State>> State::Loader::Finish() {
  if (const absl::Status status = progress_->rows.Finish(); !status.ok()) return status;
  return std::unique_ptr<State>(new State(std::move(progress_->parts)));
}

}  // namespace lockstep::znodes
