// A Site is what the operator of operator.h works on: some computers, and one product's commands and advice. The
// methods that take no Completion run the simulation until they are done, so no task may call them.
#ifndef LOCKSTEP_SIM_CARELESS_SITE_H_
#define LOCKSTEP_SIM_CARELESS_SITE_H_

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "runtime/files.h"
#include "sim/careless/ledger.h"
#include "sim/careless/site_host.h"

namespace lockstep::sim::careless {

class Site {
 public:
  // `context` outlives the site.
  explicit Site(StackContext& context) : world_(context.world), stack_(context) {}
  virtual ~Site() = default;

  StackContext& context() { return stack_; }
  Ledger& ledger() { return ledger_; }
  const std::vector<SiteHost*>& hosts() const { return hosts_; }

  // Creates the first cluster.
  virtual void Found() = 0;
  // These are calls of clients that live through the whole run. A read fails with NotFound if the key is missing.
  virtual void Write(const std::string& key, runtime::Completion done) = 0;
  virtual void Read(const std::string& key, runtime::Completion done) = 0;
  // Begins any administrative command, with any arguments.
  virtual void Administer(runtime::Completion done) = 0;
  // Takes any step of a runbook that changes the flags of the halted `host`.
  virtual void Reinstall(SiteHost& host) = 0;
  // Follows the remedies that the product names now, and nothing else. `round` counts the earlier calls.
  virtual void FollowAdvice(int round) = 0;
  // Makes mistakes that the product must refuse, in situations where no second check would. `write` returns the key of
  // a new, acknowledged write, or an empty string. Requires: the cluster serves. It need not serve afterwards.
  virtual void ProvokeRefusals(const std::function<std::string()>& write) = 0;

  // Returns true as soon as `condition` holds, or false after `timeouts` election timeouts.
  bool RunUntil(const std::function<bool()>& condition, int64_t timeouts);
  void Sleep(int64_t micros);
  // Returns the result of `call`, or DeadlineExceeded.
  absl::Status Await(const std::function<void(runtime::Completion)>& call);
  // Returns the writes that are on the intact disks which `counts` accepts, or on all if it is null.
  Writes Surviving(const std::function<bool(SiteHost&)>& counts = nullptr) const;
  // Deletes `path` on the halted `host`, or everything if it is empty. The host's writes are then lost.
  void Wipe(SiteHost& host, const std::string& path = "");
  void Say(const std::string& action) const { stack_.Log(0, "operator: " + action); }

 protected:
  World& world_;
  std::vector<SiteHost*> hosts_;  // Server n is at index n - 1.

 private:
  StackContext& stack_;
  Ledger ledger_{stack_};
};

}  // namespace lockstep::sim::careless

#endif  // LOCKSTEP_SIM_CARELESS_SITE_H_
