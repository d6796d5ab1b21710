// This file implements MeasureExpiry, which measures how the servers handle many sessions that expire at once.
#include <algorithm>
#include <stdexcept>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "kvsm/znodes/jute.h"
#include "tests/load/zookeeper/session_pool.h"
#include "tests/load/zookeeper/workloads.h"

namespace lockstep::zookeeper_load {
namespace {

using znodes::OpCode;

constexpr size_t kEphemeralsPerSession = 10;
// The expiry period runs from the first to the last observed disconnect or deletion of ephemeral nodes, and is
// extended by this margin. Latency is measured only for pings that were in flight during that period.
constexpr int64_t kExpiryMarginNanos = 100 * kNanosPerMilli;

// The odd-numbered sessions stop sending pings and expire, and the even-numbered ones survive. Session 0 also polls
// the number of ephemeral nodes.
class ExpiryRun {
 public:
  explicit ExpiryRun(const LoadOptions& options)
      : pool_(options.servers, options.clients, options.timeout_millis),
        timeout_nanos_(options.timeout_millis * kNanosPerMilli) {}

  std::string Run() {
    pool_.on_opened = [this](size_t session) { OnOpened(session); };
    pool_.on_response = [this](size_t session, const Response& response) { OnResponse(session, response); };
    OpenSessions();
    FallSilent();
    AwaitExpiry();
    CheckSurvivors();
    std::string report = Report();
    pool_.CloseAll();
    return report;
  }

 private:
  struct Ping {
    int64_t sent_nanos;
    int64_t received_nanos;
  };

  static bool Survives(size_t session) { return session % 2 == 0; }
  size_t silent_count() const { return pool_.size() / 2; }
  size_t survivor_count() const { return pool_.size() - silent_count(); }

  // Pings each session three times per session timeout, as ZooKeeper's clients do, and spreads the pings evenly.
  void Step() {
    const int64_t interval = std::max<int64_t>(1, timeout_nanos_ / 3 / static_cast<int64_t>(pool_.size()));
    for (const int64_t now = NowNanos(); next_ping_nanos_ <= now; next_ping_nanos_ += interval) {
      const size_t session = next_ping_++ % pool_.size();
      if (pool_.is_open(session) && (silent_nanos_ == 0 || Survives(session))) pool_.Send(session, {});
    }
    pool_.Poll(1);
  }

  void OpenSessions() {
    constexpr size_t kOpeningMax = 48;
    for (size_t next = 0; created_ < pool_.size() * kEphemeralsPerSession; Step()) {
      // Session 0 creates the parent znode, so the other sessions wait for it.
      const size_t limit = created_ == 0 ? 1 : std::min(pool_.size(), created_ / kEphemeralsPerSession + kOpeningMax);
      for (; next < limit; ++next) {
        if (!pool_.Open(next)) throw std::runtime_error("a server has refused a connection");
      }
    }
  }

  void OnOpened(size_t session) {
    if (session == 0) pool_.Send(0, CreateRequest(parent_, ""));
    for (size_t i = 0; i < kEphemeralsPerSession; ++i) {
      const std::string path = absl::StrCat(parent_, "/", session, "-", i);
      pool_.Send(session, CreateRequest(path, "", znodes::CreateMode::kEphemeral));
    }
  }

  // Sends a last ping on all sessions that are to expire. Their connections stay open until the servers close them.
  void FallSilent() {
    // After this sync, session 0 sees every ephemeral node.
    pool_.Send(0, {{.op = OpCode::kSync, .path = parent_}});
    pool_.on_closed = [this](size_t session) { OnClosed(session); };
    silent_nanos_ = NowNanos();
    for (size_t session = 1; session < pool_.size(); session += 2) pool_.Send(session, {});
  }

  void AwaitExpiry() {
    constexpr int64_t kCountIntervalNanos = 20 * kNanosPerMilli;
    const int64_t deadline = silent_nanos_ + timeout_nanos_ + 60 * kNanosPerSecond;
    int64_t next_count = 0;
    for (; ephemerals_ > survivor_count() * kEphemeralsPerSession || closed_ < silent_count(); Step()) {
      if (NowNanos() > deadline) {
        throw std::runtime_error(absl::StrCat("a minute after the timeout, ", silent_count() - closed_,
                                              " silent sessions are connected and ", ephemerals_, " nodes exist"));
      }
      if (is_counting_ || NowNanos() < next_count) continue;
      pool_.Send(0, {{.op = OpCode::kExists, .path = parent_}});
      is_counting_ = true;
      next_count = NowNanos() + kCountIntervalNanos;
    }
    while (NowNanos() < last_sign_nanos_ + kExpiryMarginNanos) Step();
  }

  // Asks the server of each surviving session for that session's ephemeral nodes.
  void CheckSurvivors() {
    for (size_t session = 0; session < pool_.size(); session += 2) {
      if (pool_.is_open(session)) pool_.Send(session, {{.op = OpCode::kGetEphemerals, .path = parent_}});
      if (session % 128 == 0) Step();
    }
    while (pool_.in_flight() > 0) pool_.Poll(10);
  }

  void OnResponse(size_t session, const Response& response) {
    RequireOk(response);
    znodes::JuteReader body(response.body);
    if (response.op == OpCode::kCreate) {
      if (body.String() != parent_) ++created_;
    } else if (response.op == OpCode::kPing && silent_nanos_ != 0 && Survives(session)) {
      pings_.push_back({response.sent_nanos, response.received_nanos});
    } else if (response.op == OpCode::kExists) {
      const auto count = static_cast<size_t>(body.NodeStat().child_count);
      if (count < ephemerals_) OnSignOfExpiry();
      ephemerals_ = count;
      is_counting_ = false;
    } else if (response.op == OpCode::kGetEphemerals && body.Strings().size() == kEphemeralsPerSession) {
      ++intact_;
    }
  }

  void OnClosed(size_t session) {
    if (session == 0) throw std::runtime_error("a server has disconnected the session that counts the nodes");
    if (Survives(session)) return;
    ++closed_;
    OnSignOfExpiry();
  }

  void OnSignOfExpiry() {
    last_sign_nanos_ = NowNanos();
    if (first_sign_nanos_ == 0) first_sign_nanos_ = last_sign_nanos_;
    if (last_sign_nanos_ < silent_nanos_ + timeout_nanos_) ++early_;
  }

  std::string Report() const {
    std::vector<int64_t> latencies;
    for (const Ping& ping : pings_) {
      if (ping.received_nanos < first_sign_nanos_ - kExpiryMarginNanos) continue;
      if (ping.sent_nanos > last_sign_nanos_ + kExpiryMarginNanos) continue;
      latencies.push_back(ping.received_nanos - ping.sent_nanos);
    }
    return absl::StrFormat("pings=%d ping_p99_ms=%.3f ping_max_ms=%.3f done_after_timeout_ms=%d early=%d lost=%d",
                           latencies.size(), PercentileMillis(latencies, 0.99), PercentileMillis(latencies, 1),
                           (last_sign_nanos_ - silent_nanos_ - timeout_nanos_) / kNanosPerMilli, early_,
                           survivor_count() - intact_);
  }

  SessionPool pool_;
  const int64_t timeout_nanos_;
  const std::string parent_ = UniquePath("expiry");
  size_t next_ping_ = 0;
  int64_t next_ping_nanos_ = NowNanos();
  size_t created_ = 0;
  int64_t silent_nanos_ = 0;  // Holds when the odd-numbered sessions stopped pinging, or 0 before that.
  size_t ephemerals_ = pool_.size() * kEphemeralsPerSession;
  bool is_counting_ = false;
  size_t closed_ = 0;  // This counts the silent sessions that their server has disconnected.
  // These are the times of the first and last sign that the silent sessions are expiring. A sign is the disconnect of
  // such a session, or a drop in the number of ephemeral nodes.
  int64_t first_sign_nanos_ = 0;
  int64_t last_sign_nanos_ = 0;
  size_t early_ = 0;   // Counts the disconnects and deletions that came before the session timeout.
  size_t intact_ = 0;  // This counts the survivors that still have their connection and all their nodes.
  std::vector<Ping> pings_;
};

}  // namespace

std::string MeasureExpiry(const LoadOptions& options) {
  if (options.clients < 2) throw std::runtime_error("the expiry needs at least two clients");
  return ExpiryRun(options).Run();
}

}  // namespace lockstep::zookeeper_load
