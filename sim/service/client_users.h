// UserClients: an operator enables authentication and opens and closes keys to a guest; guests look at keys and watch
// them. Guests also log in with a password, which the operator changes, and write with the token that they get.
//
// All other clients are root.
#ifndef LOCKSTEP_SIM_SERVICE_CLIENT_USERS_H_
#define LOCKSTEP_SIM_SERVICE_CLIENT_USERS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sim/service/client_calls.h"
#include "sim/service/connections.h"
#include "sim/service/judge.h"
#include "sim/world.h"

namespace lockstep::sim {

class UserClients {
 public:
  UserClients(World& world, Connections& connections, Judge& judge, ClientCalls& calls)
      : world_(world), connections_(connections), judge_(judge), calls_(calls), watches_(world.scenario.clients) {}

  void ChangeUsers(uint32_t number);
  void VisitAsGuest(uint32_t number);
  // Logs in if the client has no token, and otherwise puts a key with it.
  void WriteAsGuest(uint32_t number);
  // The client looks on no more.
  void Stop(uint32_t number);

 private:
  struct Login {
    std::string token;
    size_t position = 0;  // The log had this many commands when the token arrived.
  };

  void LogIn(uint32_t number);
  void WatchAsGuest(uint32_t number);
  void TakeFromGuestsWatch(uint32_t number, const std::string& message);

  World& world_;
  Connections& connections_;
  Judge& judge_;
  ClientCalls& calls_;
  size_t users_made_ = 0;             // Of the steps after which authentication is enabled.
  size_t password_ = 0;               // The operator has set this one last.
  std::map<uint32_t, Login> logins_;  // By client.
  std::vector<uint64_t> watches_;     // By client: the call of what it watches as a guest; 0: none.
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_SERVICE_CLIENT_USERS_H_
