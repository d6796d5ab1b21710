// Traffic counts the packets and the request latencies of a connection or a server, for the four-letter words.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_TRAFFIC_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_TRAFFIC_H_

#include <algorithm>
#include <cstdint>
#include <optional>

#include "kvsm/znodes/protocol.h"
#include "server/zookeeper/frames.h"

namespace lockstep::zookeeper {

struct Traffic {
  void CountResponse(int64_t latency_millis) {
    latency_millis_min = responses == 0 ? latency_millis : std::min(latency_millis_min, latency_millis);
    latency_millis_max = std::max(latency_millis_max, latency_millis);
    latency_millis_sum += latency_millis;
    last_latency_millis = latency_millis;
    ++responses;
    ++packets_sent;
  }
  double latency_millis_mean() const {
    return responses == 0 ? 0 : static_cast<double>(latency_millis_sum) / static_cast<double>(responses);
  }

  int64_t packets_received = 0;
  int64_t packets_sent = 0;  // Counts both responses and watch events.
  int64_t responses = 0;
  int64_t latency_millis_min = 0;
  int64_t latency_millis_max = 0;
  int64_t latency_millis_sum = 0;

  // The remaining fields describe the last response. A connection's Traffic sets all of them, but the Traffic that
  // holds the totals of the whole server does not.
  int64_t last_latency_millis = 0;
  std::optional<znodes::OpCode> last_op;
  int32_t last_xid = 0;  // The reserved, negative xids are not recorded.
  znodes::Zxid last_zxid = kUnknownZxid;
  int64_t last_sent_wall_millis = 0;
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_TRAFFIC_H_
