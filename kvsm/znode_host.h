// ZnodeHost holds the znodes of the state machine (Machine). It creates or loads their state, updates /zookeeper/config
// when the member table changes, and copies changed rows to a persistent engine.
#ifndef LOCKSTEP_KVSM_ZNODE_HOST_H_
#define LOCKSTEP_KVSM_ZNODE_HOST_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "kvsm/engine.h"
#include "kvsm/members.h"
#include "kvsm/znodes/state.h"

namespace lockstep::kvsm {

// Returns a "server.N=host:port:0:participant" line for each voter, and an "observer" line for each learner. `port`
// comes from the member's first peer URL. The 0 stands for ZooKeeper's election port; it cannot repeat `port`, because
// ZooKeeper's parser rejects two equal ports. The lines have no client address, so clients that watch the configuration
// keep their server lists.
std::string ZooKeeperServerLines(const Members& members);

class ZnodeHost {
 public:
  // `engine` must outlive this object.
  explicit ZnodeHost(Engine& engine) : engine_(engine) {}

  // Returns null until Create, Open or Adopt has been called.
  znodes::State* state() const { return state_.get(); }
  znodes::Observer* observer() const { return observer_; }
  void SetObserver(znodes::Observer* observer) { observer_ = observer; }

  // Creates the initial ZooKeeper state, which holds only the system znodes.
  void Create();
  // Loads the znodes and sessions from the rows that the engine stores (Engine::SetBulkRow). Errors: DataLoss.
  absl::Status Open();
  // Takes over the state that `loader` has built. The engine must already store the same rows. Errors: DataLoss.
  absl::Status Adopt(znodes::State::Loader& loader);

  // The remaining methods require that state() is not null.

  // Updates /zookeeper/config if it does not describe `members`.
  void FollowMembers(const Members& members);
  // Passes changed rows to a persistent engine until the work budget `slice` is used up. Returns true if more remain.
  // Every command that changes the znodes must call this method at its end.
  bool SaveSome(const Slice& slice);

 private:
  Engine& engine_;
  std::unique_ptr<znodes::State> state_;
  znodes::Observer* observer_ = nullptr;
  std::optional<uint64_t> followed_changes_;  // Holds Members::changes() as of the last FollowMembers call.
};

// ZnodeLoader builds the znodes from the rows of a snapshot, and writes each row to the storage engine as it arrives.
class ZnodeLoader {
 public:
  // `engine` must outlive the loader and its result.
  explicit ZnodeLoader(Engine& engine) : engine_(engine), loader_(engine.work()) {}

  // Adds one row. Returns DataLoss if the row is invalid.
  absl::Status Add(std::string_view name, std::string_view value);
  absl::Status Finish(ZnodeHost& host) { return host.Adopt(loader_); }

 private:
  Engine& engine_;
  znodes::State::Loader loader_;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_ZNODE_HOST_H_
