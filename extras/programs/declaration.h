// Declaration validates and records what an application declares. The run (deployment.cc) implements the rest.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_DECLARATION_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_DECLARATION_H_

#include <deque>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "extras/programs/deployment.h"
#include "extras/programs/operator.h"

namespace lockstep::sim::app {

template <typename Function>
struct Named {
  std::string name;
  std::function<Function> function;
};

class Declaration : public Deployment {
 public:
  using Deployment::Eventually;

  void AddProcess(std::string name, std::function<int()> main) override {
    if (AddName(name)) clients_.push_back({std::move(name), [main = std::move(main)](auto&&) { return main(); }});
  }
  void AddClient(std::string name, std::function<int(kv::ClientOptions)> main) override {
    uses_store_ = true;
    if (AddName(name)) clients_.push_back({std::move(name), std::move(main)});
  }
  void AddMember(std::string name, std::function<int(kv::ServerOptions)> main) override {
    if (members_.size() == kServersMax) Refuse(absl::StrCat("at most ", kServersMax, " processes can embed a member"));
    if (AddName(name)) members_.push_back({{.name = std::move(name)}, std::move(main)});
  }
  void ConfigureServers(std::function<void(kv::ServerOptions&)> configure) override {
    if (IsDeclaring()) configurations_.push_back(std::move(configure));
  }
  void Always(std::string name, std::function<absl::Status()> check) override {
    if (IsDeclaring()) invariants_.push_back({Readable(name, 100), std::move(check)});
  }
  void Eventually(std::string name, std::function<absl::Status()> check) override {
    if (IsDeclaring()) conditions_.push_back({Readable(name, 100), std::move(check)});
  }
  void DisableOperator() override { SetMandate(Mandate::kNothing); }
  void AllowDisasters() override { SetMandate(Mandate::kDisasters); }

 protected:
  void Refuse(const std::string& why) { Fail("ValidDeploymentProp", why); }
  bool IsDeclaring() {
    if (has_started_) Refuse("processes, checks and options must be declared before the run starts");
    return !has_started_;
  }

  bool has_started_ = false;
  bool uses_store_ = false;  // A process or a check calls the key-value store.
  std::set<std::string, std::less<>> names_;
  std::vector<Named<int(kv::ClientOptions)>> clients_;
  std::deque<Member> members_;
  std::vector<std::string> resources_;
  std::vector<std::function<void(kv::ServerOptions&)>> configurations_;
  std::vector<Named<absl::Status()>> invariants_;
  std::vector<Named<absl::Status()>> conditions_;
  Mandate mandate_ = Mandate::kMaintenance;

 private:
  static constexpr size_t kProcessesMax = 32;

  void NameResource(const std::string& name) override { resources_.push_back(name); }
  bool AddName(const std::string& name) {
    if (name.empty() || Readable(name, 100) != name || !names_.insert(name).second) {
      Refuse("the name '" + name + "' of a process must be unique, and have 1 to 100 bytes of printable text");
    }
    if (names_.size() > kProcessesMax) Refuse(absl::StrCat("a deployment has at most ", kProcessesMax, " processes"));
    return IsDeclaring();
  }
  void SetMandate(Mandate mandate) {
    if (mandate_ != Mandate::kMaintenance && mandate_ != mandate)
      Refuse("call either DisableOperator or AllowDisasters, but not both");
    if (IsDeclaring()) mandate_ = mandate;
  }
};

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_DECLARATION_H_
