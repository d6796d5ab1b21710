#include "extras/groups/host/kind_guard.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

constexpr std::string_view kKindNotePrefix = "\1kind ";

bool AdmitsMembers(Topic topic) { return topic == Topic::kBootstrap || topic == Topic::kMembers; }

// Returns true for the requests and responses of the bootstrap and of AddMember's probe.
bool IsIntroduction(std::string_view note) { return note.starts_with('?') || note.starts_with('!'); }

}  // namespace

// The description of the state machine reveals factories that disagree about the meaning of a kind.
KindGuard::KindGuard(std::unique_ptr<GroupTransport> inner, const std::string& kind, StateMachine& machine)
    : ForwardingTransport(std::move(inner)),
      kind_(absl::StrCat("'", absl::CHexEscape(kind), "'",
                         machine.session_machine() != nullptr ? "" : " without sessions",
                         machine.snapshots_are_complete() ? "" : " with bulk data")) {}

void KindGuard::SendNote(uint64_t group, Topic topic, NodeId dest, std::string_view bytes) {
  if (AdmitsMembers(topic) && IsIntroduction(bytes)) {
    inner_->SendNote(group, topic, dest, std::string(kKindNotePrefix) + kind_);
  }
  inner_->SendNote(group, topic, dest, bytes);
}

void KindGuard::SetNoteReceiver(uint64_t group, Topic topic, ReceiveNote receive) {
  if (receive == nullptr || !AdmitsMembers(topic)) return inner_->SetNoteReceiver(group, topic, std::move(receive));
  inner_->SetNoteReceiver(group, topic,
                          [this, group, topic, receive = std::move(receive)](NodeId source, std::string_view bytes) {
                            if (bytes.starts_with(kKindNotePrefix)) {
                              bytes.remove_prefix(kKindNotePrefix.size());
                              other_kinds_.erase(source);
                              if (bytes != kind_) other_kinds_[source] = bytes;
                            } else if (other_kinds_.contains(source) && IsIntroduction(bytes)) {
                              inner_->SendNote(group, topic, source, std::string(kKindNotePrefix) + kind_);
                            } else {
                              receive(source, bytes);
                            }
                          });
}

absl::Status KindGuard::trouble(NodeId peer) const {
  const auto other = other_kinds_.find(peer);
  if (other == other_kinds_.end()) return inner_->trouble(peer);
  return absl::FailedPreconditionError(absl::StrCat("that replica is of the kind ", other->second,
                                                    ", but this one is of the kind ", kind_,
                                                    ": remove the wrong one, and create it with the group's kind"));
}

}  // namespace lockstep::runtime
