#include "server/sim/service/evidence.h"

#include <memory>

#include "absl/strings/str_cat.h"
#include "google/protobuf/empty.pb.h"
#include "google/protobuf/util/message_differencer.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/api/maintenance.pb.h"
#include "kvsm/command.pb.h"

namespace lockstep::sim {
namespace {

using google::protobuf::Empty;
using google::protobuf::Message;

struct CallTypes {
  const char* name;
  const Message& request;
  const Message& response;
};

template <typename Request, typename Response>
CallTypes Typed(const char* name) {
  return {name, Request::default_instance(), Response::default_instance()};
}

CallTypes TypesOf(kvsm::CommandKind kind) {
  using enum kvsm::CommandKind;
  namespace api = etcdserverpb;
  switch (kvsm::PlainKind(kind)) {
    case kPut:
      return Typed<api::PutRequest, api::PutResponse>("Put");
    case kDeleteRange:
      return Typed<api::DeleteRangeRequest, api::DeleteRangeResponse>("DeleteRange");
    case kTxn:
      return Typed<api::TxnRequest, api::TxnResponse>("Txn");
    case kCompact:
      return Typed<api::CompactionRequest, api::CompactionResponse>("Compact");
    case kLeaseGrant:
      return Typed<api::LeaseGrantRequest, api::LeaseGrantResponse>("LeaseGrant");
    case kLeaseRevoke:
      return Typed<api::LeaseRevokeRequest, api::LeaseRevokeResponse>("LeaseRevoke");
    case kAlarm:
      return Typed<api::AlarmRequest, api::AlarmResponse>("Alarm");
    case kKeepAlive:
      return Typed<kvsm::proto::KeepAlive, kvsm::proto::KeepAliveReply>("KeepAlive");
    case kExpireLeases:
      return Typed<Empty, kvsm::proto::ExpireLeasesReply>("ExpireLeases");
    case kChangeMember:
      return Typed<kvsm::proto::ChangeMember, kvsm::proto::ChangeMemberReply>("ChangeMember");
    case kChangeAuth:
      return Typed<kvsm::proto::ChangeAuth, Empty>("ChangeAuth");
    case kSetClusterVersion:
      return Typed<kvsm::proto::SetClusterVersion, Empty>("SetClusterVersion");
    case kCheckState:
      return Typed<Empty, Empty>("CheckState");
    case kZnodes:
      return Typed<Empty, Empty>("a batch of ZooKeeper requests");
  }
  return Typed<Empty, Empty>("an unknown command");
}

// The unknown fields are the tags that make a request unique.
std::unique_ptr<Message> ParseAs(const Message& type, std::string_view bytes) {
  std::unique_ptr<Message> message(type.New());
  message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  message->DiscardUnknownFields();
  return message;
}

std::string InBraces(const Message& message) {
  constexpr size_t kShownBytes = 400;
  const std::string text = message.ShortDebugString();
  return absl::StrCat("{", text.substr(0, kShownBytes), text.size() > kShownBytes ? " ...}" : "}");
}

}  // namespace

const char* CallNameOf(kvsm::CommandKind kind) { return TypesOf(kind).name; }

std::string DescribeCall(kvsm::CommandKind kind, std::string_view request) {
  return absl::StrCat(CallNameOf(kind), " ", InBraces(*ParseAs(TypesOf(kind).request, request)));
}

std::string DescribeCommand(std::string_view command) {
  const auto decoded = kvsm::DecodeCommand(command);
  if (!decoded.has_value()) return "a malformed command";
  return DescribeCall(decoded->kind, decoded->body) + (decoded->asker.user.empty() ? "" : " of " + decoded->asker.user);
}

std::string DescribeDifference(const Message& expected, const Message& actual) {
  std::string report;
  {
    // The report is complete once the differencer is destroyed.
    google::protobuf::util::MessageDifferencer differencer;
    differencer.ReportDifferencesToString(&report);
    differencer.Compare(expected, actual);
  }
  return absl::StrCat("\nexpected: ", InBraces(expected), "\nactual:   ", InBraces(actual), "\n",
                      report.empty() ? "the encodings differ" : report.substr(0, report.find('\n')));
}

std::string DescribeWrongReply(std::string_view command, std::string_view expected, std::string_view actual) {
  const std::string call = DescribeCommand(command);
  const auto right = kvsm::DecodeReply(expected);
  const auto wrong = kvsm::DecodeReply(actual);
  if (!right.has_value() || !wrong.has_value()) return call + " has no well-formed reply";
  const Message& type = TypesOf(kvsm::DecodeCommand(command).value_or(kvsm::Command()).kind).response;
  if (right->error == wrong->error && right->revision == wrong->revision)
    return call + DescribeDifference(*ParseAs(type, right->body), *ParseAs(type, wrong->body));
  const auto show = [&type](const kvsm::Reply& reply) {
    const std::string error(kvsm::InfoOf(reply.error).text);
    return absl::StrCat(error.empty() ? InBraces(*ParseAs(type, reply.body)) : error, " at revision ", reply.revision);
  };
  return absl::StrCat(call, "\nexpected: ", show(*right), "\nactual:   ", show(*wrong),
                      "\nmodified: ", right->error != wrong->error ? "the error" : "the revision");
}

}  // namespace lockstep::sim
