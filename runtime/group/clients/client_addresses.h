// ClientAddresses: members tell each other where clients reach them, so that each can tell clients where the others
// are.
//
// By notes beside the log, which may get lost: a member that has not said it is asked again at every poll, and every
// member at every tenth. Members that serve no clients say so by an empty address.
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
  // `changed` hears all that are known of the present members, this one included. Everything outlives this object.
  ClientAddresses(const Host& host, std::function<void(std::vector<std::string>)> changed);
  ~ClientAddresses();

  // Where clients reach this member; empty: nowhere.
  void SetOwn(std::string address);

 private:
  void Look();
  void Tell(NodeId dest, char kind);
  void Receive(NodeId source, std::string_view bytes);
  void SayChanged();

  const Host host_;
  const std::function<void(std::vector<std::string>)> changed_;
  uint64_t polls_ = 0;
  std::string own_;
  std::map<NodeId, std::string> known_;
  std::vector<std::string> said_;
  Timer timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_CLIENTS_CLIENT_ADDRESSES_H_
