#include "server/etcd/service/keys.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "kvsm/api/kv.pb.h"
#include "kvsm/command.h"
#include "kvsm/parse.h"

namespace lockstep::kv {
namespace {

// The range from "\0" to "\0" covers all keys.
const std::string kAll(1, '\0');

// Sets the range of `request` to the keys that begin with `prefix`.
template <typename Request>
void SetPrefix(std::string_view prefix, Request& request) {
  std::string end(prefix);
  while (!end.empty() && end.back() == '\xff') end.pop_back();
  if (!end.empty()) ++end.back();
  request.set_key(prefix.empty() ? kAll : std::string(prefix));
  request.set_range_end(end.empty() ? kAll : end);
}

std::string Encode(const etcdserverpb::TxnRequest& request) {
  return kvsm::EncodeCommand(kvsm::CommandKind::kTxn, 0, request.SerializeAsString());
}

void AddPut(std::string_view key, std::string_view value, etcdserverpb::TxnRequest& request) {
  etcdserverpb::PutRequest& put = *request.add_success()->mutable_request_put();
  put.set_key(std::string(key));
  put.set_value(std::string(value));
}

// Decodes a reply into its response and its revision.
template <typename Response>
absl::Status Decode(std::string_view bytes, Response& response, int64_t& revision) {
  const std::optional<kvsm::Reply> reply = kvsm::DecodeReply(bytes);
  if (!reply.has_value()) return absl::InvalidArgumentError("not a reply of the key-value store");
  if (reply->error != kvsm::Error::kNone) {
    const kvsm::ErrorInfo& info = kvsm::InfoOf(reply->error);
    return absl::Status(static_cast<absl::StatusCode>(info.code), std::string(info.text));
  }
  revision = reply->revision;
  if (kvsm::Parse(reply->body, response)) return absl::OkStatus();
  return absl::InvalidArgumentError("the reply is for a different kind of request");
}

}  // namespace

std::string Put(std::string_view key, std::string_view value) {
  etcdserverpb::TxnRequest request;
  AddPut(key, value, request);
  return Encode(request);
}

std::string PutIfUnchanged(std::string_view key, int64_t modified, std::string_view value) {
  etcdserverpb::TxnRequest request;
  etcdserverpb::Compare& expected = *request.add_compare();
  expected.set_key(std::string(key));
  expected.set_target(etcdserverpb::Compare::MOD);
  expected.set_mod_revision(modified);
  AddPut(key, value, request);
  return Encode(request);
}

std::string Delete(std::string_view key) {
  etcdserverpb::TxnRequest request;
  request.add_success()->mutable_request_delete_range()->set_key(std::string(key));
  return Encode(request);
}

std::string DeletePrefix(std::string_view prefix) {
  etcdserverpb::TxnRequest request;
  SetPrefix(prefix, *request.add_success()->mutable_request_delete_range());
  return Encode(request);
}

std::string Compact(int64_t revision) {
  etcdserverpb::CompactionRequest request;
  request.set_revision(revision);
  return kvsm::EncodeCommand(kvsm::CommandKind::kCompact, 0, request.SerializeAsString());
}

absl::StatusOr<Change> ChangeOf(std::string_view reply) {
  etcdserverpb::TxnResponse response;
  Change change;
  if (absl::Status status = Decode(reply, response, change.revision); !status.ok()) return status;
  change.done = response.succeeded();
  for (const auto& part : response.responses()) change.deleted += part.response_delete_range().deleted();
  return change;
}

std::string Get(std::string_view key) {
  etcdserverpb::RangeRequest request;
  request.set_key(std::string(key));
  return request.SerializeAsString();
}

std::string GetPrefix(std::string_view prefix, int64_t limit) {
  etcdserverpb::RangeRequest request;
  SetPrefix(prefix, request);
  request.set_limit(limit);
  return request.SerializeAsString();
}

absl::StatusOr<Keys> KeysOf(std::string_view reply) {
  etcdserverpb::RangeResponse response;
  Keys keys;
  if (absl::Status status = Decode(reply, response, keys.revision); !status.ok()) return status;
  for (const auto& pair : response.kvs()) {
    keys.found.push_back({pair.key(), pair.value(), pair.create_revision(), pair.mod_revision()});
  }
  keys.count = response.count();
  return keys;
}

}  // namespace lockstep::kv
