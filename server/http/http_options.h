// What a server's connections have in common: what they serve, their limits, their counters.
#ifndef LOCKSTEP_SERVER_HTTP_HTTP_OPTIONS_H_
#define LOCKSTEP_SERVER_HTTP_HTTP_OPTIONS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/clock.h"
#include "runtime/durations.h"
#include "runtime/limits/memory_budget.h"
#include "runtime/web_access.h"
#include "server/http/http_pages.h"
#include "server/rpc/congestion.h"
#include "server/rpc/rpc.h"

namespace lockstep::server {

struct HttpOptions {
  size_t message_bytes_max = 2 << 20;  // One request. [gRPC: RESOURCE_EXHAUSTED beyond]
  uint32_t calls_max = 1 << 16;        // Open at once on one connection.
  // Handed to a connection and not sent: beyond it what is sent waits in the call, where its service sees it.
  size_t unsent_bytes_max = 256 << 10;
  size_t head_bytes_max = 16 << 10;  // HTTP/1.1: request line and headers.
  size_t body_bytes_max = 4 << 20;   // Of a request for a page.
  // The server charges its buffers to this budget. Without one, it has a budget of its own with the next two limits,
  // whose defaults suit a port that serves only pages.
  std::shared_ptr<runtime::MemoryBudget> memory;
  size_t buffer_bytes_max = 32 << 20;
  size_t oversize_bytes_max = 16 << 20;
  // Beyond this number, or if the budget has no room, a new connection replaces the one that has been silent longest,
  // preferably one without a request.
  size_t connections_max = 32;
  // Receiving a call counts as taking this much longer. It gives calls a cost on a simulated clock.
  int64_t call_micros = 0;
  runtime::WebAccess access;
  int64_t keepalive_interval_micros = 7'200'000'000;
  int64_t keepalive_timeout_micros = 20'000'000;
  // A connection that speaks HTTP/1.1, or has not said what it speaks, is closed after so long without a byte or a
  // request that is being answered. Longer than proxies keep theirs, lest one is closed as they use it again.
  int64_t idle_micros = 120'000'000;
};

// This is the error for a request that neither fits into the budget nor can be left with its client.
inline constexpr const char* kRequestRefused =
    "etcdserver: too many requests: the server's client buffers are full, so the request was not executed; retry "
    "later, add memory, or raise --max-client-buffer-bytes if it is set";

class CallMeter;

enum class CallPhase : uint8_t { kWaiting, kLog, kReplication, kApplying, kSending };
inline constexpr std::array kCallPhaseNames = {"waiting", "log", "replication", "applying", "sending"};

// A CloseReason says why the server has closed a connection that its client wanted to keep.
enum class CloseReason : uint8_t { kMemory, kNoRoom, kDescriptors, kSilent };
struct CloseReasonText {
  std::string_view label;
  std::string_view why;
  std::string_view remedy;
};
inline constexpr auto kCloseReasons = std::to_array<CloseReasonText>(
    {{"memory", "it held memory that others needed", "make the client read its responses, or add memory"},
     {"no_room", "a new connection needed its place", "add memory, or let the clients share connections"},
     {"descriptors", "it was idle while file descriptors were short", "raise the limit on open files"},
     {"silent", "its client did not answer pings", "check that client's network, or raise --grpc-keepalive-timeout"}});

struct HttpCounters {
  uint64_t connections = 0;  // Open now.
  uint64_t received_bytes = 0;
  uint64_t sent_bytes = 0;
  struct Method {
    uint64_t begun = 0;
    uint64_t received_messages = 0;
    uint64_t sent_messages = 0;
    std::array<uint64_t, 17> ended{};  // By code.
    runtime::Durations took;
  };
  std::map<std::string, Method, std::less<>> methods;

  std::vector<CallMeter*> open;  // Lists the open calls, except streams and other lasting ones.
  // The calls that wait for Raft are in this phase. Whoever samples `open` keeps it up to date.
  CallPhase bottleneck = CallPhase::kReplication;
  std::function<void(const CallMeter&, const RpcStatus&)> on_closed;  // This may be null.
  // This is told of all other calls: those that are refused before they have a CallMeter, the lasting ones that fail,
  // and those from within the process. It may be null.
  std::function<void(const RpcStatus&, int64_t calls, int64_t micros)> on_unmetered;
  void Count(const RpcStatus& status, int64_t calls = 1, int64_t micros = 0) const {
    if (on_unmetered != nullptr) on_unmetered(status, calls, micros);
  }
  // Counts a request that gets `response` without reaching a service, unless that is a success.
  void CountResponse(const HttpResponse& response) const {
    if (response.status < 400) return;
    // The body is left out, because it may quote the request.
    Count({RpcCode::kFailedPrecondition, "HTTP status " + std::to_string(response.status)});
  }

  std::array<uint64_t, kCloseReasons.size()> closed{};  // Counts the forced closes by their CloseReason.
  std::function<void(CloseReason)> on_forced_close;     // This may be null.
};

// Everything outlives the connections.
struct HttpService {
  const runtime::Clock& clock;
  runtime::Scheduler& scheduler;
  const RpcMethods& methods;
  const HttpPages pages;  // May be null: none.
  const HttpOptions options;
  HttpCounters counters;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_HTTP_HTTP_OPTIONS_H_
