#include "server/etcd/service/capacities.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/etcd/service/context.h"

namespace lockstep::server {

int64_t Capacities::now_micros() const { return context_.clock.ReadMonotonic().micros; }

// An answer takes, and stays recent for, a little more than two rounds of questions.
bool Capacities::IsRecent(int64_t micros) const {
  return micros > now_micros() - context_.options.election_timeout_micros * 5 / 2;
}

Footprint Capacities::own() const {
  if (!context_.options.quota_follows_memory) return {};
  const auto bytes = static_cast<int64_t>(context_.options.memory->limits().usual_data_bytes());
  return {.bytes = context_.keys().is_in_memory() ? bytes : INT64_MAX, .resident_bytes = bytes};
}

Footprint Capacities::OfMajority() const {
  if (answers_.empty() || context_.consensus == nullptr) return own();
  std::vector<Footprint> voters;
  for (const NodeId voter : context_.consensus->state().configuration().voters) {
    const auto answer = answers_.find(voter);
    voters.push_back(answer != answers_.end() ? answer->second.capacity : own());
  }
  if (voters.empty()) return own();
  const auto of_majority = [&voters](int64_t Footprint::*field) {
    std::ranges::sort(voters, {}, field);
    return voters[(voters.size() - 1) / 2].*field;
  };
  return {.bytes = of_majority(&Footprint::bytes), .resident_bytes = of_majority(&Footprint::resident_bytes)};
}

bool Capacities::IsNearSome(const Footprint& data) const {
  const Footprint twice{2 * data.bytes, 2 * data.resident_bytes};
  return !own().Holds(twice) ||
         std::ranges::any_of(answers_, [&twice](const auto& each) { return !each.second.capacity.Holds(twice); });
}

bool Capacities::CanOthersGoOn(const Footprint& data) const {
  if (context_.consensus == nullptr) return false;
  const Configuration& configuration = context_.consensus->state().configuration();
  const int64_t own_bytes = own().resident_bytes;
  const auto goes_on = [&](const auto& each) {
    const auto& [member, answer] = each;
    const int64_t bytes = answer.capacity.resident_bytes;
    return configuration.voters.contains(member) && IsRecent(answer.micros) && answer.capacity.Holds(data) &&
           bytes - bytes / 8 > own_bytes;
  };
  return !configuration.joint() &&
         2 * static_cast<size_t>(std::ranges::count_if(answers_, goes_on)) > configuration.voters.size();
}

bool Capacities::is_settled() const { return IsRecent(asked_micros_) && !IsRecent(asking_since_micros_); }

bool Capacities::awaits_answers() const {
  if (context_.consensus == nullptr || is_settled()) return false;
  return std::ranges::any_of(context_.consensus->state().configuration().voters, [this](NodeId voter) {
    const auto answer = answers_.find(voter);
    return voter != context_.options.self && (answer == answers_.end() || !IsRecent(answer->second.micros));
  });
}

void Capacities::Ask() {
  if (context_.consensus == nullptr) return;
  if (!IsRecent(std::exchange(asked_micros_, now_micros()))) asking_since_micros_ = asked_micros_;
  const Configuration& configuration = context_.consensus->state().configuration();
  std::erase_if(answers_, [&configuration](const auto& each) {
    return !configuration.IsVoter(each.first) && !configuration.learners.contains(each.first);
  });
  for (const NodeId voter : configuration.voters) {
    if (voter != context_.options.self) Tell(voter, /*wants_answer=*/true);
  }
}

void Capacities::OnMessage(NodeId source, const runtime::proto::Capacity& message) {
  if (context_.channel == nullptr) return;
  answers_[source] = {{message.bytes(), message.resident_bytes()}, now_micros()};
  if (message.wants_answer()) Tell(source, /*wants_answer=*/false);
}

void Capacities::Tell(NodeId member, bool wants_answer) const {
  runtime::proto::PeerMessage message;
  runtime::proto::Capacity& capacity = *message.mutable_capacity();
  capacity.set_bytes(own().bytes);
  capacity.set_resident_bytes(own().resident_bytes);
  capacity.set_wants_answer(wants_answer);
  context_.channel->Send(member, message.SerializeAsString());
}

}  // namespace lockstep::server
