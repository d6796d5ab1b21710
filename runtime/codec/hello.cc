#include "runtime/codec/hello.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "runtime/codec/codec.pb.h"

namespace lockstep::runtime {
namespace {

constexpr uint64_t kMagic = 0x7065'7473'6b63'6f6c;  // "lockstep".
constexpr size_t kTextBytesMax = 4096;

void Put(NodeId id, proto::NodeId& out) {
  out.set_number(id.number);
  out.set_incarnation(id.incarnation);
}

template <typename Proto>
absl::StatusOr<Proto> Parse(const Frame& frame, FrameKind kind) {
  Proto proto;
  if (frame.kind != kind || !frame.payload.empty() ||
      !proto.ParseFromArray(frame.header.data(), static_cast<int>(frame.header.size())) || proto.magic() != kMagic) {
    return absl::InvalidArgumentError("the other side does not begin as a node of this program does");
  }
  return proto;
}

HelloReply Refuse(NodeId self, std::string reason) { return {0, std::move(reason), self}; }

}  // namespace

SharedBytes EncodeHello(const Hello& hello) {
  proto::Hello out;
  out.set_magic(kMagic);
  out.set_version_min(hello.version_min);
  out.set_version_max(hello.version_max);
  out.set_cluster(hello.cluster);
  Put(hello.source, *out.mutable_source());
  Put(hello.dest, *out.mutable_dest());
  out.set_channel(static_cast<uint32_t>(hello.channel));
  out.set_address(hello.address);
  out.set_application_version(hello.application_version);
  out.set_progress_millis(hello.progress_millis);
  out.set_instance(hello.instance);
  return EncodeFrameHead(FrameKind::kHello, out.SerializeAsString(), 0);
}

SharedBytes EncodeHelloReply(const HelloReply& reply) {
  proto::HelloReply out;
  out.set_magic(kMagic);
  out.set_version(reply.version);
  out.set_reason(reply.reason);
  out.set_application_version(reply.application_version);
  out.set_instance(reply.instance);
  Put(reply.source, *out.mutable_source());
  return EncodeFrameHead(FrameKind::kHelloReply, out.SerializeAsString(), 0);
}

absl::StatusOr<Hello> DecodeHello(const Frame& frame) {
  const auto in = Parse<proto::Hello>(frame, FrameKind::kHello);
  if (!in.ok()) return in.status();
  if (in->channel() > static_cast<uint32_t>(Channel::kSnapshots) || in->address().size() > kTextBytesMax) {
    return absl::InvalidArgumentError("a hello asks for what is not known here");
  }
  return Hello{in->version_min(),
               in->version_max(),
               in->cluster(),
               {in->source().number(), in->source().incarnation()},
               {in->dest().number(), in->dest().incarnation()},
               static_cast<Channel>(in->channel()),
               in->address(),
               in->application_version(),
               in->progress_millis(),
               in->instance()};
}

absl::StatusOr<HelloReply> DecodeHelloReply(const Frame& frame) {
  const auto in = Parse<proto::HelloReply>(frame, FrameKind::kHelloReply);
  if (!in.ok()) return in.status();
  if (in->reason().size() > kTextBytesMax) return absl::InvalidArgumentError("a refusal without end");
  return HelloReply{in->version(),
                    in->reason(),
                    {in->source().number(), in->source().incarnation()},
                    in->application_version(),
                    in->instance()};
}

std::string DescribeUnsupportedRelease(std::string_view who) {
  return std::string(who) +
         " runs a release before 0.4.0, which cannot run beside 0.5.0 or later: upgrade through 0.4.0, or stop all "
         "members first";
}

HelloReply AnswerHello(const Hello& hello, ClusterId cluster, NodeId self) {
  if (hello.cluster != cluster) {
    return Refuse(self, absl::StrFormat("this node belongs to cluster %016x, not to %016x: one of the two has the "
                                        "address or the data of another cluster",
                                        cluster, hello.cluster));
  }
  if (hello.version_min == kMultiGroupProtocolVersion) {
    return Refuse(self, "this is a node of a single group, and the caller hosts many groups: check the address");
  }
  if (hello.dest != self && hello.source == self) {
    return Refuse(self,
                  absl::StrCat("node ", ToString(self), " has reached itself at the address of ", ToString(hello.dest),
                               ": correct both members' addresses, or start each at its own"));
  }
  if (hello.dest != self) {
    const char* const advice = hello.dest.number == self.number
                                   ? ": if it lost its disk, replace the member by its new incarnation"
                                   : ": correct that member's address, or remove it if it is gone";
    return Refuse(self, absl::StrCat("this is node ", ToString(self), ", not ", ToString(hello.dest), advice));
  }
  if (hello.source.number == 0 || hello.source == self) {
    return Refuse(self, absl::StrCat("the caller says it is node ", ToString(hello.source)));
  }
  if (hello.version_max < kProtocolVersion || hello.progress_millis == 0) {
    return Refuse(self, DescribeUnsupportedRelease("node " + ToString(hello.source)));
  }
  if (hello.version_min > kProtocolVersion) {
    return Refuse(self, absl::StrCat("versions ", hello.version_min, "..", hello.version_max,
                                     " are spoken there, here ", kProtocolVersion, ": upgrade this node"));
  }
  return {kProtocolVersion, "", self};
}

HelloReply AnswerMultiGroupHello(const Hello& hello, ClusterId cluster, NodeId self) {
  if (hello.version_max < kMultiGroupProtocolVersion) {
    return Refuse(self, "this process hosts many groups, and the caller is a node of a single group: check the address");
  }
  if (hello.version_min > kMultiGroupProtocolVersion) {
    return Refuse(self, absl::StrCat("the caller needs protocol version ", hello.version_min, ", and this process speaks ",
                                     kMultiGroupProtocolVersion, ": upgrade this process"));
  }
  // The other checks are those of a single-group node.
  Hello single = hello;
  single.version_min = single.version_max = kProtocolVersion;
  HelloReply reply = AnswerHello(single, cluster, self);
  if (reply.version != 0) reply.version = kMultiGroupProtocolVersion;
  return reply;
}

}  // namespace lockstep::runtime
