// This compatibility header provides the names that earlier releases used for the contents of acknowledged_position.h.
#ifndef LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_TESTIMONY_H_
#define LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_TESTIMONY_H_

#include <string_view>

#include "absl/status/statusor.h"
#include "runtime/group/bootstrap/acknowledged_position.h"

namespace lockstep::runtime {

using Testimony = AcknowledgedPosition;
using Testimonies = AcknowledgedPositions;

inline absl::StatusOr<Testimonies> ParseTestimonies(std::string_view text) { return ParseAcknowledgedPositions(text); }

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_TESTIMONY_H_
