// This scheduler runs on several replicas. It watches its configuration, and only the elected replica does any work.
//
//   scheduler DIRECTORY
//
// For brevity, both replicas live in this process and share one embedded member. In a real deployment each replica
// starts its own member of one cluster, or calls kv::Client::Connect. The class Scheduler is the same in either case.
#include <cstdint>
#include <iostream>
#include <string>
#include <utility>

#include "lockstep/kv_server.h"

namespace kv = lockstep::kv;

// Printer stands for a system outside the store. It rejects a write whose fencing token is older than the newest
// token that it has seen.
class Printer {
 public:
  void Print(int64_t fencing_token, const std::string& job) {
    const bool is_stale = fencing_token < newest_token_;
    if (!is_stale) newest_token_ = fencing_token;
    std::cout << "printer: " << (is_stale ? "rejected " : "accepted ") << job << "\n";
  }

 private:
  int64_t newest_token_ = 0;
};

// For brevity, value() ends the program if a call fails.
class Scheduler {
 public:
  Scheduler(kv::Client& store, std::string name) : store_(store), name_(std::move(name)) {}

  // Reads the configuration, and watches it from the next revision on, so that no change is missed in between.
  kv::Watcher LoadConfiguration() {
    const kv::RangeResponse current = store_.Range(kv::KeyRange::Prefix("config/")).value();
    for (const kv::Record& record : current.records) Configure(record);
    return store_.Watch(kv::KeyRange::Prefix("config/"), {.start_revision = current.revision + 1}).value();
  }

  // Waits for changes. A real program would use Watcher::Subscribe, and load the configuration again after an error.
  void ApplyChanges(kv::Watcher& watcher) {
    const kv::WatchResponse changes = watcher.Next().value();
    for (const kv::Event& event : changes.events) Configure(event.record);
  }

  kv::Future<kv::LockHandle> Campaign() { return store_.CampaignAsync("scheduler", name_); }

  // A leader may have been replaced without knowing it yet, so its writes to the store and to the printer are
  // both fenced.
  void RunJob(const kv::LockHandle& leadership, Printer& printer, const std::string& job) {
    const kv::TxnResponse recorded =
        store_.Txn({.when = {leadership.Guard()}, .then = {kv::PutOp{"last-job", job}}}).value();
    std::cout << "store: " << (recorded.succeeded ? "accepted " : "rejected ") << job << "\n";
    printer.Print(leadership.fencing_token(), job);
  }

 private:
  void Configure(const kv::Record& record) const {
    std::cout << name_ << ": " << record.key << " = " << record.value << "\n";
  }

  kv::Client& store_;
  const std::string name_;
};

int main(int argc, char** argv) {
  if (argc != 2) return std::cerr << "usage: scheduler DIRECTORY\n", 2;
  const auto server = kv::Server::Start({.data_dir = argv[1]});
  if (!server.ok()) return std::cerr << server.status() << "\n", 1;
  kv::Client& store = (*server)->client();
  Scheduler first(store, "first");
  Scheduler second(store, "second");

  store.Put("config/interval", "60").value();
  kv::Watcher watcher = first.LoadConfiguration();
  store.Put("config/interval", "10").value();
  first.ApplyChanges(watcher);

  Printer printer;
  const kv::LockHandle first_term = first.Campaign().Get().value();
  kv::Future<kv::LockHandle> candidacy = second.Campaign();
  std::cout << "leader: " << store.Leader("scheduler").value().record->value << "\n";
  first.RunJob(first_term, printer, "job 1");

  // Revoking the lease simulates a leader that pauses until its lease has expired.
  store.RevokeLease(first_term.lease()).value();
  const kv::LockHandle second_term = candidacy.Get().value();
  std::cout << "leader: " << store.Leader("scheduler").value().record->value << "\n";
  second.RunJob(second_term, printer, "job 2");
  first.RunJob(first_term, printer, "job 3");
}
