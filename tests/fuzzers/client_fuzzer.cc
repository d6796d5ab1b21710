// Fuzzes the protocol between an embedded node and its clients: the decoder, and the port that receives the frames.
//
// The input is a series of frames without their checksums: one byte each for the kind and for the sizes of the header
// and the payload, then the header and the payload. The target adds the checksums, so that mutations get past them.
#include "base/crc32c.h"
#include "base/little_endian.h"
#include "core/check.h"
#include "runtime/group/clients/testing/test_port.h"
#include "tests/fuzzers/fuzzer.h"

namespace lockstep::tests {
namespace {

using runtime::ClientMessage;
using runtime::Frame;
using runtime::FrameKind;
using runtime::SharedBytes;

Frame ToFrame(const ClientMessage& message) {
  const std::vector<SharedBytes> parts = runtime::EncodeClientMessage(message);
  return {FrameKind::kClient, parts[0].Part(runtime::kFramePrefixBytes, parts[0].size() - runtime::kFramePrefixBytes),
          parts.size() > 1 ? parts[1] : SharedBytes()};
}

std::string ToInput(const Frame& frame) {
  std::string input = {static_cast<char>(frame.kind), static_cast<char>(frame.header.size()),
                       static_cast<char>(frame.payload.size())};
  return input.append(frame.header.view()).append(frame.payload.view());
}

std::string TakeBytes(std::string_view& input, size_t count) {
  std::string bytes(input.substr(0, count));
  input.remove_prefix(bytes.size());
  return bytes;
}

// Requires: `input` has at least three bytes.
Frame TakeFrame(std::string_view& input) {
  const std::string sizes = TakeBytes(input, 3);
  std::string header = TakeBytes(input, static_cast<uint8_t>(sizes[1]));
  std::string payload = TakeBytes(input, static_cast<uint8_t>(sizes[2]));
  // The header of a message with a payload ends in the payload's checksum.
  if (!payload.empty() && header.size() >= sizeof(uint32_t)) {
    StoreLittle(&header[header.size() - sizeof(uint32_t)], Crc32c(payload));
  }
  return {static_cast<FrameKind>(sizes[0]), SharedBytes(std::move(header)), SharedBytes(std::move(payload))};
}

}  // namespace

std::vector<std::string> FuzzSeeds() {
  const auto input = [](const ClientMessage& message) { return ToInput(ToFrame(message)); };
  const std::string hello = input(runtime::ClientHello{});
  const std::string propose = input(runtime::ClientCall{1, runtime::ClientCallKind::kPropose, SharedBytes("command")});
  return {hello + propose + ToInput({FrameKind::kPing, {}, {}}) +
              input(runtime::ClientCall{2, runtime::ClientCallKind::kReadStale, SharedBytes("query")}),
          hello + propose + input(runtime::ClientWelcome{1, "reason", 42, {1, 0}, 1000}) +
              input(runtime::ClientMemberStatus{3, true, {"a:1", "b:2"}}) +
              input(runtime::ClientReply{1, runtime::ClientVerdict::kTryAgain, absl::UnavailableError("later"),
                                         SharedBytes("reply")})};
}

bool FuzzOne(std::string_view input) {
  runtime::TestPort port({.cluster = 42}, 10);
  const std::shared_ptr<runtime::TestPeer> peer = port.Open();
  int calls_sent = 0;
  while (input.size() >= 3) {
    const Frame frame = TakeFrame(input);
    if (const auto message = runtime::DecodeClientMessage(frame); message.ok()) {
      const auto again = runtime::DecodeClientMessage(ToFrame(*message));
      LOCKSTEP_CHECK(again.ok() && *again == *message);
      calls_sent += std::holds_alternative<runtime::ClientCall>(*message) ? 1 : 0;
    }
    peer->Send(runtime::EncodeFrameHead(frame.kind, frame.header.view(), frame.payload.size()).view());
    peer->Send(frame.payload.view());
    port.clock().Advance(1000);
  }
  LOCKSTEP_CHECK(port.calls() <= calls_sent);
  return port.calls() > 0;
}

}  // namespace lockstep::tests
