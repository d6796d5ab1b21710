// A run that the library does not repeat is marked in the evidence of its violation, which every trace, result file and
// report carries.
#ifndef LOCKSTEP_EXTRAS_ADAPTERS_REPEATABLE_H_
#define LOCKSTEP_EXTRAS_ADAPTERS_REPEATABLE_H_

#include <string>

namespace lockstep::sim::adapter {

// A line of the evidence begins with this sentence. Traces hold it, so it must not change.
inline constexpr const char* kNotRepeatable = "This run is not repeatable.";

inline bool IsMarkedNotRepeatable(const std::string& evidence) {
  return ("\n" + evidence).find(std::string("\n") + kNotRepeatable) != std::string::npos;
}

}  // namespace lockstep::sim::adapter

#endif  // LOCKSTEP_EXTRAS_ADAPTERS_REPEATABLE_H_
