// These functions convert values of the specification (spec/model) to the Raft core's types, which StepWriter prints.
#ifndef LOCKSTEP_TESTS_RAFT_PROOF_SPEC_VALUES_H_
#define LOCKSTEP_TESTS_RAFT_PROOF_SPEC_VALUES_H_

#include "core/effect.h"
#include "core/message.h"
#include "core/state.h"
#include "spec/model/local.h"

namespace lockstep::proof {

// Each function fills in only the fields that StepWriter prints.
State ToCore(const model::Node& node);
Message ToCore(const model::Message& message);
Effect ToCore(const model::Pending& write, WriteId id);

}  // namespace lockstep::proof

#endif  // LOCKSTEP_TESTS_RAFT_PROOF_SPEC_VALUES_H_
