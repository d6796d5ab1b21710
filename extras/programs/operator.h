// Operator maintains the cluster under an application. It upgrades members, switches their engines, damages and
// replaces them, and recovers from disasters. Its procedures are blocking code on kv::Client, in a process of its own.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_OPERATOR_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_OPERATOR_H_

#include <deque>
#include <functional>
#include <optional>
#include <string>

#include "extras/programs/program_host.h"
#include "sim/process/process_nemesis.h"

namespace lockstep::sim::app {

// A Member is a computer with a server, as the operator has set it up.
struct Member {
  kv::ServerOptions options;
  std::function<int(kv::ServerOptions)> main;  // The simulator's own servers have none.
  ProgramHost* host = nullptr;
  uint64_t id = 0;
  bool is_old_release = false;
  bool is_leaving = false;  // The member is damaged or being removed, so it may stop with any error.
  bool is_dismantled = false;
  bool needs_restore = false;
};

// Mandate says what the operator may do.
enum class Mandate : uint8_t { kNothing, kMaintenance, kDisasters };

class Operator final : public ProcessNemesis {
 public:
  // All arguments outlive this object. The members need their options and hosts before Start.
  Operator(member::Context& context, Kernel& kernel, std::deque<Member>& members, Mandate mandate);

  // This is the main function of a member's process.
  int RunMember(Member& member);
  bool is_busy() const { return host_.has_value() && !host_->has_finished(); }
  // Returns OK if no procedure is under way that can still end.
  absl::Status CheckIdle() const;

 private:
  void InjectOwnFaults() override;
  void RestartOne(Fault fault, const std::function<bool(Member&)>& change);

  // The following methods run in the operator's process.
  void RunProcedure(Fault fault, Member& target);
  // Returns true if the cluster consists of `members_`, and all of them are up to date. Learns their ids.
  bool Survey();
  void DamageFile(Fault fault, Member& target);
  void Replace(Member& target);
  void Join(Member& target);
  void ForceNewCluster(Member& survivor);
  void Restore();
  void Dismantle(Member& member);
  void Reinstall(Member& member);
  // Tries `attempt` on one member after another, until it returns OK.
  void Repeat(const std::string& step, const std::function<absl::Status(kv::Client&)>& attempt);
  // Runs `action` outside all processes, where it may crash one.
  void ActOnHosts(const std::function<void()>& action);
  void Linger();

  member::Context& context_;
  Kernel& kernel_;
  std::deque<Member>& members_;
  Mandate mandate_;
  std::string progress_;
  std::optional<ProgramHost> host_;
};

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_OPERATOR_H_
