#include "tests/runtime/processes/proxy.h"

#include <array>
#include <future>
#include <list>
#include <utility>
#include <vector>

#include "core/check.h"
#include "runtime/lifetime.h"

namespace lockstep::tests {

using runtime::Connection;
using runtime::SharedBytes;

constexpr int64_t kFirstRetryMicros = 200'000;

// One side of a link: what arrives here goes out at the other side.
class Proxy::End final : public runtime::ConnectionHandler {
 public:
  End(Line& line, Link& link, bool of_caller) : line_(line), link_(link), of_caller_(of_caller) {}
  void OnConnected() override {}
  std::span<char> SpaceForBytes() override { return space_; }
  void OnBytes(size_t count) override;
  void OnProgress() override {}
  void OnClosed(const absl::Status&) override;

 private:
  Line& line_;
  Link& link_;
  const bool of_caller_;
  std::array<char, 64 << 10> space_;
};

// A connection made to the line, and the one that goes on from it.
struct Proxy::Link {
  Link(Line& line, std::unique_ptr<Connection> from)
      : caller_end(line, *this, true), callee_end(line, *this, false), caller(std::move(from)) {
    caller->SetHandler(caller_end);
  }
  // Sends on what has arrived for this side.
  static void Flush(std::vector<SharedBytes>& held, Connection& to) {
    if (!held.empty()) to.Write(std::exchange(held, {}));
  }

  End caller_end;
  End callee_end;
  std::unique_ptr<Connection> caller;
  std::unique_ptr<Connection> callee;  // Null: begun while the line was cut, and not tried again yet.
  std::vector<SharedBytes> to_caller;
  std::vector<SharedBytes> to_callee;
  int64_t silent_until = 0;
  bool ended = false;  // One side has closed; the other hears of it when something passes again.
};

struct Proxy::Line {
  // Lets everything pass that may, and forgets the links that have ended.
  void Pass() {
    if (cut) return;
    const int64_t now = loop->ReadMonotonic().micros;
    links.remove_if([now](const std::unique_ptr<Link>& link) { return link->ended && link->silent_until <= now; });
    for (const std::unique_ptr<Link>& link : links) {
      if (link->silent_until > now) continue;
      if (link->callee == nullptr) link->callee = network->Connect(address, link->callee_end);
      Link::Flush(link->to_callee, *link->callee);
      Link::Flush(link->to_caller, *link->caller);
    }
  }
  void PassLater(int64_t micros) {
    loop->RunAfter(micros, lifetime.Guard([this] { Pass(); }));
  }
  void Heal() {
    const int64_t now = loop->ReadMonotonic().micros;
    int64_t retry = kFirstRetryMicros;
    while (cut_at + retry < now) retry = 2 * retry + kFirstRetryMicros;
    for (const std::unique_ptr<Link>& link : links) link->silent_until = cut_at + retry;
    PassLater(cut_at + retry - now);
  }

  runtime::EventLoop* loop = nullptr;
  runtime::TcpNetwork* network = nullptr;
  std::string address;
  bool cut = false;
  int64_t cut_at = 0;
  std::list<std::unique_ptr<Link>> links;
  std::unique_ptr<runtime::Listener> listener;
  runtime::Lifetime lifetime;
};

void Proxy::End::OnBytes(size_t count) {
  if (link_.ended) return;
  (of_caller_ ? link_.to_callee : link_.to_caller).emplace_back(std::string(space_.data(), count));
  line_.Pass();
}

void Proxy::End::OnClosed(const absl::Status&) {
  link_.ended = true;
  line_.PassLater(0);
}

Proxy::Proxy() : network_(std::make_unique<runtime::TcpNetwork>(loop_, nullptr)) {
  thread_ = std::thread([this] { loop_.Run(); });
}

Proxy::~Proxy() {
  Run([this] {
    lines_.clear();
    loop_.Stop();
  });
  thread_.join();
}

void Proxy::Run(const std::function<void()>& work) {
  std::promise<void> ran;
  loop_.Post([&] {
    work();
    ran.set_value();
  });
  ran.get_future().wait();
}

std::string Proxy::Open(uint32_t from, uint32_t to, const std::string& address) {
  std::string listening;
  Run([&] {
    auto line = std::make_unique<Line>();
    line->loop = &loop_;
    line->network = network_.get();
    line->address = address;
    auto listener = network_->Listen("127.0.0.1:0", [this, &line = *line](std::unique_ptr<Connection> connection) {
      line.links.push_back(std::make_unique<Link>(line, std::move(connection)));
      line.Pass();
    });
    LOCKSTEP_CHECK(listener.ok());
    line->listener = *std::move(listener);
    listening = line->listener->address();
    lines_[{from, to}] = std::move(line);
  });
  return listening;
}

void Proxy::SetCut(uint32_t from, uint32_t to, bool cut) {
  Run([&] {
    Line& line = *lines_.at({from, to});
    if (line.cut == cut) return;
    line.cut = cut;
    if (cut) line.cut_at = loop_.ReadMonotonic().micros;
    if (!cut) line.Heal();
  });
}

}  // namespace lockstep::tests
