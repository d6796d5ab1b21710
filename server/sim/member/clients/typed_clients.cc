#include "server/sim/member/clients/typed_clients.h"

#include <utility>
#include <vector>

#include "server/kv/local_client.h"
#include "server/sim/member/checks/typed_backlog.h"
#include "server/sim/member/clients/brittle_client.h"
#include "server/sim/member/clients/typed_errands.h"
#include "server/sim/member/clients/typed_leases.h"
#include "server/sim/member/clients/typed_registers.h"

namespace lockstep::sim::member {

class TypedClients::Client final : public Host::Guest {
 public:
  Client(TypedClients& owner, ClusterRecord& cluster, const Process* process,
         std::unique_ptr<kv::internal::ClientCore> core)
      : owner_(owner),
        client_{owner.context_, cluster, owner.ledgers_[cluster.number], process, std::move(core)},
        registers_(client_, owner.workload_) {
    if (client_.choices().Below(2) == 1) client_.caller().set_watch_queue_bytes(1);
    Think();
  }

  const ClusterRecord& cluster() const { return client_.cluster; }
  const TypedContext& context() const { return client_; }
  bool is_closed() const { return is_closed_; }

  // Shuts the client down in the same way as the real client's destructor does.
  void Shutdown() {
    if (std::exchange(is_closing_, true)) return;
    const absl::Status why = absl::CancelledError("the client has been destroyed");
    client_.RunAfter(0, [this, why] {
      client_.caller().Shutdown(why, [this, why] {
        client_.core->Close(why);
        is_closed_ = true;
      });
    });
  }

  // Sends a burst of operations, so that some are in flight while a server shuts down.
  void Rush() {
    int64_t micros = 0;
    for (int i = 0; i < 24; ++i) {
      micros += client_.context.world.NetworkDelay();
      client_.RunAfter(micros, [this] {
        if (!owner_.is_stopped_ && !is_closed_) registers_.Act();
      });
    }
  }

 private:
  void Think() {
    client_.RunAfter(client_.choices().Between(10'000, 200'000), [this] { Act(); });
  }

  void Act() {
    const auto stream = owner_.context_.world.DrawAs(StreamKind::kClient, kTypedClients);
    if (owner_.is_stopped_ || is_closed_) return;
    Think();
    const uint64_t kind = client_.choices().Below(16);
    if (kind < 9) return registers_.Act();
    if (kind < 11) return UseLock(client_);
    if (kind == 11) return ObserveElection(client_);
    if (kind == 12) return UseLease(client_);
    // An errand may move the leadership, which only a disturbance may do in a calm run.
    if (!client_.context.world.scenario.has_disturbances()) RunTypedErrand(client_, owner_.fleet_);
  }

  TypedClients& owner_;
  TypedContext client_;
  TypedRegisters registers_;
  bool is_closing_ = false;
  bool is_closed_ = false;
};

TypedClients::TypedClients(Context& context, Fleet& fleet, Workload& workload)
    : context_(context), fleet_(fleet), workload_(workload), timer_(context.tasks) {}

TypedClients::~TypedClients() = default;

void TypedClients::Start() {
  if (!context_.tuning.has_typed_clients) return;
  context_.before_shutdown = [this] {
    if (remote_ != nullptr) remote_->Rush();
  };
  ManageClients();
}

void TypedClients::ManageClients() {
  const auto stream = context_.world.DrawAs(StreamKind::kClient, kTypedClients);
  if (is_stopped_) return;
  Choices& choices = context_.world.choices;
  timer_.Set(choices.Between(50'000, 400'000), [this] { ManageClients(); });
  if (remote_ == nullptr || remote_->is_closed()) {
    ConnectRemote();
  } else if (context_.world.Strikes(Fault::kClientRestart)) {
    context_.world.Inject(Fault::kClientRestart, FaultPhase::kOnce, kNoNode);
    ConnectRemote();
  } else if (&remote_->cluster() != &context_.clusters.back() || choices.Below(32) == 31) {
    remote_->Shutdown();
  } else if (!computer_->tasks().is_paused() && context_.world.Strikes(Fault::kPause)) {
    // A client also stands still for moments, as one with a garbage collector does.
    context_.world.Inject(Fault::kPause, FaultPhase::kOnce, kNoNode);
    computer_->tasks().PauseUntil(context_.world.now + choices.Between(0, 2 * context_.pace_micros()));
  }
  Host* const host = fleet_.Pick([this](const Host& any) { return fleet_.IsMember(any) && any.server() != nullptr; });
  if (host == nullptr || host->has_guest() || host->process()->tasks().is_paused() || choices.Below(2) == 0) return;
  ConnectLocal(*host);
}

TypedClients::Client& TypedClients::ConnectLocal(Host& host) {
  auto core = kv::internal::MakeLocalClient(*host.process(), *host.server(), DrawCredentials());
  auto client = std::make_unique<Client>(*this, *host.cluster(), host.process(), std::move(core));
  Client& guest = *client;
  host.SetGuest(std::move(client));
  return guest;
}

void TypedClients::RunWithoutFaults(const Workload::Done& done) {
  constexpr int kContenders = 2;
  ConnectRemote();
  const auto join = [running = std::make_shared<int>(kContenders + 1), done] {
    if (--*running == 0) done(true);
  };
  AbandonTurns(remote_->context(), [this, join] {
    for (int i = 0; i < kContenders; ++i) TakeTurns(remote_->context(), /*rounds=*/3, join);
  });
  // HTTP/2's window hides a short backlog, so a client inside a member reads it if possible.
  Host* const host =
      fleet_.Pick([this](const Host& any) { return fleet_.IsMember(any) && any.is_ready() && !any.has_guest(); });
  const TypedContext& reader = (host != nullptr ? ConnectLocal(*host) : *remote_).context();
  reader.RunAfter(0, [&reader, join] { ReadBacklog(reader, join); });
}

void TypedClients::Shutdown() {
  remote_.reset();
  computer_.reset();
  for (const Host* host : fleet_.Members()) {
    if (host->server() != nullptr && host->has_guest()) static_cast<Client*>(host->guest())->Shutdown();
  }
}

void TypedClients::ConnectRemote() {
  remote_.reset();
  TaskList& tasks = computer_.emplace(context_, context_.tuning.drift_ppm_max).tasks();
  ClusterRecord& cluster = context_.clusters.back();
  std::vector<std::unique_ptr<server::Http2Client>> channels;
  for (const Host* host : fleet_.Members()) {
    channels.push_back(std::make_unique<BrittleClient>(context_.world, tasks, computer_->network(),
                                                       ClientAddress(host->number(), cluster)));
  }
  if (channels.empty()) return;
  auto endpoints = std::make_unique<kv::internal::Endpoints>(tasks, std::move(channels));
  remote_ = std::make_unique<Client>(
      *this, cluster, nullptr,
      std::make_unique<kv::internal::ClientCore>(tasks, tasks, std::move(endpoints), DrawCredentials()));
}

// Returns the credentials of root or of kWriter. Once authentication is enabled, kWriter may access only the keys
// that the workload uses as registers.
kv::Credentials TypedClients::DrawCredentials() {
  const char* const user = context_.world.choices.Below(4) == 3 ? kWriter : kRoot;
  return {user, user};
}

}  // namespace lockstep::sim::member
