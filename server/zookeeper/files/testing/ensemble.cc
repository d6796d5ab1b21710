#include "server/zookeeper/files/testing/ensemble.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/znodes/jute.h"
#include "server/zookeeper/files/testing/file_writer.h"

namespace lockstep::zookeeper::files {
namespace {

using znodes::JuteWriter;
using znodes::SessionId;
using znodes::Zxid;

// Type lists ZooKeeper's numbers for the types of transactions.
enum Type : int32_t {
  kCloseSession = -11,
  kCreateSession = -10,
  kError = -1,
  kCreate = 1,
  kDelete = 2,
  kSetData = 5,
  kSetAcl = 7,
  kMulti = 14,
  kCreate2 = 15,
  kCreateContainer = 19,
  kDeleteContainer = 20,
  kCreateTtl = 21,
};

std::vector<znodes::Acl> AclByNumber(int64_t number) {
  constexpr znodes::Id kAnyone{"world", "anyone"};
  if (number == 1) return {{znodes::kPermitRead, kAnyone}};
  if (number == 2) return {{znodes::kPermitAll, kAnyone}, {znodes::kPermitAdmin, {"sasl", "kafka"}}};
  if (number == 3) return {{znodes::kPermitAll, kAnyone}, {znodes::kPermitRead, {"ip", "10.0.0.0/8"}}};
  return {{znodes::kPermitAll, kAnyone}};
}

std::string ParentPath(const std::string& path) { return path.substr(0, std::max<size_t>(1, path.rfind('/'))); }

struct LiveNode {
  std::optional<std::string> data = "";
  int64_t acl = -1;
  znodes::Stat stat;  // The cversion and the owner are in the form that ZooKeeper stores on disk.
};

// LiveState holds the znodes and sessions that every simulated ZooKeeper server has in memory.
struct LiveState {
  std::vector<std::string> ChildrenOf(const std::string& parent) const {
    std::vector<std::string> children;
    for (const auto& [path, node] : nodes) {
      if (path != "/" && ParentPath(path) == parent) children.push_back(path);
    }
    return children;
  }

  int64_t Digest() const {
    uint64_t sum = 0;
    for (const auto& [path, node] : nodes) sum += NodeDigest(path, node.data.value_or(""), node.stat);
    return static_cast<int64_t>(sum);
  }

  std::map<std::string, LiveNode> nodes = {
      {"/", {}}, {"/zookeeper", {}}, {kQuotaPath, {}}, {kConfigPath, {.acl = 1, .stat = {.aversion = -1}}}};
  std::map<SessionId, int32_t> sessions;
  Zxid zxid = 0;
  bool has_digests = false;
};

// Disk writes the files of one server.
class Disk {
 public:
  Disk(const LiveState& state, const DrawBelow& below) : state_(state), below_(below) {
    files_.options = {.data_dir = "data", .data_log_dir = below(2) == 0 ? "" : "log"};
    if (below(4) != 3) TakeWholeSnapshot();
  }

  bool is_taking_snapshot() const { return !snapshot_.empty(); }

  void Log(Zxid zxid, const std::string& record) {
    if (files_.last_log.empty() || rolls_log_) {
      if (!files_.last_log.empty()) Pad();
      const std::string& directory = files_.options.data_log_dir.empty() ? "data" : files_.options.data_log_dir;
      files_.last_log = absl::StrCat(directory, "/version-2/log.", absl::Hex(zxid));
      files_.contents[files_.last_log] = FileHeader("ZKLG");
      rolls_log_ = false;
    }
    files_.contents[files_.last_log] += record;
    last_record_ = record;
  }

  void BeginSnapshot() {
    if (is_taking_snapshot()) return;
    snapshot_path_ = absl::StrCat("data/version-2/snapshot.", absl::Hex(state_.zxid));
    snapshot_ = FileHeader("ZKSN");
    JuteWriter out(snapshot_);
    out.Int(static_cast<int32_t>(state_.sessions.size()));
    for (const auto& [id, timeout] : state_.sessions) out.Long(id).Int(timeout);
    // As in ZooKeeper, the ACL table is written before the nodes, so a node may refer to an ACL that the table lacks.
    std::set<int64_t> acls;
    for (const auto& [path, node] : state_.nodes) acls.insert(node.acl);
    acls.erase(-1);
    out.Int(static_cast<int32_t>(acls.size()));
    for (const int64_t number : acls) out.Long(number).Acls(AclByNumber(number));
    pending_ = {"/"};
    older_files_.clear();
    for (const auto& [path, content] : files_.contents) older_files_.push_back(path);
    rolls_log_ = true;
  }

  // Writes up to `count` nodes. Like ZooKeeper, it lists a node's children when it writes that node.
  void ContinueSnapshot(uint64_t count) {
    for (; count > 0 && !pending_.empty(); --count) {
      std::swap(pending_[below_(pending_.size())], pending_.back());
      const std::string path = std::move(pending_.back());
      pending_.pop_back();
      const auto node = state_.nodes.find(path);
      if (node == state_.nodes.end()) continue;
      AppendSnapshotNode(snapshot_, path, node->second.data, node->second.acl, node->second.stat);
      std::ranges::move(state_.ChildrenOf(path), std::back_inserter(pending_));
    }
    if (pending_.empty() && is_taking_snapshot()) FinishSnapshot();
  }

  void TakeWholeSnapshot() {
    BeginSnapshot();
    ContinueSnapshot(UINT64_MAX);
  }

  // Simulates killing the server, possibly in the middle of writing an unacknowledged log record.
  void Kill() {
    if (is_taking_snapshot()) files_.contents.try_emplace(snapshot_path_, std::exchange(snapshot_, ""));
    snapshot_.clear();
    pending_.clear();
    if (!rolls_log_ && below_(2) != 0) {
      files_.contents[files_.last_log] += last_record_.substr(0, below_(last_record_.size()));
    }
    rolls_log_ = true;
  }

  ServerFiles Finish(int64_t epoch) && {
    Kill();
    Pad();
    files_.contents["data/version-2/currentEpoch"] = absl::StrCat(epoch);
    return std::move(files_);
  }

 private:
  void Pad() { files_.contents[files_.last_log].append(below_(3) * 100, '\0'); }

  void FinishSnapshot() {
    JuteWriter out(snapshot_);
    out.String("/");
    AppendSeal(snapshot_);
    if (state_.has_digests) {
      out.Long(state_.zxid).Int(2).Long(state_.Digest());
      AppendSeal(snapshot_);
    }
    if (below_(3) == 2) {
      out.Long(state_.zxid);
      AppendSeal(snapshot_);
    }
    if (below_(2) != 0) {
      for (const std::string& path : older_files_) {
        if (path != files_.last_log) files_.contents.erase(path);
      }
    }
    const uint64_t method = below_(3);
    if (method == 0) files_.contents[snapshot_path_] = snapshot_;
    if (method == 1) files_.contents[snapshot_path_ + ".gz"] = CompressWithGzip(snapshot_);
    if (method == 2) files_.contents[snapshot_path_ + ".snappy"] = CompressWithSnappy(snapshot_, 256);
    snapshot_.clear();
  }

  const LiveState& state_;
  const DrawBelow& below_;
  ServerFiles files_;
  bool rolls_log_ = true;
  std::string last_record_;
  std::string snapshot_path_;
  std::string snapshot_;              // The buffer is empty unless a snapshot is being written.
  std::vector<std::string> pending_;  // The snapshot in progress has yet to write these znodes.
  // These files become obsolete once the snapshot that is being written is complete.
  std::vector<std::string> older_files_;
};

// Leader generates random transactions, and applies them to the in-memory state from which the servers' files
// are written.
class Leader {
 public:
  Leader(size_t servers, const DrawBelow& below) : below_(below) {
    state_.has_digests = below(2) == 0;
    for (size_t i = 0; i < servers; ++i) disks_.emplace_back(state_, below);
  }

  Ensemble Run() && {
    for (uint64_t count = 20 + below_(60); count > 0; --count) {
      Commit();
      for (Disk& disk : disks_) {
        if (below_(12) == 11) disk.BeginSnapshot();
      }
      while (epoch_ < 8 && below_(25) == 24) Elect();
    }
    Ensemble ensemble{.session_timeouts = state_.sessions, .zxid = std::max(state_.zxid, epoch_ << 32)};
    for (Disk& disk : disks_) ensemble.servers.push_back(std::move(disk).Finish(epoch_));
    for (const auto& [path, node] : state_.nodes) ensemble.nodes[path] = Serve(path, node);
    return ensemble;
  }

 private:
  struct Step {
    int32_t type = kError;
    std::string body = std::string(4, '\xff');
    // A server that logs a failed multi after applying it writes this body, in which all steps are labelled as errors.
    std::string late_body;
  };

  ServedNode Serve(const std::string& path, const LiveNode& node) const {
    ServedNode served{node.data, AclByNumber(node.acl), node.stat, node.stat.cversion};
    const int64_t owner = node.stat.ephemeral_owner;
    served.is_container = owner == kContainerOwner;
    if ((owner & ~kTtlMillisMax) == kTtlOwnerMark) served.ttl_millis = owner & kTtlMillisMax;
    if (!state_.sessions.contains(owner)) served.stat.ephemeral_owner = 0;
    served.stat.data_length = static_cast<int32_t>(node.data.value_or("").size());
    served.stat.child_count = static_cast<int32_t>(state_.ChildrenOf(path).size());
    served.stat.cversion = 2 * node.stat.cversion - served.stat.child_count;
    return served;
  }

  void Elect() {
    zxid_ = ++epoch_ << 32;
    for (Disk& disk : disks_) {
      if (below_(2) != 0) disk.Kill();
    }
  }

  // Lets the snapshots in progress write more nodes. This happens between any two changes, even within a transaction.
  void ContinueSnapshots() {
    for (Disk& disk : disks_) disk.ContinueSnapshot(below_(3));
  }

  void Commit() {
    ++zxid_;
    time_ += 1 + static_cast<int64_t>(below_(1000));
    // ZooKeeper skips a zxid for a multi with a null path. Only a digest can show that such a gap is harmless.
    if (state_.has_digests && state_.zxid != 0 && time_ % 16 == 0) ++zxid_;
    const uint64_t kind = state_.sessions.empty() ? 0 : below_(14);
    // A server with an id above 127 issues negative session ids.
    session_ = kind == 0 ? (below_(2) == 0 ? 1 : -100) * (int64_t{1} << 56) + zxid_
                         : std::next(state_.sessions.begin(), static_cast<int>(below_(state_.sessions.size())))->first;
    const Step step = kind == 0 ? CreateSession() : kind == 1 ? CloseSession() : kind <= 3 ? Multi() : Write(false);
    bool is_late = time_ % 2 == 0;
    for (Disk& disk : disks_) {
      is_late = !is_late;
      std::string transaction = TransactionHeader(session_, zxid_, step.type, time_);
      transaction += is_late && !step.late_body.empty() ? step.late_body : step.body;
      if (state_.has_digests) JuteWriter(transaction).Int(2).Long(state_.Digest());
      disk.Log(zxid_, LogRecord(transaction));
    }
    state_.zxid = zxid_;
    ContinueSnapshots();
  }

  Step CreateSession() {
    Step step{kCreateSession, ""};
    JuteWriter(step.body).Int(state_.sessions[session_] = 2000 + static_cast<int32_t>(below_(4000)));
    return step;
  }

  Step CloseSession() {
    // During a snapshot, the transaction always lists the session's ephemeral nodes. Without that list, ZooKeeper
    // itself may recover a wrong pzxid from a fuzzy snapshot.
    const bool lists_paths = std::ranges::any_of(disks_, &Disk::is_taking_snapshot) || below_(2) == 0;
    state_.sessions.erase(session_);
    std::vector<std::string> paths;
    for (const auto& [path, node] : state_.nodes) {
      if (node.stat.ephemeral_owner == session_) paths.push_back(path);
    }
    for (const std::string& path : paths) {
      Erase(path);
      ContinueSnapshots();
    }
    Step step{kCloseSession, ""};
    if (lists_paths) JuteWriter(step.body).Strings(std::vector<std::string_view>(paths.begin(), paths.end()));
    return step;
  }

  Step Multi() {
    const bool fails = below_(4) == 3;
    const auto before = state_.nodes;
    std::vector<Step> steps;
    for (uint64_t count = below_(5); count > 0; --count) {
      if (Step step = Write(true); step.type != kError) steps.push_back(std::move(step));
      if (!fails) ContinueSnapshots();
    }
    if (fails) {
      state_.nodes = before;
      steps.emplace_back();
    }
    const auto encode = [&steps](bool relabels) {
      std::string body;
      JuteWriter out(body);
      out.Int(static_cast<int32_t>(steps.size()));
      for (const Step& step : steps) out.Int(relabels ? kError : step.type).String(step.body);
      return body;
    };
    return {kMulti, encode(false), encode(fails)};
  }

  // Generates a random write. It uses few znode names, so that znodes are often deleted and re-created during a
  // snapshot.
  Step Write(bool is_in_multi) {
    std::string path = "/imported";
    while (state_.nodes.contains(path) && path.size() < 15 && below_(3) != 0) path += below_(2) == 0 ? "/a" : "/b";
    const auto found = state_.nodes.find(path);
    if (found == state_.nodes.end()) return Create(path);
    LiveNode& node = found->second;
    Step step{kSetData, ""};
    JuteWriter out(step.body);
    out.String(path);
    if (state_.ChildrenOf(path).empty() && below_(4) != 0) {
      step.type = node.stat.ephemeral_owner == kContainerOwner && !is_in_multi ? kDeleteContainer : kDelete;
      Erase(path);
    } else if (!is_in_multi && below_(3) == 2) {
      step.type = kSetAcl;
      out.Acls(AclByNumber(node.acl = DrawAcl())).Int(++node.stat.aversion);
    } else {
      node.data = DrawData();
      node.stat.mzxid = zxid_;
      node.stat.mtime = time_;
      out.Buffer(node.data).Int(++node.stat.version);
    }
    return step;
  }

  Step Create(const std::string& path) {
    LiveNode& parent = state_.nodes.at(ParentPath(path));
    if (state_.sessions.contains(parent.stat.ephemeral_owner)) return Step();
    constexpr int32_t kTypes[] = {kCreate, kCreate, kCreate2, kCreate2, kCreateContainer, kCreateTtl};
    Step step{kTypes[below_(std::size(kTypes))], ""};
    LiveNode& node = state_.nodes[path] = {DrawData(), DrawAcl(), {zxid_, zxid_, time_, time_}};
    node.stat.pzxid = parent.stat.pzxid = zxid_;
    JuteWriter out(step.body);
    out.String(path).Buffer(node.data).Acls(AclByNumber(node.acl));
    if (step.type == kCreateContainer) {
      node.stat.ephemeral_owner = kContainerOwner;
    } else if (step.type != kCreateTtl) {
      if (below_(3) == 2) node.stat.ephemeral_owner = session_;
      out.Bool(node.stat.ephemeral_owner != 0);
    }
    out.Int(++parent.stat.cversion);
    if (step.type == kCreateTtl) {
      const int64_t ttl_millis = 1 + static_cast<int64_t>(below_(20'000));
      node.stat.ephemeral_owner = kTtlOwnerMark | ttl_millis;
      out.Long(ttl_millis);
    }
    return step;
  }

  void Erase(const std::string& path) {
    state_.nodes.erase(path);
    state_.nodes.at(ParentPath(path)).stat.pzxid = zxid_;
  }

  int64_t DrawAcl() { return 1 + static_cast<int64_t>(below_(5)); }

  std::optional<std::string> DrawData() {
    if (below_(8) == 7) return std::nullopt;
    return absl::StrCat("imported at ", time_).substr(below_(12));
  }

  const DrawBelow& below_;
  LiveState state_;
  std::vector<Disk> disks_;
  int64_t epoch_ = 1;
  // The next three fields belong to the transaction that is being generated.
  Zxid zxid_ = epoch_ << 32;
  int64_t time_ = 1'700'000'000'000;
  SessionId session_ = 0;
};

}  // namespace

Ensemble DrawEnsemble(size_t servers, const DrawBelow& below) { return Leader(servers, below).Run(); }

void AppendIncompleteLog(Ensemble& ensemble, const DrawBelow& below) {
  constexpr SessionId kSession = 7;
  const Zxid first = ensemble.zxid + 1;
  ensemble.zxid += 2;
  const auto failure = [](Zxid zxid) { return LogRecord(TransactionHeader(kSession, zxid, kError) + "code"); };
  const auto opening = [&ensemble](Zxid zxid) {
    std::string transaction = TransactionHeader(kSession, zxid, kCreateSession);
    JuteWriter(transaction).Int(ensemble.session_timeouts[SessionId{kSession}] = 2000);
    return LogRecord(transaction);
  };
  // The loss is a gap before the file, a gap within it, a transaction out of order, or a record that has become zeros.
  const std::pair<Zxid, std::string> logs[] = {{first + 1, opening(first + 1)},
                                               {first, failure(first) + opening(first + 2)},
                                               {first + 1, failure(first + 1) + opening(first)},
                                               {first, opening(first) + std::string(49, '\0') + failure(first + 2)}};
  for (ServerFiles& server : ensemble.servers) {
    const auto& [zxid, records] = logs[below(std::size(logs))];
    server.last_log = absl::StrCat(server.last_log.substr(0, server.last_log.rfind('.') + 1), absl::Hex(zxid));
    server.contents[server.last_log] = FileHeader("ZKLG") + records;
    server.lacks_writes = true;
  }
}

}  // namespace lockstep::zookeeper::files
