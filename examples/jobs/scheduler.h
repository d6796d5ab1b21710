// A sharded job scheduler. Each master embeds a member, and stands for election in every shard. A shard's master
// assigns its jobs to the registered workers, and calls them until they have finished. A worker keeps a journal, so
// that it does not repeat a finished job after a crash.
#ifndef LOCKSTEP_EXAMPLES_JOBS_SCHEDULER_H_
#define LOCKSTEP_EXAMPLES_JOBS_SCHEDULER_H_

#include <functional>
#include <string>

#include "lockstep/kv_server.h"

namespace jobs {

inline constexpr int kShards = 2;
inline constexpr int kJobsPerShard = 6;

// Does a job's work. Several workers may try one job.
using Execute = std::function<void(const std::string& job)>;
// Uses the result of the worker `name`. It is called at most once for each job.
using Accept = std::function<void(const std::string& job, const std::string& name)>;

// These run until the process is asked to stop, or fails, and return its exit status.
int RunMaster(const lockstep::kv::ServerOptions& options, const Accept& accept);
int RunWorker(const lockstep::kv::ClientOptions& options, const std::string& name, const std::string& address,
              const Execute& execute);

}  // namespace jobs

#endif  // LOCKSTEP_EXAMPLES_JOBS_SCHEDULER_H_
