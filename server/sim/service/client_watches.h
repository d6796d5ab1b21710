// WatchClients runs several watches per client on one stream, and resumes them on a new stream if it breaks.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_WATCHES_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_WATCHES_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/sim/service/client_calls.h"
#include "server/sim/service/connections.h"
#include "server/sim/service/judge.h"
#include "sim/links.h"
#include "sim/world.h"

namespace lockstep::sim {

class WatchClients {
 public:
  WatchClients(World& world, Connections& connections, Judge& judge, ClientCalls& calls);

  void WatchOrCancel(uint32_t number);
  // Moves all watch streams to `servers`, and makes the clients read every event from then on.
  void MoveTo(ServerSet servers);
  // Call this when client `number` has stopped issuing operations. Its existing watches must still receive all
  // events, so KeepMoving periodically moves its watch stream to another server while events are missing.
  void Stop(uint32_t number) { KeepMoving(number); }
  // Describes what some watch is still waiting for, or returns an empty string.
  std::string Waits() const;

 private:
  struct Stream {
    uint32_t client = 0;
    uint32_t server = 0;
    uint64_t call = 0;
    struct One {
      Watched watched;
      bool created = false;  // Becomes true once the watch is created on this stream.
      bool progress = false;
    };
    std::map<int64_t, One> watches;  // The key is the watch id.
    uint32_t last_server = 0;
  };

  void OpenStream(Stream& stream);
  void CloseStream(Stream& stream);
  void Create(Stream& stream, int64_t id);
  void TakeFromStream(Stream& stream, const std::string& message);
  void KeepMoving(uint32_t number);
  void MoveStream(uint32_t number);
  bool IsUpToDate(const Stream& stream) const;

  World& world_;
  Connections& connections_;
  Judge& judge_;
  ClientCalls& calls_;
  std::vector<Stream> streams_;  // Each client has one stream.
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_WATCHES_H_
