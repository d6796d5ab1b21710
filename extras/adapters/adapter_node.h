// An AdapterNode is a server whose Raft runs in a child process. It turns the run's events into lines of the protocol,
// carries out the effects in the response, and keeps the State that the records and the status line imply.
#ifndef LOCKSTEP_EXTRAS_ADAPTERS_ADAPTER_NODE_H_
#define LOCKSTEP_EXTRAS_ADAPTERS_ADAPTER_NODE_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "extras/adapters/adapter.h"
#include "extras/adapters/adapter_cluster.h"
#include "extras/adapters/applied_commands.h"
#include "extras/adapters/findings.h"
#include "extras/adapters/goals.h"
#include "extras/adapters/record_disk.h"
#include "extras/adapters/removals.h"
#include "sim/core/network.h"
#include "sim/disk_stall.h"
#include "sim/server.h"
#include "spec/properties/portable.h"

namespace lockstep::sim::adapter {

// NodeSurroundings holds what the nodes of a run share.
struct NodeSurroundings {
  World& world;
  Adapter& adapter;
  Network& network;
  spec::PortableChecks& checks;
  Findings& findings;
  AppliedCommands& applied;
  NodeProcesses& processes;
  const RunSettings& settings;
  uint64_t variant;
  std::function<void()> report_violations;  // This passes the violations of `checks` to `findings`.
  Removals removals = {};
  size_t exchanges = 0;
  uint64_t output_bytes = 0;
  Term led_term = 0;        // This is the latest term that has had a leader.
  NodeId leader = kNoNode;  // This node has led that term.
};

class AdapterNode final : public Server {
 public:
  AdapterNode(NodeSurroundings& around, uint32_t number);

  void Start() override;
  void Crash() override;
  void Wipe() override;
  void Pause() override { paused_ = true; }
  void Resume() override;
  void Repair() override;
  // Makes the next crash lose every write that is not synced.
  void LosePowerAtNextCrash() { loses_power_ = true; }

  // Returns true if the library may hold a change of members that no record shows yet.
  bool may_hide_change() const { return up_ && was_asked_to_change_ && !syncs_.empty(); }

  bool up() const override { return up_; }
  bool paused() const override { return paused_; }
  NodeId id() const override { return state_.id; }
  uint32_t life() const override { return life_; }
  // No majority can count on a node that has ended for good.
  bool disk_intact() const override { return !has_ended_; }
  const State& state() const override { return state_; }
  const DurableState& durable() const { return disk_.durable(); }
  const Log& durable_log() const override { return disk_.durable().log; }
  Index applied() const override { return machine_.last; }
  uint64_t machine_hash() const override { return machine_.store.Hash(); }
  size_t open_requests() const override;

  void Handle(const QueuedEvent& event) override;
  void Operate(input::ProposeConfiguration change) override;
  void Operate(input::TransferLeadership transfer) override;
  RequestId WithdrawAny() override { return 0; }
  void TakeSnapshot(Index index) override;
  void FireEarly(Event timeout) override;

  Clock& clock() override { return clock_; }
  void StallDisk(int64_t until) override;
  void SlowDisk(int64_t until) override { slow_disk_until_ = until; }
  void FillDisk(int64_t until) override;
  void SlowApply(int64_t /*until*/) override {}

 private:
  struct OpenRequest {
    Request request;
    Payload command = 0;   // This is 0 for a read that does not go through the log.
    Index revealed = 0;    // Clients knew the commands up to this index when the request arrived.
    Term led_term = 0;     // This was the latest term with a leader at that time.
    bool is_done = false;  // The library has acknowledged the command, but this node has not applied it yet.
  };
  struct OpenSync {
    uint64_t id = 0;
    uint64_t end = 0;  // The sync covers the disk's records before this number.
  };

  // adapter_node.cc handles the events.
  void Deliver(uint32_t slot);
  void Wake();
  void CompleteSync();
  void LoseSomeUnsynced(bool loses_all);
  void TakeRequest(uint32_t slot);
  void QueueWake();
  int64_t LocalMicros() const;
  QueuedEvent Mine(EventKind kind, uint64_t argument = 0) const;
  const Greeting& greeting() const { return around_.adapter.greeting(); }

  // adapter_step.cc gives the child one input, and handles its response.
  using Words = std::function<std::string()>;
  void Take(std::string_view word, const std::string& arguments, const Words& words);
  absl::StatusOr<std::string_view> Converse();
  absl::StatusOr<std::string_view> AskProcess();
  absl::Status CheckNames() const;
  bool Exchange(const Words& words);
  void FailExchange(const absl::Status& status, const Words& words);
  std::optional<size_t> DrawCut();
  Index Follow(size_t effects);
  void Check(Index first_written, bool starts);
  void CarryOut(AdapterEffect& effect);
  void Send(const AdapterEffect& effect);
  void Sync(uint64_t id);
  void EndForGood();
  void Finish(uint64_t id, Answer answer);
  void AnswerApplied();
  void Reply(const Request& request, Answer answer, uint64_t result);
  void OnDurable(const StoredRecord& record, const std::string& problem);
  void Reach(AdapterGoal goal) { ++world_.counters.service[static_cast<size_t>(goal)]; }
  void Report(std::string_view property, const std::string& what) { around_.findings.Report(property, id(), what); }

  NodeSurroundings& around_;
  World& world_;
  uint32_t life_ = 0;
  bool up_ = false;
  bool paused_ = false;
  bool loses_power_ = false;
  bool was_asked_to_change_ = false;
  bool has_ended_ = false;
  std::string input_;
  std::string_view output_text_;  // This and `output_` are valid until the next exchange of any node.
  AdapterOutput output_;

  State state_;
  DurableState written_;  // This is what the disk would hold if all records of this life had reached it.
  std::optional<Configuration> reported_members_;
  NodeMachine machine_;
  std::map<RequestId, OpenRequest> requests_;

  RecordDisk disk_;
  std::deque<OpenSync> syncs_;
  uint64_t syncs_failed_ = 0;  // A completion that was queued before the last failure is void.
  int64_t last_sync_micros_ = 0;
  DiskStall stall_;
  int64_t slow_disk_until_ = 0;
  int64_t disk_full_until_ = 0;

  Clock clock_;
  int64_t jumped_micros_ = 0;
  int64_t wake_micros_ = 0;         // The node wants a tick at this time of its own clock.
  int64_t queued_wake_micros_ = 0;  // The earliest kTimer event comes at this true time. It is 0 if there is none.
  std::vector<QueuedEvent> backlog_;
};

}  // namespace lockstep::sim::adapter

#endif  // LOCKSTEP_EXTRAS_ADAPTERS_ADAPTER_NODE_H_
