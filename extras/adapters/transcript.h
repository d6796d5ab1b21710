// A Transcript holds the lines of a run, so that the run can be played back, or compared with another.
#ifndef LOCKSTEP_EXTRAS_ADAPTERS_TRANSCRIPT_H_
#define LOCKSTEP_EXTRAS_ADAPTERS_TRANSCRIPT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "sim/run.h"

namespace lockstep::sim::adapter {

class Transcript {
 public:
  // Adds an exchange. Both texts end with a newline, and a run bounds their total size. An error ends the run.
  void Add(uint64_t step, int64_t time_micros, uint32_t node, std::string_view input,
           const absl::StatusOr<std::string_view>& output);

  // Returns the output of the exchange with the number `exchange`, counted from 0, which must have had `input`.
  absl::StatusOr<std::string_view> OutputOf(size_t exchange, std::string_view input) const;
  // Returns true if `other` has the last exchange of this transcript at the same position.
  bool EndsLike(const Transcript& other) const;
  // Returns a violation of Determinism that quotes the first line in which `other` differs, if there is one.
  std::optional<Violation> FirstDifference(const Transcript& other) const;

 private:
  struct Mark {
    size_t offset = 0;
    uint64_t step = 0;
    int64_t time_micros = 0;
    uint32_t node = 0;
  };

  std::string_view TextOf(size_t exchange) const;

  std::string text_;
  std::vector<Mark> marks_;
  absl::Status last_status_;
};

}  // namespace lockstep::sim::adapter

#endif  // LOCKSTEP_EXTRAS_ADAPTERS_TRANSCRIPT_H_
