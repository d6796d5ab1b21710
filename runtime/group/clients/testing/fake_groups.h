// FakeGroups stands in for the processes of a cluster with many groups, behind real client ports.
//
// A group has one state machine with sessions, which its replicas share. The test decides where the replicas are and
// which one leads. A command appends a word to a list and returns the list's length, and so does a query.
#ifndef LOCKSTEP_RUNTIME_GROUP_CLIENTS_TESTING_FAKE_GROUPS_H_
#define LOCKSTEP_RUNTIME_GROUP_CLIENTS_TESTING_FAKE_GROUPS_H_

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "runtime/group/clients/client_port.h"
#include "runtime/lifetime.h"
#include "runtime/machine/sessions.h"

namespace lockstep::runtime {

class FakeGroups {
 public:
  static constexpr int64_t kCommitMicros = 1000;

  explicit FakeGroups(Scheduler& scheduler) : scheduler_(scheduler) {}

  // Opens the client port of a process, and returns its address. `network` must outlive the port.
  std::string Start(uint32_t process, Network& network, const std::string& address, ClusterId cluster = 42) {
    const auto find = [this, process](uint64_t group) -> absl::StatusOr<Consensus*> {
      last_process = process;
      if (const auto at = errors.find(group); at != errors.end()) return at->second;
      const auto at = replicas_.find({group, process});
      if (at == replicas_.end()) return absl::NotFoundError("no replica is here");
      return at->second.get();
    };
    auto port = std::make_unique<ClientPort>(
        scheduler_, network, ClientPort::FindGroup(find),
        ClientPortOptions{
            .cluster = cluster, .self = {process, 0}, .listen_address = address, .command_bytes_max = 4 << 20});
    const absl::Status status = port->Listen();
    LOCKSTEP_CHECK(status.ok());
    addresses_[process] = port->address();
    ports_[process] = std::move(port);
    AnnounceAddresses();
    return addresses_[process];
  }
  void Stop(uint32_t process) { ports_.erase(process); }
  // Removes a server process from the list of addresses that clients are sent.
  void Retire(uint32_t process) {
    addresses_.erase(process);
    AnnounceAddresses();
  }

  // Moves the group's replicas to `processes`. The first process leads in a new term, unless `has_leader` is false.
  void Place(uint64_t group, const std::vector<uint32_t>& processes, bool has_leader = true) {
    Group& shared = groups_[group];
    ++shared.term;
    std::erase_if(replicas_, [group](const auto& entry) { return entry.first.first == group; });
    for (const uint32_t process : processes) {
      replicas_[{group, process}] = std::make_unique<Replica>(*this, shared, has_leader && process == processes[0]);
    }
    for (const auto& [process, port] : ports_) port->OnGroupChanged(group);
  }

  const std::vector<std::string>& words(uint64_t group) { return groups_[group].list.words; }
  size_t session_count(uint64_t group) { return groups_[group].sessions.session_count(); }

  std::map<uint64_t, absl::Status> errors;  // Every process reports the given error for each group listed here.
  uint32_t last_process = 0;                // Holds the number of the server process that last looked up a group.

 private:
  struct List final : StateMachine {
    void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
      for (const Command& command : commands) {
        words.emplace_back(command.bytes);
        replies.push_back(absl::StrCat(words.size()));
      }
    }
    absl::StatusOr<std::string> Lookup(std::string_view) override { return absl::StrCat(words.size()); }
    std::unique_ptr<SnapshotSource> Freeze() override { return nullptr; }
    absl::Status Restore(SnapshotSource&) override { return absl::UnimplementedError("there are no snapshots"); }

    std::vector<std::string> words;
  };
  struct Group {
    Term term = 0;
    Index index = 0;
    List list;
    SessionMachine sessions{list};
  };

  class Replica final : public Consensus {
   public:
    Replica(FakeGroups& all, Group& group, bool leads) : all_(all), group_(group) {
      state_.current_term = group.term;
      state_.role = leads ? Role::kLeader : Role::kFollower;
    }

    // Always applies a command that it has accepted. If the group's leader has changed meanwhile, the caller
    // nevertheless gets an Unknown error instead of the reply.
    absl::StatusOr<RequestId> Propose(SharedBytes command, AnswerDone done) override {
      if (state_.role != Role::kLeader) return absl::UnavailableError("this replica does not lead");
      return Later([&group = group_, term = group_.term, command = std::move(command), done = std::move(done)] {
        std::vector<std::string> replies;
        const Command entry{++group.index, term, command.view()};
        group.sessions.Apply({&entry, 1}, replies);
        if (group.term != term) return done({.status = absl::UnknownError("the leader has changed")});
        done({.index = group.index, .reply = replies.at(0)});
      });
    }
    absl::StatusOr<RequestId> Read(std::string query, ReadLevel level, AnswerDone done) override {
      if (state_.role != Role::kLeader && level != ReadLevel::kStale) return absl::UnavailableError("it does not lead");
      return Later([&group = group_, query = std::move(query), done = std::move(done)] {
        done({.reply = *group.sessions.Lookup(query)});
      });
    }
    absl::StatusOr<RequestId> ChangeConfiguration(const ConfigurationChange&, AnswerDone) override {
      return absl::UnimplementedError("clients cannot ask for this");
    }
    absl::StatusOr<RequestId> TransferLeadership(NodeId, AnswerDone) override {
      return absl::UnimplementedError("clients cannot ask for this");
    }
    const State& state() const override { return state_; }

   private:
    RequestId Later(Task task) {
      return all_.scheduler_.RunAfter(kCommitMicros, all_.lifetime_.Guard(std::move(task)));
    }

    FakeGroups& all_;
    Group& group_;
    State state_;
  };

  void AnnounceAddresses() {
    std::vector<std::string> all;
    all.reserve(addresses_.size());
    for (const auto& [process, address] : addresses_) all.push_back(address);
    for (const auto& [process, port] : ports_) port->SetMembers(all);
  }

  Scheduler& scheduler_;
  Lifetime lifetime_;
  std::map<uint64_t, Group> groups_;
  std::map<std::pair<uint64_t, uint32_t>, std::unique_ptr<Replica>> replicas_;  // The key is the group and the process.
  std::map<uint32_t, std::string> addresses_;
  std::map<uint32_t, std::unique_ptr<ClientPort>> ports_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_CLIENTS_TESTING_FAKE_GROUPS_H_
