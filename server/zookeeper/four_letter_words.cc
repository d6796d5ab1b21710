#include "server/zookeeper/four_letter_words.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/path.h"
#include "runtime/version.h"

namespace lockstep::zookeeper {
namespace {

using absl::StrAppend;
using absl::StrAppendFormat;

// Returns a version string in ZooKeeper's format. Clients enable features according to the version number, and
// monitoring tools expect a build date.
std::string Version() { return absl::StrCat("3.9.0-lockstep-", runtime::kVersion, ", built on 01/01/1970 00:00 UTC"); }

const char* NameOf(Mode mode) {
  switch (mode) {
    case Mode::kStandalone:
      return "standalone";
    case Mode::kLeader:
      return "leader";
    case Mode::kObserver:
      return "observer";
    case Mode::kFollower:
      break;
  }
  return "follower";
}

// Returns ZooKeeper's name for the last operation of a connection. Its first operation is to open the session.
const char* AbbreviationOf(std::optional<znodes::OpCode> op) {
  using enum znodes::OpCode;
  static constexpr std::pair<znodes::OpCode, const char*> kNames[] = {{kPing, "PING"},
                                                                      {kMulti, "MULT"},
                                                                      {kMultiRead, "MLTR"},
                                                                      {kDelete, "DELE"},
                                                                      {kSetData, "SETD"},
                                                                      {kSetAcl, "SETA"},
                                                                      {kSync, "SYNC"},
                                                                      {kCheck, "CHEC"},
                                                                      {kExists, "EXIS"},
                                                                      {kGetData, "GETD"},
                                                                      {kGetAcl, "GETA"},
                                                                      {kAddWatch, "ADDW"},
                                                                      {kGetChildren, "GETC"},
                                                                      {kGetChildren2, "GETC"},
                                                                      {kSetWatches, "SETW"},
                                                                      {kSetWatches2, "SETW"},
                                                                      {kWhoAmI, "HOMI"},
                                                                      {kGetEphemerals, "GETE"},
                                                                      {kGetAllChildrenNumber, "GETACN"},
                                                                      {kReconfig, "RECO"},
                                                                      {kCheckWatches, "CHKW"},
                                                                      {kRemoveWatches, "REMW"}};
  if (!op.has_value()) return "SESS";
  if (znodes::IsCreate(*op)) return "CREA";
  const auto named = std::ranges::find_if(kNames, [op](const auto& name) { return name.first == *op; });
  return named == std::end(kNames) ? "NA" : named->second;
}

// Report writes the output of one four-letter monitoring command, such as "stat".
class Report {
 public:
  Report(Context& context, std::span<const ConnectionSummary> connections, int64_t uptime_millis)
      : context_(context), state_(context.replica.state()), connections_(connections), uptime_millis_(uptime_millis) {
    if (state_ != nullptr) statistics_ = state_->statistics();
    for (const ConnectionSummary& connection : connections) requests_in_flight_ += connection.requests_in_flight;
  }

  std::string Take() { return std::move(out_); }

  void AreYouOk() { out_ = "imok"; }
  void IsReadOnly() {
    if (context_.owner.WhyUnavailable().empty()) {
      out_ = context_.replica.health().is_full ? "ro" : "rw";
    } else {
      out_ = context_.owner.IsReadOnly() ? "ro" : "null";
    }
  }
  void Unsupported() { out_ = "This command is not supported by Lockstep.\n"; }

  void Environment() {
    StrAppend(&out_, "Environment:\nzookeeper.version=", Version(), "\nlockstep.version=", runtime::kVersion, "\n");
  }

  void Configuration() {
    const Options& options = context_.options;
    for (const std::string& line : options.configuration_lines) StrAppend(&out_, line, "\n");
    StrAppend(&out_, "maxClientCnxns=", options.connections_per_address_max, "\n");
    StrAppend(&out_, "minSessionTimeout=", options.session_timeout_millis_min, "\n");
    StrAppend(&out_, "maxSessionTimeout=", options.session_timeout_millis_max, "\n");
    const ReplicaStatus status = context_.replica.status();
    StrAppend(&out_, "serverId=", status.server_id, "\n");
    if (status.mode == Mode::kStandalone) return;
    StrAppend(&out_, "peerType=", status.mode == Mode::kObserver ? 1 : 0, "\n");
    if (state_ == nullptr) return;
    const znodes::Id super{"super", ""};
    std::string config;
    state_->Read({.op = znodes::OpCode::kGetData, .path = znodes::kConfigPath}, 0, {&super, 1},
                 options.response_bytes_max, config);
    StrAppend(&out_, "membership: \n", std::string(znodes::JuteReader(config).String()));
  }

  void Server() {
    StrAppend(&out_, "Zookeeper version: ", Version(), "\n");
    AppendServerStatistics();
  }

  void ServerAndClients() {
    StrAppend(&out_, "Zookeeper version: ", Version(), "\nClients:\n");
    AppendConnections(/*is_brief=*/true);
    AppendServerStatistics();
  }

  void Connections() { AppendConnections(/*is_brief=*/false); }

  void Monitor() {
    const Traffic& traffic = context_.traffic;
    const auto line = [this](const char* name, const absl::AlphaNum& value) {
      StrAppend(&out_, "zk_", name, "\t", value, "\n");
    };
    line("version", Version());
    line("server_state", NameOf(context_.replica.status().mode));
    line("avg_latency", absl::StrFormat("%.4f", traffic.latency_millis_mean()));
    line("max_latency", traffic.latency_millis_max);
    line("min_latency", traffic.latency_millis_min);
    line("packets_received", traffic.packets_received);
    line("packets_sent", traffic.packets_sent);
    line("num_alive_connections", connections_.size());
    line("outstanding_requests", requests_in_flight_);
    line("znode_count", node_count());
    line("watch_count", context_.watches.watch_count());
    line("ephemerals_count", statistics_.ephemerals);
    line("approximate_data_size", statistics_.bytes);
    line("global_sessions", statistics_.sessions);
    line("uptime", uptime_millis_);
    const ReplicaHealth health = context_.replica.health();
    if (health.open_files.has_value()) line("open_file_descriptor_count", *health.open_files);
    if (health.open_files_max.has_value()) line("max_file_descriptor_count", *health.open_files_max);
    line("lockstep_store_full", health.is_full ? 1 : 0);
    line("lockstep_store_bytes", health.store_bytes);
    line("lockstep_quota_bytes", health.quota_bytes);
    const Mode mode = context_.replica.status().mode;
    if (mode == Mode::kStandalone) return;
    line("quorum_size", health.voters);
    if (mode != Mode::kLeader)
      return line("peer_state", mode == Mode::kFollower ? "following - broadcast" : "observing - broadcast");
    line("peer_state", "leading - broadcast");
    // ZooKeeper 3.6 renamed "followers" to "learners", and tools read either.
    line("followers", health.active_peers);
    line("learners", health.active_peers);
    line("synced_followers", health.synced_voters);
    line("synced_observers", health.synced_learners);
    // A member without a vote is always an observer, and a sync waits on the client's member instead of the leader.
    line("synced_non_voting_followers", 0);
    line("pending_syncs", 0);
  }

  void ResetServer() {
    context_.traffic = {};
    out_ = "Server stats reset.\n";
  }

  void ResetConnections() {
    for (const ConnectionSummary& connection : connections_) *connection.traffic = {};
    out_ = "Connection stats reset.\n";
  }

  void Dump() {
    StrAppend(&out_, "SessionTracker dump:\nGlobal Sessions(", statistics_.sessions, "):\n");
    std::string ephemerals;
    size_t owners = 0;
    if (state_ != nullptr) {
      state_->VisitSessions([&](const znodes::SessionRow& session) {
        AppendBounded(out_, absl::StrFormat("0x%x\t%dms\n", session.id, session.timeout_millis));
        bool is_first = true;
        state_->VisitEphemerals(session.id, [&](std::string_view path) {
          if (std::exchange(is_first, false)) AppendBounded(ephemerals, absl::StrFormat("0x%x:\n", session.id));
          AppendPathLine(ephemerals, "\t", path);
        });
        owners += is_first ? 0 : 1;
      });
    }
    StrAppend(&out_, "ephemeral nodes dump:\nSessions with Ephemerals (", owners, "):\n");
    AppendBounded(out_, ephemerals);
  }

  void WatchSummary() {
    const WatchTable& watches = context_.watches;
    StrAppend(&out_, watches.connection_count(), " connections watching ", watches.path_count(),
              " paths\nTotal watches:", watches.watch_count(), "\n");
  }

  void WatchesBySession() {
    std::map<ConnectionId, std::vector<std::string_view>> paths;
    context_.watches.Visit([&](std::string_view path, ConnectionId id) { paths[id].push_back(path); });
    for (const auto& [id, watched] : paths) {
      AppendBounded(out_, absl::StrFormat("0x%x\n", SessionOf(id)));
      for (const std::string_view path : watched) AppendPathLine(out_, "\t", path);
    }
    out_ += "\n";
  }

  void WatchesByPath() {
    const char* previous = nullptr;
    context_.watches.Visit([&](std::string_view path, ConnectionId id) {
      if (std::exchange(previous, path.data()) != path.data()) AppendPathLine(out_, "", path);
      AppendBounded(out_, absl::StrFormat("\t0x%x\n", SessionOf(id)));
    });
    out_ += "\n";
  }

 private:
  // Appends `text` unless the listing has reached the response size limit. A truncated listing ends with a notice.
  void AppendBounded(std::string& listing, const std::string& text) const {
    if (listing.size() > context_.options.response_bytes_max) return;
    listing += text;
    if (listing.size() > context_.options.response_bytes_max) listing += "(truncated at the response size limit)\n";
  }

  // Escapes the path, because watched paths are not validated, and a client could use one to forge output lines.
  void AppendPathLine(std::string& listing, const char* indent, std::string_view path) const {
    std::string text(path);
    std::ranges::replace_if(
        text, [](unsigned char c) { return c < ' ' || c == 0x7f; }, '?');
    AppendBounded(listing, absl::StrCat(indent, text, "\n"));
  }

  znodes::SessionId SessionOf(ConnectionId id) const {
    const auto found = std::ranges::lower_bound(connections_, id, {}, &ConnectionSummary::id);
    return found == connections_.end() || found->id != id ? 0 : found->session;
  }

  // ZooKeeper counts the root twice.
  int64_t node_count() const { return statistics_.nodes + 1; }

  void AppendServerStatistics() {
    const Traffic& traffic = context_.traffic;
    StrAppendFormat(&out_, "Latency min/avg/max: %d/%.4f/%d\n", traffic.latency_millis_min,
                    traffic.latency_millis_mean(), traffic.latency_millis_max);
    StrAppendFormat(&out_, "Received: %d\nSent: %d\nConnections: %d\nOutstanding: %d\n", traffic.packets_received,
                    traffic.packets_sent, connections_.size(), requests_in_flight_);
    StrAppendFormat(&out_, "Zxid: 0x%x\nMode: %s\nNode count: %d\n", state_ == nullptr ? 0 : state_->zxid(),
                    NameOf(context_.replica.status().mode), node_count());
    if (context_.replica.health().is_full) out_ += "Store: full\n";
  }

  void AppendConnections(bool is_brief) {
    for (const ConnectionSummary& connection : connections_) {
      const Traffic& traffic = *connection.traffic;
      StrAppendFormat(&out_, " /%s[%d](queued=%d,recved=%d,sent=%d", std::string(connection.address),
                      connection.session == 0 ? 0 : 1, connection.requests_in_flight, traffic.packets_received,
                      traffic.packets_sent);
      if (!is_brief && connection.session != 0) {
        StrAppendFormat(&out_, ",sid=0x%x,lop=%s,est=%d,to=%d,lcxid=0x%x,lzxid=0x%x,lresp=%d", connection.session,
                        AbbreviationOf(traffic.last_op), connection.accepted_wall_millis, connection.timeout_millis,
                        traffic.last_xid, traffic.last_zxid, traffic.last_sent_wall_millis);
        StrAppendFormat(&out_, ",llat=%d,minlat=%d,avglat=%.0f,maxlat=%d", traffic.last_latency_millis,
                        traffic.latency_millis_min, traffic.latency_millis_mean(), traffic.latency_millis_max);
      }
      out_ += ")\n";
    }
    out_ += "\n";
  }

  Context& context_;
  const znodes::State* const state_;
  const std::span<const ConnectionSummary> connections_;
  const int64_t uptime_millis_;
  znodes::Statistics statistics_;
  size_t requests_in_flight_ = 0;
  std::string out_;
};

struct Command {
  std::string_view word;
  void (Report::*run)();
  bool needs_service;  // If true, the command runs only while the server accepts sessions, even read-only ones.
};

constexpr std::array<Command, 18> kCommands = {{
    {"conf", &Report::Configuration, true},
    {"cons", &Report::Connections, true},
    {"crst", &Report::ResetConnections, true},
    {"dirs", &Report::Unsupported, false},
    {"dump", &Report::Dump, true},
    {"envi", &Report::Environment, false},
    {"gtmk", &Report::Unsupported, false},
    {"hash", &Report::Unsupported, false},
    {"isro", &Report::IsReadOnly, false},
    {"mntr", &Report::Monitor, true},
    {"ruok", &Report::AreYouOk, false},
    {"srst", &Report::ResetServer, true},
    {"srvr", &Report::Server, true},
    {"stat", &Report::ServerAndClients, true},
    {"stmk", &Report::Unsupported, false},
    {"wchc", &Report::WatchesBySession, true},
    {"wchp", &Report::WatchesByPath, true},
    {"wchs", &Report::WatchSummary, true},
}};

}  // namespace

bool IsFourLetterWord(std::string_view word) {
  return std::ranges::find(kCommands, word, &Command::word) != kCommands.end();
}

std::string RunFourLetterWord(std::string_view word, Context& context, std::span<const ConnectionSummary> connections,
                              int64_t uptime_millis) {
  const auto enables = [word](const std::string& entry) { return entry == word || entry == "*"; };
  // Read-only clients look for a writable member with "isro".
  const bool is_implied = word == "srvr" || (word == "isro" && context.options.allows_read_only);
  if (!is_implied && std::ranges::none_of(context.options.four_letter_words, enables)) {
    return std::string(word) + " is not executed because it is not in the whitelist.\n";
  }
  const Command& command = *std::ranges::find(kCommands, word, &Command::word);
  // Probes take an answer to these words as proof of a majority, because ZooKeeper has no read-only mode by default.
  const bool is_probe = word == "srvr" || word == "stat" || word == "mntr";
  if (command.needs_service && (is_probe || !context.owner.IsReadOnly()) && !context.owner.WhyUnavailable().empty()) {
    return "This ZooKeeper instance is not currently serving requests\n";
  }
  Report report(context, connections, uptime_millis);
  (report.*command.run)();
  return report.Take();
}

}  // namespace lockstep::zookeeper
