#include "runtime/driver/former_leases.h"

#include <algorithm>
#include <variant>

namespace lockstep::runtime {
namespace {

// Every delay on the way lengthens the time, so nothing but a vote carries it back to a leader.
bool CarriesFormerLease(const MessageBody& body) {
  const auto* const vote = std::get_if<RequestVoteReply>(&body);
  return (vote != nullptr && vote->granted && !vote->pre_vote) || std::holds_alternative<Heartbeat>(body) ||
         std::holds_alternative<AppendEntries>(body) || std::holds_alternative<InstallSnapshot>(body) ||
         std::holds_alternative<TimeoutNow>(body);
}

}  // namespace

void FormerLeases::Describe(Now now, const State& state, Envelope& envelope) const {
  const MessageBody& body = envelope.message.body;
  if (MayHold(now) && CarriesFormerLease(body)) {
    envelope.former_lease_micros = until_micros_ - (now.micros - now.error_micros);
  }
  if (serves_lease_reads_ || state.options.lease_micros == 0 || !std::holds_alternative<Heartbeat>(body)) return;
  envelope.allows_early_election = std::ranges::all_of(state.leading.peers, [&state](const Peer& peer) {
    return peer.progress.promise_micros > 0 || !state.configuration().IsVoter(peer.id);
  });
}

void FormerLeases::OnReceived(const State& state, const Envelope& envelope) {
  const Message& message = envelope.message;
  if (message.term < state.current_term) return;
  if (envelope.former_lease_micros > 0) Expect(envelope.former_lease_micros);
  if (std::holds_alternative<Heartbeat>(message.body))
    allowing_term_ = envelope.allows_early_election ? message.term : 0;
}

void FormerLeases::Expect(int64_t micros) {
  const Now now = clock_.ReadMonotonic();
  until_micros_ = std::max(until_micros_, now.micros + now.error_micros + micros);
}

}  // namespace lockstep::runtime
