#include "server/zookeeper/sim/lock_client.h"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "kvsm/znodes/jute.h"
#include "server/zookeeper/sim/request_generator.h"

namespace lockstep::sim::zk {
namespace {

using znodes::Error;
using znodes::OpCode;

constexpr int64_t kRetryMicros = 100'000;

std::string PathOfContender(std::string_view name) { return std::string(kLockPath) + "/" + std::string(name); }

std::string_view SequenceOf(std::string_view name) { return name.substr(name.find('-') + 1); }

}  // namespace

LockClient::LockClient(Context& context, uint32_t number, const std::deque<LockClient>& rivals)
    : context_(context),
      rivals_(rivals),
      session_(context, number, /*follows_clusters=*/false,
               {.connected =
                    [this] {
                      if (!relies_on_lock()) Contend();
                    },
                .event =
                    [this](const Event& event) {
                      if (event.path == awaited_path_) Contend();
                    }}),
      timer_(context.tasks) {}

void LockClient::Stop() {
  timer_.Stop();
  session_.Stop();
}

bool LockClient::relies_on_lock() const {
  return holder_ != 0 && holder_ == session_.id() && context_.world.now < session_.safe_until_micros();
}

void LockClient::Send(const znodes::Operation& request, Connection::Done done) {
  if (session_.is_connected()) return session_.Send({request}, std::move(done));
  timer_.Set(kRetryMicros, [this] { Contend(); });
}

void LockClient::Contend() {
  timer_.Stop();
  awaited_path_.clear();
  if (std::exchange(holder_, 0) != 0) context_.Reach(Goal::kLockLost);
  Send({.op = OpCode::kGetChildren, .path = kLockPath}, [this](const Response& response) { OnContenders(response); });
}

void LockClient::OnContenders(const Response& response) {
  const auto again = [this](const Response& result) {
    timer_.Set(result.error == Error::kOk ? 0 : kRetryMicros, [this] { Contend(); });
  };
  if (response.error != Error::kOk) return Send({.op = OpCode::kCreate, .path = kLockPath, .acl = OpenAcl()}, again);

  // The node's name contains the session id, so that the client can find a node whose create was not answered.
  const std::string prefix = absl::StrCat(absl::Hex(session_.id()), "-");
  std::vector<std::string_view> names = znodes::JuteReader(response.body).Strings();
  std::ranges::sort(names, {}, SequenceOf);
  const auto own = std::ranges::find_if(names, [&prefix](std::string_view name) { return name.starts_with(prefix); });
  if (own == names.end()) {
    const auto mode = static_cast<int32_t>(znodes::CreateMode::kEphemeralSequential);
    return Send({.op = OpCode::kCreate, .path = PathOfContender(prefix), .acl = OpenAcl(), .mode = mode}, again);
  }
  if (own == names.begin()) return Acquire(PathOfContender(*own));
  std::string previous = PathOfContender(*std::prev(own));
  Send({.op = OpCode::kGetData, .path = previous, .watch = true}, [this, previous](const Response& result) {
    if (result.error != Error::kOk) return Contend();
    awaited_path_ = previous;
    context_.Reach(Goal::kLockAwaited);
  });
}

void LockClient::Acquire(std::string path) {
  held_path_ = std::move(path);
  holder_ = session_.id();
  for (const LockClient& rival : rivals_) {
    if (&rival == this || rival.session_.ledger() != session_.ledger()) continue;
    if (!relies_on_lock() || !rival.relies_on_lock()) continue;
    context_.world.Fail("LockExclusive", kNoNode,
                        absl::StrCat("the owners of ", held_path_, " and ", rival.held_path_, " both hold the lock"));
  }
  context_.Reach(Goal::kLockAcquired);
  // Some lock holders pause, and some hold the lock long enough for a fault to occur meanwhile.
  Choices& choices = context_.world.choices;
  if (context_.OneIn(8)) session_.FallSilent(choices.Between(0, 2 * session_.timeout_micros()));
  timer_.Set(choices.Between(0, context_.OneIn(3) ? 2 * session_.timeout_micros() : 200'000), [this] { Release(); });
}

void LockClient::Release() {
  if (!relies_on_lock()) return Contend();
  holder_ = 0;
  if (session_.is_connected() && context_.OneIn(4)) return session_.Close();
  Send({.op = OpCode::kDelete, .path = held_path_}, [this](const Response&) { Contend(); });
}

}  // namespace lockstep::sim::zk
