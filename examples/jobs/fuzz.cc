// This program runs three masters and two workers in the simulator.
#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "examples/jobs/scheduler.h"
#include "lockstep/sim_kv.h"

namespace {

namespace kv = lockstep::kv;

void Deploy(lockstep::sim::Deployment& run) {
  auto& executed = run.Make<std::map<std::string, std::set<std::string>>>();  // Maps each job to its workers.
  auto& accepted = run.Make<std::map<std::string, std::string>>();
  const auto job_moves = run.Sometimes("AJobMovesToAnotherWorker");
  for (const char* name : {"master-1", "master-2", "master-3"}) {
    run.AddMember(name, [&](const kv::ServerOptions& options) {
      return jobs::RunMaster(options, [&](const std::string& job, const std::string& worker) {
        if (!executed[job].contains(worker)) run.Fail("AcceptedWasExecuted", job);
        if (!accepted.emplace(job, worker).second) run.Fail("AcceptedOnce", job);
      });
    });
  }
  for (const std::string name : {"worker-1", "worker-2"}) {
    run.AddClient(name, [&, name, job_moves](const kv::ClientOptions& options) {
      return jobs::RunWorker(options, name, name + ":7000", [&](const std::string& job) {
        if (accepted.contains(job) && accepted[job] == name) run.Fail("FinishedIsRemembered", job);
        kv::this_process::Sleep(std::chrono::milliseconds(kv::this_process::Random(2000)));
        executed[job].insert(name);
        if (executed[job].size() > 1) job_moves();
      });
    });
  }
  run.Eventually("AllDone", [](kv::Client& store) {
    const auto all = store.Range(kv::KeyRange::Prefix("job/"));
    if (!all.ok()) return all.status();
    const auto done = static_cast<int>(std::ranges::count(all->records, "done", &kv::Record::value));
    return lockstep::sim::Require(done == jobs::kShards * jobs::kJobsPerShard, std::to_string(done) + " jobs are done");
  });
}

}  // namespace

int main(int argc, char** argv) { return lockstep::sim::Main(argc, argv, Deploy); }
