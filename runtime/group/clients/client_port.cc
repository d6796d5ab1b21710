#include "runtime/group/clients/client_port.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "runtime/group/clients/call_admission.h"
#include "runtime/limits/memory_budget.h"

namespace lockstep::runtime {
namespace {

// A closing connection may still send its queued messages for this long.
constexpr int64_t kLingerMicros = 100'000;
// A client whose bytes are arriving hears from the port this often, well within its default `silence_micros`.
constexpr int64_t kProgressMicrosMax = 250'000;
// The port stops reading calls from a client that has this many bytes of unread replies.
constexpr size_t kPauseBytes = 1 << 20;
// A queued message takes this much memory in addition to its bytes.
constexpr size_t kMessageOverheadBytes = 128;
// Each subscription of a client to a group's status is charged this many bytes of memory.
constexpr size_t kWatchBytes = 64;

ClientVerdict VerdictOn(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kOk:
      return ClientVerdict::kDone;
    case absl::StatusCode::kUnknown:
      return ClientVerdict::kMayHaveHappened;
    // These errors are temporary, or another member may accept the call.
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kResourceExhausted:
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kCancelled:
    case absl::StatusCode::kDataLoss:
    case absl::StatusCode::kFailedPrecondition:
      return ClientVerdict::kTryAgain;
    default:
      return ClientVerdict::kRefused;
  }
}

// Classifies an answer for the client. If a failed read has a log index but no Raft `reason`, the state machine itself
// rejected the query, so a retry would fail too. All other answers are classified by their status code.
ClientVerdict VerdictOn(const Answer& answer, bool is_read) {
  const bool is_machines = is_read && answer.reason == effect::Reason::kNone && answer.index != 0;
  return is_machines && !answer.status.ok() ? ClientVerdict::kRefused : VerdictOn(answer.status);
}

MemoryLimits LimitsOf(const ClientPortOptions& options) {
  MemoryLimits limits = MemoryLimits::ForBuffers(options.buffer_bytes_max, options.unsent_bytes_max);
  limits.caps[Account::kWatches] = options.buffer_bytes_max / 4;
  return limits;
}

ReadLevel LevelOf(ClientCallKind kind) {
  if (kind == ClientCallKind::kReadLease) return ReadLevel::kLease;
  return kind == ClientCallKind::kReadStale ? ReadLevel::kStale : ReadLevel::kLinearizable;
}

}  // namespace

// ClientConnection serves one client.
class ClientPort::ClientConnection final : public ConnectionHandler {
 public:
  ClientConnection(ClientPort& port, uint64_t number, std::unique_ptr<Connection> connection)
      : port_(port),
        number_(number),
        connection_(std::move(connection)),
        reader_(kHelloFrameLimits),
        holder_(std::make_shared<MemoryHolder>(port.budget_, [this] { Retire(0); })),
        frame_charge_(holder_, Account::kRequests, [this] { ChargeFrame(); }),
        unsent_charge_(holder_, Account::kResponses),
        watch_charge_(holder_, Account::kWatches),
        timer_(port.scheduler_) {
    connection_->SetHandler(*this);
    timer_.Set(port_.options_.hello_timeout_micros, [this] { port_.Retire(*this); });
  }

  ~ClientConnection() override { holder_->Close(); }

  uint64_t number() const { return number_; }
  const std::string& name() const { return name_; }
  const std::shared_ptr<MemoryHolder>& holder() const { return holder_; }
  bool is_welcome() const { return is_welcome_ && !is_retired_; }
  void Welcome() {
    is_welcome_ = true;
    name_ = connection_->peer_name();
    reader_.set_limits(port_.options_.frames);
    timer_.Stop();
  }
  void Write(const ClientMessage& message) { Send(EncodeClientMessage(message)); }
  bool watches(uint64_t group) const { return watched_.contains(group); }
  // Starts or ends the client's subscription to a group's status. Returns false if the memory budget has no room.
  bool Watch(const ClientWatch& watch) {
    if (watch.watches) {
      watched_.insert(watch.group);
    } else {
      watched_.erase(watch.group);
    }
    watch_charge_.Set(watched_.size() * kWatchBytes);
    return watch_charge_.Admits(0);
  }
  // Stops reading, and closes the connection after `delay_micros`. Queued messages can still be sent until then.
  void Retire(int64_t delay_micros = kLingerMicros) {
    if (std::exchange(is_retired_, true) && delay_micros > 0) return;
    timer_.Set(delay_micros, [this] {
      if (port_.admission_ != nullptr) port_.admission_->DropCalls(number_);
      port_.clients_.erase(number_);
    });
  }

  bool serves_client() const override { return true; }
  void OnConnected() override {}
  std::span<char> SpaceForBytes() override { return reader_.Space(); }
  void OnProgress() override { UpdateUnsent(); }
  void OnClosed(const absl::Status&) override { port_.Retire(*this); }
  void OnBytes(size_t count) override {
    holder_->RecordTransfer(count);
    ReportProgressSoon();
    reader_.Filled(count);
    while (!is_retired_) {
      const auto frame = reader_.Next();
      if (frame.ok() && frame->has_value()) {
        frame_charge_.StopWaiting();
        frame_charge_.OnReceived();
        frame_charge_.Set(0);
        HandleCall(**frame);
      } else if (frame.ok()) {
        return ChargeFrame();
      } else {
        Retire();
      }
    }
    reader_ = FrameReader(kHelloFrameLimits);
    frame_charge_.Release();
  }

 private:
  // The client's ping may be behind the bytes that are arriving or that wait for room. Any message shows the client
  // that its connection works (runtime/link_progress.h), and clients of every release accept a status at any time.
  void ReportProgressSoon() {
    if (!is_welcome() || timer_.is_set()) return;
    has_sent_ = false;
    timer_.Set(std::min(kProgressMicrosMax, port_.options_.election_timeout_micros), [this] {
      if (!has_sent_ && unsent_bytes_ == 0) Write(port_.CurrentStatus());
      if (awaits_room()) ReportProgressSoon();
    });
  }

  // Reserves memory for the incomplete frame. A large one is not read before that has succeeded.
  void ChargeFrame() {
    const size_t bytes = reader_.needed_bytes();
    if (bytes > MemoryBudget::kAllowanceBytes && frame_charge_.bytes() == 0) frame_charge_.Reserve(bytes);
    UpdatePause();
  }

  void Send(std::vector<SharedBytes> parts) {
    if (is_retired_) return;
    size_t bytes = 0;
    for (const SharedBytes& part : parts) bytes += part.size();
    if (connection_->unsent_bytes() > port_.options_.unsent_bytes_max) {
      port_.budget_->Count(MemoryStrike::kEviction, Account::kResponses);
      return Retire(0);
    }
    unsent_bytes_ += bytes;
    ++unsent_messages_;
    has_sent_ = true;
    connection_->Write(std::move(parts));
    UpdateUnsent();
  }

  void UpdateUnsent() {
    const size_t unsent = connection_->unsent_bytes();
    if (unsent < unsent_bytes_) {
      holder_->RecordTransfer(unsent_bytes_ - unsent);
      // Estimate the number of unsent messages from the unsent bytes, since the connection counts only bytes.
      unsent_messages_ = unsent_messages_ * unsent / unsent_bytes_;
    }
    unsent_bytes_ = unsent;
    const size_t held = unsent + unsent_messages_ * kMessageOverheadBytes;
    unsent_charge_.Set(held);
    UpdatePause();
  }

  // Returns true if the port reads no more calls until some of those that wait have been answered.
  bool awaits_room() const {
    return frame_charge_.is_waiting() || (holder_->is_congested(Account::kRequests) && !holder_->is_receiving());
  }
  void UpdatePause() {
    const bool is_backed_up = unsent_charge_.bytes() >= kPauseBytes || holder_->is_congested(Account::kResponses);
    connection_->SetReadPaused(is_backed_up || awaits_room());
  }

  void HandleCall(const Frame& frame) {
    if (is_welcome_ && frame.kind == FrameKind::kPing) {
      return Send({EncodeFrameHead(FrameKind::kPing, "", 0)});
    }
    const auto message = DecodeClientMessage(frame);
    if (message.ok() && !is_welcome_) {
      if (const auto* hello = std::get_if<ClientHello>(&*message)) return port_.HandleHello(*this, *hello);
    }
    if (message.ok() && is_welcome_) {
      const auto* call = std::get_if<ClientCall>(&*message);
      if (call != nullptr && port_.Takes(*call)) return port_.HandleCall(*this, *call);
      const auto* watch = std::get_if<ClientWatch>(&*message);
      if (watch != nullptr && port_.serves_many()) return port_.HandleWatch(*this, *watch);
    }
    port_.Retire(*this);
  }

  ClientPort& port_;
  const uint64_t number_;
  const std::unique_ptr<Connection> connection_;
  FrameReader reader_;
  const std::shared_ptr<MemoryHolder> holder_;
  MemoryCharge frame_charge_;   // Accounts for the incomplete frame in `reader_`, if that is large.
  MemoryCharge unsent_charge_;  // Accounts for the messages that `connection_` has not sent.
  MemoryCharge watch_charge_;
  std::set<uint64_t> watched_;
  std::string name_;
  size_t unsent_bytes_ = 0;
  size_t unsent_messages_ = 0;
  bool has_sent_ = false;  // A message has been sent since the progress timer was set.
  bool is_welcome_ = false;
  bool is_retired_ = false;
  Timer timer_;
};

ClientPort::ClientPort(Scheduler& scheduler, Network& network, Member member, ClientPortOptions options)
    : scheduler_(scheduler),
      network_(network),
      member_(std::move(member)),
      options_(std::move(options)),
      budget_(std::make_shared<MemoryBudget>(scheduler, LimitsOf(options_))),
      announce_timer_(scheduler) {
  // A client whose watch is refused is disconnected too.
  budget_->SetObserver([on_eviction = options_.on_eviction](MemoryStrike, Account account) {
    if (on_eviction == nullptr) return;
    on_eviction(absl::ResourceExhaustedError(
        absl::StrCat("it was closed, because the clients' ", std::string(kAccountNames[static_cast<size_t>(account)]),
                     " take too much memory: let clients read their replies, and keep fewer calls and watches open")));
  });
  if (options_.clock == nullptr) return;
  admission_ = std::make_unique<CallAdmission>(
      *options_.clock, scheduler, options_.election_timeout_micros,
      [this](const ClientCall& call, AnswerDone done) { return Submit(call, std::move(done)).status(); });
}

ClientPort::ClientPort(Scheduler& scheduler, Network& network, FindGroup find_group, ClientPortOptions options)
    : ClientPort(scheduler, network, Member{}, std::move(options)) {
  find_group_ = std::move(find_group);
}

ClientPort::~ClientPort() { lifetime_.End(); }

absl::Status ClientPort::Listen() {
  auto listener = network_.Listen(options_.listen_address,
                                  [this](std::unique_ptr<Connection> connection) { Accept(std::move(connection)); });
  if (!listener.ok()) return listener.status();
  listener_ = *std::move(listener);
  return absl::OkStatus();
}

size_t ClientPort::open_calls() const { return admission_ != nullptr ? admission_->calls() : 0; }

size_t ClientPort::buffer_bytes() const {
  return budget_->used(Account::kRequests) + budget_->used(Account::kResponses);
}

uint64_t ClientPort::evictions() const { return budget_->evictions() + budget_->refusals(); }

void ClientPort::Accept(std::unique_ptr<Connection> connection) {
  const uint64_t number = next_client_++;
  clients_[number] = std::make_unique<ClientConnection>(*this, number, std::move(connection));
}

void ClientPort::Retire(ClientConnection& client) { client.Retire(); }

void ClientPort::HandleHello(ClientConnection& client, const ClientHello& hello) {
  ClientWelcome welcome{
      .cluster = options_.cluster, .node = options_.self, .command_bytes_max = options_.command_bytes_max};
  const uint32_t version_min = serves_many() ? kMultiGroupClientVersion : kClientVersionMin;
  const uint32_t version_max = serves_many() ? kMultiGroupClientVersion : kClientVersionMax;
  const uint32_t version = std::min(hello.version_max, version_max);
  if (hello.cluster != 0 && hello.cluster != options_.cluster) {
    welcome.reason =
        absl::StrFormat("this member belongs to cluster %016x, not to %016x", options_.cluster, hello.cluster);
  } else if (serves_many() && hello.version_max < kMultiGroupClientVersion) {
    welcome.reason = "this process hosts many groups: address one of them with Client::group";
  } else if (!serves_many() && hello.version_min == kMultiGroupClientVersion) {
    welcome.reason = "this member hosts a single group: call it without Client::group";
  } else if (version < std::max(hello.version_min, version_min)) {
    welcome.reason = absl::StrCat("versions ", version_min, "..", version_max,
                                  " are supported here: upgrade the client or the member");
  } else {
    welcome.version = version;
  }
  client.Write(welcome);
  if (welcome.version == 0) return client.Retire();
  client.Welcome();
  client.Write(CurrentStatus());
}

void ClientPort::HandleCall(ClientConnection& client, const ClientCall& call) {
  const bool is_read = call.kind != ClientCallKind::kPropose;
  auto done =
      lifetime_.Guard([this, client = client.number(), id = call.id, group = call.group, is_read](Answer answer) {
        const ClientVerdict verdict = VerdictOn(answer, is_read);
        Reply(client, {id, verdict, std::move(answer.status), SharedBytes(std::move(answer.reply)), group});
      });
  if (serves_many() && call.group == 0) return access_.administer(client.name(), call.bytes.view(), std::move(done));
  if (access_.authorize != nullptr) {
    const absl::Status why = access_.authorize(client.name(), call.group, !is_read);
    if (!why.ok()) return Reply(client.number(), {call.id, ClientVerdict::kRefused, why, {}, call.group});
  }
  // A group that this process does not serve gets no queue, because clients choose the ids.
  if (admission_ != nullptr && (!serves_many() || find_group_(call.group).ok())) {
    return admission_->Submit(client.number(), client.holder(), call, std::move(done));
  }
  const auto asked = Submit(call, std::move(done));
  if (!asked.ok()) Reply(client.number(), {call.id, VerdictOn(asked.status()), asked.status(), {}, call.group});
}

absl::StatusOr<RequestId> ClientPort::Submit(const ClientCall& call, AnswerDone done) {
  const bool is_read = call.kind != ClientCallKind::kPropose;
  if (!serves_many()) {
    return is_read ? member_.read(std::string(call.bytes.view()), LevelOf(call.kind), std::move(done))
                   : member_.propose(call.bytes, std::move(done));
  }
  const absl::StatusOr<Consensus*> replica = find_group_(call.group);
  // Return a retryable error: the replica may have just moved to another process, which can then accept the call.
  if (!replica.ok()) return absl::UnavailableError(replica.status().message());
  return is_read ? (*replica)->Read(std::string(call.bytes.view()), LevelOf(call.kind), std::move(done))
                 : (*replica)->Propose(call.bytes, std::move(done));
}

void ClientPort::HandleWatch(ClientConnection& client, const ClientWatch& watch) {
  if (!client.Watch(watch)) return Retire(client);
  if (watch.watches) client.Write(CurrentStatus(watch.group));
}

void ClientPort::Reply(uint64_t client, ClientReply reply) {
  const auto at = clients_.find(client);
  if (at == clients_.end()) return;
  if (reply.bytes.size() > options_.frames.payload_bytes_max) {
    reply.why = absl::OutOfRangeError(absl::StrCat("the reply has ", reply.bytes.size(), " bytes, at most ",
                                                   options_.frames.payload_bytes_max, " can be sent"));
    reply.verdict = ClientVerdict::kReplyCannotBeHad;
    reply.bytes = {};
  }
  at->second->Write(reply);
}

// ---- Status announcements ------------------------------------------------------------------------------

ClientMemberStatus ClientPort::CurrentStatus() const {
  if (serves_many()) return {.members = members_};
  const State& state = member_.state();
  return {state.current_term, state.role == Role::kLeader, members_};
}

ClientGroupStatus ClientPort::CurrentStatus(uint64_t group) const {
  if (group == 0) return {.group = group, .serving = absl::InvalidArgumentError("group ids start at 1")};
  const absl::StatusOr<Consensus*> replica = find_group_(group);
  if (!replica.ok()) return {.group = group, .serving = replica.status()};
  const State& state = (*replica)->state();
  return {group, absl::OkStatus(), state.current_term, state.role == Role::kLeader};
}

void ClientPort::OnGroupChanged(uint64_t group) {
  if (admission_ != nullptr) admission_->ForgetGroup(group);
  if (clients_.empty()) return;
  changed_groups_.insert(group);
  OnRoleChanged();
}

void ClientPort::OnRoleChanged() {
  if (!announce_timer_.is_set()) announce_timer_.Set(0, [this] { AnnounceStatus(); });
}

void ClientPort::SetMembers(std::vector<std::string> members) {
  members_ = std::move(members);
  OnRoleChanged();
}

void ClientPort::AnnounceStatus() {
  for (const uint64_t group : std::exchange(changed_groups_, {})) {
    const ClientMessage status = CurrentStatus(group);
    for (const auto& [number, client] : clients_) {
      if (client->watches(group)) client->Write(status);
    }
  }
  ClientMemberStatus announcement = CurrentStatus();
  if (announcement == announced_) return;
  announced_ = std::move(announcement);
  for (const auto& [number, client] : clients_) {
    if (client->is_welcome()) client->Write(announced_);
  }
}

}  // namespace lockstep::runtime
