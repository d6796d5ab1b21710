// A Wrapper looks into an object that only wraps the records or the events, as {"operations": [...]} does.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_WRAPPER_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_WRAPPER_H_

#include <cstdint>
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "spec/linearizability/format/fields.h"
#include "spec/linearizability/format/map_formats.h"

namespace lockstep::linearizability::format {

class Wrapper {
 public:
  // `source` and `options` must outlive the wrapper.
  Wrapper(const Source& source, Syntax syntax, const ReadOptions& options)
      : source_(source), syntax_(syntax), options_(options), finder_(options, Layout::kPairs) {}

  // Hands the objects that data[0] wraps to `take`, or else data[0] itself.
  absl::Status Unwrap(Data& data, EventTaker& taker, const TakeObject& take);

 private:
  absl::Status TakeItems(const Data& data, uint32_t list, const TakeObject& take) const;
  // Reads {"clients": [{"id": 0, "ops": [...]}, ...]}, in which `records` is "ops" or "clients.ops".
  absl::Status UnwrapGroups(Data& data, const std::string& records, EventTaker& taker, const TakeObject& take);
  // Reads {"clients": {"a": [...], "b": [...]}}, in which `records` is "clients.*".
  absl::Status UnwrapNamedLists(Data& data, const std::string& records, EventTaker& taker, const TakeObject& take);
  absl::Status NoArrayAt(const Data& data, const std::string& records) const;
  // A group's own fields do not reach its records, so the map must say that none is a part of their keys.
  absl::Status TakeGroup(const Data& data, uint32_t group, const std::string& records, EventTaker& taker,
                         const TakeObject& take) const;
  // Returns the path and the value of each field of data[0] and of the objects in it, the outer ones first.
  std::vector<std::pair<std::string, uint32_t>> PathsIn(const Data& data) const;
  bool HasRole(Data& data, uint32_t object, std::initializer_list<Role> roles);
  bool HoldsOperations(Data& data, uint32_t list);
  bool IsOnlyObject(const Data& data) const;
  uint32_t ListIn(Data& data);
  absl::Status CheckOthers(Data& data, uint32_t list, EventTaker& taker);

  const Source& source_;
  const Syntax syntax_;
  const ReadOptions& options_;
  FieldFinder finder_;
  bool may_wrap_ = true;
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_WRAPPER_H_
