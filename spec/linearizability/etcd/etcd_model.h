// This file defines the sequential specification of etcd's key-value and lease API, over the operations in a report of
// etcd's robustness tests.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_ETCD_ETCD_MODEL_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_ETCD_ETCD_MODEL_H_

#include <memory>
#include <span>

#include "spec/linearizability/format/etcd_report.h"
#include "spec/linearizability/model.h"

namespace lockstep::linearizability::etcd {

// Returns true if the response shows that the operation made a new revision.
bool MadeRevision(const format::EtcdOperation& op);

// Returns true if the operation can have made a new revision, judging by its request and its response.
bool MayHaveMadeRevision(const format::EtcdOperation& op);

// Returns a model whose operation ids index `operations`, which must outlive it.
// Requires: no operation reads a past revision.
std::unique_ptr<Model> MakeEtcdModel(std::span<const format::EtcdOperation> operations);

}  // namespace lockstep::linearizability::etcd

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_ETCD_ETCD_MODEL_H_
