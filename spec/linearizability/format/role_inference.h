// These functions give a role to a field or an outcome that has no usual name, if the records themselves show it.
//
// Each rule needs evidence that a field with another role would hardly produce, and a few wrong results do not destroy.
// What it finds is an entry of --map, which the verdict lists among its assumptions. Whatever remains without a role is
// left to field_roles.h and outcome_roles.h, which try the plausible ones.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_ROLE_INFERENCE_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_ROLE_INFERENCE_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/record_table.h"
#include "spec/linearizability/format/source.h"

namespace lockstep::linearizability::format {

// Returns `source` read with the roles that its data shows, or else `by_names`, which is the result of reading it with
// `options` alone. Requires: options.infers_roles is false.
absl::StatusOr<HistoryFile> WithInferredRoles(const Source& source, const ReadOptions& options,
                                              absl::StatusOr<HistoryFile> by_names);

// Each of the following rules returns entries of --map, such as "key=cell".
using MapEntries = std::vector<std::string>;

// These are in infer_layout.cc. Finds the fields that link a call to its return, in a table with Fields::kAsWritten.
MapEntries InferPairs(const RecordTable& table);
// Returns each plausible choice of the fields that say when an operation ran, the likeliest first.
std::vector<MapEntries> InferTimes(const RecordTable& table);
// Finds the field that names the function, and the functions whose names only add a common prefix or suffix.
MapEntries InferFunctionNames(const RecordTable& table);

// These are in infer_values.cc. Tells reads from writes where their names do not.
MapEntries InferReadsAndWrites(const RecordTable& table);
MapEntries InferValues(const RecordTable& table);
MapEntries InferExchanges(const RecordTable& table);
// Finds the key and the client, and the fields that are no part of the key.
MapEntries InferKeys(const RecordTable& table);

// These are in infer_outcomes.cc. Finds the fields that hold a status, an error or a flag.
MapEntries InferOutcomeFields(const RecordTable& table);
// Finds the meanings of statuses, and of a false flag.
MapEntries InferOutcomes(const RecordTable& table);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_ROLE_INFERENCE_H_
