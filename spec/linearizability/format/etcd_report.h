// Reads the files client-*/operations.json that etcd's robustness tests write: one Porcupine operation for each
// request, with etcd's own request and response types. ../etcd/etcd_check.h decides whether they are linearizable.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_ETCD_REPORT_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_ETCD_REPORT_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/source.h"

namespace lockstep::linearizability::format {

// An EtcdStep is one operation inside a request. A range request is a transaction of one step.
struct EtcdStep {
  enum class Kind : uint8_t { kRange, kPut, kDelete };
  Kind kind = Kind::kRange;
  std::string key;
  std::string end;    // Holds the end key of a range. It is empty if the step is on a single key.
  std::string value;  // A put stores this value, or its hash. The checker only compares it for equality.
  int64_t limit = 0;
  int64_t lease = 0;
  bool keys_only = false;
};

struct EtcdCondition {
  std::string key;
  int64_t mod_revision = 0;
  int64_t version = 0;  // If this is positive, the condition compares the key's version, not its mod_revision.
};

struct EtcdKeyValue {
  std::string key;
  std::string value;
  int64_t mod_revision = 0;
  int64_t version = 0;  // The version is 0 in reports that do not record versions.
};

struct EtcdStepResult {
  std::vector<EtcdKeyValue> pairs;
  int64_t count = 0;
  int64_t deleted = 0;
};

struct EtcdOperation {
  enum class Kind : uint8_t { kRange, kTransaction, kLeaseGrant, kLeaseRevoke };
  enum class Response : uint8_t {
    kUnknown,   // The request may or may not have taken effect.
    kPartial,   // The request took effect, and at most its revision is known.
    kComplete,  // All fields of the response are known.
  };
  std::string place;  // Locates the record as "file:line".
  int64_t call = 0;
  int64_t returned = 0;

  Kind kind = Kind::kRange;
  std::vector<EtcdCondition> conditions;
  std::vector<EtcdStep> on_success;
  std::vector<EtcdStep> on_failure;
  int64_t lease = 0;          // Identifies the lease to grant or revoke.
  int64_t read_revision = 0;  // A range reads at this past revision. Zero means the current revision.

  Response response = Response::kUnknown;
  int64_t revision = 0;  // Zero means that the response's revision is unknown.
  bool took_failure_branch = false;
  std::vector<EtcdStepResult> results;
};

struct EtcdReport {
  std::vector<EtcdOperation> operations;
  size_t files = 0;
  IgnoredInput ignored;
};

// Returns true if the JSON object at `begin` is an operation from a report of etcd's robustness tests.
bool IsEtcdRecord(const Source& source, size_t begin);

// Appends the operations in `source` to `report`. Of the options, only ignored_fields applies.
// Errors: InvalidArgument with the position in `source`, also for an unknown field that is set.
absl::Status ReadEtcdOperations(const Source& source, const ReadOptions& options, EtcdReport* report);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_ETCD_REPORT_H_
