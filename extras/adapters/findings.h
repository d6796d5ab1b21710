// Findings decides which violation a run of an adapter reports, and describes it in plain words.
//
// A violation that only endangers data does not end the run. The nemesis gets a Hazard, and the run goes on until the
// faults end. If harm follows, the run reports the harm with its causes, and otherwise the cause that has appeared
// last, so that a frequent one does not hide the others in a campaign.
#ifndef LOCKSTEP_EXTRAS_ADAPTERS_FINDINGS_H_
#define LOCKSTEP_EXTRAS_ADAPTERS_FINDINGS_H_

#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sim/run.h"
#include "sim/world.h"

namespace lockstep::sim::adapter {

struct PortableProperty {
  enum class Severity : uint8_t {
    kDanger,  // Data may be lost later.
    kHarm,
    kFatal,  // The run cannot go on, so the property cannot be waived.
  };

  std::string_view name;
  Severity severity;
  const char* meaning;
};

std::span<const PortableProperty> PortableProperties();
// Returns null for an unknown name.
const PortableProperty* PortablePropertyNamed(std::string_view name);

class Findings {
 public:
  Findings(World& world, const std::set<std::string>& waived) : world_(world), waived_(waived) {}

  // Reports that `node` has violated `property`. `what` continues a sentence about the node, and `output` is its
  // standard error.
  void Report(std::string_view property, NodeId node, const std::string& what, const std::string& output = "");
  // Passes `hazard` to the nemesis, unless the run has had enough of them. Returns true if it does.
  bool Provoke(Hazard hazard);
  // Fails the run if it has endangered data.
  void EndFaults();
  // Completes the violation of the run's result.
  void Finish(std::optional<Violation>& violation) const;

 private:
  World& world_;
  const std::set<std::string>& waived_;
  std::vector<Violation> dangers_;  // This holds the first violation of each property.
  int hazards_ = 0;
  int64_t next_hazard_micros_ = 0;
};

}  // namespace lockstep::sim::adapter

#endif  // LOCKSTEP_EXTRAS_ADAPTERS_FINDINGS_H_
