#include "runtime/node/id_probe.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/node/hello_probe.h"
#include "runtime/node/incarnation.h"

namespace lockstep::runtime {

IdProbe::IdProbe(Scheduler& scheduler, Network& network, const GroupOptions& asker, NodeId given, std::string address,
                 Done done)
    : network_(network),
      asker_(asker),
      given_(given),
      address_(std::move(address)),
      done_(std::move(done)),
      next_(scheduler),
      deadline_(scheduler) {
  constexpr int64_t kPolls = 10;
  deadline_.Set(kPolls * asker_.member_poll_micros, [this] {
    Finish(absl::UnavailableError(absl::StrCat("no response from node ", ToString(given_), " at ", address_,
                                               ": start it, then add it (", trouble_.message(), ")")));
  });
  Connect();
}

IdProbe::~IdProbe() = default;

void IdProbe::Connect() {
  const auto take = [this](const absl::StatusOr<HelloReply>& reply) {
    if (!reply.ok()) return Retry(reply.status());
    const NodeId found = reply->source;
    if (GivenIdOf(found) != given_) return Retry(absl::NotFoundError("that is node " + ToString(found)));
    next_.Set(0, [this, found] { Finish(found); });
  };
  attempt_ = std::make_unique<HelloProbe>(network_, address_, asker_.cluster, asker_.id, take);
}

void IdProbe::Retry(const absl::Status& why) {
  trouble_ = why;
  next_.Set(asker_.member_poll_micros / 2, [this] { Connect(); });
}

void IdProbe::Finish(absl::StatusOr<NodeId> result) {
  next_.Stop();
  deadline_.Stop();
  attempt_.reset();
  std::exchange(done_, nullptr)(std::move(result));
}

}  // namespace lockstep::runtime
