#include "runtime/posix/name_lookup.h"

#include <netdb.h>

#include <cerrno>
#include <cstring>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

// At most this many DNS lookups run at once. Each host name takes two, one for IPv4 and one for IPv6.
constexpr int kThreadsMax = 64;

NameLookup::Found ResolveBlocking(const std::string& host, int family) {
  addrinfo hints{};
  hints.ai_family = family;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int error = getaddrinfo(host.c_str(), nullptr, &hints, &found);
  if (error != 0) {
    const std::string why =
        absl::StrCat("looking up ", host, ": ", error == EAI_SYSTEM ? std::strerror(errno) : gai_strerror(error));
    const bool is_answer = error == EAI_NONAME || error == EAI_NODATA || error == EAI_ADDRFAMILY;
    return is_answer ? absl::NotFoundError(why) : absl::UnavailableError(why);
  }
  std::vector<SocketAddress> addresses;
  for (const addrinfo* at = found; at != nullptr; at = at->ai_next) {
    SocketAddress address;
    address.size = at->ai_addrlen;
    std::memcpy(&address.storage, at->ai_addr, at->ai_addrlen);
    addresses.push_back(address);
  }
  freeaddrinfo(found);
  return addresses;
}

}  // namespace

struct SystemNames::Shared {
  std::mutex mutex;
  EventLoop* loop = nullptr;  // `mutex` guards all members. The loop is null after SystemNames is destroyed.
  int threads = 0;

  void Deliver(std::function<void(Found)> done, Found found) {
    const std::lock_guard lock(mutex);
    --threads;
    if (loop == nullptr) return;
    loop->Post([done = std::move(done), found = std::move(found)] { done(found); });
  }
};

SystemNames::SystemNames(EventLoop& loop) : shared_(std::make_shared<Shared>()) { shared_->loop = &loop; }

SystemNames::~SystemNames() {
  const std::lock_guard lock(shared_->mutex);
  shared_->loop = nullptr;
}

void SystemNames::Look(const std::string& host, int family, std::function<void(Found)> done) {
  {
    const std::lock_guard lock(shared_->mutex);
    ++shared_->threads;
    if (shared_->threads <= kThreadsMax) {
      try {
        std::thread([shared = shared_, host, family, done] {
          shared->Deliver(done, ResolveBlocking(host, family));
        }).detach();
        return;
      } catch (const std::system_error&) {
        // The thread could not be started. Fall through to the "too many names" error below.
      }
    }
  }
  shared_->Deliver(std::move(done),
                   absl::UnavailableError(absl::StrCat("looking up ", host, ": too many names are being looked up")));
}

}  // namespace lockstep::runtime
