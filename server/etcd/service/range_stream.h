// RangeStream streams a range in parts, with backpressure from the client. It reads the state as of the call's start.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_RANGE_STREAM_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_RANGE_STREAM_H_

#include <functional>
#include <memory>
#include <string_view>

#include "kvsm/api/kv.pb.h"
#include "kvsm/query.h"
#include "runtime/lifetime.h"
#include "server/etcd/service/context.h"

namespace lockstep::server {

// Each message is an etcdserverpb.RangeStreamResponse. Merged in order, the messages equal the response of KV.Range.
// All other fields come with the last key-value pair, because Kubernetes stops reading once its page is full.
class RangeStream final : public RpcStream {
 public:
  RangeStream(ServiceContext& context, std::shared_ptr<ServiceCall> call) : context_(context), call_(std::move(call)) {}
  ~RangeStream() override { lifetime_.End(); }

  void OnMessage(std::string_view message) override;
  void OnHalfClosed() override {}
  void OnProgress() override;
  void OnEnded() override;

 private:
  // Calls `run` once the stream has a turn among the long reads. It keeps that until it waits for its client.
  void AwaitTurn(std::function<void()> run);
  void Begin(const kvsm::Asker& asked);
  void ScheduleStep();
  // Sends keys until the time slice ends. Returns true if more can be sent without waiting for the client.
  bool Step(const kvsm::Slice& slice);
  void Send(kvsm::Encoded pairs, bool is_last);

  ServiceContext& context_;
  const std::shared_ptr<ServiceCall> call_;
  etcdserverpb::RangeRequest request_;
  bool has_request_ = false;
  std::unique_ptr<kvsm::Query> query_;  // The query is null once everything is sent.
  bool is_step_scheduled_ = false;      // The flag keeps Step from being scheduled twice.
  bool awaits_turn_ = false;
  runtime::AdmissionQueue::Turn turn_;
  std::shared_ptr<void> reader_;  // This is the result of Quota::AddReader.
  runtime::Lifetime lifetime_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_RANGE_STREAM_H_
