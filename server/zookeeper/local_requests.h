// This file executes the requests that a server answers from its own state, without the log: reads, and changes of
// watches.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_LOCAL_REQUESTS_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_LOCAL_REQUESTS_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "kvsm/znodes/request.h"
#include "kvsm/znodes/state.h"
#include "server/zookeeper/output_queue.h"
#include "server/zookeeper/watch_table.h"

namespace lockstep::zookeeper {

// Requester describes the connection on whose behalf a request is executed.
struct Requester {
  ConnectionId connection = 0;
  znodes::SessionId session = 0;
  znodes::Identities identities;
  size_t response_bytes_max = 0;
};

// ExceededLimit names the limit that a request has exceeded.
enum class ExceededLimit : uint8_t {
  kNone,
  kResponse,  // The response would have been too large, so the client gets an error.
  kWatches,   // A watch did not fit. The connection must be closed, because the client would miss events.
};

struct LocalResult {
  znodes::Error error = znodes::Error::kOk;  // The response has this error.
  ExceededLimit exceeded = ExceededLimit::kNone;
};

// Executes `request`, and appends its response. For a setWatches, the events that fire at once precede the response.
// Requires: the request is a read, a watch request, a whoAmI, or a sync for which this member has already caught
// up; and `state` is readable.
LocalResult ExecuteLocally(int32_t xid, const znodes::Request& request, const Requester& requester,
                           const znodes::State& state, WatchTable& watches, OutputQueue& out);

// Estimates the size of the data and names in the response to `request`. A result above `bytes_max` is a lower bound.
// Requires: `state` is readable, unless the request is a ping.
size_t EstimateResponse(const znodes::Request& request, const Requester& requester, const znodes::State& state,
                        size_t bytes_max);

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_LOCAL_REQUESTS_H_
