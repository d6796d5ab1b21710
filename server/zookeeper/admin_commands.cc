#include "server/zookeeper/admin_commands.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "runtime/version.h"
#include "server/zookeeper/credentials.h"
#include "server/zookeeper/overview.h"

namespace lockstep::zookeeper {
namespace {

using Json = nlohmann::json;

// A listing is built at once, so it ends at this size. Each of its values counts its text and the overhead.
constexpr size_t kListingBytesMax = 8 << 20;
constexpr size_t kValueOverheadBytes = 64;

std::string Scalar(const Json& value) { return value.dump(-1, ' ', false, Json::error_handler_t::replace); }

// Probes search the text for patterns such as `"error" : null`, so the layout is that of ZooKeeper's JSON library.
void AppendJson(const Json& value, const std::string& new_line, std::string& out) {
  if (!value.is_structured()) return absl::StrAppend(&out, Scalar(value));
  const std::string inner = value.is_object() ? new_line + "  " : new_line;
  out += value.is_object() ? '{' : '[';
  for (auto at = value.begin(); at != value.end(); ++at) {
    if (at != value.begin()) out += ',';
    out += value.is_object() ? absl::StrCat(inner, Scalar(at.key()), " : ") : " ";
    AppendJson(*at, inner, out);
  }
  absl::StrAppend(&out, value.is_object() && !value.empty() ? new_line : " ", value.is_object() ? "}" : "]");
}

// Each public method of an AdminReport adds the fields of one command.
class AdminReport {
 public:
  AdminReport(const Overview& overview, Json& out)
      : overview_(overview), context_(overview.context), status_(context_.replica.status()), out_(out) {}

  void AreYouOk() {}
  void IsReadOnly() { out_["read_only"] = context_.owner.IsReadOnly() || context_.replica.health().is_full; }
  void Environment() { out_.update({{"zookeeper.version", Version()}, {"lockstep.version", runtime::kVersion}}); }

  void Monitor() {
    overview_.VisitMetrics([this](const char* name, const Overview::Metric& value) {
      std::visit([&](const auto& any) { out_[name] = any; }, value);
    });
  }

  void Configuration() {
    const Options& options = context_.options;
    const auto setting = [&options](const std::string& prefix) {
      const auto line =
          std::ranges::find_if(options.configuration_lines, [&](auto& any) { return any.starts_with(prefix); });
      return line == options.configuration_lines.end() ? "" : line->substr(prefix.size());
    };
    const auto number = [&setting](const std::string& prefix) {
      int64_t value = 0;
      return absl::SimpleAtoi(setting(prefix), &value) ? value : -1;
    };
    out_.update({{"client_port", number("clientPort=")},
                 {"data_dir", setting("dataDir=")},
                 {"data_log_dir", setting("dataLogDir=")},
                 {"tick_time", number("tickTime=")},
                 {"max_client_cnxns", options.connections_per_address_max},
                 {"min_session_timeout", options.session_timeout_millis_min},
                 {"max_session_timeout", options.session_timeout_millis_max},
                 {"server_id", status_.server_id}});
  }

  void Server() {
    IsReadOnly();
    out_.update({{"version", Version()}, {"node_count", overview_.node_count()}});
    out_["server_stats"] = {{"packets_sent", context_.traffic.packets_sent},
                            {"packets_received", context_.traffic.packets_received},
                            {"server_state", NameOf(status_.mode)},
                            {"last_processed_zxid", overview_.zxid()},
                            {"outstanding_requests", overview_.requests_in_flight()},
                            {"min_latency", context_.traffic.latency_millis_min},
                            {"avg_latency", context_.traffic.latency_millis_mean()},
                            {"max_latency", context_.traffic.latency_millis_max},
                            {"num_alive_client_connections", overview_.connections.size()},
                            {"uptime", overview_.uptime_millis}};
  }
  void ServerAndClients() {
    Server();
    AddConnections(/*is_brief=*/true);
  }
  void Connections() { AddConnections(/*is_brief=*/false); }

  void Leader() {
    ReplicaHealth health = context_.replica.health();
    out_.update({{"is_leader", leads()},
                 {"leader_id", health.leader_id},
                 {"leader_ip", HostOf(health.voter_addresses[health.leader_id])}});
  }

  void VotingView() {
    Json& voters = out_["current_config"] = Json::object();
    for (const auto& [id, address] : context_.replica.health().voter_addresses) {
      voters[absl::StrCat(id)] = {{"server_addresses", Json::array({address})}, {"learner_type", "participant"}};
    }
  }

  void ZabState() {
    if (!context_.owner.WhyUnavailable().empty()) return out_.update({{"voting", false}, {"zabstate", ""}});
    out_.update({{"myid", status_.server_id},
                 {"is_leader", leads()},
                 {"voting", status_.mode != Mode::kObserver},
                 {"last_zxid", absl::StrCat("0x", absl::Hex(overview_.zxid()))},
                 {"zab_epoch", overview_.zxid() >> 32},
                 {"zab_counter", overview_.zxid() & UINT32_MAX},
                 {"zabstate", "broadcast"}});
  }

  void Observers() {
    const ReplicaHealth health = context_.replica.health();
    out_["synced_observers"] = health.synced_learners;
    Json& observers = out_["observers"] = Json::array();
    for (const auto& [id, address] : health.synced_learner_addresses) {
      observers.push_back({{"sid", id}, {"remote_socket_address", address}});
    }
  }

  void Dump() {
    Json& paths = out_["session_id_to_ephemeral_paths"] = Json::object();
    if (overview_.state == nullptr) return;
    overview_.state->VisitSessions([&](const znodes::SessionRow& session) {
      overview_.state->VisitEphemerals(session.id, [&](std::string_view path) {
        if (Fits(path.size())) paths[absl::StrCat(session.id)].push_back(path);
      });
    });
  }

  void WatchSummary() {
    out_.update({{"num_connections", context_.watches.connection_count()},
                 {"num_paths", context_.watches.path_count()},
                 {"num_total_watches", context_.watches.watch_count()}});
  }

  void WatchesBySession() {
    Json& paths = out_["session_id_to_watched_paths"] = Json::object();
    context_.watches.Visit([&](std::string_view path, ConnectionId id) {
      if (Fits(path.size())) paths[absl::StrCat(overview_.SessionOf(id))].push_back(path);
    });
  }

  void WatchesByPath() {
    Json& sessions = out_["path_to_session_ids"] = Json::object();
    context_.watches.Visit([&](std::string_view path, ConnectionId id) {
      if (Fits(path.size())) sessions[std::string(path)].push_back(overview_.SessionOf(id));
    });
  }

 private:
  bool leads() const { return status_.mode == Mode::kLeader || status_.mode == Mode::kStandalone; }

  // Counts one more entry of a listing. Returns false, and marks the answer as truncated, if it has no room.
  bool Fits(size_t bytes) {
    if (listed_bytes_ > kListingBytesMax) return false;
    listed_bytes_ += bytes + kValueOverheadBytes;
    if (listed_bytes_ > kListingBytesMax) out_["lockstep_truncated"] = true;
    return listed_bytes_ <= kListingBytesMax;
  }

  void AddConnections(bool is_brief) {
    out_["connections"] = out_["secure_connections"] = Json::array();
    for (const ConnectionSummary& connection : overview_.connections) {
      const Traffic& traffic = *connection.traffic;
      Json entry = {{"remote_socket_address", connection.address},
                    {"interest_ops", connection.session == 0 ? 0 : 1},
                    {"outstanding_requests", connection.requests_in_flight},
                    {"packets_received", traffic.packets_received},
                    {"packets_sent", traffic.packets_sent}};
      if (!is_brief) {
        entry.update({{"session_id", connection.session},
                      {"last_operation", AbbreviationOf(traffic.last_op)},
                      {"established", connection.accepted_wall_millis},
                      {"session_timeout", connection.timeout_millis},
                      {"last_cxid", traffic.last_xid},
                      {"last_zxid", traffic.last_zxid},
                      {"last_response_time", traffic.last_sent_wall_millis},
                      {"last_latency", traffic.last_latency_millis},
                      {"min_latency", traffic.latency_millis_min},
                      {"avg_latency", static_cast<int64_t>(traffic.latency_millis_mean())},
                      {"max_latency", traffic.latency_millis_max}});
      }
      if (!Fits(entry.size() * kValueOverheadBytes)) return;
      out_[connection.is_on_secure_port ? "secure_connections" : "connections"].push_back(std::move(entry));
    }
  }

  const Overview& overview_;
  const Context& context_;
  const ReplicaStatus status_;
  Json& out_;
  size_t listed_bytes_ = 0;
};

struct AdminCommand {
  std::array<std::string_view, 3> names;  // The others are aliases of the first.
  void (AdminReport::*run)();
  bool needs_service = true;
};

constexpr AdminCommand kAdminCommands[] = {
    {{"configuration", "conf", "config"}, &AdminReport::Configuration},
    {{"connections", "cons"}, &AdminReport::Connections},
    {{"dump"}, &AdminReport::Dump},
    {{"environment", "env", "envi"}, &AdminReport::Environment, false},
    {{"is_read_only", "isro"}, &AdminReport::IsReadOnly},
    {{"leader", "lead"}, &AdminReport::Leader},
    {{"monitor", "mntr"}, &AdminReport::Monitor},
    {{"observers", "obsr"}, &AdminReport::Observers},
    {{"ruok"}, &AdminReport::AreYouOk},
    {{"server_stats", "srvr"}, &AdminReport::Server},
    {{"stats", "stat"}, &AdminReport::ServerAndClients},
    {{"voting_view"}, &AdminReport::VotingView},
    {{"watch_summary", "wchs"}, &AdminReport::WatchSummary},
    {{"watches", "wchc"}, &AdminReport::WatchesBySession},
    {{"watches_by_path", "wchp"}, &AdminReport::WatchesByPath},
    {{"zabstate"}, &AdminReport::ZabState, false},
};

}  // namespace

std::optional<std::string> RunAdminCommand(std::string_view name, const Overview& overview) {
  const auto* const command = std::ranges::find_if(kAdminCommands, [name](const AdminCommand& any) {
    return !name.empty() && std::ranges::contains(any.names, name);
  });
  const ConnectionOwner& server = overview.context.owner;
  Json answer = {{"command", name}, {"error", nullptr}};
  if (command == std::end(kAdminCommands)) {
    answer["error"] = "Unknown command: " + std::string(name);
  } else if (command->needs_service && !server.WhyUnavailable().empty() &&
             !(command->run == &AdminReport::IsReadOnly && server.IsReadOnly())) {
    answer["error"] = kNotServing;
  } else if (command->run == &AdminReport::Dump && overview.state != nullptr && overview.state->is_in_transaction()) {
    return std::nullopt;
  } else {
    answer["command"] = command->names.front();
    (AdminReport(overview, answer).*command->run)();
  }
  std::string text;
  AppendJson(answer, "\n", text);
  return text;
}

std::string ListAdminCommands(const std::string& root) {
  std::string page;
  for (const AdminCommand& command : kAdminCommands) {
    const std::string name(command.names.front());
    absl::StrAppend(&page, "<a href=\"", root, name, "\">", name, "</a>\n<br/>\n");
  }
  return page;
}

}  // namespace lockstep::zookeeper
