// KvService: etcdserverpb.KV: ranges, puts, deletions, transactions, compaction.
//
// Reads are answered here, from this node's state: at once if the client says so (serializable), else once the state is
// fresh. So soon after a start that the state has never been fresh, all wait: no client shall see it go back. Writes go
// to the log; their bytes as they came. A read that is long goes on over many turns, from the state as it was.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_KV_SERVICE_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_KV_SERVICE_H_

#include <array>
#include <memory>
#include <string>
#include <string_view>

#include "kvsm/api/kv.pb.h"
#include "kvsm/query.h"
#include "server/etcd/service/admit_call.h"
#include "server/etcd/service/cluster_versions.h"
#include "server/etcd/service/context.h"

namespace lockstep::server {

class KvService {
 public:
  KvService(ServiceContext& context, ClusterVersions& versions) : context_(context), versions_(versions) {}
  void Register(ServiceMethods& methods);
  std::array<const runtime::AdmissionQueue*, 2> queues() const { return {&local_reads_, &fresh_reads_}; }

 private:
  using Call = std::shared_ptr<ServiceCall>;

  void Range(std::string_view bytes, Call call);
  void Put(std::string_view bytes, Call call);
  void DeleteRange(std::string_view bytes, Call call);
  void Txn(std::string_view bytes, Call call);
  void Compact(std::string_view bytes, Call call);

  // Answers a read when its turn has come and, unless it is serializable, the state is fresh. `bytes` is its size.
  template <typename Request>
  void Admit(std::shared_ptr<const Request> request, size_t bytes, bool is_serializable, const Call& call);
  // From the state as it is now. `request`: a RangeRequest, or a TxnRequest that only reads.
  template <typename Request>
  void Read(const std::shared_ptr<const Request>& request, const kvsm::Asker& asked, const Call& call,
            const runtime::AdmissionQueue::Turn& turn);
  // The same, once what it looks up is at hand.
  template <typename Request>
  void Answer(const std::shared_ptr<const Request>& request, const kvsm::Asker& asked, const Call& call,
              const runtime::AdmissionQueue::Turn& turn);
  // Calls Answer when the client has read enough of its other responses. Meanwhile the read holds no turn.
  template <typename Request>
  void AnswerOnceDrained(const std::shared_ptr<const Request>& request, const kvsm::Asker& asker, const Call& call);
  // Begins a read again that has turned out to be long or large.
  template <typename Request>
  void AnswerAtLength(const std::shared_ptr<const Request>& request, const kvsm::Asker& asker, const Call& call);
  void Reply(kvsm::Query& query, Draft draft, const Call& call);
  void WriteTxn(const std::shared_ptr<const etcdserverpb::TxnRequest>& request, std::string_view bytes, Call call);
  void Write(kvsm::CommandKind kind, std::string_view bytes, Call call, size_t reply_bytes = 0,
             std::shared_ptr<runtime::MemoryCharge> reply_room = nullptr);

  ServiceContext& context_;
  ClusterVersions& versions_;
  // A read keeps its turn while it waits for a ReadIndex round or for the thread, until it turns out to be long.
  // Serializable reads have their own queue, so that they are served without a leader.
  runtime::AdmissionQueue local_reads_ = MakeAdmissionQueue(context_.clock, context_.scheduler, context_.options);
  runtime::AdmissionQueue fresh_reads_ = MakeAdmissionQueue(context_.clock, context_.scheduler, context_.options);
  etcdserverpb::PutRequest put_;  // Kept for its space.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_KV_SERVICE_H_
