// TypedRegisters reads, writes and watches the workload's registers through the typed API.
//
// Its operations are added to the cluster's history, where a refused write counts as having had no effect. Its watch
// must deliver every write exactly once and in order, and must never deliver a refused write.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_TYPED_REGISTERS_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_TYPED_REGISTERS_H_

#include <cstdint>
#include <map>
#include <memory>

#include "server/kv/watch_stream.h"
#include "server/sim/member/clients/typed_context.h"
#include "server/sim/member/clients/workload.h"

namespace lockstep::sim::member {

class TypedRegisters {
 public:
  // The arguments outlive this object.
  TypedRegisters(const TypedContext& client, Workload& workload) : client_(client), workload_(workload) {}
  // Pending operations get an unknown outcome.
  ~TypedRegisters();

  // Starts a few operations at once, and a watch if there is none.
  void Act();

 private:
  void Invoke();
  void Complete(uint32_t client, const kv::Failure& failure, uint64_t result, int64_t revision);
  void StartWatch();
  void TakeEvents(const std::weak_ptr<kv::internal::WatchStream>& watch);
  void OnEvent(const kv::Event& event);
  void CheckWatchIsComplete();

  const TypedContext& client_;
  Workload& workload_;
  std::map<uint32_t, Command> open_;  // Maps a client's number in the history to its pending operation.
  bool is_watching_ = false;
  int64_t first_revision_ = 0;
  int64_t watched_revision_ = 0;
  std::map<int64_t, uint64_t> events_;  // Maps each revision that the watch has delivered to its value.
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_TYPED_REGISTERS_H_
