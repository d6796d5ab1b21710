#include "tests/load/lean/workload.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <deque>
#include <random>
#include <stdexcept>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "tests/load/lean/channel_pool.h"
#include "tests/load/lean/messages.h"

namespace lockstep::lean_load {
namespace {

constexpr size_t kValueOffsets = 1 << 20;
// At most this many latencies are stored. With more operations, the percentiles come from a uniform random sample.
constexpr size_t kLatenciesMax = 1 << 24;
// A call fails if it is still in flight this long after the end of the run.
constexpr int64_t kGraceNanos = 30 * kNanosPerSecond;

// An open loop sends no call later than this after its end.
constexpr int64_t kLastSendNanos = kNanosPerSecond / 20;

// A key is the prefix "key" followed by 13 digits.
class Key {
 public:
  explicit Key(uint64_t number = 0) {
    for (size_t i = text_.size(); i-- > 3; number /= 10) text_[i] = static_cast<char>('0' + number % 10);
  }
  std::string_view text() const { return {text_.data(), text_.size()}; }

 private:
  std::array<char, 16> text_ = {'k', 'e', 'y'};
};

size_t ConnectionCount(const LoadOptions& options) {
  const size_t count = options.connections == 0 ? options.clients / 10 : options.connections;
  const size_t endpoints = options.endpoints.size();
  return std::max(count, options.clients >= endpoints ? endpoints : 1);
}

// Workload keeps at most one call in flight for each client. Client `i` uses gRPC channel `i % channels_`, and call
// slot `i / channels_` of that channel.
class Workload {
 public:
  explicit Workload(const LoadOptions& options) : options_(options), clients_(options.clients) {
    for (size_t channel = 0; channel < channels_; ++channel) {
      pool_.Add(EndpointOf(channel), options.clients / channels_ + 1,
                [this, channel](size_t slot, std::string_view error, std::string_view message) {
                  OnDone(slot * channels_ + channel, error, message);
                });
    }
    // Values are substrings of a random text, so that they compress no better than real values.
    constexpr std::string_view kLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    if (options.is_put) text_.resize(kValueOffsets + options.bytes);
    for (char& letter : text_) letter = kLetters[random_() % kLetters.size()];
  }

  std::string Run() {
    // One warm-up Range request on each channel establishes the connections before the measurement begins.
    pool_.SetMethod(kRangeMethod);
    EncodeRange(Key(0).text(), /*is_serializable=*/true, request_);
    for (; in_flight_ < channels_; ++in_flight_) pool_.Start(in_flight_, 0, request_);
    AwaitCalls(NowNanos() + kGraceNanos);

    Probe();
    is_measuring_ = true;
    pool_.SetMethod(options_.is_put ? kPutMethod : kRangeMethod, is_open_loop() ? "1S" : "");
    const std::clock_t start_cpu = std::clock();
    const int64_t start_nanos = NowNanos();
    end_nanos_ = start_nanos + std::llround(options_.seconds * kNanosPerSecond);
    for (size_t client = 0; client < clients_.size(); ++client) Release(client, start_nanos);
    if (is_open_loop()) Offer(start_nanos);
    AwaitCalls(end_nanos_ + kGraceNanos);
    const double seconds = static_cast<double>(pool_.now_nanos() - start_nanos) / kNanosPerSecond;
    const double cpu_micros = static_cast<double>(std::clock() - start_cpu) * 1e6 / CLOCKS_PER_SEC;
    Probe();

    const auto operations = static_cast<double>(operations_);
    return absl::StrFormat(
        "do=%s clients=%d operations=%d failed=%d seconds=%.3f rate=%.0f p50_ms=%.3f p99_ms=%.3f max_ms=%.3f "
        "client_cpu_us=%.2f unsent=%d",
        options_.is_put ? "put" : "range", clients_.size(), operations_, failed_, seconds, operations / seconds,
        PercentileMillis(0.5), PercentileMillis(0.99), static_cast<double>(latency_max_nanos_) / 1e6,
        operations_ == 0 ? 0 : cpu_micros / operations, unsent_);
  }

 private:
  struct Client {
    Key key;
    int64_t sent_nanos = 0;
    bool is_active = false;
  };
  // A Backlog holds the state of one channel in an open loop.
  struct Backlog {
    std::deque<int64_t> due;                      // These operations wait for a stream, the oldest first.
    std::deque<std::pair<int64_t, size_t>> sent;  // Holds the due time and the client of each operation that was sent.
    std::vector<size_t> idle;
  };

  const std::string& EndpointOf(size_t client) const {
    return options_.endpoints[client % channels_ % options_.endpoints.size()];
  }

  void Probe() const {
    if (options_.probe.empty() || std::system(options_.probe.c_str()) == 0) return;
    throw std::runtime_error("the probe has failed: " + options_.probe);
  }

  bool is_open_loop() const { return options_.rate != 0; }

  void Release(size_t client, int64_t now_nanos) {
    is_open_loop() ? backlogs_[client % channels_].idle.push_back(client) : Send(client, now_nanos);
  }

  void Offer(int64_t start_nanos) {
    const double interval = static_cast<double>(kNanosPerSecond) / static_cast<double>(options_.rate);
    for (size_t offered = 0; pool_.now_nanos() < end_nanos_ || in_flight_ > 0; pool_.Poll(/*wait_millis=*/1)) {
      const int64_t now = pool_.now_nanos();
      for (int64_t due;
           (due = start_nanos + std::llround(static_cast<double>(offered) * interval)) <= std::min(now, end_nanos_);
           ++offered) {
        backlogs_[offered % channels_].due.push_back(due);
      }
      for (size_t channel = 0; channel < channels_; ++channel) Advance(channel, now);
    }
  }

  // As in gRPC's clients, an operation waits for a free stream, and is dropped or cancelled at its deadline. It is also
  // dropped if no client is idle, or the run has ended.
  void Advance(size_t channel, int64_t now_nanos) {
    Backlog& backlog = backlogs_[channel];
    const int64_t expired_nanos = now_nanos - kNanosPerSecond;
    for (; !backlog.sent.empty() && backlog.sent.front().first < expired_nanos; backlog.sent.pop_front()) {
      const auto [due, client] = backlog.sent.front();
      if (!clients_[client].is_active || clients_[client].sent_nanos != due) continue;
      pool_.Cancel(channel, client / channels_, "the call has missed its deadline");
    }
    for (; !backlog.due.empty(); backlog.due.pop_front()) {
      const int64_t due = backlog.due.front();
      if (due < expired_nanos || backlog.idle.empty() || now_nanos >= end_nanos_ + kLastSendNanos) {
        ++failed_;
        ++unsent_;
        continue;
      }
      if (!pool_.has_free_stream(channel)) return;
      backlog.sent.emplace_back(due, backlog.idle.back());
      backlog.idle.pop_back();
      Send(backlog.sent.back().second, due);
    }
  }

  void AwaitCalls(int64_t deadline_nanos) {
    while (in_flight_ > 0 && pool_.now_nanos() < deadline_nanos) pool_.Poll();
    if (in_flight_ > 0) pool_.FailAll("no response within 30 seconds");
  }

  void Send(size_t client, int64_t now_nanos) {
    clients_[client] = {Key(random_() % options_.keys), now_nanos, true};
    const std::string_view key = clients_[client].key.text();
    if (options_.is_put) {
      EncodePut(key, std::string_view(text_).substr(random_() % kValueOffsets, options_.bytes), request_);
    } else {
      EncodeRange(key, /*is_serializable=*/false, request_);
    }
    pool_.Start(client % channels_, client / channels_, request_);
    ++in_flight_;
  }

  void OnDone(size_t client, std::string_view error, std::string_view message) {
    --in_flight_;
    clients_[client].is_active = false;
    if (!is_measuring_) {
      if (error.empty()) return;
      throw std::runtime_error(absl::StrCat("cannot read from ", EndpointOf(client), ": ", std::string(error)));
    }
    if (error.empty() && options_.is_put && !HasRevision(message)) error = "the response is malformed";
    if (error.empty() && !options_.is_put && !HasOnlyKey(message, clients_[client].key.text())) {
      error = "the response does not hold exactly the requested key; put all keys first";
    }
    const int64_t now_nanos = pool_.now_nanos();
    const bool is_late = is_open_loop() && now_nanos - clients_[client].sent_nanos > kNanosPerSecond;
    if (error.empty() && is_late) error = "the response has missed its deadline";
    if (error.empty()) {
      Count(now_nanos - clients_[client].sent_nanos);
    } else if (++failed_ == unsent_ + 1) {
      std::fprintf(stderr, "lean: first failure, at %s: %s\n", EndpointOf(client).c_str(), std::string(error).c_str());
    }
    if (now_nanos < end_nanos_ || is_open_loop()) Release(client, now_nanos);
  }

  void Count(int64_t latency_nanos) {
    latency_max_nanos_ = std::max(latency_max_nanos_, latency_nanos);
    if (++operations_ <= kLatenciesMax) {
      latencies_.push_back(latency_nanos);
    } else if (const size_t index = random_() % operations_; index < kLatenciesMax) {
      latencies_[index] = latency_nanos;
    }
  }

  // Returns the `fraction` quantile of the latencies. It rounds the rank down, as load.go does.
  double PercentileMillis(double fraction) {
    if (latencies_.empty()) return 0;
    const auto at = latencies_.begin() + static_cast<ptrdiff_t>(fraction * static_cast<double>(latencies_.size() - 1));
    std::nth_element(latencies_.begin(), at, latencies_.end());
    return static_cast<double>(*at) / 1e6;
  }

  const LoadOptions& options_;
  const size_t channels_ = ConnectionCount(options_);
  ChannelPool pool_{options_.tls_directory};
  std::vector<Client> clients_;
  std::mt19937_64 random_{static_cast<uint64_t>(NowNanos())};
  std::string text_;
  std::string request_;
  bool is_measuring_ = false;
  int64_t end_nanos_ = 0;
  size_t in_flight_ = 0;
  size_t operations_ = 0;
  size_t failed_ = 0;
  size_t unsent_ = 0;
  std::vector<Backlog> backlogs_{channels_};
  std::vector<int64_t> latencies_;
  int64_t latency_max_nanos_ = 0;
};

}  // namespace

std::string RunWorkload(const LoadOptions& options) { return Workload(options).Run(); }

}  // namespace lockstep::lean_load
