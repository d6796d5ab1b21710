#include "server/zookeeper/sim/connection.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/zookeeper/sim/evidence.h"
#include "sim/process/field_count.h"

namespace lockstep::sim::zk {
namespace {

std::optional<int32_t> FixedXidOf(znodes::OpCode op) {
  if (op == znodes::OpCode::kPing) return znodes::kPingXid;
  if (op == znodes::OpCode::kAuth) return znodes::kAuthXid;
  if (op == znodes::OpCode::kSetWatches || op == znodes::OpCode::kSetWatches2) return znodes::kSetWatchesXid;
  return std::nullopt;
}

static_assert(kHasFields<znodes::WatchSet, 6> && kHasFields<Handshake, 6> && kHasFields<znodes::Operation, 8>,
              "the clients must draw the new field");

void ReachRequestGoals(Context& context, const znodes::Request& request) {
  for (size_t i = 0; i < kRequestGoals.size(); ++i) {
    const RequestGoal& goal = kRequestGoals[i];
    if (goal.opcode != static_cast<int32_t>(request.op) || goal.mode.value_or(request.mode) != request.mode) continue;
    if (goal.scheme.empty() || (!request.acl.empty() && request.acl.front().id.scheme == goal.scheme)) {
      ++context.world.counters.service[context.first_goal + kGoalNames.size() + i];
    }
  }
}

}  // namespace

Connection::Connection(Context& context, uint32_t client, const Target& target, const Handshake& request,
                       Callbacks callbacks)
    : context_(context),
      server_(target.server),
      address_(context.NewAddress(client)),
      callbacks_(std::move(callbacks)),
      judge_(context, target, address_, request),
      socket_(context, address_, target, ConnectFrame(request), [this] { OnSocketChanged(); }),
      heard_micros_(context.world.now) {
  Log(absl::StrCat("connects with session ", absl::Hex(request.session), " at zxid ", request.last_zxid));
}

void Connection::Log(const std::string& text) const {
  if (context_.is_observed()) context_.Log(server_, absl::StrCat("zk client ", address_, " ", text));
}

void Connection::Send(const znodes::Request& request, Done done) {
  const int32_t xid = FixedXidOf(request.op).value_or(++last_xid_);
  ReachRequestGoals(context_, request);
  std::string body;
  znodes::EncodeRequest(request, body);
  if (context_.is_observed()) Log(absl::StrCat("sends xid ", xid, ": ", Describe(request.op, body)));
  socket_.Write(RequestFrame(xid, request.op, body));
  judge_.OnRequest(xid, request.op, std::move(body));
  callbacks_of_requests_.push_back(std::move(done));
}

void Connection::SendBadFrame(int32_t xid, std::string bytes, bool is_fatal) {
  Log("sends a bad frame");
  socket_.Write(std::move(bytes));
  judge_.OnBadFrame(xid, is_fatal);
  callbacks_of_requests_.emplace_back();
}

void Connection::LogIn(const Login& login) {
  znodes::Request auth{{.op = znodes::OpCode::kAuth, .data = login.credential}};
  auth.scheme = "digest";
  Send(auth, nullptr);
}

void Connection::LogInIfRequired() {
  if (!context_.options.required_schemes.empty()) LogIn(kBob);
}

void Connection::HalfClose() {
  Log("half-closes");
  socket_.EndOutput();
  judge_.OnHalfClose();
}

void Connection::Abandon() {
  Log("abandons the connection");
  callbacks_ = {};
  std::ranges::fill(callbacks_of_requests_, nullptr);
}

void Connection::Close() {
  if (std::exchange(is_closed_, true)) return;
  Log(socket_.is_open() ? "closes" : "is disconnected");
  socket_.Close();
  judge_.OnClosed();
}

void Connection::OnSocketChanged() {
  if (!socket_.is_open()) {
    if (socket_.was_closed_by_peer()) judge_.OnClosedByServer();
    Close();
    if (callbacks_.closed != nullptr) callbacks_.closed();
    return;
  }
  while (socket_.is_open() && !context_.world.failed()) {
    const std::optional<std::string> frame = TakeFrame(socket_.input());
    if (!frame.has_value()) return;
    heard_micros_ = context_.world.now;
    OnFrame(*frame);
  }
}

void Connection::OnFrame(std::string_view frame) {
  World& world = context_.world;
  const auto malformed = [&] {
    judge_.Fail("WellFormedResponses",
                absl::StrCat("a frame of ", frame.size(), " bytes is neither a handshake, a response nor an event"));
  };
  if (!has_session_) {
    const std::optional<Handshake> response = ParseConnectResponse(frame);
    if (!response.has_value()) return malformed();
    Log(absl::StrCat("gets session ", absl::Hex(response->session), " for ", response->timeout_millis, " ms"));
    world.digest.Add(static_cast<uint64_t>(response->session));
    judge_.OnConnectResponse(*response);
    if (world.failed()) return;
    has_session_ = response->session != 0;
    if (!has_session_) Close();
    if (callbacks_.answered != nullptr) callbacks_.answered(*response);
    return;
  }
  const std::optional<Response> response = ParseResponse(frame);
  if (!response.has_value()) return malformed();
  world.digest.Add(static_cast<uint64_t>(response->zxid) << 32 ^ static_cast<uint32_t>(response->xid) ^ frame.size());
  if (response->xid == znodes::kEventXid) {
    const std::optional<Event> event = ParseEvent(*response);
    if (!event.has_value()) return malformed();
    if (context_.is_observed()) Log("gets " + Describe(*event));
    judge_.OnEvent(*event);
    if (callbacks_.event != nullptr) callbacks_.event(*event);
    return;
  }
  if (context_.is_observed()) {
    Log(absl::StrCat("gets xid ", response->xid, " at zxid ", response->zxid, ": ",
                     Describe(judge_.OpOf(response->xid), *response)));
  }
  judge_.OnResponse(*response);
  if (world.failed()) return;
  const Done done = std::move(callbacks_of_requests_.front());
  callbacks_of_requests_.pop_front();
  if (done != nullptr) done(*response);
}

}  // namespace lockstep::sim::zk
