// Publication: who waits until this member is in the table of members with its URLs, where the services write it.
//
// The member reports that it is ready once it is there and has caught up with the leader. Calls for the table of
// members that come before it is there wait for it.
#ifndef LOCKSTEP_SERVER_MEMBER_PUBLICATION_H_
#define LOCKSTEP_SERVER_MEMBER_PUBLICATION_H_

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "runtime/clock.h"
#include "runtime/driver/consensus.h"
#include "runtime/lifetime.h"
#include "server/etcd/service/services.h"
#include "server/member/member_book.h"
#include "server/rpc/rpc.h"

namespace lockstep::runtime {

class Publication {
 public:
  // `published` is called once, when clients can be served. Everything outlives this object.
  Publication(Scheduler& scheduler, const MemberBook& book, const Services& services, std::function<void()> published)
      : scheduler_(scheduler), book_(book), services_(services), published_(std::move(published)), timer_(scheduler) {}

  // Starts to wait. `node` must outlive the wait.
  void Begin(Consensus& node);
  // `published` is called no more.
  void Stop() {
    is_stopped_ = true;
    timer_.Stop();
  }
  bool is_done() const { return is_done_; }

  // If the table cannot be shown yet, keeps `again`, to call it once it can and unless `call` has ended, and returns
  // true.
  bool Await(const std::shared_ptr<RpcCall>& call, std::function<void()> again);
  void OnMembersChanged();

 private:
  Scheduler& scheduler_;
  const MemberBook& book_;
  const Services& services_;
  const std::function<void()> published_;
  Lifetime lifetime_;
  bool is_done_ = false;
  bool is_stopped_ = false;
  std::vector<std::pair<std::shared_ptr<RpcCall>, std::function<void()>>> awaiting_;
  Timer timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_PUBLICATION_H_
