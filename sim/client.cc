#include "sim/client.h"

#include <algorithm>

#include "sim/registers.h"

namespace lockstep::sim {

Clients::Clients(World& world, Servers& servers, Conversation* conversation)
    : world_(world),
      servers_(servers),
      clients_(world.scenario.clients),
      registers_(conversation == nullptr ? std::make_unique<Registers>(world) : nullptr),
      conversation_(conversation == nullptr ? *registers_ : *conversation) {
  while (admission_.size() <= kServersMax) {
    admission_.emplace_back(admission_clock_, admission_clock_, world.scenario.election_timeout_micros);
  }
}

void Clients::Begin() {
  for (uint32_t i = 0; i < clients_.size(); ++i) {
    QueuedEvent event;
    event.kind = EventKind::kInvoke;
    event.detail = static_cast<uint16_t>(i);
    world_.After(world_.choices.Between(0, world_.scenario.think_time_max_micros), event);
  }
}

void Clients::Invoke(uint32_t number) {
  if (clients_[number].open || stopped_) return;
  // Once healed, a write must succeed: so it is writes that are tried.
  const bool has_recovered = first_write_at_.has_value();
  Open(number, write_to_ == 0 || has_recovered ? Conversation::Wish::kAnything : Conversation::Wish::kWrite);
  Try(number, ChooseServer(clients_[number]));
}

void Clients::ReadNow(uint32_t server) {
  const auto idle = std::find_if(clients_.begin(), clients_.end(), [](const Client& c) { return !c.open; });
  if (idle == clients_.end() || stopped_) return;
  const auto number = static_cast<uint32_t>(idle - clients_.begin());
  Open(number, Conversation::Wish::kRead);
  Try(number, server);
}

void Clients::Probe(uint32_t number, uint32_t server, std::function<void(Answer)> done) {
  clients_[number].probed = std::move(done);
  Open(number, number % 2 == 0 ? Conversation::Wish::kWrite : Conversation::Wish::kRead);
  // The host of a bare core drops a read whose lease runs out before the lookup, and a probe must not fail.
  if (!world_.scenario.has_whole_nodes()) clients_[number].asked.lease = false;
  Try(number, server);
}

void Clients::Open(uint32_t number, Conversation::Wish wish) {
  Client& client = clients_[number];
  client.open = true;
  ++open_;
  client.maybe = false;
  client.attempts = 0;
  client.invoked = world_.now;
  ++world_.counters.operations_invoked;
  client.asked = conversation_.Begin(number, ++client.sequence, wish);
}

uint32_t Clients::ChooseServer(const Client& client) {
  Choices& choices = world_.choices;
  const auto may_ask = [this](uint32_t n) { return write_to_ == 0 || Has(write_to_, n); };
  const auto any = [&] {
    auto n = static_cast<uint32_t>(choices.Between(1, static_cast<int64_t>(servers_.size())));
    while (!may_ask(n)) n = n % static_cast<uint32_t>(servers_.size()) + 1;
    return n;
  };
  if (client.asked.reads && choices.Chance(world_.scenario.read_at_any_node_ppm)) return any();
  // Whoever thinks it leads, be it deposed or not; else what it was told; else anyone.
  uint32_t leaders[kServersMax];
  size_t count = 0;
  for (uint32_t n = 1; n <= servers_.size(); ++n) {
    if (may_ask(n) && servers_[n - 1].up() && servers_[n - 1].state().role == Role::kLeader) leaders[count++] = n;
  }
  if (client.hint != 0 && choices.Below(4) == 0) return client.hint;
  if (count != 0 && choices.Below(16) != 0) return leaders[choices.Below(count)];
  return any();
}

void Clients::Try(uint32_t number, uint32_t server) {
  Client& client = clients_[number];
  ++client.attempts;
  client.refused = false;
  client.attempt = next_attempt_++;
  client.server = server;
  const int64_t timeout_micros = world_.scenario.request_timeout_micros;
  runtime::AdmissionQueue& admission = admission_[server];
  const runtime::AdmissionQueue::Request request{.source = number, .timeout_micros = timeout_micros};
  RunAdmission();
  // A client treats a refusal like a lost request, and tries again at its timeout.
  const auto start = [this, number, attempt = client.attempt](const runtime::AdmissionQueue::Turn& turn) {
    Client& waiter = clients_[number];
    if (turn == nullptr || !waiter.open || waiter.attempt != attempt) return false;
    waiter.turn = turn;
    Send(number);
    return true;
  };
  if (client.asked.reads) {
    Send(number);
  } else if (const runtime::AdmissionQueue::Turn turn = admission.TryEnter(request)) {
    start(turn);
  } else {
    admission.Wait(request, start);
  }
  QueuedEvent event;
  event.kind = EventKind::kTimeout;
  event.detail = static_cast<uint16_t>(number);
  event.argument = client.attempt;
  world_.After(timeout_micros, event);
}

void Clients::EndAttempt(Client& client, bool is_answered) {
  if (client.turn == nullptr) return;
  RunAdmission();
  std::exchange(client.turn, nullptr)->Finish(is_answered);
  RunAdmission();
}

void Clients::Send(uint32_t number) {
  if (world_.Strikes(Fault::kLoss)) return;
  const Client& client = clients_[number];
  Request request;
  request.client = number;
  request.attempt = client.attempt;
  request.sequence = client.sequence;
  request.payload = client.asked.payload;
  request.key = client.asked.key;
  request.lease = client.asked.lease;
  request.session = client.session;
  request.opens_session = OpensSession(client);
  QueuedEvent event;
  event.kind = EventKind::kRequest;
  event.node = static_cast<uint8_t>(client.server);
  event.argument = world_.requests.Put(request);
  world_.After(world_.NetworkDelay(), event);
}

void Clients::TakeReply(uint32_t slot) {
  const Request reply = world_.requests.Take(slot);
  Client& client = clients_[reply.client];
  if (!client.open || reply.sequence != client.sequence) return;
  if (reply.attempt == client.attempt) EndAttempt(client, /*is_answered=*/true);
  if (reply.opens_session) {
    if (reply.attempt != client.attempt) return;
    if (reply.answer == Answer::kOk) {
      client.session = reply.result;
      --client.attempts;
      return Try(reply.client, client.server);
    }
  } else if (reply.session_lost) {
    // An earlier attempt may have taken effect, and nobody knows any more: not to be tried in another session.
    client.session = 0;
    return Complete(reply.client, Answer::kUnknown, 0, reply.node);
  }
  if (reply.answer == Answer::kOk) return Complete(reply.client, Answer::kOk, reply.result, reply.node);
  if (reply.attempt != client.attempt) return;
  if (reply.answer == Answer::kUnknown && !reply.opens_session) client.maybe = true;
  client.hint = reply.leader.number;
  client.refused = true;
  client.attempt = next_attempt_++;  // Its timeout no longer matters.
  if (client.attempts >= world_.scenario.attempts_max) return TryAgain(reply.client);
  QueuedEvent event;
  event.kind = EventKind::kTimeout;
  event.detail = static_cast<uint16_t>(reply.client);
  event.argument = client.attempt;
  world_.After(world_.choices.Between(0, world_.scenario.think_time_max_micros), event);
}

void Clients::TimeOut(uint32_t number, uint64_t attempt) {
  Client& client = clients_[number];
  if (!client.open || client.attempt != attempt) return;
  if (client.refused) return TryAgain(number);
  EndAttempt(client, /*is_answered=*/false);
  if (!OpensSession(client)) client.maybe = true;  // It may still be under way somewhere.
  Server& server = servers_[client.server - 1];
  if (server.running() && world_.Strikes(Fault::kCancel)) server.WithdrawAny();
  TryAgain(number);
}

void Clients::TryAgain(uint32_t number) {
  const auto stream = world_.DrawAs(StreamKind::kClient, number);
  Client& client = clients_[number];
  if (client.attempts < world_.scenario.attempts_max) return Try(number, ChooseServer(client));
  Complete(number, client.asked.reads || !client.maybe ? Answer::kFailed : Answer::kUnknown, 0, kNoNode);
}

void Clients::Complete(uint32_t number, Answer answer, uint64_t result, NodeId node) {
  const auto stream = world_.DrawAs(StreamKind::kClient, number);
  Client& client = clients_[number];
  client.open = false;
  --open_;
  EndAttempt(client, /*is_answered=*/false);  // The answer may be that of an earlier attempt.
  Counters& counters = world_.counters;
  switch (answer) {
    case Answer::kOk:
      ++counters.operations_ok;
      if (client.asked.reads) break;
      if (write_to_ != 0 && client.invoked >= write_to_since_ && !first_write_at_.has_value()) {
        first_write_at_ = world_.now;
      }
      world_.monitor.OperationAcknowledged(world_.step, client.asked.payload);
      break;
    case Answer::kFailed:
      ++counters.operations_failed;
      break;
    default:
      ++counters.operations_unknown;
      break;
  }
  CheckCall(world_, 0, client.invoked, client.asked.reads ? "a read" : "a write",
            answer == Answer::kOk ? "" : ToString(answer));
  conversation_.End(number, answer, result, node);
  if (client.probed != nullptr) return std::exchange(client.probed, nullptr)(answer);
  QueuedEvent event;
  event.kind = EventKind::kInvoke;
  event.detail = static_cast<uint16_t>(number);
  world_.After(world_.choices.Between(0, world_.scenario.think_time_max_micros), event);
}

}  // namespace lockstep::sim
