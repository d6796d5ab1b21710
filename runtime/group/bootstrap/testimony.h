// Testimony: what one node knows for certain that another has on its disk.
//
// An older copy of a data folder looks like a good disk; only others can tell. Three things are certain:
//
//     a durable term never falls;
//     while a disk stays in a term, the entries of that term on it stay: only a later leader takes any away, and its
//     term is durable before;
//     an entry that is committed is never taken away from a disk that has it.
//
// Nothing else is: an acknowledged entry that was never committed may rightly be gone in a later term.
#ifndef LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_TESTIMONY_H_
#define LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_TESTIMONY_H_

#include <map>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/state.h"
#include "runtime/group/bootstrap/founding.h"

namespace lockstep::runtime {

struct Testimony {
  Term term = 0;        // The disk has entries of this term, up to
  Index index = 0;      // here.
  Index committed = 0;  // The disk has every entry up to here, and they are committed.

  friend bool operator==(const Testimony&, const Testimony&) = default;
};
using Testimonies = std::map<NodeId, Testimony>;

// Takes in what `state`, a leader's, knows of the other members. Returns whether that is anything new.
bool Learn(const State& state, Testimonies& testimonies);

// Whether the node of `state` may have what `witness` knows that its disk had.
// Errors: DataLoss: it has less, so its disk is an older copy of what it was; and what an operator can do.
absl::Status Examine(const State& state, NodeId witness, const Testimony& testimony);

// As lines of text.
std::string ToText(const Testimonies& testimonies);
// Errors: InvalidArgument: that is something else.
absl::StatusOr<Testimonies> ParseTestimonies(std::string_view text);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_TESTIMONY_H_
