// This program runs a master or a worker as a real process. All of them share a working directory.
#include <string>

#include "examples/jobs/scheduler.h"

int main(int argc, char** argv) {
  namespace kv = lockstep::kv;
  namespace self = kv::this_process;
  const std::string name = argc == 2 ? argv[1] : "";
  kv::ServerOptions master{.data_dir = name,
                           .name = name,
                           .peer_url = "unix://" + name + ".peer",
                           .client_url = "unix://" + name + ".client"};
  kv::ClientOptions worker;
  for (const std::string each : {"master-1", "master-2", "master-3"}) {
    master.initial_cluster[each] = "unix://" + each + ".peer";
    worker.endpoints.push_back("unix://" + each + ".client");
  }
  if (master.initial_cluster.contains(name)) {
    return jobs::RunMaster(master,
                           [](const auto& job, const auto& from) { self::Log("accepted " + job + " from " + from); });
  }
  if (name.starts_with("worker-")) {
    return jobs::RunWorker(worker, name, "127.0.0.1:0", [](const std::string& job) {
      self::Sleep(std::chrono::milliseconds(self::Random(1000)));
      self::Log("executed " + job);
    });
  }
  self::Log("usage: jobs master-1 | master-2 | master-3 | worker-NAME");
  return 2;
}
