// This file describes three masters and their shared storage to the simulator.
#ifndef LOCKSTEP_EXAMPLES_STANDBY_DEPLOYMENT_H_
#define LOCKSTEP_EXAMPLES_STANDBY_DEPLOYMENT_H_

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "examples/standby/master.h"
#include "lockstep/sim_kv.h"

namespace standby {

struct Storage {
  bool Admit(int64_t token) { return (highest_token = std::max(highest_token, token)) == token; }

  int64_t highest_token = 0;
  std::vector<std::string> entries;
  std::string loss;  // This describes an entry that was overwritten.
};

class SimulatedJournal final : public Journal {
 public:
  explicit SimulatedJournal(lockstep::sim::Resource<Storage>& storage) : storage_(storage) {}

  std::optional<size_t> Open(int64_t token) override {
    return storage_.Call("Open", [&](Storage& storage) {
      return storage.Admit(token) ? std::optional(storage.entries.size()) : std::nullopt;
    });
  }

  bool Write(int64_t token, size_t position, const std::string& entry) override {
    return storage_.Call("Write " + std::to_string(position), [&](Storage& storage) {
      if (!storage.Admit(token)) return false;
      const std::string at = std::to_string(position) + ": ";
      lockstep::kv::this_process::Log(at + entry);
      storage.entries.resize(std::max(storage.entries.size(), position + 1));
      std::string& slot = storage.entries[position];
      if (!slot.empty()) storage.loss = "'" + at + entry + "' has overwritten '" + at + slot + "'";
      slot = entry;
      return true;
    });
  }

 private:
  lockstep::sim::Resource<Storage>& storage_;
};

inline void Deploy(lockstep::sim::Deployment& run, bool is_fenced) {
  auto& storage = run.AddResource<Storage>("journal");
  auto& journal = run.Make<SimulatedJournal>(storage);
  for (const char* name : {"master-1", "master-2", "master-3"}) {
    run.AddMember(name, [&journal, is_fenced](const auto& options) { return RunMaster(options, journal, is_fenced); });
  }
  const Storage& state = storage.state();
  run.Always("NoEntryIsOverwritten", [&state] { return lockstep::sim::Require(state.loss.empty(), state.loss); });
  run.Eventually("APrimaryServes", [&state, length = std::optional<size_t>()]() mutable {
    if (!length.has_value()) length = state.entries.size();
    return lockstep::sim::Require(state.entries.size() > *length, "the journal does not grow");
  });
}

}  // namespace standby

#endif  // LOCKSTEP_EXAMPLES_STANDBY_DEPLOYMENT_H_
