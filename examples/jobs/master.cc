#include <algorithm>
#include <vector>

#include "examples/jobs/scheduler.h"

namespace jobs {
namespace {

namespace kv = lockstep::kv;
namespace self = kv::this_process;
using namespace std::chrono_literals;

// Takes each job of `shard` one step further. A job's value is the key of its worker, or "done".
void Schedule(kv::Client& store, const kv::LockHandle& lead, int shard, self::Messenger& messenger,
              const Accept& accept) {
  const std::string prefix = "job/" + std::to_string(shard) + "/";
  const auto workers = store.Range(kv::KeyRange::Prefix("worker/"));
  const auto jobs = store.Range(kv::KeyRange::Prefix(prefix));
  if (!workers.ok() || !jobs.ok() || workers->records.empty()) return;
  for (int number = 0; number < kJobsPerShard; ++number) {
    const std::string key = prefix + std::to_string(number);
    const auto found = std::ranges::find(jobs->records, key, &kv::Record::key);
    const kv::Record job = found != jobs->records.end() ? *found : kv::Record();
    if (job.value == "done") continue;
    const auto change = [&](const std::string& value) {
      const auto done =
          store.Txn({.when = {lead.Guard(), kv::Compare::ModRevision(key, kv::Relation::kEqual, job.mod_revision)},
                     .then = {kv::PutOp{key, value}}});
      return done.ok() && done->succeeded;
    };
    const auto worker = std::ranges::find(workers->records, job.value, &kv::Record::key);
    if (worker == workers->records.end()) {
      change(workers->records[self::Random(workers->records.size())].key);
    } else if (messenger.Call(worker->value, key, 1s).value_or("") == "finished" && change("done")) {
      accept(key, worker->key.substr(sizeof("worker")));
    }
  }
}

}  // namespace

int RunMaster(const kv::ServerOptions& options, const Accept& accept) {
  const auto server = kv::Server::Start(options);
  const auto messenger = self::Messenger::Create();
  if (!server.ok() || !messenger.ok()) {
    self::Log((server.ok() ? messenger.status() : server.status()).ToString());
    return 1;
  }
  kv::Client& store = (*server)->client();
  std::vector<self::Thread> threads(kShards);
  for (int shard = 0; shard < kShards; ++shard) {
    threads[shard] = self::Thread([&, shard] {
      while (!self::WaitForStop(200ms)) {
        const auto lead = store.Campaign("shard/" + std::to_string(shard), options.name, {.ttl = 3s});
        while (lead.ok() && lead->is_held() && !self::WaitForStop(500ms))
          Schedule(store, *lead, shard, **messenger, accept);
      }
    });
  }
  const self::Thread stopper([&] {
    self::WaitForStop();
    (*server)->Stop();
  });
  const absl::Status status = (*server)->Wait();
  self::RequestStop();
  if (!status.ok()) self::Log(status.ToString());
  return status.ok() ? 0 : 1;
}

}  // namespace jobs
