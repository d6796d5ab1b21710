// ClusterService: etcdserverpb.Cluster: who belongs to the cluster.
//
//     request --> [leader checks] --> command: the table of members --> the log's configuration follows --> answer
//
// A change is one command: once it is in the table it is decided. The configuration, by which nodes vote, follows: the
// leader compares the two whenever the table changes and when its term begins, and changes the configuration one member
// at a time until they agree. So whoever leads goes on where the last leader was, and nothing is ever taken back. The
// leader takes requests one after the other.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_CLUSTER_SERVICE_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_CLUSTER_SERVICE_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kvsm/api/cluster.pb.h"
#include "server/etcd/service/context.h"

namespace lockstep::server {

class ClusterService {
 public:
  explicit ClusterService(ServiceContext& context);
  void Register(ServiceMethods& methods);

  // Carries out a method at this node, while it leads in `term`, if `asker` may ask for it.
  void Run(Term term, const kvsm::Asker& asker, std::string_view method, std::string_view request,
           Submitter::CallDone done);
  // Completes a method that has changed the table with `reply`, once the configuration has followed. This node need
  // not lead.
  void Finish(std::string_view method, const kvsm::Reply& reply, Submitter::CallDone done);

  // Tells the cluster this member's name and where its clients find it, until the cluster has heard it; the leader of
  // a new cluster tells it of its founders before.
  void Publish();

  // The table, the role, or who leads may have changed. Later: nothing happens within the call.
  void OnChanged() {
    reconcile_.Set(0, [this] { Reconcile(); });
    // A table that names this member anew does not say where clients reach it.
    publish_.Set(0, [this] { Publish(); });
  }

 private:
  using Call = std::shared_ptr<ServiceCall>;
  using Done = Submitter::CallDone;

  // What is to be answered once the configuration agrees with the table.
  struct Waiting {
    uint64_t member = 0;
    ChangeKind change;  // Of the configuration.
    std::string response;
    Done done;
    int64_t until_micros = 0;  // A node that does not lead gives up at this time.
  };

  bool LeadsIn(Term term) const { return context_.leads() && context_.consensus->state().current_term == term; }
  void List(std::string_view bytes, Call call);
  // One of these at a time.
  void Begin(std::string_view method, const std::string& request, Done done);
  void BeginNext();
  void Add(const etcdserverpb::MemberAddRequest& request, Done done);
  // Gives `member` its id, and adds it to the table.
  void Admit(etcdserverpb::Member member, Done done);
  void Remove(const etcdserverpb::MemberRemoveRequest& request, Done done);
  void Update(const etcdserverpb::MemberUpdateRequest& request, Done done);
  void Promote(const etcdserverpb::MemberPromoteRequest& request, Done done);

  // Changes the table for the request that is under way, and finishes that request.
  void ChangeTable(kvsm::proto::ChangeMember::Action action, const etcdserverpb::Member& member, Done done);
  // Answers `done` with this response once the configuration has followed.
  void Await(uint64_t member, ChangeKind change, std::string response, Done done);

  // Takes the configuration one step to what the table says.
  void Reconcile();
  // Answers those that wait once another leader has changed the configuration.
  void FollowConfiguration();
  std::optional<MemberChange> NextStep() const;
  void OnStepEnded(MemberChange step, const runtime::Answer& answer);
  // Answers all that wait.
  void EndWaiting(kvsm::Error error);

  // Whether voters enough would go on without one, or with one that has yet to start.
  kvsm::Error MayAddVoter() const;
  kvsm::Error MayRemoveVoter(uint64_t member) const;
  // Asks every voter whether it is there: `then` runs once all have answered, or once the others have been silent
  // for an election timeout; `done` is answered if this node leads no more.
  void HearVoters(Done done, std::function<void()> then);
  // A Hearing holds a sum that grows with each awaited answer, and the time at which the wait for the next one ends.
  struct Hearing {
    uint64_t rounds = 0;
    int64_t until_micros = 0;
  };
  void AwaitVoters(Hearing hearing, Done done, std::function<void()> then);
  // It has answered a heartbeat that was sent since the last HearVoters.
  bool IsActive(uint64_t member) const;
  void Found();

  ServiceContext& context_;
  struct Queued {
    Term term = 0;
    std::optional<CommandTag> tag;
    std::string method;
    std::string request;
    Done done;
  };
  std::deque<Queued> queue_;  // The first is under way.
  std::vector<Waiting> waiting_;
  bool is_changing_ = false;  // The configuration, at this moment.
  runtime::Timer publish_;
  runtime::Timer reconcile_;
  runtime::Timer hearing_;
  uint64_t asked_round_ = 0;
  uint32_t doubtful_number_ = 0;  // An addition with this number has an unknown outcome, so it may yet be applied.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_CLUSTER_SERVICE_H_
