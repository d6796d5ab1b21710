#include "server/member/monitoring/health_pages.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "server/common/patience.h"
#include "server/member/space_guard.h"
#include "server/member/zookeeper_port.h"

namespace lockstep::server {
namespace {

// As in etcd, a check may take about as long as a request, so that a member across an ocean passes it.
constexpr int64_t kCheckMicros = 5'000'000;
constexpr int64_t kReadAgainMicros = 50'000;
constexpr std::string_view kReading = "linearizable_read";

// Returns true if the query has the parameter `name` with the value `value`. An empty `value` matches any value.
bool HasQueryParameter(const HttpRequest& request, std::string_view name, std::string_view value = "") {
  for (const absl::string_view part : absl::StrSplit(request.query, '&')) {
    const std::string_view parameter(part.data(), part.size());
    const size_t equals = std::min(parameter.find('='), parameter.size());
    if (parameter.substr(0, equals) != name) continue;
    if (value.empty() || (equals < parameter.size() && parameter.substr(equals + 1) == value)) return true;
  }
  return false;
}

void Respond(const std::map<std::string, std::string, std::less<>>& checks, bool is_verbose, HttpReply& reply) {
  bool ok = true;
  std::string text;
  for (const auto& [name, why] : checks) {
    ok = ok && why.empty();
    absl::StrAppend(&text, why.empty() ? "[+]" : "[-]", name, why.empty() ? " ok" : " failed: ", why, "\n");
  }
  if (ok && !is_verbose) text.clear();
  reply.Respond({.status = ok ? 200 : 503, .body = ok ? text + "ok\n" : text});
}

}  // namespace

void HealthPages::CheckRead(std::function<void(bool fresh)> done) {
  auto once = std::make_shared<std::function<void(bool)>>(std::move(done));
  const auto end = [once](bool fresh) {
    const auto callback = std::exchange(*once, nullptr);
    if (callback) callback(fresh);
  };
  const int64_t micros = kCheckMicros + Patience::kLatenciesPerRequest * node_.headway().latency_micros;
  scheduler_.RunAfter(micros, lifetime_.Guard([end] { end(false); }));
  TryRead(once, end);
}

void HealthPages::TryRead(const std::shared_ptr<std::function<void(bool)>>& waiting,
                          const std::function<void(bool)>& end) {
  if (*waiting == nullptr) return;
  const auto answered = [this, waiting, end, term = node_.state().current_term,
                         leader = node_.state().leader](const runtime::Answer& answer) {
    const State& state = node_.state();
    // A leader that has restarted or stepped down refuses the read before this member has given up on it.
    const bool is_electing = state.leader == kNoNode || state.leader != leader || state.current_term != term ||
                             answer.reason == effect::Reason::kNotLeader;
    if (answer.status.ok() || !is_electing || services_.figures().is_cut_off) return end(answer.status.ok());
    scheduler_.RunAfter(kReadAgainMicros, lifetime_.Guard([this, waiting, end] { TryRead(waiting, end); }));
  };
  if (!node_.Read("", ReadLevel::kLinearizable, lifetime_.Guard(answered)).ok()) end(false);
}

void HealthPages::ServeHealth(const HttpRequest& request, const std::shared_ptr<HttpReply>& reply) {
  const auto answer = [this, reply](const std::string& reason) {
    ++(reason.empty() ? successes_ : failures_);
    reply->Respond({.status = reason.empty() ? 200 : 503,
                    .content_type = "application/json",
                    .body = absl::StrCat(R"({"health":")", reason.empty() ? "true" : "false", R"(","reason":")", reason,
                                         R"("})")});
  };
  for (const auto& [member, type] : machine_.state()->alarms()) {
    const std::string& name = etcdserverpb::AlarmType_Name(type);
    if (!HasQueryParameter(request, "exclude", name)) return answer("ALARM " + name);
  }
  const bool is_full = !CheckSpace(node_, machine_).ok() || absl::IsResourceExhausted(CheckSnapshots(node_));
  if (is_full && !HasQueryParameter(request, "exclude", "NOSPACE")) return answer("NOSPACE: the disk is full");
  if (HasQueryParameter(request, "serializable", "true")) return answer("");
  for (const auto& [name, why] : vitals_.Checks()) {
    // Some liveness probes use this page, and restarting an overloaded member would overload the others.
    const bool counts = name != "admission" && !HasQueryParameter(request, "exclude", name);
    if (counts && !why.empty()) return answer(absl::StrCat("the check ", name, " fails: see /readyz/", name));
  }
  if (services_.figures().is_cut_off) return answer("RAFT NO LEADER");
  CheckRead([this, answer](bool fresh) {
    if (fresh) return answer("");
    answer(services_.figures().has_leader ? "RANGE ERROR: no fresh read within five seconds" : "RAFT NO LEADER");
  });
}

HealthPages::Checks HealthPages::RunChecks(bool is_live) const {
  const runtime::NodeStatus node = node_.status();
  Checks checks;
  checks["serializable_read"] = std::string(node.stopped.message());
  if (is_live) return checks;
  checks[std::string(kReading)] = "";  // Serve does this linearizable read check later, asynchronously.
  checks["data_corruption"] = "";
  for (const auto& [member, type] : machine_.state()->alarms()) {
    if (type == etcdserverpb::AlarmType::CORRUPT) checks["data_corruption"] = "alarm activated: CORRUPT";
  }
  checks["non_learner"] =
      !is_observer_ && node.configuration.configuration.learners.contains(node.id) ? "not supported for learner" : "";
  checks["published"] = publication_.is_done() ? "" : "this member's URLs are not published yet";
  if (zookeeper_ != nullptr) checks["zookeeper"] = zookeeper_->WhyStarting();
  for (auto& [name, why] : vitals_.Checks()) checks[name] = std::move(why);
  return checks;
}

bool HealthPages::Serve(const HttpRequest& request, const std::shared_ptr<HttpReply>& reply) {
  const std::string_view path = request.path;
  if (path == "/health") {
    ServeHealth(request, reply);
    return true;
  }
  const size_t end = std::min(path.find('/', 1), path.size());
  const bool is_live = path.substr(0, end) == "/livez";
  if (!is_live && path.substr(0, end) != "/readyz") return false;
  Checks checks = RunChecks(is_live);
  if (end < path.size()) {
    const std::string_view wanted = path.substr(end + 1);
    if (!checks.contains(wanted)) return false;
    std::erase_if(checks, [wanted](const auto& check) { return check.first != wanted; });
  }
  std::erase_if(checks, [&request](const auto& check) { return HasQueryParameter(request, "exclude", check.first); });
  const bool is_verbose = HasQueryParameter(request, "verbose");
  if (!checks.contains(kReading)) {
    Respond(checks, is_verbose, *reply);
    return true;
  }
  CheckRead([this, checks = std::move(checks), is_verbose, reply](bool fresh) mutable {
    if (!fresh) {
      checks.find(kReading)->second = !services_.figures().has_leader ? "no leader is known"
                                      : !node_.status().storage.ok()  ? "the log cannot be written"
                                                                      : "no fresh read within five seconds";
    }
    Respond(checks, is_verbose, *reply);
  });
  return true;
}

}  // namespace lockstep::server
