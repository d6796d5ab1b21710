#include "server/etcd/service/composed_response.h"

#include <algorithm>

#include "kvsm/fields.h"

namespace lockstep::runtime {
namespace {

constexpr size_t kFieldHeadBytesMax = 6;

// Returns true if the call has ended.
bool TryReply(ServiceContext& context, const std::shared_ptr<RpcCall>& call, const Compose& compose, size_t room_bytes,
              size_t bytes_max) {
  Draft draft(context.keys().revision(), room_bytes);
  compose(draft);
  if (call->ended()) return true;
  if (draft.bytes() > bytes_max) {
    call->Finish(context.responses.TooLarge());
  } else if (draft.fits()) {
    context.machine.state()->work().SpendBytes(draft.bytes());
    context.Reply(call, draft.revision, draft.Take());
  }
  return call->ended();
}

}  // namespace

bool Draft::Grow(size_t bytes) {
  bytes_ += bytes;
  return fits();
}

void Draft::Append(std::string_view fields) {
  if (Grow(fields.size())) body_.End() += fields;
}

void Draft::Append(const google::protobuf::MessageLite& fields) {
  if (Grow(fields.ByteSizeLong())) fields.AppendToString(&body_.End());
}

void Draft::AppendField(int number, std::string_view value) {
  if (Grow(kFieldHeadBytesMax + value.size())) body_.AppendField(number, value);
}

void Draft::AppendField(int number, const google::protobuf::MessageLite& value) {
  const size_t bytes = value.ByteSizeLong();
  if (!Grow(kFieldHeadBytesMax + bytes)) return;
  std::string& end = body_.End();
  kvsm::AppendFieldHead(end, number, bytes);
  value.AppendToString(&end);
}

void ReplyWith(ServiceContext& context, const std::shared_ptr<RpcCall>& call, Compose compose) {
  ResponseBudget& budget = context.responses;
  const size_t bytes_max = std::max<size_t>(budget.limit(), 2 * context.options.request_bytes_max);
  if (TryReply(context, call, compose, budget.small_bytes(), bytes_max)) return;
  const auto step = [&context, call, compose = std::move(compose), bytes_max](const kvsm::Slice&) {
    return !TryReply(context, call, compose, bytes_max, bytes_max);
  };
  budget.Build(
      {.keys = context.machine.state(), .call = call, .step = step, .bytes = [] { return 0; }, .is_large = true});
}

}  // namespace lockstep::runtime
