// These tests cover the behavior that lean_test.sh cannot get from a healthy server.
#include "tests/load/lean/connection.h"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "tests/load/lean/messages.h"

namespace lockstep::lean_load {
namespace {

using namespace std::string_literals;
using Results = std::vector<std::string>;

constexpr char kEndAll = NGHTTP2_FLAG_END_HEADERS | NGHTTP2_FLAG_END_STREAM;

std::string Frame(char type, char flags, char stream, const std::string& payload) {
  return std::string{0, 0, static_cast<char>(payload.size()), type, flags, 0, 0, 0, stream} + payload;
}

// Returns a trailers frame. It also adds its grpc-status field to the HPACK table.
std::string Trailers(char stream, char status = '0') {
  return Frame(NGHTTP2_HEADERS, kEndAll, stream, "\x40\x0bgrpc-status\x01"s + status);
}
std::string Headers(char stream) { return Frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, stream, "\x88"); }
std::string Data(char stream, const std::string& bytes = "\0\0\0\0\2ok"s) {
  return Frame(NGHTTP2_DATA, 0, stream, bytes);
}

class LeanConnectionTest : public testing::Test {
 protected:
  // Starts a call in slots 0 and 1, and returns the output that follows the server's settings.
  std::string Open(const std::string& settings = "") {
    connection_.SetMethod(kPutMethod);
    connection_.Start(0, "first");
    connection_.Start(1, "second");
    TakeOutput();
    connection_.Receive(Frame(NGHTTP2_SETTINGS, 0, 0, settings));
    return TakeOutput();
  }
  std::string TakeOutput() { return std::exchange(connection_.Output(), ""); }

  Results results_;
  Connection connection_{"host:1", 2, [this](size_t slot, std::string_view error, std::string_view message) {
                           results_.push_back(std::to_string(slot) + " " + std::string(error) + std::string(message));
                         }};
};

TEST_F(LeanConnectionTest, ReadsPaddingAndContinuationByteByByte) {
  Open();
  const std::string bytes = Headers(1) + Frame(NGHTTP2_DATA, NGHTTP2_FLAG_PADDED, 1, "\3\0\0\0\0\2okpad"s) +
                            Frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_STREAM, 1, "\x40\x0bgrpc-") +
                            Frame(NGHTTP2_CONTINUATION, NGHTTP2_FLAG_END_HEADERS, 1, "status\x01"s + '0');
  for (const char byte : bytes) connection_.Receive({&byte, 1});
  EXPECT_EQ(results_, Results{"0 ok"});
}

TEST_F(LeanConnectionTest, DecodesTheHeadersOfAResetStream) {
  Open();
  connection_.Receive(Frame(NGHTTP2_RST_STREAM, 0, 1, "\0\0\0\7"s) + Trailers(1));
  connection_.Receive(Headers(3) + Data(3) + Frame(NGHTTP2_HEADERS, kEndAll, 3, "\xbe"));
  EXPECT_EQ(results_, (Results{"0 RST_STREAM with REFUSED_STREAM", "1 ok"}));
}

TEST_F(LeanConnectionTest, FailsWithoutStatusZeroOrWithTwoMessages) {
  Open();
  connection_.Receive(Headers(1) + Data(1) + Trailers(1, '2') + Headers(3) + Data(3) + Data(3) + Trailers(3));
  EXPECT_EQ(results_, (Results{"0 grpc-status 2: ", "1 the response is not one uncompressed message"}));
}

TEST_F(LeanConnectionTest, AcknowledgesSettingsAndPings) {
  EXPECT_TRUE(Open().starts_with(Frame(NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK, 0, "")));
  const std::string ack = Frame(NGHTTP2_PING, NGHTTP2_FLAG_ACK, 0, "12345678");
  connection_.Receive(Frame(NGHTTP2_PING, 0, 0, "12345678") + ack);
  EXPECT_EQ(TakeOutput(), ack);
}

TEST_F(LeanConnectionTest, WaitsForTheWindowOfAStream) {
  EXPECT_TRUE(Open("\0\4\0\0\0\7"s).ends_with(Data(3, "\0\0\0\0\6se"s)));
  connection_.Receive(Frame(NGHTTP2_WINDOW_UPDATE, 0, 3, "\0\0\0\4"s));
  EXPECT_EQ(TakeOutput(), Frame(NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, 3, "cond"));
}

TEST_F(LeanConnectionTest, RepeatsHeadersIfTheServerHasNoTable) {
  const std::string output = Open("\0\1\0\0\0\0"s);
  EXPECT_NE(output.find("\x20\x83\x86\0\5:path"s), std::string::npos);
  EXPECT_NE(output.find(kPutMethod), output.rfind(kPutMethod));
}

TEST_F(LeanConnectionTest, ResendsOnlyTheUnprocessedCallsAfterGoAway) {
  Open();
  connection_.Receive(Frame(NGHTTP2_GOAWAY, 0, 0, "\0\0\0\1\0\0\0\0"s));
  EXPECT_EQ(TakeOutput(), "");
  EXPECT_FALSE(connection_.is_drained());
  connection_.Receive(Headers(1) + Data(1) + Trailers(1));
  ASSERT_TRUE(connection_.is_drained());
  connection_.Reset();
  connection_.Receive(Frame(NGHTTP2_SETTINGS, 0, 0, ""));
  EXPECT_TRUE(TakeOutput().ends_with(Frame(NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, 1, "\0\0\0\0\6second"s)));
  connection_.Receive(Headers(1) + Data(1) + Trailers(1));
  EXPECT_EQ(results_, (Results{"0 ok", "1 ok"}));
}

TEST_F(LeanConnectionTest, RefusesAnHttp1Response) {
  EXPECT_THROW(connection_.Receive("HTTP/1.1 400 Bad Request\r\n"), ConnectionError);
}

TEST(LeanMessagesTest, AcceptsOnlyARangeWithExactlyTheKey) {
  const std::string header = "\x0a\x02\x18\x05";
  const std::string pair = "\x12\x03\x0a\x01k";
  const std::string count = "\x20\x01";
  EXPECT_TRUE(HasOnlyKey(header + pair + count, "k"));
  EXPECT_FALSE(HasOnlyKey(header + pair + count, "j"));
  EXPECT_FALSE(HasOnlyKey(header + pair + pair + count, "k"));
  EXPECT_FALSE(HasOnlyKey(header + count, "k"));
  EXPECT_FALSE(HasOnlyKey(header + pair, "k"));
  EXPECT_FALSE(HasOnlyKey(pair + count, "k"));
  EXPECT_FALSE(HasOnlyKey(header + pair + count + "\x2a\x09", "k"));
}

}  // namespace
}  // namespace lockstep::lean_load
