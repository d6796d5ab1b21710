// ProgramFaults injects the faults that name a program's processes and resources: those of a script, and cuts between
// any two of them. It also shows each process's side of every cut.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_PROGRAM_FAULTS_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_PROGRAM_FAULTS_H_

#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "extras/programs/deployment.h"
#include "extras/programs/program_host.h"

namespace lockstep::sim::app {

class ProgramFaults final : public FaultScript {
 public:
  // All arguments outlive this object.
  ProgramFaults(member::Context& context, Kernel& kernel, std::deque<ProgramHost>& hosts,
                const std::vector<std::string>& resources);

  // Injects random faults from now on, for as long as the run has any. The first `members` hosts have a member.
  void Start(size_t members);
  // Gives each of these faults one opportunity.
  void Strike(size_t members);
  void CorrectClocks();
  // Returns the index of the member that a client which starts now tries first. That is often one that lags.
  size_t DrawFirstMember(size_t members);
  // Call this after each step.
  void ShowCuts();
  // Returns the time until which what `from` sends to `to` is held back.
  int64_t HeldUntil(const std::string& from, const std::string& to) const;

  void Crash(std::string_view process) override;
  void Kill(std::string_view process) override;
  void Stop(std::string_view process) override;
  void KeepDown(std::string_view process, Duration duration) override;
  void Pause(std::string_view process, Duration duration) override;
  void Cut(std::string_view from, std::string_view to, Duration duration) override;
  void Isolate(std::string_view process, Duration duration) override;
  void StallDisk(std::string_view process, Duration duration) override;
  void FillDisk(std::string_view process, Duration duration) override;
  void JumpClock(std::string_view process, Duration by) override;

 private:
  // Returns null, and fails the run, if there is no such process.
  ProgramHost* Find(std::string_view process);
  // Counts a scripted `fault`, and passes the process's host to `inject` unless the process is down.
  void Strike(Fault fault, std::string_view process, const std::function<void(ProgramHost&)>& inject);
  int64_t EndOf(Duration duration);
  void Hold(std::string_view from, std::string_view to, int64_t until_micros);
  void CutAtRandom(Fault fault);
  void LetMemberLag(Fault fault, size_t members);
  void MaybeStrandWatchers(size_t members);
  bool IsCut(const Lane& from, const Lane& to) const;
  std::string DescribeCuts(const Lane& own) const;

  member::Context& context_;
  World& world_;
  Kernel& kernel_;
  std::deque<ProgramHost>& hosts_;
  const std::vector<std::string>& resources_;
  std::map<std::pair<std::string, std::string>, int64_t> held_;
  LinkSet shown_links_;
  uint64_t shown_starts_ = 0;
  bool have_holds_changed_ = false;
};

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_PROGRAM_FAULTS_H_
