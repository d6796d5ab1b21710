// This replicated job queue shows sessions, clients, deterministic time, a cluster version, and backup and restore.
//
//   job_queue serve NUMBER DIRECTORY PEER1,CLIENTS1 [PEER2,CLIENTS2 ...]    runs a member; addresses are HOST:PORT
//   job_queue restore BACKUP DIRECTORY CLUSTER                              creates member 1 of a new cluster
//   job_queue ask CLIENTS COMMAND                                           add TEXT, take, done ID, clear, or count
//
// A member reads lines from standard input: "backup DIRECTORY", "compare" and "metrics". It hands over its leadership
// and exits at the end of the input. The environment variable CLUSTER replaces the default cluster id.
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <map>
#include <memory>
#include <span>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "lockstep/client.h"
#include "lockstep/node.h"

namespace {

constexpr std::chrono::seconds kTimeout(10);
// Version 2 added the command "clear".
constexpr uint16_t kVersion = 2;
// If a job is not reported as done within this time after a client took it, the queue hands it out again.
constexpr int64_t kVisibilityMillis = 30'000;

uint64_t Number(std::string_view text) { return std::strtoull(std::string(text).c_str(), nullptr, 10); }

class JobQueue final : public lockstep::StateMachine {
 public:
  void Apply(std::span<const lockstep::Command> commands, std::vector<std::string>& replies) override {
    for (const lockstep::Command& command : commands) replies.push_back(ApplyOne(command));
  }

  absl::StatusOr<std::string> Lookup(std::string_view /*query*/) override { return std::to_string(jobs_.size()); }

  // `jobs_` is an ordered map, so equal states yield equal snapshots. The "compare" command relies on that.
  std::unique_ptr<lockstep::SnapshotSource> Freeze() override {
    std::ostringstream out;
    for (const auto& [id, job] : jobs_) {
      out << id << ' ' << job.hidden_until_millis << ' ' << job.text.size() << ' ' << job.text << '\n';
    }
    return std::make_unique<lockstep::TextSource>(out.str());
  }

  absl::Status Restore(lockstep::SnapshotSource& source) override {
    const absl::StatusOr<std::string> text = lockstep::ReadToEnd(source);
    if (!text.ok()) return text.status();
    jobs_.clear();
    std::istringstream in(*text);
    for (uint64_t id = 0; in >> id;) {
      Job& job = jobs_[id];
      size_t size = 0;
      in >> job.hidden_until_millis >> size;
      job.text.resize(size);
      if (!in.ignore().read(job.text.data(), static_cast<std::streamsize>(size))) {
        return absl::DataLossError("the snapshot ends within a job");
      }
    }
    return in.eof() ? absl::OkStatus() : absl::DataLossError("the snapshot is not a job queue");
  }

 private:
  struct Job {
    std::string text;
    int64_t hidden_until_millis = 0;
  };

  std::string ApplyOne(const lockstep::Command& command) {
    const std::string_view bytes = command.bytes;
    if (bytes.starts_with("add ")) {
      jobs_[command.index].text = bytes.substr(4);
      return std::to_string(command.index);
    }
    if (bytes == "take") return Take(command.log_millis);
    if (bytes.starts_with("done ")) return jobs_.erase(Number(bytes.substr(5))) != 0 ? "done" : "no such job";
    // "clear" is new in version 2. Until all members support that version, every member treats it as unknown.
    if (bytes == "clear" && command.cluster_version >= 2) {
      jobs_.clear();
      return "cleared";
    }
    return "unknown command";
  }

  std::string Take(int64_t now_millis) {
    for (auto& [id, job] : jobs_) {
      if (job.hidden_until_millis > now_millis) continue;
      job.hidden_until_millis = now_millis + kVisibilityMillis;
      return std::to_string(id) + " " + job.text;
    }
    return "no job";
  }

  std::map<uint64_t, Job> jobs_;  // Each job's key is the Raft log index of the command that added it.
};

int Fail(const absl::Status& status) {
  std::cerr << "job_queue: " << status.message() << "\n";
  return 1;
}

void Operate(lockstep::NodeThread& node) {
  for (std::string line; std::getline(std::cin, line);) {
    lockstep::Answer answer{.why = absl::InvalidArgumentError("expected: backup DIRECTORY, compare, or metrics")};
    if (line.starts_with("backup ")) {
      answer = node.Backup(line.substr(7), lockstep::ReadLevel::kLinearizable, kTimeout);
    } else if (line == "compare") {
      answer = node.CompareStates(kTimeout);
    } else if (line == "metrics") {
      answer = {.outcome = lockstep::Outcome::kOk, .reply = node.Metrics()};
    }
    std::cout << answer.reply << (answer.ok() ? "ok" : answer.why.message()) << std::endl;
  }
}

int Serve(const std::vector<std::string>& arguments) {
  lockstep::NodeOptions options;
  const char* const cluster = std::getenv("CLUSTER");
  options.cluster = cluster != nullptr ? Number(cluster) : 0x6a6f6273;
  options.id = {static_cast<uint32_t>(Number(arguments[1])), 0};
  options.directory = arguments[2];
  options.founding.emplace();
  std::string clients;
  for (size_t i = 3; i < arguments.size(); ++i) {
    const lockstep::NodeId member{static_cast<uint32_t>(i - 2), 0};
    const size_t comma = arguments[i].find(',');
    if (comma == std::string::npos) return Fail(absl::InvalidArgumentError(arguments[i] + " is not PEER,CLIENTS"));
    options.founding->voters.insert(member);
    options.addresses[member] = arguments[i].substr(0, comma);
    if (member == options.id) clients = arguments[i].substr(comma + 1);
  }
  options.listen_address = options.addresses[options.id];

  JobQueue queue;
  lockstep::SessionMachine machine(queue, kVersion);
  const auto node = lockstep::NodeThread::Start(options, machine, nullptr);
  if (!node.ok()) return Fail(node.status());
  if (const absl::Status status = (*node)->ServeClients(clients); !status.ok()) return Fail(status);
  // The member keeps running if this wait times out, because the other members may start later.
  const absl::Status ready = (*node)->WaitUntilReady(kTimeout);
  (*node)->Run([&ready](lockstep::Node& inner) {
    std::cout << (ready.ok() ? "ready" : "waiting") << " at " << inner.client_address() << std::endl;
  });
  Operate(**node);
  (*node)->HandOver(kTimeout);
  return 0;
}

int Restore(const std::vector<std::string>& arguments) {
  lockstep::NodeOptions options;
  options.cluster = Number(arguments[3]);
  options.id = {1, 0};
  options.directory = arguments[2];
  JobQueue queue;
  lockstep::SessionMachine machine(queue, kVersion);
  const absl::Status status = lockstep::RestoreBackup(arguments[1], options, machine);
  return status.ok() ? 0 : Fail(status);
}

int Ask(const std::vector<std::string>& arguments) {
  lockstep::Client client({arguments[1]}, {});
  const lockstep::Answer answer = arguments[2] == "count" ? client.Read("") : client.Propose(arguments[2]);
  if (answer.outcome == lockstep::Outcome::kUnknown) std::cerr << "The command may have taken effect.\n";
  if (!answer.ok()) return Fail(answer.why);
  std::cout << answer.reply << "\n";
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  if (arguments.size() >= 4 && arguments[0] == "serve") return Serve(arguments);
  if (arguments.size() == 4 && arguments[0] == "restore") return Restore(arguments);
  if (arguments.size() == 3 && arguments[0] == "ask") return Ask(arguments);
  std::cerr << "usage: job_queue serve NUMBER DIRECTORY PEER1,CLIENTS1 [PEER2,CLIENTS2 ...]\n"
               "       job_queue restore BACKUP DIRECTORY CLUSTER\n"
               "       job_queue ask CLIENTS COMMAND\n";
  return 2;
}
