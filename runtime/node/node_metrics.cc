#include "runtime/node/node_metrics.h"

#include <array>
#include <span>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "runtime/prometheus_text.h"
#include "runtime/web_access.h"

namespace lockstep::runtime {
namespace {

constexpr size_t kConnectionsMax = 64;
constexpr size_t kRequestBytesMax = 8192;
constexpr int64_t kExchangeMicros = 5'000'000;

std::string HttpResponse(const char* status, const std::string& body) {
  return absl::StrCat("HTTP/1.1 ", status, "\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\n",
                      "Content-Length: ", body.size(), "\r\nConnection: close\r\n\r\n", body);
}

// Returns the value of the first header `name` of a complete `request`, in lower case, or an empty string.
std::string HeaderOf(std::string_view request, const char* name) {
  const std::string head = absl::AsciiStrToLower(std::string(request.substr(0, request.find("\r\n\r\n"))));
  const std::string prefix = absl::StrCat("\r\n", name, ":");
  const size_t at = head.find(prefix);
  if (at == std::string::npos) return "";
  const std::string rest = head.substr(at + prefix.size());
  return std::string(absl::StripAsciiWhitespace(rest.substr(0, rest.find('\r'))));
}

std::string Respond(const MetricsPort::Pages& pages, const WebAccess& access, PortKind port, std::string_view request) {
  if (!access.AllowsHost(HeaderOf(request, "host"), port)) {
    return HttpResponse("421 Misdirected Request",
                        "call this port as localhost, or by the host in `metrics_address`\n");
  }
  if (!access.AllowsOrigin(HeaderOf(request, "origin"))) {
    return HttpResponse("403 Forbidden", "this port refuses requests from web pages: send no Origin header\n");
  }
  constexpr std::string_view kGet = "GET ";
  if (!request.starts_with(kGet)) return HttpResponse("405 Method Not Allowed", "only GET is supported\n");
  request.remove_prefix(kGet.size());
  const std::string_view path = request.substr(0, request.find_first_of(" ?"));
  if (path == "/metrics") return HttpResponse("200 OK", pages.metrics());
  if (path != "/health") return HttpResponse("404 Not Found", "the paths are /metrics and /health\n");
  const absl::Status health = pages.health();
  if (health.ok()) return HttpResponse("200 OK", "healthy\n");
  return HttpResponse("503 Service Unavailable", absl::StrCat(health.message(), "\n"));
}

}  // namespace

void AddStatusMetrics(PrometheusText& page, std::span<const LabelledStatus> members) {
  const auto add = [&](const char* name, const char* help, auto value_of) {
    if (std::string_view(name).ends_with("_total")) {
      page.Counter(name, help);
    } else {
      page.Gauge(name, help);
    }
    for (const LabelledStatus& member : members)
      page.Value(static_cast<double>(value_of(*member.status)), member.labels);
  };
  using S = const NodeStatus&;
  add("lockstep_healthy", "1 if this node can serve requests.", [](S s) { return s.health().ok(); });
  add("lockstep_is_leader", "1 if this node is the leader.",
      [](S s) { return s.role == Role::kLeader && s.stopped.ok(); });
  add("lockstep_has_leader", "1 if this node knows a leader.",
      [](S s) { return s.leader != kNoNode && s.stopped.ok(); });
  add("lockstep_stopped", "1 if this node has stopped permanently.", [](S s) { return !s.stopped.ok(); });
  add("lockstep_storage_failing", "1 while the disk fails or is full.", [](S s) { return !s.storage.ok(); });
  add("lockstep_machine_stalled", "1 while a call of the state machine does not return.",
      [](S s) { return !s.machine.ok(); });
  add("lockstep_diverged", "1 if this node's state differed in the last comparison.",
      [](S s) { return !s.diverged.ok(); });
  add("lockstep_term", "The current term.", [](S s) { return s.term; });
  add("lockstep_last_index", "The last index of the log.", [](S s) { return s.last_index; });
  add("lockstep_commit_index", "The last index known to be committed.", [](S s) { return s.commit_index; });
  add("lockstep_applied_index", "The last index applied.", [](S s) { return s.applied_index; });
  add("lockstep_snapshot_index", "The index of the latest snapshot.",
      [](S s) { return s.snapshot.last_included.index; });
  add("lockstep_voters", "The number of voters.", [](S s) { return s.configuration.configuration.voters.size(); });
  add("lockstep_cluster_version", "The cluster version of the applied state.", [](S s) { return s.cluster_version; });
  add("lockstep_open_requests", "The requests that await a response.", [](S s) { return s.requests; });
  add("lockstep_open_request_bytes", "The bytes of those requests.", [](S s) { return s.request_bytes; });
  add("lockstep_leader_changes_total", "The leaders seen.", [](S s) { return s.leader_changes; });
  add("lockstep_state_checks_passed_total", "The comparisons that confirmed this node's state.",
      [](S s) { return s.state_checks_passed; });
}

void AddTrafficMetrics(PrometheusText& page, const std::map<NodeId, PeerTraffic>& traffic) {
  page.Counter("lockstep_peer_sent_bytes_total", "The bytes sent to each peer.");
  for (const auto& [peer, bytes] : traffic)
    page.Value(static_cast<double>(bytes.sent_bytes), {{"peer", ToString(peer)}});
  page.Counter("lockstep_peer_received_bytes_total", "The bytes received from each peer.");
  for (const auto& [peer, bytes] : traffic) {
    page.Value(static_cast<double>(bytes.received_bytes), {{"peer", ToString(peer)}});
  }
}

void AddClientMetrics(PrometheusText& page, uint64_t evictions) {
  page.Counter("lockstep_client_buffer_evictions_total", "The clients that were disconnected to free memory.");
  page.Value(static_cast<double>(evictions), {});
}

std::string MetricsOf(const Group& group) {
  const NodeStatus status = group.status();
  const LabelledStatus member{.labels = {}, .status = &status};
  PrometheusText page;
  AddStatusMetrics(page, std::span(&member, 1));
  AddTrafficMetrics(page, group.traffic());
  AddClientMetrics(page, group.client_evictions());
  return page.text();
}

// Reads the headers of one HTTP request from a connection, responds, and closes the connection.
class MetricsPort::Exchange final : public ConnectionHandler {
 public:
  Exchange(MetricsPort& port, uint64_t number, std::unique_ptr<Connection> connection)
      : port_(port), number_(number), connection_(std::move(connection)), timer_(port.scheduler_) {
    connection_->SetHandler(*this);
    CloseAfter(kExchangeMicros);
  }

  void OnConnected() override {}
  std::span<char> SpaceForBytes() override { return std::span(request_).subspan(size_); }
  void OnBytes(size_t count) override {
    if (has_responded_) return;
    size_ += count;
    const std::string_view request(request_.data(), size_);
    const bool is_complete = request.contains("\r\n\r\n");
    if (!is_complete && size_ < request_.size()) return;
    has_responded_ = true;
    size_ = 0;
    const WebAccess access{.own_addresses = {port_.given_address_}};
    const PortKind kind = PortKindOf(port_.address(), /*is_encrypted=*/false);
    connection_->Write({SharedBytes(is_complete ? Respond(port_.pages_, access, kind, request)
                                                : HttpResponse("431 Request Header Fields Too Large", ""))});
    OnProgress();
  }
  void OnProgress() override {
    if (has_responded_ && connection_->unsent_bytes() == 0) CloseAfter(0);
  }
  void OnClosed(const absl::Status& /*why*/) override { CloseAfter(0); }

 private:
  void CloseAfter(int64_t delay_micros) {
    timer_.Set(delay_micros, [&port = port_, number = number_] { port.exchanges_.erase(number); });
  }

  MetricsPort& port_;
  const uint64_t number_;
  const std::unique_ptr<Connection> connection_;
  std::array<char, kRequestBytesMax> request_{};
  size_t size_ = 0;
  bool has_responded_ = false;
  Timer timer_;
};

MetricsPort::MetricsPort(Scheduler& scheduler, Network& network, Pages pages)
    : scheduler_(scheduler), network_(network), pages_(std::move(pages)) {}

MetricsPort::~MetricsPort() = default;

absl::Status MetricsPort::Listen(const std::string& address) {
  auto listener = network_.Listen(address, [this](std::unique_ptr<Connection> connection) {
    if (exchanges_.size() >= kConnectionsMax) return;
    const uint64_t number = next_exchange_++;
    exchanges_[number] = std::make_unique<Exchange>(*this, number, std::move(connection));
  });
  if (!listener.ok()) return listener.status();
  listener_ = *std::move(listener);
  given_address_ = address;
  return absl::OkStatus();
}

}  // namespace lockstep::runtime
