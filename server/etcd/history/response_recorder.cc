#include "server/etcd/history/response_recorder.h"

#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace lockstep::server {
namespace {

using traces::proto::RequestKind;

constexpr std::pair<std::string_view, RequestKind> kWatched[] = {
    {"/etcdserverpb.KV/Range", traces::proto::REQUEST_KIND_GET},
    {"/etcdserverpb.KV/Put", traces::proto::REQUEST_KIND_PUT},
    {"/etcdserverpb.KV/DeleteRange", traces::proto::REQUEST_KIND_DELETE},
    {"/etcdserverpb.KV/Txn", traces::proto::REQUEST_KIND_TRANSACTION},
};

// Responses above this size are not recorded, because parsing them would stall the member.
constexpr size_t kAnswerBytesMax = 4 << 20;

}  // namespace

// Wraps a call and records its response.
class ResponseRecorder::Call final : public RpcCall {
 public:
  Call(const ResponseRecorder& watch, RequestKind kind, std::string_view request, std::shared_ptr<RpcCall> call)
      : watch_(watch),
        kind_(kind),
        request_(request),
        begin_micros_(watch.clock_.ReadMonotonic().micros),
        call_(std::move(call)) {}

  const RpcMetadata& metadata() const override { return call_->metadata(); }
  bool ended() const override { return call_->ended(); }
  size_t unsent_bytes() const override { return call_->unsent_bytes(); }
  bool HasRoomFor(size_t bytes) const override { return call_->HasRoomFor(bytes); }
  void Finish(RpcStatus status) override { call_->Finish(std::move(status)); }
  void OnWait() override { call_->OnWait(); }
  void OnWaitEnded(bool has_started) override { call_->OnWaitEnded(has_started); }
  void OnExecute() override { call_->OnExecute(); }
  void Send(std::string message) override {
    Keep(message);
    call_->Send(std::move(message));
  }
  void SendPieces(std::vector<std::string> pieces) override {
    size_t bytes = 0;
    for (const std::string& piece : pieces) bytes += piece.size();
    if (bytes <= kAnswerBytesMax) {
      std::string message;
      for (const std::string& piece : pieces) message += piece;
      Keep(message);
    }
    call_->SendPieces(std::move(pieces));
  }

 private:
  void Keep(std::string_view answer) const {
    if (call_->ended() || answer.size() > kAnswerBytesMax) return;
    traces::proto::Told summary;
    if (!ReadAnswer(kind_, request_, answer, watch_.hash_, summary)) return;
    summary.set_begin_micros(begin_micros_);
    summary.set_end_micros(watch_.clock_.ReadMonotonic().micros);
    watch_.keep_(summary);
  }

  const ResponseRecorder& watch_;
  const RequestKind kind_;
  const std::string request_;
  const int64_t begin_micros_;
  const std::shared_ptr<RpcCall> call_;
};

RpcMethods ResponseRecorder::Watch(const RpcMethods& methods) const {
  RpcMethods watched;
  for (const auto& [name, method] : methods.all()) {
    RpcMethod outer = method;
    for (const auto& [watched_name, kind] : kWatched) {
      if (name != watched_name) continue;
      outer = RpcUnary([this, kind = kind, inner = std::get<RpcUnary>(method)](std::string_view request,
                                                                               std::shared_ptr<RpcCall> call) {
        inner(request, std::make_shared<Call>(*this, kind, request, std::move(call)));
      });
    }
    watched.Add(name, std::move(outer));
  }
  return watched;
}

}  // namespace lockstep::server
