// ClientAddresses exchanges the members' client addresses, so that each member can direct clients to the others.
//
// The addresses travel in messages outside Raft, which may be lost. A member therefore requests missing addresses
// periodically, and all addresses in every tenth period. A member that serves no clients reports an empty address.
#ifndef LOCKSTEP_RUNTIME_GROUP_CLIENTS_CLIENT_ADDRESSES_H_
#define LOCKSTEP_RUNTIME_GROUP_CLIENTS_CLIENT_ADDRESSES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/state.h"
#include "runtime/clock.h"
#include "runtime/peers/peers.h"

namespace lockstep::runtime {

class ClientAddresses {
 public:
  struct Host {
    Scheduler& scheduler;
    Peers& peers;
    uint64_t group = 0;
    std::function<const State&()> state;
    int64_t poll_micros = 500'000;
  };
  // `changed` receives all known addresses of current members, including this one. The objects in `host` must outlive
  // this object.
  ClientAddresses(const Host& host, std::function<void(std::vector<std::string>)> changed);
  ~ClientAddresses();

  // Sets this member's client address. An empty address means that it serves no clients.
  void SetOwn(std::string address);

 private:
  void Poll();
  void Tell(NodeId dest, char kind);
  void Receive(NodeId source, std::string_view bytes);
  void SayChanged();

  const Host host_;
  const std::function<void(std::vector<std::string>)> changed_;
  uint64_t polls_ = 0;
  std::string own_;
  std::map<NodeId, std::string> known_;
  std::vector<std::string> reported_;
  Timer timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_CLIENTS_CLIENT_ADDRESSES_H_
