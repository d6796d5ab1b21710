// UserClients exercises authentication. An operator enables it, and grants and revokes a guest's permissions. Guests
// read and watch keys. They also log in with a password, which the operator changes, and write with their token.
//
// All other clients are root.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_USERS_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_USERS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/sim/service/client_calls.h"
#include "server/sim/service/connections.h"
#include "server/sim/service/judge.h"
#include "sim/world.h"

namespace lockstep::sim {

inline constexpr char kGuestUser[] = "guest";
inline constexpr char kGuestsRole[] = "some";

class UserClients {
 public:
  UserClients(World& world, Connections& connections, Judge& judge, ClientCalls& calls)
      : world_(world), connections_(connections), judge_(judge), calls_(calls), watches_(world.scenario.clients) {}

  void ChangeUsers(uint32_t number);
  bool is_set_up() const { return users_made_ == kSetupSteps; }
  void VisitAsGuest(uint32_t number);
  // Logs in as the guest user if the client has no auth token. Otherwise, puts a key using that token.
  void WriteAsGuest(uint32_t number);
  // Stops the client's watch.
  void Stop(uint32_t number);

 private:
  static constexpr size_t kSetupSteps = 6;

  struct Login {
    std::string token;
    size_t position = 0;      // The log had this many commands when the token arrived.
    int64_t valid_until = 0;  // The token lasts until then, unless Judge::disturbances has grown.
    uint64_t disturbances = 0;
    size_t asked_position = 0;  // The token was issued after this position.
  };

  void LogIn(uint32_t number);
  // Returns the time until which a token lasts if it is issued or used now.
  int64_t TokenDeadline() const;
  void CheckToken(Login& login, int64_t deadline, const CallOutcome& outcome);
  void WatchAsGuest(uint32_t number);
  void TakeFromGuestsWatch(uint32_t number, const std::string& message);

  World& world_;
  Connections& connections_;
  Judge& judge_;
  ClientCalls& calls_;
  // Counts the completed setup steps for authentication, such as adding a user or granting a role, not just users.
  size_t users_made_ = 0;
  size_t password_ = 0;               // Identifies the password that the operator set last.
  std::map<uint32_t, Login> logins_;  // The key is the client's number.
  // Holds, for each client, the id of the Watch call that it has opened as the user "guest", or 0 if it has none.
  std::vector<uint64_t> watches_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_USERS_H_
