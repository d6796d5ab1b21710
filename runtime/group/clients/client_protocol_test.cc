// Tests that messages survive encoding and decoding, and that malformed input is rejected.
#include "runtime/group/clients/client_protocol.h"

#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>

#include <string>

namespace lockstep::runtime {
namespace {

// Parses `parts` into a frame, as a connection would.
Frame Read(const std::vector<SharedBytes>& parts) {
  FrameReader reader(FrameLimits{});
  for (const SharedBytes& part : parts) {
    for (std::string_view left = part.view(); !left.empty();) {
      const std::span<char> space = reader.Space();
      const size_t count = std::min(space.size(), left.size());
      std::copy_n(left.data(), count, space.data());
      reader.Filled(count);
      left.remove_prefix(count);
      const auto frame = reader.Next();
      if (frame.ok() && frame->has_value()) return **frame;
    }
  }
  ADD_FAILURE() << "no frame";
  return {};
}

void ArrivesAsSaid(const ClientMessage& message) {
  const auto arrived = DecodeClientMessage(Read(EncodeClientMessage(message)));
  ASSERT_TRUE(arrived.ok()) << arrived.status();
  EXPECT_TRUE(*arrived == message);
}

TEST(ClientProtocolTest, MessagesRoundTrip) {
  ArrivesAsSaid(ClientHello{1, 3, 42});
  ArrivesAsSaid(ClientWelcome{0, "upgrade", 42, {3, 1}, 1 << 20});
  ArrivesAsSaid(ClientMemberStatus{7, true, {"127.0.0.1:1", "[::1]:2"}});
  ArrivesAsSaid(ClientCall{9, ClientCallKind::kReadLease, SharedBytes(std::string(100'000, 'x'))});
  ArrivesAsSaid(ClientReply{9, ClientVerdict::kRefused, absl::NotFoundError("no such key"), {}});
  ArrivesAsSaid(ClientReply{9, ClientVerdict::kDone, absl::OkStatus(), SharedBytes(std::string("5"))});
  ArrivesAsSaid(ClientCall{9, ClientCallKind::kPropose, SharedBytes(std::string("add 5")), UINT64_MAX});
  ArrivesAsSaid(ClientReply{9, ClientVerdict::kTryAgain, absl::UnavailableError("later"), {}, 7});
  ArrivesAsSaid(ClientWatch{7, false});
  ArrivesAsSaid(ClientGroupStatus{7, absl::OkStatus(), 3, true});
  ArrivesAsSaid(ClientGroupStatus{7, absl::NotFoundError("no replica is here")});
}

TEST(ClientProtocolTest, PrefixIsPartOfTheCallAndLargeBytesAreNotCopied) {
  for (const size_t size : {size_t{0}, size_t{10}, size_t{1} << 20}) {
    ClientCall call{9, ClientCallKind::kPropose, SharedBytes(std::string(size, 'x')), 7};
    const std::vector<SharedBytes> parts = EncodeClientCall(call, "prefix");
    EXPECT_EQ(parts.back().data() == call.bytes.data(), size > 10);
    call.bytes = SharedBytes("prefix" + std::string(size, 'x'));
    const auto arrived = DecodeClientMessage(Read(parts));
    ASSERT_TRUE(arrived.ok()) << arrived.status();
    EXPECT_TRUE(*arrived == ClientMessage(call));
  }
}

TEST(ClientProtocolTest, WhatALaterVersionAddsIsSkipped) {
  const Frame frame = Read(EncodeClientMessage(ClientHello{1, 3, 42}));
  const Frame longer{frame.kind, SharedBytes(std::string(frame.header.view()) + "more"), {}};
  const auto hello = DecodeClientMessage(longer);
  ASSERT_TRUE(hello.ok());
  EXPECT_TRUE(*hello == ClientMessage(ClientHello{1, 3, 42}));
}

TEST(ClientProtocolTest, ATimeoutIsAppendedToTheCallOfEarlierReleases) {
  const std::string released("\x04\x09\0\0\0\0\0\0\0\x01\0\0\0\0", 14);
  EXPECT_TRUE(DecodeClientMessage({FrameKind::kClient, SharedBytes(std::string(released)), {}}).value() ==
              ClientMessage(ClientCall{.id = 9}));
  const ClientCall call{.id = 9, .timeout_micros = 1'000'000};
  ArrivesAsSaid(call);
  EXPECT_TRUE(Read(EncodeClientMessage(call)).header.view().starts_with(released));
}

TEST(ClientProtocolTest, DamagedBytesAreRefused) {
  Frame frame = Read(EncodeClientMessage(ClientCall{9, ClientCallKind::kPropose, SharedBytes(std::string("add 5"))}));
  frame.payload = SharedBytes(std::string("add 6"));
  EXPECT_EQ(DecodeClientMessage(frame).status().code(), absl::StatusCode::kInvalidArgument);
}

RC_GTEST_PROP(ClientProtocolTest, AnyBytesAreReadOrRefused, (const std::string& header, uint8_t type)) {
  const std::string bytes = std::string(1, static_cast<char>(type % 11)) + header;
  const auto message = DecodeClientMessage({FrameKind::kClient, SharedBytes(bytes), {}});
  if (message.ok()) ArrivesAsSaid(*message);
}

}  // namespace
}  // namespace lockstep::runtime
