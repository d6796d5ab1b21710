#include "extras/groups/tests/host_process.h"

#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <future>
#include <iostream>
#include <numeric>
#include <sstream>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "core/state.h"
#include "extras/groups/host/group_set.h"
#include "extras/groups/tests/counter.h"
#include "lockstep/groups.h"
#include "tests/support/scratch.h"

namespace lockstep::tests {
namespace {

constexpr std::chrono::minutes kRequestTimeout{1};
constexpr double kResponseSeconds = 300;

void CheckOk(const absl::Status& status) {
  if (status.ok()) return;
  std::fprintf(stderr, "host process: %s\n", status.ToString().c_str());
  std::_Exit(1);
}

bool CanAcknowledge(const State& state) {
  return state.role == Role::kLeader && state.log.TermAt(state.commit_index) == state.current_term;
}

// Operations holds the calls that a MultiNode and a NodeThread have in common.
struct Operations {
  std::function<void(uint64_t groups)> create;
  std::function<std::vector<GroupId>(uint64_t groups)> led;
  std::function<absl::Status(GroupId, std::string, runtime::AnswerDone)> propose;
};

// Keeps a fixed number of commands in flight in each group. A command that fails is not replaced.
class Load {
 public:
  Load(const Operations& operations, size_t bytes) : operations_(operations), command_(bytes, 'x') {}

  std::string Run(const std::vector<GroupId>& groups, size_t window, double seconds) {
    in_flight_ = groups.size() * window;
    for (const GroupId group : groups) {
      for (size_t i = 0; i < window; ++i) Propose(group);
    }
    std::this_thread::sleep_for(std::chrono::duration<double>(seconds));
    const uint64_t done = done_;
    is_running_ = false;
    while (in_flight_ > 0) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    return absl::StrCat(done, " ", failed_.load());
  }

 private:
  void Propose(GroupId group) {
    CheckOk(operations_.propose(group, command_, [this, group](const runtime::Answer& answer) {
      ++(answer.status.ok() ? done_ : failed_);
      if (answer.status.ok() && is_running_) return Propose(group);
      --in_flight_;
    }));
  }

  const Operations& operations_;
  const std::string command_;
  std::atomic<uint64_t> done_ = 0;
  std::atomic<uint64_t> failed_ = 0;
  std::atomic<size_t> in_flight_ = 0;
  std::atomic<bool> is_running_ = true;
};

void ServeCommands(const Operations& operations) {
  std::cout << "started" << std::endl;
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words(line);
    std::string verb;
    uint64_t groups = 0;
    words >> verb >> groups;
    if (verb == "create") {
      operations.create(groups);
      std::cout << "ok" << std::endl;
    } else if (verb == "leaders") {
      std::cout << operations.led(groups).size() << std::endl;
    } else {
      size_t window = 0;
      size_t bytes = 0;
      double seconds = 0;
      words >> window >> bytes >> seconds;
      LOCKSTEP_CHECK(verb == "load" && !words.fail());
      std::cout << Load(operations, bytes).Run(operations.led(groups), window, seconds) << std::endl;
    }
  }
}

// A child process has these arguments, in order: the word "host"; "single" or "multi"; "record" or "plain"; the
// directory; the child's index; and the six addresses of the three processes.
struct ChildArguments {
  explicit ChildArguments(char** argv)
      : is_single_node(std::string_view(argv[2]) == "single"),
        records(std::string_view(argv[3]) == "record"),
        directory(argv[4]),
        index(std::stoul(argv[5])) {
    for (size_t i = 0; i < 2 * HostProcesses::kCount; ++i) addresses.emplace_back(argv[6 + i]);
    for (uint32_t number = 1; number <= HostProcesses::kCount; ++number) ids.push_back({number, 0});
  }

  template <typename Options>
  Options ToOptions() const {
    Options options;
    options.cluster = kHostCluster;
    options.id = ids[index];
    options.directory = directory;
    options.listen_address = addresses[index];
    for (size_t i = 0; i < ids.size(); ++i) options.addresses[ids[i]] = addresses[i];
    if (!records) options.recording_bytes = 0;
    options.log = [](LogSeverity severity, const std::string& line) {
      if (severity == LogSeverity::kError) LogToStandardError(severity, line);
    };
    return options;
  }

  bool is_single_node;
  bool records;
  std::string directory;
  size_t index;
  std::vector<std::string> addresses;
  std::vector<NodeId> ids;
};

void RunMultiNode(const ChildArguments& arguments) {
  auto started = MultiNode::Start(arguments.ToOptions<MultiNodeOptions>(), [](const ReplicaContext&) {
    return std::make_unique<ReplicaWithSessions<Counter>>();
  });
  CheckOk(started.status());
  MultiNode& node = **started;
  CheckOk(node.ServeClients(arguments.addresses[HostProcesses::kCount + arguments.index]));
  Operations operations;
  operations.create = [&](uint64_t groups) {
    for (GroupId group = 1; group <= groups; ++group) {
      CheckOk(node.CreateGroup(group, "counter", arguments.ids, kRequestTimeout));
    }
  };
  operations.led = [&node](uint64_t groups) {
    std::vector<GroupId> led;
    CheckOk(node.Run([&](runtime::GroupSet& set) {
      for (GroupId id = 1; id <= groups; ++id) {
        if (const runtime::Group* group = set.Find(id); group != nullptr && CanAcknowledge(group->state()))
          led.push_back(id);
      }
    }));
    return led;
  };
  operations.propose = [&node](GroupId group, std::string command, runtime::AnswerDone done) {
    return node.Propose(group, std::move(command), std::move(done), kRequestTimeout);
  };
  ServeCommands(operations);
}

void RunSingleNode(const ChildArguments& arguments) {
  auto options = arguments.ToOptions<NodeOptions>();
  options.founding = runtime::FoundersOn(arguments.ids);
  Counter counter;
  SessionMachine sessions(counter);
  auto started = NodeThread::Start(options, sessions, nullptr);
  CheckOk(started.status());
  NodeThread& node = **started;
  Operations operations;
  operations.create = [](uint64_t groups) { LOCKSTEP_CHECK(groups == 1); };
  operations.led = [&node](uint64_t /*groups*/) {
    std::vector<GroupId> led;
    node.Run([&led](Node& running) { led.assign(CanAcknowledge(running.state()) ? 1 : 0, 1); });
    return led;
  };
  operations.propose = [&node](GroupId /*group*/, std::string command, runtime::AnswerDone done) {
    return node.Propose(std::move(command), std::move(done));
  };
  ServeCommands(operations);
}

}  // namespace

void RunHostIfChild(int argc, char** argv) {
  if (argc != 6 + 2 * HostProcesses::kCount || std::string_view(argv[1]) != "host") return;
  const ChildArguments arguments(argv);
  if (arguments.is_single_node) {
    RunSingleNode(arguments);
  } else {
    RunMultiNode(arguments);
  }
  std::exit(0);
}

HostProcesses::HostProcesses(HostPlan plan) : plan_(std::move(plan)), addresses_(NewAddresses(2 * kCount)) {
  LOCKSTEP_CHECK(std::filesystem::create_directories(plan_.directory));
  for (size_t i = 0; i < kCount; ++i) Start(i);
}

HostProcesses::~HostProcesses() {
  processes_ = {};
  std::error_code ignored;
  std::filesystem::remove_all(plan_.directory, ignored);
}

void HostProcesses::Start(size_t index) {
  std::vector<std::string> arguments = {std::filesystem::read_symlink("/proc/self/exe").string(),
                                        "host",
                                        plan_.is_single_node ? "single" : "multi",
                                        plan_.records ? "record" : "plain",
                                        absl::StrCat(plan_.directory, "/", index + 1),
                                        std::to_string(index)};
  arguments.insert(arguments.end(), addresses_.begin(), addresses_.end());
  processes_.at(index) = std::make_unique<Process>(arguments);
  LOCKSTEP_CHECK(processes_[index]->ReadLine(kResponseSeconds) == "started");
}

std::string HostProcesses::client_address(size_t index) const { return addresses_.at(kCount + index); }

std::vector<std::string> HostProcesses::Ask(const std::string& command) {
  for (const auto& process : processes_) {
    if (process != nullptr) process->Write(command + "\n");
  }
  std::vector<std::string> responses;
  for (const auto& process : processes_) {
    if (process == nullptr) continue;
    std::optional<std::string> response = process->ReadLine(kResponseSeconds);
    LOCKSTEP_CHECK(response.has_value());
    responses.push_back(*std::move(response));
  }
  return responses;
}

std::vector<uint64_t> HostProcesses::CountLeaders(uint64_t groups) {
  std::vector<uint64_t> counts;
  for (const std::string& response : Ask(absl::StrCat("leaders ", groups))) counts.push_back(std::stoull(response));
  return counts;
}

bool HostProcesses::AwaitLeaders(uint64_t groups) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(2);
  while (std::chrono::steady_clock::now() < deadline) {
    const std::vector<uint64_t> counts = CountLeaders(groups);
    if (std::accumulate(counts.begin(), counts.end(), uint64_t{0}) == groups) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  return false;
}

}  // namespace lockstep::tests
