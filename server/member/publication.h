// Publication waits until the etcd services have written this member and its URLs to the replicated member table.
//
// The member reports that it is ready once the table lists it and it has caught up with the leader. Client requests
// for the member list are delayed until the table lists this member.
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

namespace lockstep::server {

class Publication {
 public:
  // `published` is called once, when clients can be served. All references must outlive this object.
  Publication(runtime::Scheduler& scheduler, const MemberBook& book, const Services& services,
              std::function<void()> published)
      : scheduler_(scheduler), book_(book), services_(services), published_(std::move(published)), timer_(scheduler) {}

  // Starts to wait. `node` must outlive the wait.
  void Begin(runtime::Consensus& node);
  // Stops waiting. `published` is not called afterwards.
  void Stop() {
    is_stopped_ = true;
    timer_.Stop();
  }
  bool is_done() const { return is_done_; }

  // Delays `call` until the member table can be sent to clients. It cannot be sent while it is empty, or lists
  // this member without client URLs. Returns false if no delay is needed. Otherwise returns true, and calls
  // `again` once the table can be sent, unless `call` has ended by then.
  bool Await(const std::shared_ptr<RpcCall>& call, std::function<void()> again);
  void OnMembersChanged();

 private:
  runtime::Scheduler& scheduler_;
  const MemberBook& book_;
  const Services& services_;
  const std::function<void()> published_;
  runtime::Lifetime lifetime_;
  bool is_done_ = false;
  bool is_stopped_ = false;
  std::vector<std::pair<std::shared_ptr<RpcCall>, std::function<void()>>> awaiting_;
  runtime::Timer timer_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_PUBLICATION_H_
