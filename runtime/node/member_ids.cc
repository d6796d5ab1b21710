#include "runtime/node/member_ids.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "runtime/node/incarnation.h"

namespace lockstep::runtime {
namespace {

void RenameIn(ConfigurationChange& change, NodeId from, NodeId to) {
  for (MemberChange& member : change.members) member.node = member.node == from ? to : member.node;
  for (MemberAddress& known : change.addresses) known.node = known.node == from ? to : known.node;
}

}  // namespace

MemberIds::MemberIds(Scheduler& scheduler, Network& network, Group& group, bool are_drawn, NodeObserver* next)
    : ForwardingObserver(next), scheduler_(scheduler), network_(network), group_(group), are_drawn_(are_drawn) {}

void MemberIds::Stop() {
  are_drawn_ = false;
  lifetime_.End();
  for (const auto& [given, question] : std::exchange(questions_, {})) {
    question.done({.status = absl::CancelledError("this node is stopping"), .reason = effect::Reason::kHalted});
  }
}

NodeId MemberIds::Find(NodeId given) const {
  const Configuration& configuration = group_.state().configuration();
  if (!are_drawn_ || configuration.IsMember(given)) return given;
  std::vector<NodeId> found;
  for (const NodeId member : configuration.Members()) {
    if (GivenIdOf(member) == given) found.push_back(member);
  }
  return found.size() == 1 ? found.front() : given;
}

// The group refuses an id without a number, and every change unless it leads.
bool MemberIds::MustAsk(NodeId node) const {
  const State& state = group_.state();
  return are_drawn_ && GivenIdOf(node) == node && !state.configuration().IsMember(node) && node.number != 0 &&
         state.role == Role::kLeader;
}

void MemberIds::Ask(NodeId given, const std::string& address, AnswerDone done, std::function<void(NodeId)> found) {
  if (questions_.contains(given)) {
    scheduler_.RunAfter(0, [done] { done({.status = absl::UnavailableError("the node is already being added")}); });
    return;
  }
  const auto answered = [this, given, found = std::move(found)](const absl::StatusOr<NodeId>& id) {
    const Question question = std::move(questions_.extract(given).mapped());
    id.ok() ? found(*id) : question.done({.status = id.status(), .leader = group_.state().leader});
  };
  questions_[given] = {std::make_unique<IdProbe>(scheduler_, network_, group_.options(), given, address, answered),
                       std::move(done)};
}

void MemberIds::AddMember(NodeId given, const std::string& address, AnswerDone done) {
  const NodeId node = Find(given);
  if (!MustAsk(node)) return group_.AddMember(node, address, std::move(done));
  Ask(node, address, done, [this, address, done](NodeId found) { group_.AddMember(found, address, done); });
}

absl::StatusOr<RequestId> MemberIds::ChangeConfiguration(ConfigurationChange change, AnswerDone done) {
  for (MemberChange& member : change.members) member.node = Find(member.node);
  for (MemberAddress& known : change.addresses) known.node = Find(known.node);
  return Change(std::move(change), 0, done);
}

absl::StatusOr<RequestId> MemberIds::Change(ConfigurationChange change, size_t position, const AnswerDone& done) {
  for (; position < change.members.size(); ++position) {
    const NodeId given = change.members[position].node;
    if (change.members[position].kind == ChangeKind::kRemove || !MustAsk(given)) continue;
    const auto listed = std::ranges::find(change.addresses, given, &MemberAddress::node);
    const std::string address =
        listed != change.addresses.end() ? listed->address : group_.transport().AddressOf(given);
    if (address.empty()) {
      return absl::FailedPreconditionError(
          absl::StrCat("node ", ToString(given), " draws its incarnation, and has no address at which to ask for it: ",
                       "call SetAddress first, or pass the id from that node's status"));
    }
    Ask(given, address, done, [this, change, position, given, done](NodeId found) mutable {
      RenameIn(change, given, found);
      if (const auto id = Change(change, position + 1, done); !id.ok()) done({.status = id.status()});
    });
    return RequestId{0};  // The request cannot be cancelled.
  }
  return group_.ChangeConfiguration(change, done);
}

void MemberIds::OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) {
  PassOnAddressesLater();
  ForwardingObserver::OnStarted(durable, state, effects);
}

void MemberIds::OnConfigurationChanged(const ConfigurationEntry& configuration) {
  PassOnAddressesLater();
  ForwardingObserver::OnConfigurationChanged(configuration);
}

void MemberIds::PassOnAddressesLater() {
  if (!are_drawn_) return;
  scheduler_.RunAfter(0, lifetime_.Guard([this] {
    GroupTransport& peers = group_.transport();
    for (const NodeId member : group_.state().configuration().Members()) {
      const NodeId given = GivenIdOf(member);
      if (member != group_.options().id && Find(given) == member && peers.IsAddressSet(given) &&
          !peers.IsAddressSet(member)) {
        peers.SetAddress(member, peers.AddressOf(given));
      }
    }
  }));
}

}  // namespace lockstep::runtime
