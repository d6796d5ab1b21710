// ClientCalls holds the code that all simulated clients of the key-value store share.
//
// Each client has at most one pending operation. An operation consists of unary calls, each with a timeout. This class
// also draws random servers, keys, values and delays.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_CALLS_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_CALLS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kvsm/errors.h"
#include "kvsm/varint.h"
#include "server/sim/service/connections.h"
#include "server/sim/service/judge.h"
#include "sim/links.h"
#include "sim/observer.h"
#include "sim/server.h"
#include "sim/world.h"

namespace lockstep::sim {

// CallEnd is the outcome of a call, as the client sees it.
enum class CallEnd : uint8_t {
  kOk,
  kError,    // The state machine returned an error, which is a definite result.
  kRefused,  // The request certainly had no effect.
  kUnknown,
};
struct CallOutcome {
  CallEnd end = CallEnd::kUnknown;
  kvsm::Error error = kvsm::Error::kNone;
  std::string text;      // Holds the error message of a failed call.
  std::string response;  // Holds the serialized response if the call ended with kOk.
};

class ClientCalls {
 public:
  using OnOutcome = std::function<void(const CallOutcome&)>;

  // `request_bytes_max` is the servers' request limit, or 0 for their default.
  ClientCalls(World& world, uint64_t request_bytes_max, Servers& servers, Connections& connections, Judge& judge);

  // ---- A client's current operation. Open begins one, and requires that the client has none pending.
  void Open(uint32_t number, OperationKind kind, std::string words);
  // Begins a write that frees space under the storage quota. It does not count as progress for the liveness check.
  void OpenToMakeRoom(uint32_t number);
  void Close(uint32_t number, Answer answer, uint32_t server);
  // Ends the client's pending operation with the Answer that corresponds to `outcome`.
  void Close(uint32_t number, const CallOutcome& outcome, uint32_t server);
  // Makes the client call `done` after its next operation, instead of going on.
  void Probe(uint32_t number, std::function<void(Answer)> done) { clients_[number].probed = std::move(done); }
  bool is_open(uint32_t number) const { return clients_[number].open; }
  const std::string& words(uint32_t number) const { return clients_[number].words; }

  // Makes a unary call with a timeout of `timeout_micros` microseconds.
  void Call(uint32_t number, uint32_t server, const char* method, const std::string& request, int64_t timeout_micros,
            OnOutcome done, bool is_guest = false, std::string token = {});
  // Decides at random whether the client reads nothing of `call` for a while.
  void MaybeReadSlowly(uint32_t number, uint64_t call);
  void Later(uint32_t client, int64_t micros, std::function<void()> what);
  void TimeOut(uint64_t timer);

  // Reports that a write did not get a successful response.
  void NotWritten(const Asked& asked, kvsm::CommandKind kind, const CallOutcome& outcome);
  // Returns true if a write was rejected for exceeding the storage quota, and no client has started to free space.
  bool wants_room() const { return wants_room_; }
  void MadeRoom() { room_made_ = true; }
  // Reports that a put has succeeded, which shows that the store is within its storage quota.
  void FoundRoom();

  // Returns the newest revision that the client has seen.
  int64_t revision(uint32_t number) const { return clients_[number].revision; }
  void Saw(uint32_t number, int64_t revision);

  // ---- Random draws.
  uint32_t ChooseServer();
  bool Leads(uint32_t server, Term term) const {
    return servers_[server - 1].leads() && servers_[server - 1].state().current_term == term;
  }
  // Returns the next eligible server, in round-robin order.
  uint32_t ServerAfter(uint32_t server) const;
  std::string NewValue();
  std::string PlainKey();
  std::string MixedKey();
  int64_t ThinkTime() { return world_.choices.Between(0, world_.scenario.think_time_max_micros); }
  int64_t TimeoutMicros() const { return world_.scenario.request_timeout_micros; }
  // Serializes `request` and appends an unknown field that makes the bytes unique.
  template <typename Request>
  std::string Marked(const Request& request) {
    std::string bytes = request.SerializeAsString();
    constexpr uint64_t kMarkField = 2047;
    kvsm::AppendVarint(bytes, kMarkField << 3);
    kvsm::AppendVarint(bytes, ++last_mark_);
    return bytes;
  }

  // ---- The liveness check after the faults end.
  //
  // WriteTo directs all later requests to `servers`; at least one write that starts afterwards must then succeed.
  // Stop prevents new operations from starting.
  void WriteTo(ServerSet servers);
  bool is_healed() const { return write_to_ != 0; }
  std::optional<int64_t> first_write_at() const { return first_write_at_; }
  void Stop() { stopped_ = true; }
  bool is_stopped() const { return stopped_; }

 private:
  struct Client {
    uint64_t sequence = 0;
    bool open = false;
    OperationKind kind = OperationKind::kRead;
    std::string words;  // Describes the pending operation.
    int64_t invoked = 0;
    int64_t revision = 1;
    bool makes_room = false;
    std::function<void(Answer)> probed;
  };
  struct Calling {
    uint64_t call = 0;
    std::string response;
    OnOutcome done;
  };

  void Note(uint32_t number, Answer answer, uint32_t server);
  uint32_t AnyServer();

  World& world_;
  const uint64_t request_bytes_max_;
  Servers& servers_;
  Connections& connections_;
  Judge& judge_;
  std::vector<Client> clients_;
  std::map<uint64_t, Calling> calling_;
  uint64_t last_calling_ = 0;
  std::map<uint64_t, std::function<void()>> timers_;
  uint64_t last_timer_ = 0;
  uint64_t next_value_ = 1;
  uint64_t last_mark_ = 0;
  bool wants_room_ = false;
  bool room_made_ = false;  // This is true if space was freed and no put has succeeded since.
  bool stopped_ = false;
  // Holds the servers that clients may contact after the faults end. It is empty (any server) until WriteTo sets it.
  ServerSet write_to_ = 0;
  int64_t write_to_since_ = 0;
  std::optional<int64_t> first_write_at_;
};

// Parses a server's response.
template <typename Message>
Message ReadMessage(std::string_view bytes) {
  Message message;
  message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  return message;
}

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_CALLS_H_
