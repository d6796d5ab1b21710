// ClientCalls: what all clients of the key-value store have in common, whatever they ask for.
//
// Each client has one operation open at a time. It consists of calls, one message there and one back, each of which
// ends in time. Here are also the draws that all of them need: of a server, a key, a value, a pause.
#ifndef LOCKSTEP_SIM_SERVICE_CLIENT_CALLS_H_
#define LOCKSTEP_SIM_SERVICE_CLIENT_CALLS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kvsm/errors.h"
#include "kvsm/varint.h"
#include "sim/links.h"
#include "sim/observer.h"
#include "sim/server.h"
#include "sim/service/connections.h"
#include "sim/service/judge.h"
#include "sim/world.h"

namespace lockstep::sim {

// How a call ended, for who asked.
enum class CallEnd : uint8_t {
  kOk,
  kError,    // The machine's: an answer like any other.
  kRefused,  // Certainly not done.
  kUnknown,
};
struct CallOutcome {
  CallEnd end = CallEnd::kUnknown;
  kvsm::Error error = kvsm::Error::kNone;
  std::string text;      // Of an error.
  std::string response;  // Of kOk.
};

class ClientCalls {
 public:
  using OnOutcome = std::function<void(const CallOutcome&)>;

  // `request_bytes_max`: of the servers; 0: what they have by themselves.
  ClientCalls(World& world, uint64_t request_bytes_max, Servers& servers, Connections& connections, Judge& judge);

  // ---- One operation: of a client that has none.
  void Open(uint32_t number, OperationKind kind, std::string words);
  // A write that makes room for others, and is none that anybody waits for.
  void OpenToMakeRoom(uint32_t number);
  void Close(uint32_t number, Answer answer, uint32_t server);
  // As Close, of a call that ended so.
  void Close(uint32_t number, const CallOutcome& outcome, uint32_t server);
  bool is_open(uint32_t number) const { return clients_[number].open; }
  const std::string& words(uint32_t number) const { return clients_[number].words; }

  // One message there, one back, within this time.
  void Call(uint32_t number, uint32_t server, const char* method, const std::string& request, int64_t patience,
            OnOutcome done, bool is_guest = false, std::string token = {});
  void Later(uint32_t client, int64_t micros, std::function<void()> what);
  void TimeOut(uint64_t timer);

  // A request that changes something was not told to have been done.
  void NotWritten(const Asked& asked, kvsm::CommandKind kind, const CallOutcome& outcome);
  // Some write was refused for want of room, and nobody has begun to make any.
  bool wants_room() const { return wants_room_; }
  void MadeRoom() { room_made_ = true; }
  // A put has succeeded.
  void FoundRoom();

  // The newest revision that a client was shown.
  int64_t revision(uint32_t number) const { return clients_[number].revision; }
  void Saw(uint32_t number, int64_t revision);

  // ---- Draws.
  uint32_t ChooseServer();
  // The next one that may be asked: whoever goes on so comes to all of them.
  uint32_t ServerAfter(uint32_t server) const;
  std::string NewValue();
  std::string PlainKey();
  std::string MixedKey();
  int64_t ThinkTime() { return world_.choices.Between(0, world_.scenario.think_time_max_micros); }
  int64_t Patience() const { return world_.scenario.request_timeout_micros; }
  // The request's bytes, which no other request has: at their end they have a field that no server knows.
  template <typename Request>
  std::string Marked(const Request& request) {
    std::string bytes = request.SerializeAsString();
    constexpr uint64_t kMarkField = 2047;
    kvsm::AppendVarint(bytes, kMarkField << 3);
    kvsm::AppendVarint(bytes, ++last_mark_);
    return bytes;
  }

  // ---- The end of a run: first these servers work, and a write must succeed there; then nothing new is begun.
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
    std::string words;  // What it does.
    int64_t invoked = 0;
    int64_t revision = 1;
    bool makes_room = false;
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
  bool room_made_ = false;  // And nothing was written since.
  bool stopped_ = false;
  ServerSet write_to_ = 0;  // 0: no such wish.
  int64_t write_to_since_ = 0;
  std::optional<int64_t> first_write_at_;
};

// A response that a server sent.
template <typename Message>
Message ReadMessage(std::string_view bytes) {
  Message message;
  message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  return message;
}

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_SERVICE_CLIENT_CALLS_H_
