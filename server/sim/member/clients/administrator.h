// Administrator makes the calls that concern the real members and the workload's keys, which generated requests do not
// name, and it grants leases whose ids the cluster chooses.
//
// These calls change replicated state, so the members' state comparisons and the backups cover their effects.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_ADMINISTRATOR_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_ADMINISTRATOR_H_

#include <cstdint>
#include <map>
#include <set>
#include <tuple>

#include "server/sim/member/clients/api.h"
#include "server/sim/member/context.h"
#include "server/sim/member/fleet.h"

namespace lockstep::sim::member {

inline constexpr Method kDowngrade{"/etcdserverpb.Maintenance/Downgrade", "/v3/maintenance/downgrade"};

class Administrator {
 public:
  // The arguments outlive this object.
  Administrator(Context& context, Fleet& fleet, Api& api) : context_(context), fleet_(fleet), api_(api) {}

  // Sends `host` a randomly chosen administrative operation, such as a compaction or a lease grant.
  // An operation is one API call or a short sequence of calls.
  void Act(const Host& host);

 private:
  // Makes a call and ignores its response. Api still checks for internal errors and malformed responses.
  template <typename Response>
  void Send(const Host& host, const Method& method, const google::protobuf::Message& request) {
    api_.Call<Response>(host, kRoot, method, request, [](const auto&, const auto&) {});
  }

  void CompareHashes();
  void Compact(const Host& host);
  void Maintain(const Host& host);
  void GrantLease(const Host& host);
  void UseLease(const Host& host, int64_t id);
  void ReadMuch(const Host& host);

  Context& context_;
  Fleet& fleet_;
  Api& api_;
  std::set<int64_t> lease_ids_;
  // Maps a cluster's number, a revision and a compaction revision to the key-value hash that a member reported for
  // them.
  std::map<std::tuple<uint32_t, int64_t, int64_t>, uint32_t> hashes_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_ADMINISTRATOR_H_
