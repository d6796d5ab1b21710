// LocalReads serves concurrent reads of single keys directly from the store of a member that runs on the same thread.
//
// For each batch of reads, it sends one ordinary Range RPC as a read barrier. That RPC goes through the server's access
// checks, and when it returns, the store has every write that was acknowledged before the batch. The keys are then
// looked up directly, without an RPC.
#ifndef LOCKSTEP_SERVER_KV_LOCAL_READS_H_
#define LOCKSTEP_SERVER_KV_LOCAL_READS_H_

#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "server/kv/caller.h"
#include "server/kv/types.h"

namespace lockstep::kvsm {
class Machine;
}  // namespace lockstep::kvsm

namespace lockstep::kv::internal {

class LocalReads {
 public:
  // A Source returns the store to read directly, or null if reads must be sent as ordinary RPCs.
  using Source = std::function<const kvsm::Machine*()>;

  // `caller` outlives this object. `source` is null for a remote cluster.
  LocalReads(Caller& caller, Source source);

  void Get(std::string key, const GetOptions& options, int64_t deadline, Done<GetResponse> done);
  // Starts all queued reads now, without waiting for their batch to fill.
  void Flush();

 private:
  struct Read {
    std::string key;
    int64_t deadline = 0;
    Done<GetResponse> done;
  };

  void StartBatch(bool serializable);
  void Answer(std::vector<Read>& batch, bool serializable, const kvsm::Machine* keys);

  Caller& caller_;
  const Source source_;
  // Element 0 holds the linearizable reads, and element 1 the serializable ones.
  std::array<std::vector<Read>, 2> batches_;
  runtime::Timer timer_;
};

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_KV_LOCAL_READS_H_
