#include "kvsm/znodes/model/log_model.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"

namespace lockstep::znodes::model {
namespace {

void Announce(const std::vector<Event>& events, Observer& observer) {
  for (const Event& event : events) {
    std::vector<Acl> acl;
    acl.reserve(event.acl.size());
    for (const Grant& grant : event.acl) acl.push_back({grant.permissions, {grant.scheme, grant.id}});
    observer.OnChange({event.type, event.path, event.zxid, acl});
  }
}

}  // namespace

void LogModel::Apply(std::string_view batch, int64_t log_millis, bool no_space, Observer& observer) {
  if (!IsWellFormedBatch(batch)) return;
  SetTime(log_millis);
  JuteReader in(batch);
  const BatchHeader header = *TakeBatchHeader(in);
  for (auto& [owner, end] : lease_ends_) {
    if (owner == header.owner) end = std::max(end, clock_millis_ + header.lease_millis);
  }
  const bool wants_responses = observer.OnBatch(header);
  while (!in.rest().empty()) {
    const Record record = *TakeRecord(in);
    if (const auto* open = std::get_if<Open>(&record)) {
      observer.OnOpen(header.owner, *open, ApplyOpen(*open, header));
    } else if (const auto* write = std::get_if<Write>(&record)) {
      const Moment moment{tree_.zxid() + 1, header.wall_millis, clock_millis_, no_space || header.no_space};
      ApplyWrite(*write, moment, wants_responses, observer);
    } else if (const auto* note = std::get_if<Note>(&record)) {
      observer.OnNote(header, *note);
    } else {
      const auto [session, epoch] = std::get<znodes::Expire>(record);
      if (sessions_.contains(session) && sessions_.at(session).epoch == epoch) EndSession(session, observer);
    }
  }
}

int64_t LogModel::ApplyOpen(const Open& open, const BatchHeader& header) {
  if (open.is_new == sessions_.contains(open.session)) return 0;
  if (!open.is_new && sessions_.at(open.session).password != open.password) return 0;
  if (open.is_new) tree_.OpenSession(open.session, Next());
  const int64_t epoch = open.is_new ? 1 : sessions_.at(open.session).epoch + 1;
  const int64_t lease_end = std::max(lease_ends_[header.owner], clock_millis_ + header.lease_millis);
  Forget(open.session);
  sessions_[open.session] = {open.password, open.timeout_millis, header.owner, epoch, /*last_number=*/0};
  lease_ends_[header.owner] = lease_end;
  return epoch;
}

void LogModel::ApplyWrite(const Write& write, const Moment& moment, bool wants_response, Observer& observer) {
  if (!sessions_.contains(write.session)) return;
  Session& session = sessions_.at(write.session);
  if (write.epoch != session.epoch || write.number != session.last_number + 1) return;
  session.last_number += 1;

  JuteReader in(write.identities);
  const std::vector<Id> identities = in.Ids();
  Request request;
  const bool is_decoded = DecodeRequest(write.op, write.body, request) == Error::kOk && in.ok() && in.rest().empty();
  const bool is_close = write.op == OpCode::kCloseSession;
  const bool is_malformed = IsWrite(write.op) && !is_decoded && !is_close;
  // A malformed write consumes a zxid and changes nothing else, like a write with an unimplemented opcode.
  Outcome outcome = tree_.Write(write.session, identities, is_malformed ? Request() : request, moment);
  if (is_malformed) outcome.error = Error::kMarshallingError;

  Announce(outcome.events, observer);
  if (is_close) Forget(write.session);
  if (wants_response) observer.OnWrite(write, outcome.error, outcome.body);
  if (is_close) observer.OnSessionEnded(write.session);
}

bool LogModel::HasExpired(int64_t log_millis) const {
  return ExpiredSession(ClockAt(log_millis)) || DueNode(ClockAt(log_millis));
}

void LogModel::Expire(int64_t log_millis, Observer& observer) {
  if (HasExpired(log_millis)) SetTime(log_millis);
  for (int count = 0; count < 1000 && HasExpired(log_millis); ++count) {
    if (const std::optional<SessionId> session = ExpiredSession(clock_millis_)) {
      EndSession(*session, observer);
    } else {
      Announce(tree_.Remove(*DueNode(clock_millis_), Next()), observer);
    }
  }
}

void LogModel::ExtendLeases(int64_t log_millis) {
  SetTime(log_millis);
  for (auto& [owner, end] : lease_ends_) end = std::max(end, clock_millis_ + 3000);
}

void LogModel::SetConfig(std::string servers, Observer& observer) {
  if (!servers.empty() && servers.back() != '\n') servers += '\n';
  const Node& config = tree_.nodes().at("/zookeeper/config");
  if (config.data == absl::StrCat(servers, "version=", absl::Hex(config.stat.mzxid))) return;
  Announce(tree_.SetConfig(absl::StrCat(servers, "version=", absl::Hex(Next().zxid)), Next()), observer);
}

int64_t LogModel::ClockAt(int64_t log_millis) const {
  return clock_millis_ + std::max<int64_t>(0, log_millis - log_millis_.value_or(log_millis));
}

void LogModel::SetTime(int64_t log_millis) {
  clock_millis_ = ClockAt(log_millis);
  log_millis_ = log_millis;
}

std::optional<SessionId> LogModel::ExpiredSession(int64_t clock_millis) const {
  std::set<std::tuple<uint64_t, int32_t, SessionId>> expired;
  for (const auto& [id, session] : sessions_) {
    if (clock_millis > lease_ends_.at(session.owner) + session.timeout_millis) {
      expired.emplace(session.owner, session.timeout_millis, id);
    }
  }
  if (expired.empty()) return std::nullopt;
  return std::get<2>(*expired.begin());
}

std::optional<std::string> LogModel::DueNode(int64_t clock_millis) const {
  std::set<std::pair<int64_t, std::string>> due;
  for (const auto& [path, node] : tree_.nodes()) {
    if (clock_millis > node.due_millis && tree_.IsRemovable(path)) due.emplace(node.due_millis, path);
  }
  if (due.empty()) return std::nullopt;
  return due.begin()->second;
}

void LogModel::EndSession(SessionId session, Observer& observer) {
  Announce(tree_.EndSession(session, Next()), observer);
  Forget(session);
  observer.OnSessionEnded(session);
}

void LogModel::Forget(SessionId session) {
  sessions_.erase(session);
  std::erase_if(lease_ends_, [this](const auto& lease) {
    return std::ranges::none_of(sessions_, [&](const auto& other) { return other.second.owner == lease.first; });
  });
}

}  // namespace lockstep::znodes::model
