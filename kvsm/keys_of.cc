#include "kvsm/keys_of.h"

#include <google/protobuf/io/coded_stream.h>

#include <utility>

#include "kvsm/command.h"
#include "kvsm/parse.h"
#include "kvsm/varint.h"

namespace lockstep::kvsm {
namespace {

using etcdserverpb::RequestOp;

// Parses a PutRequest without copying its value, which may be large.
void AddKeyOfPut(std::string_view bytes, std::vector<WantedKey>& keys) {
  constexpr uint32_t kKeyTag = 0x0a;
  constexpr uint32_t kValueTag = 0x12;
  constexpr uint32_t kPreviousTag = 0x20;
  constexpr uint32_t kIgnoreValueTag = 0x28;
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(bytes.data()),
                                            static_cast<int>(bytes.size()));
  uint32_t length = 0;
  WantedKey wanted{{}, false};
  if (in.ReadTag() != kKeyTag || !in.ReadVarint32(&length) || !in.ReadString(&wanted.key, static_cast<int>(length))) {
    return;
  }
  for (uint32_t tag = in.ReadTag(); tag != 0; tag = in.ReadTag()) {
    uint64_t number = 0;
    if (!in.ReadVarint64(&number)) break;
    if (tag == kValueTag && !in.Skip(static_cast<int>(number))) break;
    if (tag == kPreviousTag || tag == kIgnoreValueTag) wanted.wants_value = wanted.wants_value || number != 0;
  }
  keys.push_back(std::move(wanted));
}

void AddKeyOfDeletion(const etcdserverpb::DeleteRangeRequest& request, std::vector<WantedKey>& keys) {
  if (request.range_end().empty()) keys.push_back({request.key(), request.prev_kv()});
}

void AddKeysOfStep(const RequestOp& operation, std::vector<WantedKey>& keys) {
  if (operation.has_request_range()) AddKeysOf(operation.request_range(), keys);
  if (operation.has_request_put()) {
    const etcdserverpb::PutRequest& put = operation.request_put();
    keys.push_back({put.key(), put.prev_kv() || put.ignore_value()});
  }
  if (operation.has_request_delete_range()) AddKeyOfDeletion(operation.request_delete_range(), keys);
  if (operation.has_request_txn()) AddKeysOf(operation.request_txn(), keys);
}

}  // namespace

void AddKeysOf(const etcdserverpb::RangeRequest& request, std::vector<WantedKey>& keys) {
  if (request.range_end().empty() && request.revision() == 0) {
    keys.push_back({request.key(), !request.keys_only() && !request.count_only()});
  }
}

void AddKeysOf(const etcdserverpb::TxnRequest& request, std::vector<WantedKey>& keys) {
  for (const etcdserverpb::Compare& compare : request.compare()) {
    if (compare.range_end().empty()) {
      keys.push_back({compare.key(), compare.target() == etcdserverpb::Compare::VALUE});
    }
  }
  for (const RequestOp& operation : request.success()) AddKeysOfStep(operation, keys);
  for (const RequestOp& operation : request.failure()) AddKeysOfStep(operation, keys);
}

std::string_view KeyOfPut(std::string_view command) {
  constexpr char kKeyTag = 0x0a;
  const std::optional<Command> decoded = DecodeCommand(command);
  if (!decoded.has_value() || decoded->kind != CommandKind::kPut || !decoded->body.starts_with(kKeyTag)) return {};
  std::string_view body = decoded->body.substr(1);
  uint64_t bytes = 0;
  return TakeVarint(body, bytes) ? body.substr(0, bytes) : std::string_view();
}

void AddKeysOfCommand(std::string_view command, std::vector<WantedKey>& keys) {
  const std::optional<Command> decoded = DecodeCommand(command);
  if (!decoded.has_value()) return;
  if (decoded->kind == CommandKind::kPut) {
    AddKeyOfPut(decoded->body, keys);
  } else if (decoded->kind == CommandKind::kDeleteRange) {
    etcdserverpb::DeleteRangeRequest request;
    if (Parse(decoded->body, request)) AddKeyOfDeletion(request, keys);
  } else if (decoded->kind == CommandKind::kTxn) {
    etcdserverpb::TxnRequest request;
    if (!Parse(decoded->body, request)) return;
    // A guarded update reads the value only if its comparison fails, which is rare.
    for (RequestOp& operation : *request.mutable_failure()) {
      if (operation.has_request_range()) operation.mutable_request_range()->set_keys_only(true);
    }
    AddKeysOf(request, keys);
  }
}

}  // namespace lockstep::kvsm
