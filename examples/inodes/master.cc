// This is one master of a small distributed file system. The masters replicate the inode tree, and one is the primary.
//
//   master 1 FOLDER HOST1:PORT,CLIENTS1 HOST2:PORT,CLIENTS2 HOST3:PORT,CLIENTS3     (and with 2 and 3)
//
// Each has two addresses: HOST:PORT for the other masters, CLIENTS (also HOST:PORT) for clients (files.cc).
//
//   --storage=disk       keeps the inodes in RocksDB, in FOLDER/inodes, instead of in memory; masters may differ
//   --cache-bytes=N      limits the memory of that storage; the default is 512 MiB
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "examples/inodes/disk_store.h"
#include "examples/inodes/inode_machine.h"
#include "lockstep/node.h"

// Primary prints this master's leadership changes. A real file system would start and stop managing its storage
// workers in these callbacks.
class Primary final : public lockstep::NodeObserver {
 public:
  void OnLeading(lockstep::Term term) override { std::cout << "primary of term " << term << std::endl; }
  void OnSteppingDown(lockstep::Term term) override { std::cout << "no longer of term " << term << std::endl; }
  void OnStopped(const absl::Status& why) override { std::cerr << why << std::endl, std::_Exit(1); }
};

int Usage() {
  std::cerr << "usage: master [--storage=memory|disk] [--cache-bytes=N] NUMBER DIR HOST1:PORT,CLIENTS1 "
               "[HOST2:PORT,CLIENTS2 ...]\n";
  return 2;
}

int main(int argc, char** argv) {
  std::vector<std::string> arguments;
  lockstep::DiskTablesOptions tables;
  bool on_disk = false;
  for (const std::string& argument : std::vector<std::string>(argv + 1, argv + argc)) {
    if (argument.starts_with("--cache-bytes=")) {
      tables.cache_bytes = std::strtoull(argument.c_str() + 14, nullptr, 10);
    } else if (argument == "--storage=disk" || argument == "--storage=memory") {
      on_disk = argument == "--storage=disk";
    } else if (argument.starts_with("--")) {
      return Usage();
    } else {
      arguments.push_back(argument);
    }
  }
  if (arguments.size() < 3) return Usage();
  lockstep::NodeOptions options;
  options.cluster = 0x696e6f646573;
  options.id = {static_cast<uint32_t>(std::atoi(arguments[0].c_str())), 0};
  options.directory = arguments[1];
  options.driver.election_timeout_micros = 200'000;
  options.driver.election_spread_percent = 50;
  options.driver.core.lease_micros = 150'000;  // The leader lease ensures one primary at a time.
  // Take a snapshot every 50,000 log entries, so that a restart replays the log for about half a second. Without
  // --storage=disk, each snapshot writes all inodes, so use that option for many millions of inodes.
  options.driver.core.snapshot_interval_entries = 50'000;
  options.founding.emplace();
  std::string clients;
  for (size_t i = 2; i < arguments.size(); ++i) {
    const std::string& both = arguments[i];
    const size_t comma = both.find(',');
    if (comma == std::string::npos) return Usage();
    const lockstep::NodeId member{static_cast<uint32_t>(i - 1), 0};
    options.founding->voters.insert(member);
    options.addresses[member] = both.substr(0, comma);
    if (member == options.id) clients = both.substr(comma + 1);
  }
  options.listen_address = options.addresses[options.id];

  sigset_t ends;
  sigemptyset(&ends);
  sigaddset(&ends, SIGINT);
  sigaddset(&ends, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &ends, nullptr);

  tables.folder = options.directory + "/inodes";
  std::unique_ptr<inodes::InodeStore> store = std::make_unique<inodes::MemoryStore>();
  if (on_disk) {
    auto opened = inodes::DiskStore::Make(tables);
    if (!opened.ok()) return std::cerr << opened.status() << "\n", 1;
    store = *std::move(opened);
    options.driver.core.snapshot_trailing_bytes = 32 << 20;
    options.segment_bytes = 16 << 20;
  } else if (std::filesystem::exists(tables.folder)) {
    return std::cerr << tables.folder << " has this master's inodes: start it with --storage=disk\n", 1;
  }
  inodes::InodeMachine inodes(std::move(store));
  lockstep::SessionMachine machine(inodes);
  Primary primary;
  const auto node = lockstep::NodeThread::Start(options, machine, &primary);
  if (!node.ok()) return std::cerr << node.status() << "\n", 1;
  if (const absl::Status status = (*node)->ServeClients(clients); !status.ok()) return std::cerr << status << "\n", 1;
  int signal = 0;
  sigwait(&ends, &signal);
  (*node)->HandOver(std::chrono::seconds(1));
}
