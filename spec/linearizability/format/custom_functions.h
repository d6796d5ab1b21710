// Lets a caller define its own operation types in place of the built-in ones (read, write, ...). The history
// file parsers still handle formats, processes, keys, event order and the accounting of ignored input.
//
// Each operation appears in the resulting History as a write. Its argument is the integer that the caller's
// implementation of Invoke, declared below, returned for the operation.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_CUSTOM_FUNCTIONS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_CUSTOM_FUNCTIONS_H_

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/source.h"

namespace lockstep::linearizability::format {

class CustomFunctions {
 public:
  virtual ~CustomFunctions() = default;

  // Records an invocation and returns a number that identifies it. With --independent, each value in the file is a
  // [key value] pair, which has already been split into `event.key` and `event.value`.
  // Errors: InvalidArgument with the position in `source`.
  virtual absl::StatusOr<uint32_t> Invoke(const Source& source, const Data& data, const Event& event) = 0;

  // Records the `ok` or `fail` event that completes `call`. Errors: as for Invoke.
  virtual absl::Status Complete(const Source& source, const Data& data, const Event& event, uint32_t call) = 0;

  // Returns true if the model selects the field `name` from the input or the output object of `function`.
  virtual bool UsesField(std::string_view /*function*/, bool /*in_output*/, std::string_view /*name*/) const {
    return false;
  }
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_CUSTOM_FUNCTIONS_H_
