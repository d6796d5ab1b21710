#include "sim/script/assumptions.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <variant>

#include "sim/observer.h"
#include "spec/properties/registry.h"

namespace lockstep::sim {
namespace {

// Returns true if the logs are equal up to each entry that they share. [Raft §5.3]
bool AgreeOnPrefixes(const Log& a, const Log& b) {
  bool has_differed = false;
  for (Index index = std::max(a.first_index(), b.first_index()); index <= std::min(a.last_index(), b.last_index());
       ++index) {
    const bool differs = a.TermAt(index) != b.TermAt(index);
    if (has_differed && !differs) return false;
    has_differed = differs;
  }
  return true;
}

class AssumptionWatch final : public Observer {
 public:
  explicit AssumptionWatch(const Setup& setup) {
    for (const DurableState& disk : setup.disks) {
      preset_term_ = std::max(preset_term_, disk.log.last_term());
      for (const DurableState& other : setup.disks) is_impossible_ |= !AgreeOnPrefixes(disk.log, other.log);
    }
  }

  void OnStep(const StepEvent& event) override {
    is_impossible_ |= event.state.role == Role::kLeader && event.state.current_term <= preset_term_;
    int64_t& promised = promised_until_micros_[event.node.number];
    if (std::holds_alternative<input::ElectionTimeout>(event.input.event)) {
      void_until_micros_ = std::max(void_until_micros_, promised);
    }
    for (const Effect& effect : event.effects) {
      const auto* send = std::get_if<effect::Send>(&effect);
      if (send != nullptr && std::holds_alternative<HeartbeatReply>(send->message.body)) {
        promised = event.time_micros + event.state.options.lease_micros;
      }
    }
  }

  // Returns true if a correct core could have this violation.
  bool Excuses(const Violation& violation) const {
    return is_impossible_ ||
           (violation.property == Name(spec::Property::kLeaseSafety) && violation.time_micros < void_until_micros_);
  }

 private:
  Term preset_term_ = 0;  // No node starts with an entry of a later term.
  bool is_impossible_ = false;
  std::map<uint32_t, int64_t> promised_until_micros_;  // The key is the node's number.
  int64_t void_until_micros_ = 0;                      // Until then, a lease may rest on a broken promise.
};

}  // namespace

std::optional<PlayResult> PlayToBug(const Setup& setup, const Script& script) {
  AssumptionWatch watch(setup);
  PlayResult result = PlayFrom(setup, script, &watch);
  if (!result.violation.has_value() || watch.Excuses(*result.violation)) return std::nullopt;
  return result;
}

}  // namespace lockstep::sim
