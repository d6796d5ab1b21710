#include "server/zookeeper/server.h"

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "kvsm/znodes/recovered_sessions.h"
#include "runtime/lifetime.h"
#include "server/zookeeper/admin_commands.h"
#include "server/zookeeper/client_connection.h"
#include "server/zookeeper/context.h"
#include "server/zookeeper/four_letter_words.h"
#include "server/zookeeper/owned_sessions.h"
#include "server/zookeeper/reported_sessions.h"

namespace lockstep::zookeeper {
namespace {

constexpr size_t kReadBytes = 64 << 10;
// One task destroys at most this many connections, because each takes a system call.
constexpr size_t kRemovalsPerTask = 128;
// Each connection may have expensive reads waiting, so one task resumes connections for only this long.
constexpr int64_t kResumeMicrosMax = 2'000;
// Clients ping after a third of their timeout. One that is still connected counts as silent after this much of it.
constexpr int64_t kSilentPercent = 40;
// The other thread has at most this many jobs, so that those of closed connections do not pile up while it hangs.
constexpr size_t kRunningJobsMax = 16;
// A batch waits for the write that is under way and for its own, and the next one is applied a write later.
constexpr int64_t kLatenciesBehindMax = 3;
// An election starts at most this many timeouts after the leader has fallen silent.
constexpr int64_t kElectionTimeoutsPerCutOff = 2;
// The queue of writes paces itself by this fraction of Options::cut_off_millis.
constexpr int64_t kAdmissionPeriodsPerCutOff = 4;
// The window of writes in flight starts with one for this many bytes of a connection's share of the buffers.
constexpr size_t kShareBytesPerWrite = 16 << 10;

constexpr const char* kCutOff = "this member cannot commit to the log: it is cut off from the leader, or far behind";
constexpr const char* kRecovered =
    "the cluster has been recovered, and admits clients once the former sessions' ephemeral nodes have expired";

int64_t ToMicros(int32_t millis) { return int64_t{millis} * 1000; }

std::shared_ptr<runtime::MemoryBudget> OwnBudget(runtime::Scheduler& scheduler, const Options& options) {
  auto limits = runtime::MemoryLimits::ForBuffers(options.buffer_bytes_max, options.response_bytes_max);
  limits.is_short = options.is_memory_short;
  return std::make_shared<runtime::MemoryBudget>(scheduler, std::move(limits));
}

}  // namespace

class Server::Parts final : public znodes::Observer, private ConnectionOwner {
 public:
  Parts(runtime::Clock& clock, runtime::Scheduler& scheduler, runtime::Entropy& entropy, Replica& replica,
        const Options& options, DropReporter report, const std::shared_ptr<runtime::MemoryBudget>& memory)
      : replica_(replica),
        report_(std::move(report)),
        started_micros_(clock.ReadMonotonic().micros),
        own_writes_(clock, scheduler, ToMicros(options.cut_off_millis) / kAdmissionPeriodsPerCutOff,
                    static_cast<int64_t>(ShareBytes(options) / kShareBytesPerWrite)),
        context_{.owner = *this,
                 .clock = clock,
                 .entropy = entropy,
                 .replica = replica,
                 .options = options,
                 .batcher = Batcher(clock, scheduler, replica, -entropy.DrawBetween(1, INT64_MAX), options.lease_millis,
                                    {.owns = [this](znodes::SessionId id) { return sessions_.Find(id) != nullptr; },
                                     .extended = [this] { OnLeaseExtended(); }},
                                    [this](int64_t sequence) { OnBatchesLost(sequence); }),
                 .reporter = SilenceReporter(ToMicros(options.lease_millis)),
                 .memory = memory,
                 .writes = replica.writes() != nullptr ? *replica.writes() : own_writes_,
                 .watches = WatchTable(options.connection_watch_bytes_max, options.watch_bytes_max, memory,
                                       [this](ConnectionId id) { EvictWatcher(id); }),
                 .events = EventBatcher(scheduler, [this](ConnectionId id) { return Find(id); }),
                 .read_space = std::vector<char>(kReadBytes),
                 .traffic = {}},
        reported_(context_.batcher.owner()),
        report_timer_(scheduler),
        resume_timer_(scheduler),
        fresh_timer_(scheduler),
        removal_timer_(scheduler),
        tick_timer_(scheduler) {
    FindFormerSessions();
  }

  void Accept(std::unique_ptr<runtime::Connection> connection, bool is_on_secure_port);
  void OnStateReplaced();
  void OnLeaderChanged();
  void Shutdown();
  ServerStatistics statistics() const;
  ServedRequests TakeServed() { return std::exchange(context_.served, {}); }
  std::optional<std::string> RunAdmin(std::string_view name) {
    return zookeeper::RunAdminCommand(name, TakeOverview());
  }

  // The following methods implement znodes::Observer.
  bool OnBatch(const znodes::BatchHeader& header) override;
  void OnOpen(znodes::OwnerId owner, const znodes::Open& open, int64_t epoch) override;
  void OnChange(const znodes::Change& change) override;
  void OnWrite(const znodes::Write& write, znodes::Error error, std::string_view body) override;
  void OnSessionEnded(znodes::SessionId session) override;
  void OnNote(const znodes::BatchHeader& header, const znodes::Note& note) override;

 private:
  // The following methods implement ConnectionOwner.
  std::string WhyUnavailable() const override;
  bool IsReadOnly() const override;
  std::string RunCommand(std::string_view word) override;
  void ResumeSoon(ConnectionId connection) override;
  void ResumeWithLease(ConnectionId connection) override { awaiting_lease_.insert(connection); }
  void ResumeAfterTransaction(ConnectionId connection) override { awaiting_transaction_.insert(connection); }
  void ReportSoon() override;
  void AwaitFresh(ConnectionId connection) override;
  void RunAside(ConnectionId connection, std::function<void()> work) override;
  void Remove(ConnectionId connection, const absl::Status& why) override;

  int64_t now_micros() const { return context_.clock.ReadMonotonic().micros; }
  // Returns null if the connection has been destroyed.
  ClientConnection* Find(ConnectionId id) const;
  void EvictWatcher(ConnectionId id);
  void ResumeSome();
  void ResumeAfterTransaction();
  void StartJobs();
  Overview TakeOverview();
  void DestroyRemoved();
  void OnBatchesLost(int64_t sequence);
  void CloseSessionConnections(const absl::Status& why);
  void FindFormerSessions();
  void MaybeFitStandIn(int64_t now);
  // Returns why this member cannot use the log, or an empty string.
  std::string WhyCutOff() const;

  int64_t TickMicros() const;
  void StartTicking();
  void Tick();
  // Returns for how long another server may still answer for a session that this one takes over now.
  int64_t TakeOverMicros() const;
  void CloseReadOnlyConnections();
  void OnLeaseExtended();
  // Returns for how long the server has not kept up with the cluster. From CutOffMicrosMax on, it refuses clients.
  int64_t CutOffMicros() const;
  int64_t CutOffMicrosMax() const;
  void CloseCutOffConnections();
  void ExpireSilentSessions(int64_t now);
  void ReportSilentSessions();
  void ExpireForfeitedSessions();

  Replica& replica_;
  const DropReporter report_;
  const int64_t started_micros_;
  runtime::AdmissionQueue own_writes_;  // This queue stands in if the replica has none.
  Context context_;
  OwnedSessions sessions_;
  ReportedSessions reported_;
  ConnectionId last_connection_ = 0;
  std::map<ConnectionId, std::unique_ptr<ClientConnection>> connections_;
  // As in ZooKeeper, each port has its own limit. The key is whether it is the secure port, and the client's host.
  std::map<std::pair<bool, std::string>, size_t> connections_by_host_;

  std::deque<ConnectionId> to_resume_;
  std::vector<ConnectionId> awaiting_fresh_;
  std::set<ConnectionId> awaiting_lease_;
  ConnectionId first_resumed_ = 0;
  std::set<ConnectionId> awaiting_transaction_;
  std::vector<ConnectionId> removed_;
  std::map<ConnectionId, std::function<void()>> waiting_jobs_;
  size_t running_jobs_ = 0;

  std::optional<int64_t> needs_lease_since_;  // This is set while the server has sessions, or clients that want one.
  int64_t tick_set_micros_ = 0;
  int64_t next_fit_micros_ = INT64_MIN;
  int64_t take_over_micros_ = 0;   // Holds TakeOverMicros from before the records of the batch that is being applied.
  bool is_report_wanted_ = false;  // A client waits for the next report.
  bool is_shut_down_ = false;
  int64_t connections_dropped_ = 0;
  int64_t sessions_expired_ = 0;

  runtime::Timer report_timer_;
  runtime::Timer resume_timer_;
  runtime::Timer fresh_timer_;
  runtime::Timer removal_timer_;
  runtime::Timer tick_timer_;
  runtime::Lifetime lifetime_;
};

// ---- Connections.

void Server::Parts::Accept(std::unique_ptr<runtime::Connection> connection, bool is_on_secure_port) {
  if (is_shut_down_) return;
  const Options& options = context_.options;
  const std::string address = connection->peer_address();
  const std::pair<bool, std::string> source(is_on_secure_port, HostOf(address));
  const auto host = connections_by_host_.find(source);
  const bool is_host_full = host != connections_by_host_.end() && host->second == options.connections_per_address_max;
  if (is_host_full || connections_.size() >= options.connections_max || !context_.memory->has_room_for_connection()) {
    ++connections_dropped_;
    const std::string why = is_host_full ? absl::StrCat("this address has reached its limit of ", host->second,
                                                        " connections; raise --zookeeper-max-client-connections")
                                         : absl::StrCat("the port has reached its limit of ", connections_.size(),
                                                        " connections; add memory");
    ++context_.served.ended;
    context_.served.Refuse(why);
    return report_(address, absl::ResourceExhaustedError(why));
  }
  ++connections_by_host_[source];
  const ConnectionId id = ++last_connection_;
  connections_.emplace(id, std::make_unique<ClientConnection>(context_, id, std::move(connection), is_on_secure_port));
  StartTicking();
}

void Server::Parts::EvictWatcher(ConnectionId id) {
  if (ClientConnection* const connection = Find(id))
    connection->Close(absl::ResourceExhaustedError("the pool no longer has room for the client's watches; add memory"));
}

ClientConnection* Server::Parts::Find(ConnectionId id) const {
  const auto found = connections_.find(id);
  return found == connections_.end() ? nullptr : found->second.get();
}

void Server::Parts::ResumeSoon(ConnectionId connection) {
  to_resume_.push_back(connection);
  if (!resume_timer_.is_set()) resume_timer_.Set(0, [this] { ResumeSome(); });
}

void Server::Parts::ResumeSome() {
  const int64_t until_micros = now_micros() + kResumeMicrosMax;
  for (size_t left = to_resume_.size(); left > 0; --left) {
    ClientConnection* const found = Find(to_resume_.front());
    to_resume_.pop_front();
    if (found != nullptr) found->Resume();
    if (left > 1 && now_micros() >= until_micros) break;
  }
  if (!to_resume_.empty() && !resume_timer_.is_set()) resume_timer_.Set(0, [this] { ResumeSome(); });
}

void Server::Parts::ResumeAfterTransaction() {
  if (awaiting_transaction_.empty()) return;
  const int64_t until_micros = now_micros() + kResumeMicrosMax;
  for (const ConnectionId id : std::exchange(awaiting_transaction_, {})) {
    if (now_micros() >= until_micros) {
      ResumeSoon(id);
    } else if (ClientConnection* const connection = Find(id)) {
      connection->Resume();
    }
  }
}

void Server::Parts::AwaitFresh(ConnectionId connection) {
  awaiting_fresh_.push_back(connection);
  if (fresh_timer_.is_set()) return;
  fresh_timer_.Set(0, [this] {
    replica_.AwaitFresh(lifetime_.Guard([this, ids = std::exchange(awaiting_fresh_, {})](bool is_fresh) {
      for (const ConnectionId id : ids) {
        if (ClientConnection* const found = Find(id)) found->OnFresh(is_fresh);
      }
    }));
  });
}

void Server::Parts::RunAside(ConnectionId connection, std::function<void()> work) {
  const bool is_first = waiting_jobs_.emplace(connection, std::move(work)).second;
  LOCKSTEP_CHECK(is_first);
  StartJobs();
}

void Server::Parts::StartJobs() {
  for (; running_jobs_ < kRunningJobsMax && !waiting_jobs_.empty(); ++running_jobs_) {
    auto job = waiting_jobs_.extract(waiting_jobs_.begin());
    replica_.RunAside(std::move(job.mapped()), lifetime_.Guard([this, id = job.key()] {
      --running_jobs_;
      StartJobs();
      if (ClientConnection* const found = Find(id)) found->OnWorkDone();
    }));
  }
}

void Server::Parts::Remove(ConnectionId connection, const absl::Status& why) {
  ClientConnection& removed = *Find(connection);
  if (removed.TakeActivity()) sessions_.Touch(removed.session(), connection, now_micros());
  if (!why.ok()) {
    ++connections_dropped_;
    report_(removed.address(), why);
  }
  removed_.push_back(connection);
  if (!removal_timer_.is_set()) removal_timer_.Set(0, [this] { DestroyRemoved(); });
}

void Server::Parts::DestroyRemoved() {
  for (size_t i = 0; i < kRemovalsPerTask && !removed_.empty(); ++i, removed_.pop_back()) {
    const ConnectionId id = removed_.back();
    const auto host =
        connections_by_host_.find({Find(id)->is_on_secure_port(), std::string(HostOf(Find(id)->address()))});
    if (--host->second == 0) connections_by_host_.erase(host);
    waiting_jobs_.erase(id);
    awaiting_lease_.erase(id);
    awaiting_transaction_.erase(id);
    connections_.erase(id);
  }
  if (!removed_.empty()) removal_timer_.Set(1, [this] { DestroyRemoved(); });
}

void Server::Parts::OnBatchesLost(int64_t sequence) {
  for (const auto& [id, connection] : connections_) connection->OnBatchesLost(sequence);
  context_.reporter.OnLost();
}

void Server::Parts::CloseSessionConnections(const absl::Status& why) {
  for (const auto& [id, connection] : connections_) {
    if (connection->needs_session() || connection->session() != 0) connection->Close(why);
  }
}

void Server::Parts::CloseReadOnlyConnections() {
  for (const auto& [id, connection] : connections_) {
    if (connection->is_read_only()) connection->Close(absl::OkStatus());
  }
}

void Server::Parts::Shutdown() {
  is_shut_down_ = true;
  for (const auto& [id, connection] : connections_) connection->Shutdown();
}

// ---- Commands that the state machine applies.

bool Server::Parts::OnBatch(const znodes::BatchHeader& header) {
  for (const znodes::SessionId id : reported_.OnBatch(header, *replica_.state())) {
    if (ClientConnection* const connection = Find(sessions_.all().at(id).connection)) {
      connection->Close(absl::UnavailableError("the client was silent while this member was interrupted"));
    }
  }
  if (header.owner != context_.batcher.owner()) return false;
  take_over_micros_ = TakeOverMicros();
  context_.batcher.OnApplied(header.sequence);
  OnLeaseExtended();
  return true;
}

void Server::Parts::OnNote(const znodes::BatchHeader& header, const znodes::Note& note) {
  const std::optional<SilenceReport> report = DecodeSilenceReport(note.body);
  reported_.OnReport(header, report, replica_.state()->clock_millis());
  if (header.owner != context_.batcher.owner()) return StartTicking();
  if (report.has_value()) context_.reporter.OnApplied(report->number);
  OnLeaseExtended();
  if (is_report_wanted_) ReportSoon();
}

void Server::Parts::OnLeaseExtended() {
  if (awaiting_lease_.empty()) return;
  // The connections take turns at being first, because there may be room for only one large write.
  const std::set<ConnectionId> awaiting = std::exchange(awaiting_lease_, {});
  auto next = awaiting.upper_bound(first_resumed_);
  for (size_t i = 0; i < awaiting.size(); ++i, ++next) {
    if (next == awaiting.end()) next = awaiting.begin();
    if (i == 0) first_resumed_ = *next;
    ResumeSoon(*next);
  }
}

void Server::Parts::OnOpen(znodes::OwnerId owner, const znodes::Open& open, int64_t epoch) {
  if (owner == znodes::kRecoveryOwner) {
    // The sessions end one by one, and a waiter must not see the holder's node go before its own session has ended.
    CloseSessionConnections(absl::UnavailableError("a start with --force-new-cluster is ending all sessions"));
    context_.gate.BarAll(*replica_.state());
    FindFormerSessions();
  }
  const bool is_own = owner == context_.batcher.owner();
  if (const OwnedSessions::Session* const previous = epoch == 0 ? nullptr : sessions_.Find(open.session)) {
    if (ClientConnection* const replaced = Find(previous->connection)) replaced->Close(absl::OkStatus());
    sessions_.Remove(open.session);
  }
  if (epoch != 0) reported_.Forget(open.session);
  if (!is_own) return;
  ClientConnection* const connection = Find(open.connection);
  if (epoch != 0) {
    // The client of a resumed session may give up on this connection, even later, and go on using an earlier one. That
    // connection's member can answer until its lease runs out, so the session's timeout starts only then.
    const int64_t start = now_micros() + (open.is_new ? 0 : take_over_micros_);
    sessions_.Set(open.session, {.epoch = epoch,
                                 .timeout_micros = ToMicros(open.timeout_millis),
                                 .connection = open.connection,
                                 .deadline_micros = start + ToMicros(open.timeout_millis)});
    StartTicking();
  }
  if (connection != nullptr) connection->OnOpened(epoch);
}

void Server::Parts::OnChange(const znodes::Change& change) {
  context_.events.Add(change, context_.watches.Trigger(change.type, change.path));
}

void Server::Parts::OnWrite(const znodes::Write& write, znodes::Error error, std::string_view body) {
  const OwnedSessions::Session* const session = sessions_.Find(write.session);
  ClientConnection* const connection = session == nullptr ? nullptr : Find(session->connection);
  if (connection != nullptr) connection->OnWrite(write, error, body);
}

void Server::Parts::OnSessionEnded(znodes::SessionId session) {
  if (const OwnedSessions::Session* const owned = sessions_.Find(session)) {
    ClientConnection* const connection = Find(owned->connection);
    if (connection != nullptr) connection->OnSessionEnded();
    if (owned->is_expiring) ++sessions_expired_;
    sessions_.Remove(session);
  }
  reported_.Forget(session);
  context_.gate.OnSessionEnded(session);
  // A session has just ended, so the state machine is between two transactions. Run the waiting reads now. The
  // state machine works in time slices, and the next slice could stop in the middle of ending a further session,
  // which would block the reads again.
  ResumeAfterTransaction();
}

// Closes all session connections after a snapshot has been installed. The server has not seen the individual
// changes in the snapshot, so it can send neither their watch events nor the responses to their writes.
void Server::Parts::OnStateReplaced() {
  CloseReadOnlyConnections();
  CloseSessionConnections(absl::UnavailableError("this member fell behind, and has installed a snapshot"));
  reported_ = ReportedSessions(context_.batcher.owner());
  const OwnedSessions known = std::exchange(sessions_, {});
  if (const znodes::State* const state = replica_.state()) {
    const int64_t start = now_micros() + TakeOverMicros();
    state->VisitSessions([&](const znodes::SessionRow& row) {
      if (row.owner != context_.batcher.owner()) return;
      const OwnedSessions::Session* const session = known.Find(row.id);
      if (session != nullptr && session->epoch == row.epoch) return sessions_.Set(row.id, *session);
      const int64_t timeout = ToMicros(row.timeout_millis);
      sessions_.Set(row.id, {.epoch = row.epoch, .timeout_micros = timeout, .deadline_micros = start + timeout});
    });
  }
  for (const ConnectionId id : std::exchange(awaiting_transaction_, {})) ResumeSoon(id);
  if (!sessions_.empty()) StartTicking();
  FindFormerSessions();
}

void Server::Parts::FindFormerSessions() {
  context_.gate.Scan(replica_.state());
  if (!context_.gate.admits_ephemerals()) StartTicking();
}

// The record may be lost, so it is repeated once in each lease period.
void Server::Parts::MaybeFitStandIn(int64_t now) {
  if (now < next_fit_micros_ || replica_.state()->is_in_transaction() || !WhyCutOff().empty()) return;
  next_fit_micros_ = now + ToMicros(context_.options.lease_millis);
  const auto open = FitStandIn(*replica_.state(), context_.options.session_timeout_millis_max);
  if (open.has_value()) context_.batcher.Add(*open);
}

void Server::Parts::OnLeaderChanged() { context_.batcher.SuspectAll(); }

int64_t Server::Parts::TakeOverMicros() const {
  const int64_t others_millis = replica_.state()->LongestLeaseMillis(/*other_than=*/context_.batcher.owner());
  return std::max<int64_t>(context_.options.lease_millis, others_millis) * 1000;
}

// ---- Time.

int64_t Server::Parts::TickMicros() const {
  return ToMicros(std::min(context_.options.lease_millis, context_.options.session_timeout_millis_min)) / 8;
}

void Server::Parts::StartTicking() {
  if (tick_timer_.is_set()) return;
  tick_set_micros_ = now_micros();
  tick_timer_.Set(TickMicros(), [this] { Tick(); });
}

void Server::Parts::Tick() {
  const int64_t now = now_micros();
  // A client may seem silent only because no member serves it, or because this process has stood still. The sessions'
  // timeouts stop for that time. A stalled member's clients can move, as long as the leader applies its batches.
  const ReplicaStatus status = replica_.status();
  const bool others_serve = context_.batcher.accepted_micros() > now - ToMicros(context_.options.lease_millis);
  const bool is_interrupted =
      status.is_stalled ? !others_serve : !context_.batcher.lease().is_renewing() || !WhyCutOff().empty();
  const int64_t lost_micros = now - tick_set_micros_ - (is_interrupted ? 0 : TickMicros());
  if (is_interrupted || lost_micros > TickMicros()) sessions_.PostponeAll(std::max<int64_t>(lost_micros, 0));

  if (!IsReadOnly()) CloseReadOnlyConnections();
  bool needs_lease = !sessions_.empty();
  for (const auto& [id, connection] : connections_) {
    connection->CheckDeadline(now);
    if (connection->TakeActivity()) sessions_.Touch(connection->session(), id, now);
    needs_lease = needs_lease || connection->needs_session();
  }
  if (needs_lease) {
    if (status.is_corrupt) CloseSessionConnections(absl::DataLossError(status.why_unavailable));
    if (status.is_stalled) CloseSessionConnections(absl::UnavailableError(status.why_unavailable));
    if (!needs_lease_since_.has_value()) needs_lease_since_ = now;
    context_.batcher.RenewLease();
    CloseCutOffConnections();
  } else {
    needs_lease_since_.reset();
  }
  if (!is_interrupted) ExpireSilentSessions(now);
  ReportSilentSessions();
  if (reported_.is_watching() && status.why_unavailable.empty()) ExpireForfeitedSessions();
  const bool is_recovering = !context_.gate.admits_ephemerals();
  if (is_recovering) MaybeFitStandIn(now);
  if (needs_lease || !connections_.empty() || reported_.is_watching() || is_recovering) StartTicking();
}

// A server keeps up while it renews its lease, and applies its batches as soon as its disk allows.
int64_t Server::Parts::CutOffMicros() const {
  if (!needs_lease_since_.has_value()) return 0;
  const Lease& lease = context_.batcher.lease();
  const int64_t applied = std::max(*needs_lease_since_, lease.applied_micros());
  const int64_t proved = std::max(*needs_lease_since_, lease.proved_micros());
  return now_micros() - std::min(proved, applied + kLatenciesBehindMax * replica_.latency_micros());
}

int64_t Server::Parts::CutOffMicrosMax() const {
  const int64_t election_micros = kElectionTimeoutsPerCutOff * replica_.election_timeout_micros();
  return ToMicros(context_.options.lease_millis) + std::max(ToMicros(context_.options.cut_off_millis), election_micros);
}

// The other members may not serve either, and many clients give up their locks when they are disconnected. A connection
// therefore stays for two thirds of its session timeout after the last renewal, which is how long ZooKeeper's clients
// wait for a response. A short session also waits for an election, while half of its timeout is left to move elsewhere.
void Server::Parts::CloseCutOffConnections() {
  const int64_t cut_off_micros = CutOffMicros();
  const int64_t micros_max = CutOffMicrosMax();
  const int64_t lease_micros = ToMicros(context_.options.lease_millis);
  if (cut_off_micros < lease_micros) return;
  const absl::Status why = absl::UnavailableError(kCutOff);
  for (const auto& [id, connection] : connections_) {
    const int64_t timeout = ToMicros(connection->timeout_millis());
    const bool is_due = cut_off_micros >= std::max(timeout * 2 / 3, std::min(micros_max, lease_micros + timeout / 2));
    if (connection->session() != 0 ? is_due : connection->needs_session() && cut_off_micros >= micros_max) {
      connection->Close(why);
    }
  }
}

void Server::Parts::ExpireSilentSessions(int64_t now) {
  const int64_t retry_micros = ToMicros(context_.options.lease_millis);
  sessions_.ExpireDue(now, retry_micros, [this](znodes::SessionId id, const OwnedSessions::Session& session) {
    if (ClientConnection* const connection = Find(session.connection)) connection->Close(absl::OkStatus());
    context_.batcher.Add(znodes::Expire{id, session.epoch});
  });
}

void Server::Parts::ReportSoon() {
  is_report_wanted_ = true;
  if (!report_timer_.is_set()) report_timer_.Set(0, [this] { ReportSilentSessions(); });
}

void Server::Parts::ReportSilentSessions() {
  const int64_t now = now_micros();
  if (replica_.state() == nullptr || context_.reporter.IsBusy(now)) return;
  is_report_wanted_ = false;
  std::vector<SilentSession> silent;
  std::vector<ClientConnection*> connections;
  for (const auto& [id, session] : sessions_.all()) {
    const int64_t left_micros = session.is_expiring ? 0 : session.deadline_micros - now;
    if (ClientConnection* const connection = Find(session.connection)) {
      if (left_micros > session.timeout_micros * (100 - kSilentPercent) / 100 || !connection->is_idle()) continue;
      connections.push_back(connection);
    }
    silent.push_back(
        {id, session.epoch, static_cast<int32_t>(std::clamp<int64_t>(left_micros / 1000 + 1, 0, INT32_MAX))});
    if (silent.size() == SilenceReport::kSessionsMax) break;
  }
  const SilenceReport* const report =
      context_.reporter.Report(std::move(silent), replica_.state()->clock_millis(), now);
  if (report == nullptr) return;
  for (ClientConnection* const connection : connections) connection->OnReported(report->number);
  context_.batcher.Add(znodes::Note{EncodeSilenceReport(*report)});
}

void Server::Parts::ExpireForfeitedSessions() {
  const int64_t clock_millis = replica_.state()->clock_millis();
  for (const znodes::Expire& expire : reported_.TakeDue(clock_millis, context_.options.lease_millis)) {
    context_.batcher.Add(expire);
  }
  if (!needs_lease_since_.has_value()) context_.batcher.RenewLease();
}

// ---- Status.

std::string Server::Parts::WhyUnavailable() const { return context_.gate.admits_clients() ? WhyCutOff() : kRecovered; }

std::string Server::Parts::WhyCutOff() const {
  if (std::string why = replica_.status().why_unavailable; !why.empty()) return why;
  return CutOffMicros() >= CutOffMicrosMax() ? kCutOff : "";
}

bool Server::Parts::IsReadOnly() const {
  if (!context_.options.allows_read_only || replica_.state() == nullptr || WhyCutOff().empty()) return false;
  const ReplicaStatus status = replica_.status();
  return status.is_readable && !status.is_corrupt && context_.gate.admits_clients();
}

std::string Server::Parts::RunCommand(std::string_view word) { return RunFourLetterWord(word, TakeOverview()); }

Overview Server::Parts::TakeOverview() {
  std::vector<ConnectionSummary> summaries;
  summaries.reserve(connections_.size());
  for (const auto& [id, connection] : connections_) {
    summaries.push_back({.id = id,
                         .address = connection->address(),
                         .session = connection->session(),
                         .timeout_millis = connection->timeout_millis(),
                         .accepted_wall_millis = connection->accepted_wall_millis(),
                         .requests_in_flight = connection->requests_in_flight(),
                         .traffic = &connection->traffic(),
                         .is_on_secure_port = connection->is_on_secure_port()});
  }
  return {context_, std::move(summaries), (now_micros() - started_micros_) / 1000};
}

ServerStatistics Server::Parts::statistics() const {
  ServerStatistics statistics{.connections = static_cast<int64_t>(connections_.size()),
                              .watches = static_cast<int64_t>(context_.watches.watch_count()),
                              .writes_admitted = context_.write_tag.use_count() - 1,
                              .packets_received = context_.traffic.packets_received,
                              .packets_sent = context_.traffic.packets_sent,
                              .connections_dropped = connections_dropped_,
                              .sessions_expired = sessions_expired_,
                              .is_shut_down = is_shut_down_,
                              .defers_clients = !context_.gate.admits_clients(),
                              .defers_ephemerals = !context_.gate.admits_ephemerals()};
  for (const auto& [id, connection] : connections_) {
    statistics.buffer_bytes += static_cast<int64_t>(connection->buffer_bytes());
    statistics.requests_in_flight += static_cast<int64_t>(connection->requests_in_flight());
  }
  return statistics;
}

// ---- Server.

Server::Server(runtime::Clock& clock, runtime::Scheduler& scheduler, runtime::Entropy& entropy, Replica& replica,
               const Options& options, DropReporter report, std::shared_ptr<runtime::MemoryBudget> memory)
    : parts_(std::make_unique<Parts>(clock, scheduler, entropy, replica, options, std::move(report),
                                     memory != nullptr ? std::move(memory) : OwnBudget(scheduler, options))) {}

Server::~Server() = default;

void Server::Accept(std::unique_ptr<runtime::Connection> connection, bool is_on_secure_port) {
  parts_->Accept(std::move(connection), is_on_secure_port);
}

znodes::Observer& Server::observer() { return *parts_; }

void Server::OnStateReplaced() { parts_->OnStateReplaced(); }

void Server::OnLeaderChanged() { parts_->OnLeaderChanged(); }

void Server::Shutdown() { parts_->Shutdown(); }

std::optional<std::string> Server::RunAdminCommand(std::string_view name) { return parts_->RunAdmin(name); }

ServerStatistics Server::statistics() const { return parts_->statistics(); }

ServedRequests Server::TakeServed() { return parts_->TakeServed(); }

}  // namespace lockstep::zookeeper
