// KvService: etcdserverpb.KV: ranges, puts, deletions, transactions, compaction.
//
// Reads are answered here, from this node's state: at once if the client says so (serializable), else once the state is
// fresh. So soon after a start that the state has never been fresh, all wait: no client shall see it go back. Writes go
// to the log; their bytes as they came. A read that is long goes on over many turns, from the state as it was.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_KV_SERVICE_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_KV_SERVICE_H_

#include <memory>
#include <string_view>

#include "kvsm/api/kv.pb.h"
#include "kvsm/query.h"
#include "server/etcd/service/context.h"

namespace lockstep::runtime {

class KvService {
 public:
  explicit KvService(ServiceContext& context) : context_(context) {}
  void Register(RpcMethods& methods);

 private:
  using Call = std::shared_ptr<RpcCall>;

  void Range(std::string_view bytes, Call call);
  void Put(std::string_view bytes, Call call);
  void DeleteRange(std::string_view bytes, Call call);
  void Txn(std::string_view bytes, Call call);
  void Compact(std::string_view bytes, Call call);

  // From the state as it is now. `request`: a RangeRequest, or a TxnRequest that only reads.
  template <typename Request>
  void Read(const std::shared_ptr<const Request>& request, const kvsm::Asker& asked, const Call& call);
  // The same, once what it looks up is at hand.
  template <typename Request>
  void Answer(const std::shared_ptr<const Request>& request, const kvsm::Asker& asked, const Call& call);
  void Reply(kvsm::Query& query, const Call& call);
  void Write(kvsm::CommandKind kind, std::string_view bytes, Call call);

  ServiceContext& context_;
  etcdserverpb::PutRequest put_;  // Kept for its space.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_KV_SERVICE_H_
