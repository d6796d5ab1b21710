// RestOfSource continues a snapshot source whose beginning the caller has already read.
#ifndef LOCKSTEP_RUNTIME_MACHINE_REST_OF_SOURCE_H_
#define LOCKSTEP_RUNTIME_MACHINE_REST_OF_SOURCE_H_

#include <cstddef>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "runtime/snapshot_store.h"

namespace lockstep::runtime {

class RestOfSource final : public SnapshotSource {
 public:
  // Yields `first`, and then what is left of `rest`, which must outlive this object.
  RestOfSource(std::string first, SnapshotSource& rest) : first_(std::move(first)), rest_(rest) {}

  absl::StatusOr<std::string> Read(size_t bytes_wanted) override {
    if (!first_.empty()) return std::exchange(first_, {});
    return rest_.Read(bytes_wanted);
  }

 private:
  std::string first_;
  SnapshotSource& rest_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MACHINE_REST_OF_SOURCE_H_
