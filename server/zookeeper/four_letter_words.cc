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

// Report writes the output of one four-letter monitoring command, such as "stat".
class Report {
 public:
  explicit Report(const Overview& overview) : overview_(overview), context_(overview.context), state_(overview.state) {}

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
                 context_.response_bytes_max(), config);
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
    overview_.VisitMetrics([this](const char* name, const Overview::Metric& value) {
      const auto format = [](const auto& any) { return absl::StrCat(any); };
      const double* const mean = std::get_if<double>(&value);
      StrAppend(&out_, "zk_", name, "\t", mean != nullptr ? absl::StrFormat("%.4f", *mean) : std::visit(format, value),
                "\n");
    });
  }

  void ResetServer() {
    context_.traffic = {};
    out_ = "Server stats reset.\n";
  }

  void ResetConnections() {
    for (const ConnectionSummary& connection : overview_.connections) *connection.traffic = {};
    out_ = "Connection stats reset.\n";
  }

  void Dump() {
    StrAppend(&out_, "SessionTracker dump:\nGlobal Sessions(", overview_.statistics.sessions, "):\n");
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
      AppendBounded(out_, absl::StrFormat("0x%x\n", overview_.SessionOf(id)));
      for (const std::string_view path : watched) AppendPathLine(out_, "\t", path);
    }
    out_ += "\n";
  }

  void WatchesByPath() {
    const char* previous = nullptr;
    context_.watches.Visit([&](std::string_view path, ConnectionId id) {
      if (std::exchange(previous, path.data()) != path.data()) AppendPathLine(out_, "", path);
      AppendBounded(out_, absl::StrFormat("\t0x%x\n", overview_.SessionOf(id)));
    });
    out_ += "\n";
  }

 private:
  // Appends `text` unless the listing has reached the response size limit. A truncated listing ends with a notice.
  void AppendBounded(std::string& listing, const std::string& text) const {
    if (listing.size() > context_.response_bytes_max()) return;
    listing += text;
    if (listing.size() > context_.response_bytes_max()) listing += "(truncated at the response size limit)\n";
  }

  // Escapes the path, because watched paths are not validated, and a client could use one to forge output lines.
  void AppendPathLine(std::string& listing, const char* indent, std::string_view path) const {
    std::string text(path);
    std::ranges::replace_if(
        text, [](unsigned char c) { return c < ' ' || c == 0x7f; }, '?');
    AppendBounded(listing, absl::StrCat(indent, text, "\n"));
  }

  void AppendServerStatistics() {
    const Traffic& traffic = context_.traffic;
    StrAppendFormat(&out_, "Latency min/avg/max: %d/%.4f/%d\n", traffic.latency_millis_min,
                    traffic.latency_millis_mean(), traffic.latency_millis_max);
    StrAppendFormat(&out_, "Received: %d\nSent: %d\nConnections: %d\nOutstanding: %d\n", traffic.packets_received,
                    traffic.packets_sent, overview_.connections.size(), overview_.requests_in_flight());
    StrAppendFormat(&out_, "Zxid: 0x%x\nMode: %s\nNode count: %d\n", overview_.zxid(),
                    NameOf(context_.replica.status().mode), overview_.node_count());
    if (context_.replica.health().is_full) out_ += "Store: full\n";
  }

  void AppendConnections(bool is_brief) {
    for (const ConnectionSummary& connection : overview_.connections) {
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

  const Overview& overview_;
  Context& context_;
  const znodes::State* const state_;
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

std::vector<std::string> FourLetterWords() {
  std::vector<std::string> words;
  words.reserve(kCommands.size());
  for (const Command& command : kCommands) words.emplace_back(command.word);
  return words;
}

bool IsFourLetterWord(std::string_view word) {
  return std::ranges::find(kCommands, word, &Command::word) != kCommands.end();
}

std::string RunFourLetterWord(std::string_view word, const Overview& overview) {
  const Context& context = overview.context;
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
    return absl::StrCat(kNotServing, "\n");
  }
  Report report(overview);
  (report.*command.run)();
  return report.Take();
}

}  // namespace lockstep::zookeeper
