// This file has the client's side of ZooKeeper's framing and handshake.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SIM_WIRE_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SIM_WIRE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kvsm/znodes/protocol.h"

namespace lockstep::sim::zk {

// A Handshake is a connect request or its response.
struct Handshake {
  znodes::Zxid last_zxid = 0;  // Only a request has this field.
  int32_t timeout_millis = 0;
  znodes::SessionId session = 0;
  std::string password = std::string(sizeof(znodes::Password), '\0');
  bool has_read_only_flag = true;  // Old clients omit this last byte.
  bool is_read_only = false;       // A request accepts read-only mode, and a response grants it.
};

// A server gives this password to each session that it opens in read-only mode.
inline constexpr std::string_view kReadOnlyPassword("read-only\0\0\0\0\0\0\0", sizeof(znodes::Password));

struct Response {
  int32_t xid = 0;
  znodes::Zxid zxid = 0;
  znodes::Error error = znodes::Error::kOk;
  std::string_view body;
};

struct Event {
  znodes::EventType type = znodes::EventType::kCreated;
  std::string path;
  znodes::Zxid zxid = 0;
};

std::string ConnectFrame(const Handshake& request);
std::string RequestFrame(int32_t xid, znodes::OpCode op, std::string_view body);

// DigestAnswer holds a client's answer to a DIGEST-MD5 challenge, and the token with which the server must accept it.
struct DigestAnswer {
  std::string token;
  std::string confirmation;
};
DigestAnswer AnswerChallenge(std::string_view challenge, const std::string& user, const std::string& password);

// Removes the first frame from `input`, and returns it without its length. Returns nothing if it is incomplete.
std::optional<std::string> TakeFrame(std::string& input);

// These parsers return nothing if the input is malformed.
std::optional<Handshake> ParseConnectResponse(std::string_view frame);
std::optional<Response> ParseResponse(std::string_view frame);
std::optional<Event> ParseEvent(const Response& response);

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SIM_WIRE_H_
