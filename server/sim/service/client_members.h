// MemberClients adds, promotes, removes, updates and lists members. It leaves it to the service to refuse a change that
// would cost the quorum.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_MEMBERS_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_MEMBERS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/configuration.h"
#include "kvsm/api/cluster.pb.h"
#include "kvsm/command.pb.h"
#include "server/sim/service/client_calls.h"
#include "server/sim/service/judge.h"
#include "sim/links.h"
#include "sim/server.h"
#include "sim/world.h"

namespace lockstep::sim {

class MemberClients final : public MemberPlans {
 public:
  // If `changes_members` is true, these clients are the only source of membership changes.
  MemberClients(World& world, bool changes_members, Servers& servers, Judge& judge, ClientCalls& calls)
      : world_(world), changes_members_(changes_members), servers_(servers), judge_(judge), calls_(calls) {}

  void ChangeMembers(uint32_t number);

  bool KeepQuorum(ServerSet members) const override;
  // Describes the membership change that is still incomplete, or returns an empty string.
  std::string Waits() const;
  // Returns true if leaders can be expected to stay in office long enough to expire leases. Without PreVote and
  // CheckQuorum, a server that hears no leader may keep deposing them, whether it is removed or cut off.
  bool LeadersLast() const;

 private:
  // A Plan is a membership change that was requested and may still take effect.
  struct Plan {
    Judge::Action action = kvsm::proto::ChangeMember::ADD;
    etcdserverpb::Member member;  // For an addition, this describes the member to add.
    bool leads = false;           // This is true if the member was the leader at the time of the request.
  };

  void ListMembers(uint32_t number);
  void AddMember(uint32_t number);
  void RemoveMember(uint32_t number);
  void PromoteMember(uint32_t number);
  void UpdateMember(uint32_t number);
  bool MayCome(const Plan& plan) const;
  template <typename Response, typename Request>
  void SendChange(uint32_t number, const char* method, const Request& request, const Plan& plan,
                  const std::string& name);
  std::optional<Configuration> InUse() const;

  World& world_;
  const bool changes_members_;
  Servers& servers_;
  Judge& judge_;
  ClientCalls& calls_;
  std::vector<Plan> plans_;
  // This is the last term that a candidate which could not win was seen to force on the others.
  mutable std::optional<Term> disturbed_term_;
  uint64_t last_url_ = 0;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_MEMBERS_H_
