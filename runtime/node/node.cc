#include "runtime/node/node.h"

#include <filesystem>
#include <functional>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/descriptors/directory_handle.h"
#include "runtime/group/backup.h"
#include "runtime/group/new_cluster.h"
#include "runtime/group/recorded_observer.h"
#include "runtime/node/addresses.h"
#include "runtime/node/event_logger.h"
#include "runtime/node/former_members.h"
#include "runtime/node/incarnation.h"
#include "runtime/node/member_ids.h"
#include "runtime/node/node_internals.h"
#include "runtime/node/node_metrics.h"
#include "runtime/node/node_vitals.h"
#include "runtime/posix/absolute_path.h"
#include "runtime/posix/folders.h"
#include "runtime/posix/loop.h"
#include "runtime/posix/posix_entropy.h"
#include "runtime/posix/posix_files.h"
#include "runtime/posix/simulator.h"
#include "runtime/posix/worker.h"
#include "runtime/remedy.h"
#include "runtime/storage/stamp/node_stamps.h"

namespace lockstep::runtime {
namespace {

absl::Status Invalid(const std::string& what) { return absl::InvalidArgumentError("node options: " + what); }

// Returns null in production, where `options` stay as they are.
std::unique_ptr<NodeWatch> PrepareIfSimulated(NodeOptions& options) {
  Simulator* const simulator = Simulator::Current();
  return simulator == nullptr ? nullptr : simulator->PrepareNode(options);
}

absl::StatusOr<std::unique_ptr<Files>> OpenDirectory(EventLoop& loop, const std::string& path, SyncMethod method) {
  if (loop.simulated() != nullptr) return loop.simulated()->OpenDirectory(path);
  return PosixFiles::Make(loop, path, method);
}

absl::StatusOr<std::shared_ptr<void>> LockDirectory(EventLoop& loop, const std::string& path) {
  if (loop.simulated() != nullptr) return loop.simulated()->LockDirectory(path);
  return LockFolder(path, loop.calls());
}

bool HasContent(EventLoop& loop, const std::string& path) {
  if (loop.simulated() != nullptr) return loop.simulated()->HasContent(path);
  std::error_code error;
  return std::filesystem::exists(path, error) && !std::filesystem::is_empty(path, error);
}

bool HasBackupFile(EventLoop& loop, const std::string& directory) {
  const std::filesystem::path path = std::filesystem::path(directory) / "backup";
  if (loop.simulated() != nullptr) return loop.simulated()->HasContent(path);
  std::error_code error;
  return std::filesystem::is_regular_file(path, error);
}

absl::StatusOr<std::unique_ptr<Files>> CreateBackupDirectory(EventLoop& loop, const std::string& directory) {
  if (directory.empty()) return absl::InvalidArgumentError("the backup's directory has no name");
  if (HasContent(loop, directory)) {
    return absl::AlreadyExistsError(absl::StrCat(directory, " is not an empty directory: choose a new one"));
  }
  return OpenDirectory(loop, directory, SyncMethod::kThread);
}

absl::Status CheckStamps(Files& files, const std::string& directory) {
  const auto mix = FindMixedCopies(files, "", {});
  if (!mix.ok() || !mix->has_value()) return mix.status();
  const absl::Status refusal = absl::FailedPreconditionError(absl::StrCat(
      directory, " has files of two copies, as ", (*mix)->stamps.front().path,
      " shows. No file has been changed. Put one whole copy in its place, or replace this node as if it had lost its "
      "disk. If you accept the loss of writes, delete the files tie-* in log/ and snapshots/ instead"));
  return WithRemedy(refusal, {Remedy::Action::kRepairFiles});
}

absl::Status RestoreDirectory(const std::string& backup, const NodeOptions& options, StateMachine& machine) {
  EventLoop loop;
  if (!HasBackupFile(loop, backup)) {
    return absl::NotFoundError(absl::StrCat(backup, " has no file 'backup': name a directory that Backup has written"));
  }
  if (!loop.status().ok()) return loop.status();
  const auto source = OpenDirectory(loop, backup, SyncMethod::kThread);
  if (!source.ok()) return source.status();
  const auto lock = LockDirectory(loop, options.directory);
  if (!lock.ok()) return lock.status();
  const auto target = OpenDirectory(loop, options.directory, SyncMethod::kThread);
  if (!target.ok()) return target.status();
  PosixEntropy entropy(loop.calls());
  const absl::Status status =
      RestoreBackup(**source, **target, entropy, options, MachineKindOf(machine), loop.ReadWallMillis());
  if (status.ok()) return status;
  return {status.code(), absl::StrCat("restoring ", backup, " to ", options.directory, ": ", status.message())};
}

// Returns a callback that tells `observer`, which may be null, that the connections of `whom` are not accepted.
TcpOptions::Paused ReportPauses(NodeObserver* observer, const char* whom) {
  if (observer == nullptr) return nullptr;
  return [observer, whom](const absl::Status& why, uint32_t /*arrived*/) { observer->OnTrouble(whom, why); };
}

}  // namespace

absl::Status ValidateNodeOptions(const NodeOptions& options) {
  if (absl::Status status = ValidateGroupOptions(options); !status.ok()) return status;
  if (options.directory.empty()) return Invalid("`directory` is empty");
  return CheckAddresses(options);
}

class Node::Impl {
 public:
  Impl(EventLoop& loop, const NodeOptions& options, NodeObserver* observer, std::unique_ptr<NodeWatch> watch);
  ~Impl();

 private:
  friend class Node;
  friend struct NodeInternals;

  std::string Metrics() const;
  void Backup(const std::string& directory, ReadLevel level, AnswerDone done);
  absl::Status ServeClients(const std::string& address, const std::string& announced);
  absl::Status OpenFiles(StateMachine& machine);
  NodeId FindMember(NodeId given) const;
  // Returns a path of the data directory that stays valid if the directory is renamed.
  std::string root() const;
  void OpenRecording();
  absl::StatusOr<std::shared_ptr<TlsContext>> LoadCertificates(const TlsPolicy& policy) const;
  absl::Status StartGroup(StateMachine& machine);
  absl::Status ServeMetrics();
  void WriteBackup(absl::StatusOr<std::unique_ptr<Files>> files, ReadLevel level);

  EventLoop& loop_;
  NodeOptions options_;
  std::unique_ptr<NodeObserver> logger_;
  NodeObserver* observer_;  // This is the first of `recorded_`, `logger_` and the program's. Each tells the next.
  // In the order in which each is built on those before it.
  PosixEntropy entropy_;
  std::unique_ptr<NodeWatch> watch_;  // This is null in production.
  std::shared_ptr<void> lock_;
  std::unique_ptr<Files> backup_files_;  // The background of `files_` writes to it.
  bool is_backing_up_ = false;
  std::unique_ptr<Files> files_;
  std::unique_ptr<Files> aside_;  // For a state machine that has a thread of its own, or reads files.
  std::unique_ptr<Files> recording_files_;
  std::unique_ptr<NodeObserver> recorded_;  // Null: nothing is recorded.
  Recorder* recorder_ = nullptr;            // Its.
  std::unique_ptr<Network> network_;
  std::unique_ptr<Network> shared_network_;  // Over the other, if the options ask for it.
  std::unique_ptr<Network> client_network_;
  std::unique_ptr<MemberIds> member_ids_;
  std::unique_ptr<Group> group_;
  std::unique_ptr<NodeVitals> vitals_;  // This is null in a simulation.
  std::unique_ptr<Network> metrics_network_;
  std::unique_ptr<MetricsPort> metrics_port_;
  AnswerDone opening_backup_;  // This callback is set while `backup_opener_` opens a backup's directory.
  std::unique_ptr<Worker> backup_opener_;
  Lifetime lifetime_;
};

absl::StatusOr<std::unique_ptr<Node>> Node::Start(EventLoop& loop, const NodeOptions& options, StateMachine& machine,
                                                  NodeObserver* observer) {
  if (absl::Status status = ValidateNodeOptions(options); !status.ok()) return status;
  NodeOptions used = options;
  used.driver.reports_leading = observer != nullptr;
  std::unique_ptr<NodeWatch> watch = PrepareIfSimulated(used);
  auto node = std::make_unique<Impl>(loop, used, observer, std::move(watch));
  absl::Status status = node->OpenFiles(machine);
  if (status.ok()) node->OpenRecording();
  if (status.ok()) status = node->StartGroup(machine);
  if (status.ok()) status = node->ServeMetrics();
  // A node must start on a full disk too, so it goes on with the previous stamps.
  if (status.ok() && options.stamps_directories) {
    RenewStamps(*node->files_, node->entropy_.Draw(), "", {}).IgnoreError();
  }
  if (node->watch_ != nullptr) node->watch_->EndStartup(status);
  if (!status.ok()) return status;
  return std::unique_ptr<Node>(new Node(std::move(node)));
}

Node::Node(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

Node::~Node() = default;

Node::Impl::Impl(EventLoop& loop, const NodeOptions& options, NodeObserver* observer, std::unique_ptr<NodeWatch> watch)
    : loop_(loop),
      options_(paths::WithAbsolutePaths(options)),
      observer_(observer),
      entropy_(loop.calls()),
      watch_(std::move(watch)) {}

Node::Impl::~Impl() {
  if (group_ != nullptr) group_->Flush();
  if (member_ids_ != nullptr) member_ids_->Stop();
  if (opening_backup_ != nullptr) {
    opening_backup_({.status = absl::UnavailableError("this node has stopped"), .reason = effect::Reason::kHalted});
  }
}

absl::Status Node::Impl::OpenFiles(StateMachine& machine) {
  if (!loop_.status().ok()) return loop_.status();
  auto files = OpenDirectory(loop_, options_.directory, SyncMethod::kBest);
  if (!files.ok()) return files.status();
  files_ = *std::move(files);
  auto lock = LockDirectory(loop_, root());
  if (!lock.ok()) return lock.status();
  lock_ = *std::move(lock);
  if (options_.former.has_value() && FindCluster(*files_).value_or(0) == options_.former->cluster) {
    auto tls = LoadCertificates(options_.tls_policy);
    if (!tls.ok()) return tls.status();
    // The caller's loop may have other work, which must not run within this call.
    EventLoop loop(loop_.calls());
    if (!loop.status().ok()) return loop.status();
    const auto network = OpenNetworkOn(loop, *std::move(tls), TcpOptions{});
    if (absl::Status status = CheckFormerMembersStopped(loop, *network, options_); !status.ok()) return status;
  }
  GroupOptions named = options_;
  named.directory = WithDirectoryNames(named.directory);
  if (options_.stamps_directories) {
    if (absl::Status status = CheckStamps(*files_, named.directory); !status.ok()) return status;
  }
  if (options_.draws_incarnation) {
    const absl::StatusOr<NodeId> id = ChooseNodeId(*files_, entropy_, options_);
    if (!id.ok()) return {id.status().code(), absl::StrCat(named.directory, ": ", id.status().message())};
    // A node that has joined may be restarted with founders that list its given id.
    if (*id != options_.id) named.founding.reset();
    named.id = options_.id = *id;
  }
  if (options_.log != nullptr) {
    // Opening the log may warn before there is a recorder.
    const auto log = [this, early = std::make_shared<std::vector<LogNote>>()](LogSeverity severity,
                                                                              const std::string& line) {
      options_.log(severity, line);
      if (severity != LogSeverity::kInfo) early->push_back({severity == LogSeverity::kError, line});
      if (recorder_ == nullptr && group_ == nullptr) return;
      for (LogNote& note : std::exchange(*early, {})) {
        if (recorder_ != nullptr) recorder_->Log(std::move(note));
      }
    };
    logger_ = std::make_unique<EventLogger>(options_.id, log, observer_);
    observer_ = logger_.get();
  }
  GroupHost host{loop_, loop_.urgent(), entropy_, *files_, &machine};
  if (observer_ != nullptr) host.on_torn_write = std::bind_front(&NodeObserver::OnTornWrite, observer_);
  auto group = Group::Open(host, named);
  if (!group.ok()) return group.status();
  group_ = *std::move(group);
  return absl::OkStatus();
}

std::string Node::Impl::root() const { return loop_.simulated() != nullptr ? options_.directory : files_->PlaceOf(""); }

const std::vector<absl::Status>& Node::exposed_folders() const {
  static const auto* const none = new std::vector<absl::Status>();
  return impl_->loop_.simulated() != nullptr ? *none : static_cast<const PosixFiles&>(*impl_->files_).exposed();
}

// What goes wrong with a recording costs the recording alone.
void Node::Impl::OpenRecording() {
  if (options_.recording_bytes == 0) return;
  auto files = OpenDirectory(loop_, root(), SyncMethod::kThread);
  if (!files.ok()) return;
  recording_files_ = *std::move(files);
  auto recorded = std::make_unique<RecordedObserver>(*recording_files_, loop_,
                                                     RecorderOptionsOf(options_, options_.recording_bytes), observer_);
  recorder_ = &recorded->recorder();
  recorded_ = std::move(recorded);
  observer_ = recorded_.get();
}

// Null if there are none.
absl::StatusOr<std::shared_ptr<TlsContext>> Node::Impl::LoadCertificates(const TlsPolicy& policy) const {
  if (!options_.tls.has_value()) return nullptr;
  return TlsContext::Load(*options_.tls, policy,
                          [observer = observer_](TlsEvent event, const std::string& whom, const auto& why) {
                            if (observer != nullptr && event != TlsEvent::kReloaded) observer->OnTrouble(whom, why);
                          });
}

absl::Status Node::Impl::StartGroup(StateMachine& machine) {
  auto tls = LoadCertificates(options_.tls_policy);
  if (!tls.ok()) return tls.status();
  if (loop_.simulated() == nullptr) {
    vitals_ = std::make_unique<NodeVitals>(loop_, options_.driver.election_timeout_micros,
                                           [this] { return std::vector<const Group*>{group_.get()}; });
    vitals_->WatchDisk(*files_);
    vitals_->WatchCertificate("members", *tls);
  }
  network_ = OpenNetworkOn(loop_, *std::move(tls),
                           TcpOptions{.paused = ReportPauses(observer_, "other members"), .is_urgent = true});
  if (options_.wrap_network) shared_network_ = options_.wrap_network(*network_);
  Network& network = shared_network_ != nullptr ? *shared_network_ : *network_;
  if (NeedsMachineFiles(options_, machine)) {
    auto aside = OpenDirectory(loop_, root(), SyncMethod::kThread);
    if (!aside.ok()) return aside.status();
    aside_ = *std::move(aside);
  }
  GroupParts parts{.network = network, .machine = machine, .observer = observer_, .machine_files = aside_.get()};
  if (watch_ != nullptr) watch_->Attach(options_, parts);
  member_ids_ = std::make_unique<MemberIds>(loop_, network, *group_, options_.draws_incarnation, parts.observer);
  parts.observer = member_ids_.get();
  return group_->Start(parts);
}

absl::Status Node::Impl::ServeMetrics() {
  if (options_.metrics_address.empty()) return absl::OkStatus();
  metrics_network_ = OpenNetworkOn(
      loop_, nullptr, TcpOptions{.reserved_files = 150, .paused = ReportPauses(observer_, "monitoring clients")});
  metrics_port_ =
      std::make_unique<MetricsPort>(loop_, *metrics_network_,
                                    MetricsPort::Pages{.metrics = [this] { return Metrics(); },
                                                       .health = [this] { return group_->status().health(); }});
  return metrics_port_->Listen(options_.metrics_address);
}

std::string Node::Impl::Metrics() const { return MetricsOf(*group_) + (vitals_ != nullptr ? vitals_->Metrics() : ""); }

std::string Node::metrics_address() const {
  return impl_->metrics_port_ == nullptr ? "" : impl_->metrics_port_->address();
}

void Node::Impl::Backup(const std::string& directory, ReadLevel level, AnswerDone done) {
  if (std::exchange(is_backing_up_, true)) {
    loop_.RunAfter(0, [done = std::move(done)] {
      done({.status = absl::UnavailableError("this node is writing a backup already")});
    });
    return;
  }
  opening_backup_ = std::move(done);
  // Backups often go to remote storage, whose hanging must stop neither the loop nor the log's background work.
  if (backup_opener_ == nullptr) backup_opener_ = std::make_unique<Worker>();
  const auto files = std::make_shared<absl::StatusOr<std::unique_ptr<Files>>>();
  backup_opener_->Add([&loop = loop_, directory, files,
                       opened = lifetime_.Guard([this, files, level] { WriteBackup(std::move(*files), level); })] {
    *files = CreateBackupDirectory(loop, directory);
    loop.Post(opened);
  });
}

void Node::Impl::WriteBackup(absl::StatusOr<std::unique_ptr<Files>> files, ReadLevel level) {
  AnswerDone done = std::exchange(opening_backup_, nullptr);
  is_backing_up_ = files.ok();
  if (!files.ok()) return done({.status = files.status()});
  backup_files_ = *std::move(files);
  group_->Backup(*backup_files_, level,
                 [this, alive = lifetime_.alive(), done = std::move(done)](const Answer& answer) {
                   // If the node has stopped, its background may still write to the files.
                   if (*alive) is_backing_up_ = answer.reason == effect::Reason::kHalted;
                   done(answer);
                 });
}

absl::Status RestoreBackup(const std::string& backup, const NodeOptions& options, StateMachine& machine) {
  if (absl::Status status = ValidateNodeOptions(options); !status.ok()) return status;
  NodeOptions used = options;
  const std::unique_ptr<NodeWatch> watch = PrepareIfSimulated(used);
  absl::Status status = RestoreDirectory(backup, used, machine);
  if (watch != nullptr) watch->EndStartup(status);
  return status;
}

NodeId Node::Impl::FindMember(NodeId given) const { return member_ids_->Find(given); }

absl::StatusOr<RequestId> Node::ChangeConfiguration(const ConfigurationChange& change, AnswerDone done) {
  return impl_->member_ids_->ChangeConfiguration(change, std::move(done));
}

void Node::AddMember(NodeId node, const std::string& address, AnswerDone done) {
  const absl::Status status = CheckAddress("address", address, true);
  if (status.ok()) return impl_->member_ids_->AddMember(node, address, std::move(done));
  impl_->loop_.RunAfter(0, [status, done = std::move(done)] { done({.status = status}); });
}

absl::Status Node::Impl::ServeClients(const std::string& address, const std::string& announced) {
  if (absl::Status status = group_->CanServeClients(); !status.ok()) return status;
  if (absl::Status status = CheckClientAddress(address, announced); !status.ok()) return status;
  auto tls = LoadCertificates(ClientPortPolicy(options_.tls_policy));
  if (!tls.ok()) return tls.status();
  // Clients leave more descriptors than peers do, so that they cannot keep peers out.
  const TcpOptions tcp{.reserved_files = 150, .paused = ReportPauses(observer_, "a client")};
  auto network = OpenNetworkOn(loop_, *tls, vitals_ != nullptr ? vitals_->WatchClientPort(tcp) : tcp);
  if (absl::Status status = group_->ServeClients(*network, address, announced); !status.ok()) return status;
  if (vitals_ != nullptr) vitals_->WatchCertificate("clients", *std::move(tls));
  client_network_ = std::move(network);
  return absl::OkStatus();
}

absl::Status Node::ServeClients(const std::string& address, const std::string& announced) {
  return impl_->ServeClients(address, announced);
}

void Node::Backup(const std::string& directory, ReadLevel level, AnswerDone done) {
  impl_->Backup(directory, level, std::move(done));
}

std::string Node::Metrics() const { return impl_->Metrics(); }

absl::StatusOr<RequestId> Node::Propose(std::string command, AnswerDone done) {
  return impl_->group_->Propose(SharedBytes(std::move(command)), std::move(done));
}

absl::StatusOr<RequestId> Node::Read(std::string query, ReadLevel level, AnswerDone done) {
  return impl_->group_->Read(std::move(query), level, std::move(done));
}

absl::StatusOr<RequestId> Node::TransferLeadership(NodeId target, AnswerDone done) {
  return impl_->group_->TransferLeadership(impl_->FindMember(target), std::move(done));
}

absl::StatusOr<RequestId> Node::AwaitCurrentState(AnswerDone done) {
  return impl_->group_->AwaitCurrentState(std::move(done));
}

void Node::HandOver(AnswerDone done) { impl_->group_->HandOver(std::move(done)); }

void Node::Cancel(RequestId id) { impl_->group_->Cancel(id); }

void Node::TakeSnapshot() { impl_->group_->TakeSnapshot(); }

void Node::ReclaimLogSpace() { impl_->group_->ReclaimLogSpace(); }

absl::Status Node::log_space() const { return impl_->group_->log_space(); }

void Node::RetryLogAllocation() { impl_->group_->RetryLogAllocation(); }

void Node::CompareStates(AnswerDone done) { impl_->group_->CompareStates(std::move(done)); }

std::string Node::client_address() const { return impl_->group_->client_address(); }

void Node::Promote(NodeId node, AnswerDone done) { impl_->group_->Promote(impl_->FindMember(node), std::move(done)); }

void Node::RemoveMember(NodeId node, AnswerDone done) {
  impl_->group_->Remove(impl_->FindMember(node), std::move(done));
}

void Node::SetAddress(NodeId peer, const std::string& address) {
  impl_->group_->SetAddress(impl_->FindMember(peer), address);
}

void Node::Forget(NodeId peer) { impl_->group_->Forget(impl_->FindMember(peer)); }

std::string Node::address() const { return impl_->group_->address(); }

std::map<NodeId, PeerTraffic> Node::traffic() const { return impl_->group_->traffic(); }

std::optional<uint32_t> Node::ApplicationVersionOf(NodeId peer) const {
  return impl_->group_->ApplicationVersionOf(impl_->FindMember(peer));
}

void Node::RequireApplicationVersion(uint32_t minimum) { impl_->group_->RequireApplicationVersion(minimum); }

void Node::SetNoteReceiver(ReceiveNote receive) { impl_->group_->SetNoteReceiver(std::move(receive)); }

void Node::SendNote(NodeId dest, std::string_view bytes) { impl_->group_->SendNote(impl_->FindMember(dest), bytes); }

NodeStatus Node::status() const { return impl_->group_->status(); }

const State& Node::state() const { return impl_->group_->state(); }

const NodeOptions& Node::options() const { return impl_->options_; }

Group& NodeInternals::GroupOf(Node& node) { return *node.impl_->group_; }

Recorder* NodeInternals::RecorderOf(Node& node) { return node.impl_->recorder_; }

}  // namespace lockstep::runtime
