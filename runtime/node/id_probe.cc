#include "runtime/node/id_probe.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/codec/hello.h"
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

void IdProbe::Connect() {
  reader_ = FrameReader(kHelloFrameLimits);
  connection_ = network_.Connect(address_, *this);
}

void IdProbe::Retry(const absl::Status& why) {
  if (next_.is_set()) return;
  trouble_ = why;
  next_.Set(asker_.member_poll_micros / 2, [this] { Connect(); });
}

void IdProbe::Finish(absl::StatusOr<NodeId> result) {
  next_.Stop();
  deadline_.Stop();
  connection_.reset();
  std::exchange(done_, nullptr)(std::move(result));
}

void IdProbe::OnConnected() { connection_->Write({EncodeHello({.cluster = asker_.cluster, .source = asker_.id})}); }

void IdProbe::OnBytes(size_t count) {
  if (next_.is_set()) return;
  reader_.Filled(count);
  const auto frame = reader_.Next();
  if (!frame.ok()) return Retry(frame.status());
  if (!frame->has_value()) return;
  const auto reply = DecodeHelloReply(**frame);
  if (!reply.ok()) return Retry(reply.status());
  const NodeId found = reply->source;
  if (GivenIdOf(found) != given_) return Retry(absl::NotFoundError("that is node " + ToString(found)));
  next_.Set(0, [this, found] { Finish(found); });
}

}  // namespace lockstep::runtime
