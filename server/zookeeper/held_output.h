// HeldOutput decides how much of a connection's output may leave while the server's lease (lease.h) has run out.
//
// On a slow link, each renewal is over by the time the server learns of it. It still proves that the session was alive
// for the requests that arrived before its end, so their responses need not wait for the link to recover.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_HELD_OUTPUT_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_HELD_OUTPUT_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace lockstep::zookeeper {

class HeldOutput {
 public:
  // Reports a response to a request that has arrived at `received_micros`. INT64_MAX stands for the present.
  void OnResponse(int64_t received_micros) { received_micros_ = std::max(received_micros_, received_micros); }
  // Holds back what has been added to the output, which now has `bytes`.
  void Hold(size_t bytes, int64_t now_micros) {
    const int64_t received = std::min(now_micros, std::exchange(received_micros_, INT64_MIN));
    if (parts_.empty() || (received > parts_.back().received_micros && parts_.size() < kPartsMax)) {
      parts_.push_back({bytes, received});
    } else {
      parts_.back() = {bytes, std::max(received, parts_.back().received_micros)};
    }
  }
  // Returns how many of the first bytes answer no request that has arrived at `micros` or later.
  size_t BytesBefore(int64_t micros) const {
    const auto later = std::ranges::lower_bound(parts_, micros, {}, &Part::received_micros);
    return later == parts_.begin() ? 0 : (later - 1)->end;
  }
  // Reports that the first `bytes` have left the output.
  void OnSent(size_t bytes) {
    std::erase_if(parts_, [bytes](const Part& part) { return part.end <= bytes; });
    for (Part& part : parts_) part.end -= bytes;
  }

 private:
  static constexpr size_t kPartsMax = 32;

  // The output up to the offset `end` answers requests that have arrived by `received_micros`.
  struct Part {
    size_t end = 0;
    int64_t received_micros = 0;
  };
  std::vector<Part> parts_;              // Both fields ascend.
  int64_t received_micros_ = INT64_MIN;  // This is the latest arrival among the responses since the last Hold.
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_HELD_OUTPUT_H_
