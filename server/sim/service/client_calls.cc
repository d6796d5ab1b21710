#include "server/sim/service/client_calls.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace lockstep::sim {
namespace {

CallOutcome OutcomeOf(const server::RpcStatus& status, std::string response) {
  using kvsm::Error;
  CallOutcome outcome;
  if (status.ok()) {
    outcome.end = CallEnd::kOk;
    outcome.response = std::move(response);
    return outcome;
  }
  outcome.text = status.text;
  const std::optional<Error> error = kvsm::ErrorOfText(status.text);
  if (!error.has_value()) return outcome;
  outcome.error = *error;
  switch (*error) {
    case Error::kKeyNotFound:
    case Error::kLeaseNotFound:
    case Error::kLeaseExist:
    case Error::kLeaseTtlTooLarge:
    case Error::kCompacted:
    case Error::kFutureRev:
    case Error::kNoSpace:
    case Error::kMemberExist:
    case Error::kPeerUrlExists:
    case Error::kMemberNotEnoughStarted:
    case Error::kMemberBadUrls:
    case Error::kMemberNotFound:
    case Error::kMemberNotLearner:
    case Error::kLearnerNotReady:
    case Error::kTooManyLearners:
    case Error::kUnhealthy:
    case Error::kUserAlreadyExist:
    case Error::kRoleAlreadyExist:
    case Error::kPermissionNotGranted:
    case Error::kPermissionDenied:
      outcome.end = CallEnd::kError;
      break;
    case Error::kEmptyKey:
    case Error::kDuplicateKey:
    case Error::kInvalidSortOption:
    case Error::kValueProvided:
    case Error::kLeaseProvided:
    case Error::kRequestTooLarge:
    case Error::kTooManyRequests:
    case Error::kNoLeader:
      outcome.end = CallEnd::kRefused;
      break;
    default:
      break;
  }
  return outcome;
}

}  // namespace

ClientCalls::ClientCalls(World& world, uint64_t request_bytes_max, Servers& servers, Connections& connections,
                         Judge& judge)
    : world_(world),
      request_bytes_max_(request_bytes_max),
      servers_(servers),
      connections_(connections),
      judge_(judge),
      clients_(world.scenario.clients) {}

// ---- Starting and completing a client's operation.

void ClientCalls::Open(uint32_t number, OperationKind kind, std::string words) {
  Client& client = clients_[number];
  client.open = true;
  client.kind = kind;
  client.words = std::move(words);
  client.invoked = world_.now;
  ++client.sequence;
  ++world_.counters.operations_invoked;
  Note(number, Answer::kPending, 0);
}

void ClientCalls::OpenToMakeRoom(uint32_t number) {
  wants_room_ = false;
  Open(number, OperationKind::kWrite, "make room");
  clients_[number].makes_room = true;
}

void ClientCalls::Close(uint32_t number, Answer answer, uint32_t server) {
  const auto stream = world_.DrawAs(StreamKind::kClient, number);
  Client& client = clients_[number];
  client.open = false;
  const bool made_room = std::exchange(client.makes_room, false);
  Counters& counters = world_.counters;
  ++(answer == Answer::kOk       ? counters.operations_ok
     : answer == Answer::kFailed ? counters.operations_failed
                                 : counters.operations_unknown);
  const bool wrote = answer == Answer::kOk && client.kind == OperationKind::kWrite;
  if (wrote && !made_room && write_to_ != 0 && client.invoked >= write_to_since_ && !first_write_at_.has_value()) {
    first_write_at_ = world_.now;
  }
  Note(number, answer, server);
  if (client.probed != nullptr) return std::exchange(client.probed, nullptr)(answer);
  QueuedEvent event;
  event.kind = EventKind::kInvoke;
  event.detail = static_cast<uint16_t>(number);
  world_.After(ThinkTime(), event);
}

void ClientCalls::Close(uint32_t number, const CallOutcome& outcome, uint32_t server) {
  const bool read = clients_[number].kind == OperationKind::kRead;
  if (!outcome.text.empty()) absl::StrAppend(&clients_[number].words, ": ", outcome.text);
  // A write whose response did not fit the memory has been served, and Judge::WroteWithoutResponse checks it.
  const bool is_omitted = outcome.text.starts_with(kvsm::InfoOf(kvsm::Error::kResponseOmitted).text);
  if (outcome.end == CallEnd::kOk || outcome.end == CallEnd::kError || is_omitted)
    return Close(number, Answer::kOk, server);
  Close(number, read || outcome.end == CallEnd::kRefused ? Answer::kFailed : Answer::kUnknown, server);
}

void ClientCalls::Note(uint32_t number, Answer answer, uint32_t server) {
  const Client& client = clients_[number];
  world_.digest.Add(uint64_t{0xc1} << 56 | uint64_t{number} << 40 | static_cast<uint64_t>(answer) << 32 |
                    client.sequence);
  if (world_.observer == nullptr) return;
  ClientEvent event;
  event.time_micros = world_.now;
  event.client = number;
  event.sequence = client.sequence;
  event.kind = client.kind;
  event.answer = answer;
  event.node = {server, 0};
  event.words = client.words;
  world_.observer->OnClient(event);
}

void ClientCalls::Later(uint32_t client, int64_t micros, std::function<void()> what) {
  timers_[++last_timer_] = std::move(what);
  QueuedEvent event;
  event.kind = EventKind::kTimeout;
  event.detail = static_cast<uint16_t>(client);
  event.argument = last_timer_;
  world_.After(micros, event);
}

void ClientCalls::MaybeReadSlowly(uint32_t number, uint64_t call) {
  if (world_.choices.Below(3) != 2) return;
  connections_.SetTaking(call, false);
  Later(number, world_.choices.Between(0, 10 * world_.scenario.election_timeout_micros),
        [this, call] { connections_.SetTaking(call, true); });
}

void ClientCalls::TimeOut(uint64_t timer) {
  const auto what = timers_.extract(timer);
  if (!what.empty()) what.mapped()();
}

void ClientCalls::Call(uint32_t number, uint32_t server, const char* method, const std::string& request,
                       int64_t timeout_micros, OnOutcome done, bool is_guest, std::string token) {
  const uint32_t client = is_guest ? kGuestsFrom + number : number;
  const uint64_t id = ++last_calling_;
  judge_.Reached(servers_[server - 1].leads() ? ServiceGoal::kAskedLeader : ServiceGoal::kAskedFollower);
  const auto end = [this, id, method, server, begun = world_.now](const server::RpcStatus& status) {
    auto calling = calling_.extract(id);
    if (calling.empty()) return;
    // Other calls may wait for other clients, and any other error is the store's answer.
    if (absl::StartsWith(method, "/etcdserverpb.KV/") || absl::StartsWith(method, "/etcdserverpb.Lease/")) {
      const bool is_lost = status.code == RpcCode::kUnavailable || status.code == RpcCode::kDeadlineExceeded;
      CheckCall(world_, server, begun, method, is_lost ? status.text : "");
    }
    judge_.CheckResponseSize(method, status.text, calling.mapped().response.size());
    calling.mapped().done(OutcomeOf(status, std::move(calling.mapped().response)));
  };
  const auto take = [this, id, method](const std::string& message) {
    if (!calling_.contains(id)) return;
    std::string& response = calling_.at(id).response;
    if (!response.empty() && absl::EndsWith(method, "/RangeStream") &&
        ReadMessage<etcdserverpb::RangeStreamResponse>(message).range_response().kvs().empty()) {
      judge_.Fail("RangeProp", "RangeStream should end with the message that has its last key, but another follows");
    }
    response += message;
  };
  const bool wants_leader = world_.choices.Below(8) == 0;
  calling_[id].done = std::move(done);
  calling_[id].call = connections_.Begin(client, server, method, wants_leader, {take, end}, std::move(token));
  connections_.Write(calling_[id].call, request);
  if (world_.Strikes(Fault::kCancel)) {
    timeout_micros = world_.choices.Between(0, timeout_micros / 4);
    world_.Inject(Fault::kCancel, FaultPhase::kOnce, {server, 0});
  }
  Later(number, timeout_micros, [this, id, end, client, server] {
    const auto at = calling_.find(id);
    if (at == calling_.end()) return;
    // Some clients give up without telling the server, which must then end the call by itself.
    if (!world_.faults_on || world_.choices.Below(2) == 0) connections_.Cancel(at->second.call);
    end({RpcCode::kDeadlineExceeded, "context deadline exceeded"});
    // The connection may be half open, so the client sometimes reconnects.
    if (world_.choices.Below(4) == 0) connections_.Close(client, server);
  });
}

void ClientCalls::NotWritten(const Asked& asked, kvsm::CommandKind kind, const CallOutcome& outcome) {
  if (outcome.text.starts_with(kvsm::InfoOf(kvsm::Error::kResponseOmitted).text)) {
    return judge_.WroteWithoutResponse(asked, kind, outcome.text);
  }
  if (outcome.end == CallEnd::kUnknown) return judge_.Unknown(asked);
  if (outcome.end == CallEnd::kError && outcome.error == kvsm::Error::kNoSpace) {
    wants_room_ = true;
    judge_.NoRoom(asked, kind);
  } else if (outcome.end == CallEnd::kError) {
    judge_.WriteFailed(asked, kind, outcome.error);
  } else if (outcome.error == kvsm::Error::kRequestTooLarge) {
    judge_.TooLarge(asked, request_bytes_max_);
  } else {
    judge_.Refused(asked);
  }
}

void ClientCalls::FoundRoom() {
  if (std::exchange(room_made_, false)) judge_.Reached(ServiceGoal::kRoomMade);
}

// ---- Random draws.

uint32_t ClientCalls::AnyServer() {
  auto n = static_cast<uint32_t>(world_.choices.Between(1, static_cast<int64_t>(servers_.size())));
  while (write_to_ != 0 && !Has(write_to_, n)) n = n % static_cast<uint32_t>(servers_.size()) + 1;
  return n;
}

uint32_t ClientCalls::ChooseServer() {
  uint32_t leaders[kServersMax];
  size_t count = 0;
  for (uint32_t n = 1; n <= servers_.size(); ++n) {
    const bool may_ask = write_to_ == 0 || Has(write_to_, n);
    if (may_ask && servers_[n - 1].up() && servers_[n - 1].state().role == Role::kLeader) leaders[count++] = n;
  }
  // Half of the requests go to a leader, even a deposed one. In the liveness phase, after the faults, most do.
  const bool leader = world_.choices.Below(16) < (write_to_ != 0 ? 14 : 8);
  if (count != 0 && leader) return leaders[world_.choices.Below(count)];
  // A call to a server that is down or no member only keeps its client waiting.
  const auto serves = [this](uint32_t n) { return servers_[n - 1].up() && servers_[n - 1].state().leader != kNoNode; };
  uint32_t server = AnyServer();
  for (int draws = 0; draws < 2 && !serves(server); ++draws) server = AnyServer();
  return server;
}

uint32_t ClientCalls::ServerAfter(uint32_t server) const {
  const auto count = static_cast<uint32_t>(servers_.size());
  for (uint32_t i = 0; i < count; ++i) {
    const uint32_t n = (server + i) % count + 1;
    if ((write_to_ == 0 || Has(write_to_, n)) && servers_[n - 1].up()) return n;
  }
  return server;
}

std::string ClientCalls::NewValue() {
  std::string value = absl::StrCat("v", next_value_++);
  const auto size = static_cast<size_t>(world_.choices.Between(1, world_.scenario.command_bytes_max));
  if (value.size() < size) value.resize(size, '.');
  return value;
}

std::string ClientCalls::PlainKey() { return absl::StrCat("p", world_.choices.Below(world_.scenario.keys)); }
std::string ClientCalls::MixedKey() { return absl::StrCat("x", world_.choices.Below(world_.scenario.keys + 1)); }

void ClientCalls::Saw(uint32_t number, int64_t revision) {
  clients_[number].revision = std::max(clients_[number].revision, revision);
}

void ClientCalls::WriteTo(ServerSet servers) {
  write_to_ = servers;
  write_to_since_ = world_.now;
}

}  // namespace lockstep::sim
