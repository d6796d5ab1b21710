#include "runtime/node/former_members.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/codec/frame.h"
#include "runtime/codec/hello.h"
#include "runtime/remedy.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kRollCallTimeouts = 3;

// A RollCall sends a hello that is meant for nobody. Every release refuses it, and says if the cluster is wrong.
class RollCall final : private ConnectionHandler {
 public:
  RollCall(Network& network, const std::string& address, Hello hello, std::function<void(bool is_member)> done)
      : hello_(std::move(hello)), done_(std::move(done)), connection_(network.Connect(address, *this)) {}

 private:
  void OnConnected() override { connection_->Write({EncodeHello(hello_)}); }
  std::span<char> SpaceForBytes() override { return reader_.Space(); }
  void OnBytes(size_t count) override {
    reader_.Filled(count);
    const auto frame = reader_.Next();
    if (!frame.ok()) return End(false);
    if (!frame->has_value()) return;
    const auto reply = DecodeHelloReply(**frame);
    End(reply.ok() && !reply->reason.contains("belongs to cluster"));
  }
  void OnProgress() override {}
  void OnClosed(const absl::Status& /*why*/) override { End(false); }
  void End(bool is_member) {
    if (done_ != nullptr) std::exchange(done_, nullptr)(is_member);
  }

  const Hello hello_;
  std::function<void(bool)> done_;
  FrameReader reader_{kHelloFrameLimits};
  const std::unique_ptr<Connection> connection_;
};

}  // namespace

absl::Status CheckFormerMembersStopped(EventLoop& loop, Network& network, const GroupOptions& options) {
  std::string running;
  size_t open = 0;
  std::deque<RollCall> calls;
  for (const auto& [member, address] : options.addresses) {
    if (address == options.listen_address) continue;
    ++open;
    calls.emplace_back(network, address, Hello{.cluster = options.former->cluster, .source = options.id},
                       [&](bool is_member) {
                         if (is_member) running = address;
                         if (--open == 0 || is_member) loop.Stop();
                       });
  }
  if (calls.empty()) return absl::OkStatus();
  Timer deadline(loop);
  deadline.Set(kRollCallTimeouts * options.driver.election_timeout_micros, [&loop] { loop.Stop(); });
  loop.Run();
  if (running.empty()) return absl::OkStatus();
  return WithRemedy(absl::FailedPreconditionError(absl::StrCat(
                        "`former` is refused, because a member of the former cluster still runs at ", running,
                        ", and two clusters could accept writes. No file has been changed. Start this node without "
                        "`former`, or first stop all former members")),
                    {Remedy::Action::kChangeRequest});
}

}  // namespace lockstep::runtime
