#include "extras/groups/tests/filestore/benchmark_servers.h"

#include <chrono>
#include <ctime>
#include <fstream>
#include <iostream>
#include <optional>
#include <stdexcept>

#include "absl/strings/str_cat.h"
#include "lockstep/groups.h"
#include "lockstep/objects.h"
#include "tests/support/scratch.h"

namespace lockstep::tests {
namespace {

constexpr int64_t kTimeoutSeconds = 120;

// Returns the number that follows `label` in a file of /proc.
uint64_t ReadProcField(pid_t pid, const std::string& file, const std::string& label) {
  std::ifstream in(absl::StrCat("/proc/", pid, "/", file));
  for (std::string line; std::getline(in, line);) {
    if (line.starts_with(label)) return std::stoull(line.substr(label.size()));
  }
  throw std::runtime_error(absl::StrCat("/proc/", pid, "/", file, " has no ", label));
}

std::string ReadResponse(Process& server) {
  const std::optional<std::string> line = server.ReadLine(kTimeoutSeconds);
  if (!line.has_value()) throw std::runtime_error("a server does not respond");
  return *line;
}

}  // namespace

void Require(const absl::Status& status) {
  if (!status.ok()) throw std::runtime_error(status.ToString());
}

ProcessUsage MeasureProcess(pid_t pid) {
  clockid_t clock = 0;
  timespec cpu{};
  if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &cpu) != 0) {
    throw std::runtime_error("cannot read the CPU time of a process");
  }
  return {.cpu_seconds = static_cast<double>(cpu.tv_sec) + static_cast<double>(cpu.tv_nsec) / 1e9,
          .written_bytes = ReadProcField(pid, "io", "write_bytes:"),
          .peak_resident_bytes = ReadProcField(pid, "status", "VmHWM:") << 10};
}

void Serve(const std::vector<std::string>& arguments) {
  MultiNodeOptions options;
  options.cluster = 0x62656e6368;
  options.id = {static_cast<uint32_t>(std::stoul(arguments.at(1))), 0};
  options.directory = arguments.at(2);
  options.log = [](LogSeverity severity, const std::string& line) {
    if (severity == LogSeverity::kError) LogToStandardError(severity, line);
  };
  const uint64_t groups = std::stoull(arguments.at(3));
  std::vector<NodeId> founders;
  for (uint32_t number = 1; number <= kServers; ++number) {
    founders.push_back({number, 0});
    options.addresses[founders.back()] = arguments.at(3 + number);
  }
  options.listen_address = options.addresses[options.id];
  const auto node = MultiNode::Start(options, [](const ReplicaContext& context) { return MakeObjectReplica(context); });
  Require(node.status());
  for (GroupId group = 1; group <= groups; ++group) Require((*node)->CreateGroup(group, "objects", founders));
  Require((*node)->ServeClients("127.0.0.1:0"));
  std::cout << (*node)->client_address() << std::endl;
  for (std::string line; std::getline(std::cin, line);) {
    for (GroupId group = 1; group <= groups; ++group) {
      Require((*node)->WaitUntilReady(group, std::chrono::seconds(kTimeoutSeconds)));
    }
    std::cout << "ready" << std::endl;
  }
}

Servers::Servers(const std::string& directory, uint64_t groups) {
  const std::vector<std::string> addresses = NewAddresses(kServers);
  for (uint32_t number = 1; number <= kServers; ++number) {
    std::vector<std::string> arguments = {"/proc/self/exe", "serve", absl::StrCat(number),
                                          absl::StrCat(directory, "/", number), absl::StrCat(groups)};
    arguments.insert(arguments.end(), addresses.begin(), addresses.end());
    processes_.push_back(std::make_unique<Process>(arguments));
  }
  for (const auto& process : processes_) client_addresses_.push_back(ReadResponse(*process));
  WaitForAllReplicas();
}

void Servers::WaitForAllReplicas() {
  for (const auto& process : processes_) process->Write("wait\n");
  for (const auto& process : processes_) ReadResponse(*process);
}

std::vector<ProcessUsage> Servers::Measure() const {
  std::vector<ProcessUsage> usage;
  usage.reserve(processes_.size());
  for (const auto& process : processes_) usage.push_back(MeasureProcess(process->pid()));
  return usage;
}

}  // namespace lockstep::tests
