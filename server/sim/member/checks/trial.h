// A Trial is a client that has a calm cluster to itself, and so knows each answer. Its methods run the simulation until
// they are done, so no task may call them. After a violation they return at once.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_TRIAL_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_TRIAL_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "kvsm/api/kv.pb.h"
#include "server/sim/member/clients/api.h"
#include "server/sim/member/clients/zookeeper_clients.h"
#include "server/sim/member/fleet.h"

namespace lockstep::sim::member {

class Trial {
 public:
  // The arguments outlive this object.
  Trial(Context& run, Fleet& hosts, ClientComputer& own, Api& calls, ZooKeeperClients& sessions)
      : context(run), fleet(hosts), computer(own), api(calls), zookeeper(sessions) {}

  // Restarts all members with the settings that `change` makes.
  void Configure(std::function<void(server::Settings&)> change);
  // Removes all history and the keys of earlier trials, and restores the settings.
  void Reset();
  // Stops one member or all of them, and waits until they serve again.
  void RestartSome();
  // Waits until all members serve.
  void AwaitReady();

  Host& AnyMember() { return *context.Pick(fleet.Members()); }
  // Returns true if the cluster can commit without one of its members.
  bool HasSpareVoter() { return fleet.Members().size() >= 3; }
  Host& AwaitLeader();
  // Requires: HasSpareVoter().
  Host& AnyFollower();

  // Opens `count` ZooKeeper sessions that only ping. Returns their timeout, or 0 if no member has that port.
  int64_t OpenIdleSessions(int count);
  // Lets those sessions ping once more, and never again.
  void SilenceIdleSessions();

  // Calls any member as root until the answer is definite. `response` gets the first message.
  server::RpcStatus Ask(const Method& method, const google::protobuf::Message& request,
                        google::protobuf::Message& response);
  // Does the same, and requires that the call ends with `error`.
  template <typename Response>
  Response Expect(const Method& method, const google::protobuf::Message& request,
                  kvsm::Error error = kvsm::Error::kNone) {
    Response response;
    CheckStatus(method, request, Ask(method, request, response), error);
    return response;
  }
  HttpResult Fetch(HttpCall call);
  // Returns a new token of root, which lasts for at least two seconds. It is empty while authentication is off.
  std::string LogIn();

  // Declares that the cluster does not suit this trial, whose promise then does not count as exercised.
  void Skip() { is_skipped = true; }
  void Sleep(int64_t micros);
  // Runs the simulation until `is_done` returns true, which something must bring about.
  void RunUntil(const std::function<bool()>& is_done);
  // Requires that `holds`, which may make calls, returns true within `micros`.
  void Await(std::string_view what, int64_t micros, const std::function<bool()>& holds);
  // Fails the run unless `holds` is true. `what` says what should have happened.
  void Require(bool holds, std::string_view what);

  Context& context;
  Fleet& fleet;
  ClientComputer& computer;
  Api& api;
  ZooKeeperClients& zookeeper;
  const char* name = "";  // Reports name the trial that is under way.
  bool is_skipped = false;

 private:
  void Restart(const std::vector<Host*>& hosts);
  void CheckStatus(const Method& method, const google::protobuf::Message& request, const server::RpcStatus& status,
                   kvsm::Error error);
};

// A TrialKind drives one limit, duty or disturbance of the server until it shows, and checks it from both sides.
struct TrialKind {
  const char* witness;  // This names its promise (sim/promises.h).
  void (*run)(Trial&);
  bool is_last = false;  // The cluster is of no use afterwards.
};

// Each of these is defined in the file of its name.
std::vector<TrialKind> LimitTrials();
std::vector<TrialKind> DutyTrials();
std::vector<TrialKind> DisturbanceTrials();
std::vector<TrialKind> MemoryTrials();

// Returns a put of `bytes` to a key that begins with "trial/".
etcdserverpb::PutRequest TrialPut(int key, size_t bytes);

// Returns a request for the range of those keys.
template <typename Request>
Request OfAllTrialKeys() {
  Request request;
  request.set_key("trial/");
  request.set_range_end("trial0");
  return request;
}

inline constexpr Method kDeleteRange{"/etcdserverpb.KV/DeleteRange", "/v3/kv/deleterange"};
inline constexpr Method kCompact{"/etcdserverpb.KV/Compact", "/v3/kv/compaction"};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_TRIAL_H_
