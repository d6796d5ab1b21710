// SiteHost runs a GroupSet for the operator of sim/careless.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_SITE_HOST_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_SITE_HOST_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "extras/groups/host/group_set.h"
#include "extras/groups/sim/context.h"
#include "sim/careless/site_host.h"

namespace lockstep::sim::multi {

class SiteHost final : public careless::SiteHost {
 public:
  // The references outlive the host. `group` is the one that the clients use at each moment.
  SiteHost(careless::Site& site, Context& context, const GroupId& group, uint32_t number);
  ~SiteHost() override;

  // Calls GroupSet::ForceRestart as an embedding program would, without the checks of `lockstep groups`, if the replica
  // follows a leader. `done` gets FailedPrecondition otherwise. Requires: state() is not null.
  void ForceFollower(const runtime::Completion& done);

  // Returns the lost objects that `lockstep groups status` prints for this host.
  std::vector<std::string> ListLostKeys();

  // Returns the status of this host's replica of `group`, if its process runs and has one.
  std::optional<runtime::ReplicaStatus> FindStatus(GroupId group) const;

  const State* state() override;
  bool Has(const std::string& key) override;
  bool HasApplied(const std::string& key) override;
  void Shutdown() override { Crash(); }

 private:
  struct Program;

  uint64_t history() override;
  void Start() override;
  void StopProgram() override;
  absl::Status Open();

  Context& context_;
  const GroupId& group_;
  std::unique_ptr<Program> program_;
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_SITE_HOST_H_
