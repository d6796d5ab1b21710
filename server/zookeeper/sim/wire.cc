#include "server/zookeeper/sim/wire.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/request.h"
#include "server/zookeeper/hashes.h"

namespace lockstep::sim::zk {
namespace {

using znodes::JuteReader;
using znodes::JuteWriter;

constexpr int32_t kStateConnected = 3;

std::string Framed(std::string_view content) {
  std::string frame;
  JuteWriter(frame).String(content);
  return frame;
}

}  // namespace

std::string ConnectFrame(const Handshake& request) {
  std::string content;
  JuteWriter out(content);
  out.Int(0).Long(request.last_zxid).Int(request.timeout_millis).Long(request.session).String(request.password);
  if (request.has_read_only_flag) out.Bool(request.is_read_only);
  return Framed(content);
}

std::string RequestFrame(int32_t xid, znodes::OpCode op, std::string_view body) {
  std::string content;
  JuteWriter(content).Int(xid).Int(static_cast<int32_t>(op));
  return Framed(content.append(body));
}

DigestAnswer AnswerChallenge(std::string_view challenge, const std::string& user, const std::string& password) {
  constexpr std::string_view kNonce = "nonce=\"";
  const size_t found = challenge.find(kNonce);
  challenge.remove_prefix(found == std::string_view::npos ? 0 : found + kNonce.size());
  const std::string nonce(challenge.substr(0, challenge.find('"')));
  const auto hex = [](const std::string& text) { return absl::BytesToHexString(zookeeper::HashOf("MD5", text)); };
  const std::string key = hex(zookeeper::HashOf("MD5", user + ":zk-sasl-md5:" + password) + ":" + nonce + ":n");
  const auto proof = [&](const std::string& method) {
    return hex(key + ":" + nonce + ":00000001:n:auth:" + hex(method + ":zookeeper/zk-sasl-md5"));
  };
  return {
      absl::StrCat("username=\"", user, R"(",realm="zk-sasl-md5",nonce=")", nonce,
                   R"(",nc=00000001,cnonce="n",digest-uri="zookeeper/zk-sasl-md5",response=)", proof("AUTHENTICATE")),
      "rspauth=" + proof("")};
}

std::optional<std::string> TakeFrame(std::string& input) {
  JuteReader in(input);
  std::string frame(in.String());
  if (!in.ok()) return std::nullopt;
  input.erase(0, input.size() - in.rest().size());
  return frame;
}

std::optional<Handshake> ParseConnectResponse(std::string_view frame) {
  JuteReader in(frame);
  const int32_t protocol = in.Int();
  Handshake response;
  response.timeout_millis = in.Int();
  response.session = in.Long();
  response.password = in.String();
  response.has_read_only_flag = !in.rest().empty();
  response.is_read_only = response.has_read_only_flag && in.Bool();
  if (!in.ok() || !in.rest().empty() || protocol != 0) return std::nullopt;
  return response.password.size() == sizeof(znodes::Password) ? std::optional(response) : std::nullopt;
}

std::optional<Response> ParseResponse(std::string_view frame) {
  JuteReader in(frame);
  const Response response{in.Int(), in.Long(), static_cast<znodes::Error>(in.Int()), in.rest()};
  return in.ok() ? std::optional(response) : std::nullopt;
}

std::optional<Event> ParseEvent(const Response& response) {
  JuteReader in(response.body);
  const auto type = static_cast<znodes::EventType>(in.Int());
  const int32_t state = in.Int();
  const std::string_view path = in.String();
  if (!in.ok() || !in.rest().empty() || state != kStateConnected || response.error != znodes::Error::kOk) {
    return std::nullopt;
  }
  return Event{type, std::string(path), response.zxid};
}

}  // namespace lockstep::sim::zk
