// Decides whether the operations in a report written by etcd's robustness tests are linearizable.
//
// The model has revisions, versions, leases, range limits and reads at past revisions. It starts as a new etcd does:
// empty, at revision 1. Leases end only when they are revoked.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_ETCD_ETCD_CHECK_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_ETCD_ETCD_CHECK_H_

#include <string>

#include "absl/status/status.h"
#include "spec/linearizability/check.h"
#include "spec/linearizability/format/etcd_report.h"

namespace lockstep::linearizability::etcd {

struct EtcdVerdict {
  Verdict verdict = Verdict::kUnknown;
  // Is true if the responses show more revisions than the requests can have created. Either the store invented
  // revisions, or the operations of some clients are missing. The verdict is then kNotLinearizable.
  bool has_unexplained_revisions = false;
  std::string explanation;  // Only a kNotLinearizable verdict has an explanation.
  absl::Status error;       // The verdict is kUnknown with this error if the verifier rejected the witness.
};

// Checks the operations of `report` within `budget`. `expired` may be null; see check.h.
EtcdVerdict CheckEtcdReport(const format::EtcdReport& report, const Budget& budget, const Expired* expired = nullptr);

}  // namespace lockstep::linearizability::etcd

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_ETCD_ETCD_CHECK_H_
