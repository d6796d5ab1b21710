#include "runtime/posix/resolver.h"

#include <algorithm>
#include <utility>

namespace lockstep::runtime {
namespace {

constexpr int kFamilies[] = {AF_INET6, AF_INET};
// A cached DNS result is reused without a new lookup for this long.
constexpr int64_t kFreshMicros = 1'000'000;
// A cached result is kept for this long, as a fallback for lookups that are slow or fail.
constexpr int64_t kKeptMicros = 24 * 3'600'000'000;
// If an old result is cached, a caller waits this long for the new lookup before it gets the cached result.
constexpr int64_t kNewerMicros = 100'000;
// Once the IPv4 or the IPv6 lookup has returned addresses, a caller waits this long for the other lookup.
// [RFC 8305, 3: Resolution Delay]
constexpr int64_t kOtherFamilyMicros = 50'000;

}  // namespace

void Resolver::Resolve(const std::string& host, Done done) {
  Name& name = names_[host];
  name.waiting.push_back(std::move(done));
  const int64_t now = clock_.ReadMonotonic().micros;
  bool is_pending = false;
  for (size_t family = 0; family < name.answers.size(); ++family) {
    Answer& answer = name.answers[family];
    const bool is_fresh = answer.answered_at != 0 && now - answer.answered_at < kFreshMicros;
    if (!answer.is_pending && !is_fresh) {
      answer.is_pending = true;
      lookup_.Look(host, kFamilies[family], lifetime_.Guard([this, host, family](NameLookup::Found found) {
        OnLookupDone(host, family, std::move(found));
      }));
    }
    is_pending = is_pending || answer.is_pending;
  }
  NotifyAfter(host, is_pending ? kNewerMicros : 0);
}

void Resolver::OnLookupDone(const std::string& host, size_t family, NameLookup::Found found) {
  Name& name = names_[host];
  Answer& answer = name.answers[family];
  answer.is_pending = false;
  answer.answered_at = clock_.ReadMonotonic().micros;
  if (found.ok() && found->empty()) found = absl::NotFoundError(host + " has no address");
  answer.error = found.status();
  if (found.ok()) {
    answer.addresses = *std::move(found);
    answer.found_at = answer.answered_at;
  } else if (absl::IsNotFound(answer.error)) {
    answer.addresses.clear();
  }
  std::erase_if(name.used, [&name](const auto& entry) {
    return std::none_of(name.answers.begin(), name.answers.end(), [&entry](const Answer& known) {
      return std::any_of(known.addresses.begin(), known.addresses.end(),
                         [&entry](const SocketAddress& address) { return ToText(address) == entry.first; });
    });
  });
  const bool is_last = !name.answers[1 - family].is_pending;
  if (is_last || answer.error.ok()) NotifyAfter(host, is_last ? 0 : kOtherFamilyMicros);
}

void Resolver::NotifyAfter(const std::string& host, int64_t delay_micros) {
  scheduler_.RunAfter(delay_micros, lifetime_.Guard([this, host] { NotifyWaiters(host); }));
}

// Passes the addresses or the error known for `host` to all waiting callbacks. If there is no result, they keep
// waiting.
void Resolver::NotifyWaiters(const std::string& host) {
  Name& name = names_[host];
  NameLookup::Found found = Order(name);
  if (found->empty()) {
    if (name.answers[0].is_pending || name.answers[1].is_pending) return;
    // Both address families have an error. Prefer a lookup failure to NotFound, because it is more informative.
    found = absl::IsNotFound(name.answers[1].error) ? name.answers[0].error : name.answers[1].error;
  }
  for (const Done& done : std::exchange(name.waiting, {})) done(found);
}

std::vector<SocketAddress> Resolver::Order(const Name& name) const {
  const int64_t now = clock_.ReadMonotonic().micros;
  const size_t most = std::max(name.answers[0].addresses.size(), name.answers[1].addresses.size());
  std::vector<SocketAddress> order;
  for (size_t i = 0; i < most; ++i) {
    for (const Answer& answer : name.answers) {
      if (i < answer.addresses.size() && now - answer.found_at < kKeptMicros) order.push_back(answer.addresses[i]);
    }
  }
  const auto use = [&name](const SocketAddress& address) {
    const auto at = name.used.find(ToText(address));
    return at == name.used.end() ? 0 : at->second;
  };
  std::stable_sort(order.begin(), order.end(),
                   [&use](const SocketAddress& a, const SocketAddress& b) { return use(a) < use(b); });
  return order;
}

void Resolver::Connected(const std::string& host, const SocketAddress& address) {
  names_[host].used[ToText(WithPort(address, 0))] = ++uses_;
}

void Resolver::Lasted(const std::string& host, const SocketAddress& address) {
  names_[host].used.erase(ToText(WithPort(address, 0)));
}

}  // namespace lockstep::runtime
