#include "runtime/node/former_members.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

#include "absl/strings/str_cat.h"
#include "runtime/node/hello_probe.h"
#include "runtime/remedy.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kRollCallTimeouts = 3;

}  // namespace

absl::Status CheckFormerMembersStopped(EventLoop& loop, Network& network, const GroupOptions& options) {
  std::string running;
  size_t open = 0;
  std::deque<HelloProbe> calls;
  for (const auto& [member, address] : options.addresses) {
    if (address == options.listen_address) continue;
    ++open;
    calls.emplace_back(network, address, options.former->cluster, options.id,
                       [&](const absl::StatusOr<HelloReply>& reply) {
                         // A reply has no field for its cluster. Every release uses these words (codec/hello.cc).
                         const bool is_member = reply.ok() && !reply->reason.contains("belongs to cluster");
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
