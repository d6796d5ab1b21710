// HeldRenewals keeps a lease alive for as long as the leader holds a renewal of it, or its grant.
//
// A renewal counts from the log time of its command. That is not enough if the command is refused for a while, as
// under overload or during a transfer of leadership, or if its client has to wait for so long that it cannot send the
// next one. The leader therefore sends its commands through this class, and logs such renewals again at each tick,
// ahead of any expiry. The next leader thus finds them in the log.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_HELD_RENEWALS_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_HELD_RENEWALS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "kvsm/command.h"
#include "runtime/driver/consensus.h"
#include "server/etcd/service/options.h"
#include "server/store/kv_machine.h"

namespace lockstep::server {

// One command renews at most this many leases.
inline constexpr size_t kRenewalsPerCommandMax = 1000;

// Returns the body of a command that renews `leases`. No client waits for the last `unawaited` of them.
std::string EncodeRenewals(std::span<const int64_t> leases, size_t unawaited);

class HeldRenewals final : public runtime::Consensus {
 public:
  HeldRenewals(const KvMachine& machine, const ServiceOptions& options) : machine_(machine), options_(options) {}
  // Call this before any method of Consensus.
  void Attach(runtime::Consensus& node) { node_ = &node; }

  // Takes note of a renewal that this node has received, and will propose later if it leads.
  void OnReceived(int64_t lease);
  // Proposes the renewals that need it at `log_millis`. Returns false if one was refused: no lease may expire then.
  // Requires: this node leads.
  bool Repeat(int64_t log_millis);

  absl::StatusOr<RequestId> Propose(runtime::SharedBytes command, runtime::AnswerDone done) override;
  absl::StatusOr<RequestId> Read(std::string query, ReadLevel level, runtime::AnswerDone done) override {
    return node_->Read(std::move(query), level, std::move(done));
  }
  absl::StatusOr<RequestId> ChangeConfiguration(const ConfigurationChange& change, runtime::AnswerDone done) override {
    return node_->ChangeConfiguration(change, std::move(done));
  }
  absl::StatusOr<RequestId> TransferLeadership(NodeId target, runtime::AnswerDone done) override {
    return node_->TransferLeadership(target, std::move(done));
  }
  void ReclaimLogSpace() override { node_->ReclaimLogSpace(); }
  runtime::Headway headway() const override { return node_->headway(); }
  const State& state() const override { return node_->state(); }

 private:
  struct Renewal {
    int64_t lease = 0;
    int64_t ttl_seconds = 0;
    int64_t log_millis = 0;  // It was last proposed at this time.
    bool is_awaited = true;
  };

  // Returns true if this node leads, after it has forgotten the renewals of earlier terms.
  bool Leads();
  std::vector<Renewal> RenewalsIn(const kvsm::Command& command) const;
  void OnAnswer(uint64_t number, bool is_applied);

  const KvMachine& machine_;
  const ServiceOptions& options_;
  runtime::Consensus* node_ = nullptr;
  Term term_ = 0;  // The next two members belong to this term.
  // Holds the leases whose renewals have not been proposed yet, or have been refused.
  absl::btree_set<int64_t> unlogged_;
  std::map<uint64_t, std::vector<Renewal>> unanswered_;  // Holds the renewals of each open proposal, by its number.
  uint64_t last_number_ = 0;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_HELD_RENEWALS_H_
