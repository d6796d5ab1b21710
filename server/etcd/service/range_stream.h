// RangeStream: a range answered in parts, as fast as its client takes them, from the state as it was when it began.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_RANGE_STREAM_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_RANGE_STREAM_H_

#include <memory>
#include <string_view>

#include "kvsm/api/kv.pb.h"
#include "kvsm/query.h"
#include "runtime/lifetime.h"
#include "server/etcd/service/context.h"

namespace lockstep::runtime {

// Each message is an etcdserverpb.RangeStreamResponse. All of them together, one after the other, are the response that
// KV.Range gives; what is not a pair of it comes with the last.
class RangeStream final : public RpcStream {
 public:
  RangeStream(ServiceContext& context, std::shared_ptr<RpcCall> call) : context_(context), call_(std::move(call)) {}
  ~RangeStream() override { lifetime_.End(); }

  void OnMessage(std::string_view message) override;
  void OnHalfClosed() override {}
  void OnProgress() override { GoOn(); }
  void OnEnded() override { query_ = nullptr; }

 private:
  void Begin(const kvsm::Asker& asked);
  void GoOn();
  // True: there is more to do at once.
  bool Step(const kvsm::Slice& slice);
  void Send(kvsm::Encoded pairs, bool is_last);

  ServiceContext& context_;
  const std::shared_ptr<RpcCall> call_;
  etcdserverpb::RangeRequest request_;
  bool is_asked_ = false;
  std::unique_ptr<kvsm::Query> query_;  // Until all is sent.
  bool goes_on_ = false;                // A turn is coming.
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_RANGE_STREAM_H_
