#include "runtime/memory/memory_network.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <deque>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/half_close.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kTrickleMicros = 20'000;
constexpr size_t kTrickleBytes = 8 << 10;

template <typename Parts>
SharedBytes Join(const Parts& parts) {
  size_t size = 0;
  for (const SharedBytes& part : parts) size += part.size();
  std::string joined;
  joined.reserve(size);
  for (const SharedBytes& part : parts) joined += part.view();
  return SharedBytes(std::move(joined));
}

absl::Status ClosedByPeer() { return absl::UnavailableError("the other side closed the connection"); }

}  // namespace

// A connection: two sides and what travels to each of them.
struct MemoryLink {
  struct Side {
    MemoryHost* host = nullptr;            // Null once this side has closed, or its host ended.
    ConnectionHandler* handler = nullptr;  // Null until it is set, and once this side has closed.
    std::deque<SharedBytes> arriving;      // Written by the other side, oldest first.
    size_t unsent = 0;                     // Bytes written here that have not arrived.
    size_t held = 0;                       // Counts the deliveries that wait until this side reads.
    size_t joined = 0;                     // Counts the pending deliveries whose bytes an earlier one has brought.
    bool is_paused = false;
    bool input_ends = false;     // The other side has half-closed, which this one learns after the last byte.
    absl::Status unheard_close;  // The connection ended for this reason while this side had no handler.
    bool lingers = false;        // This side has closed, which the other learns after the last byte.
    int64_t busy_until = 0;      // See LinkFaults::QueueMicros.
  };
  const uint64_t number = 0;
  std::array<Side, 2> sides;
  bool cut = false;  // Nothing arrives any more.
};

class MemoryConnection final : public Connection, public HalfClosable {
 public:
  MemoryConnection(std::shared_ptr<MemoryLink> link, size_t side) : link_(std::move(link)), side_(side) {}
  ~MemoryConnection() override {
    MemoryLink::Side& mine = link_->sides[side_];
    mine.handler = nullptr;
    if (mine.host == nullptr) return;  // Its process has ended: that tells the other side.
    // A host may have connected to itself: then the other side is still its.
    if (link_->sides[1 - side_].host != mine.host) mine.host->links_.erase(link_->number);
    mine.lingers = mine.unsent != 0 && unsent_bytes() == 0 && !link_->sides[1 - side_].is_paused;
    mine.host = nullptr;
    // Over one that is cut nothing is told: the other side learns of the cut, or does not.
    if (!link_->cut && !mine.lingers) MemoryHost::Break(link_, 0, ClosedByPeer());
  }

  void SetHandler(ConnectionHandler& handler) override {
    MemoryLink::Side& mine = link_->sides[side_];
    mine.handler = &handler;
    MemoryHost::DeliverHeld(link_, side_);
    if (!mine.unheard_close.ok()) MemoryHost::Tell(link_, side_, 0, std::exchange(mine.unheard_close, {}));
  }
  void SetReadPaused(bool paused) override {
    link_->sides[side_].is_paused = paused;
    if (!paused) MemoryHost::DeliverHeld(link_, side_);
  }

  void Write(std::vector<SharedBytes> parts) override {
    SharedBytes bytes = parts.size() == 1 ? std::move(parts.front()) : Join(parts);
    MemoryLink::Side& mine = link_->sides[side_];
    MemoryLink::Side& theirs = link_->sides[1 - side_];
    if (link_->cut || mine.host == nullptr || theirs.host == nullptr || bytes.empty()) return;
    LinkFaults& faults = mine.host->network_.faults_;
    const auto delay = faults.DelayMicros(mine.host->name_, theirs.host->name_);
    if (!delay.has_value()) return mine.host->Cut(link_, absl::UnavailableError("the network is cut"));
    const int64_t transfer = faults.TransferMicros(mine.host->name_, theirs.host->name_, bytes.size());
    const int64_t start = *delay + faults.QueueMicros(transfer, mine.busy_until);
    mine.unsent += bytes.size();
    // A long transfer arrives in parts, as it does on a real link.
    const size_t part_bytes = transfer < kTrickleMicros ? bytes.size() : kTrickleBytes;
    for (size_t sent = 0; sent < bytes.size();) {
      const size_t count = std::min(part_bytes, bytes.size() - sent);
      theirs.arriving.push_back(bytes.Part(sent, count));
      sent += count;
      theirs.host->RunAfter(start + transfer * static_cast<int64_t>(sent) / static_cast<int64_t>(bytes.size()),
                            [link = link_, to = 1 - side_] { MemoryHost::Deliver(link, to); });
    }
  }

  void EndOutput() override {
    MemoryLink::Side& theirs = link_->sides[1 - side_];
    if (link_->cut || theirs.host == nullptr) return;
    theirs.input_ends = true;
    if (theirs.arriving.empty()) {
      theirs.host->RunAfter(0, [link = link_, to = 1 - side_] { MemoryHost::Deliver(link, to); });
    }
  }

  size_t unsent_bytes() const override {
    const MemoryLink::Side& mine = link_->sides[side_];
    const size_t buffer = mine.host == nullptr ? 0 : mine.host->network_.faults_.SocketBufferBytes();
    return mine.unsent - std::min(mine.unsent, buffer);
  }
  std::string peer_name() const override {
    const MemoryHost* mine = link_->sides[side_].host;
    const MemoryHost* other = link_->sides[1 - side_].host;
    return mine == nullptr || other == nullptr ? "" : mine->network_.faults_.CertificateName(other->name_);
  }
  // The host's name stands for its address, and the link's number for its port.
  std::string peer_address() const override {
    const MemoryHost* other = link_->sides[1 - side_].host;
    return other == nullptr ? "" : absl::StrCat(other->name_, ":", link_->number);
  }
  absl::Status CheckHost(const std::string& address) const override {
    const MemoryHost* mine = link_->sides[side_].host;
    const MemoryHost* other = link_->sides[1 - side_].host;
    if (mine == nullptr || other == nullptr) return absl::PermissionDeniedError("nobody is there any more");
    if (mine->network_.faults_.HasCertificate(other->name_, address)) return absl::OkStatus();
    return absl::PermissionDeniedError(
        absl::StrCat("the certificate of ", other->name_, " is not valid for ", address));
  }

 private:
  const std::shared_ptr<MemoryLink> link_;
  const size_t side_;
};

class MemoryListener final : public Listener {
 public:
  MemoryListener(MemoryNetwork& network, std::string address) : network_(network), address_(std::move(address)) {}
  ~MemoryListener() override { network_.listeners_.erase(address_); }
  std::string address() const override { return address_; }

 private:
  MemoryNetwork& network_;
  const std::string address_;
};

MemoryHost::MemoryHost(MemoryNetwork& network, Scheduler& scheduler, std::string name)
    : network_(network), scheduler_(scheduler), name_(std::move(name)) {}

MemoryHost::~MemoryHost() {
  lifetime_.End();
  std::erase_if(network_.listeners_, [this](const auto& entry) { return entry.second.host == this; });
  for (const auto& [number, link] : links_) {
    for (MemoryLink::Side& side : link->sides) {
      if (side.host != this) continue;
      side.host = nullptr;
      side.handler = nullptr;
    }
    Break(link, network_.faults_.EndMicros(), absl::UnavailableError("the other side's process ended"));
  }
}

std::unique_ptr<Connection> MemoryHost::Connect(const std::string& address, ConnectionHandler& handler) {
  auto link = std::make_shared<MemoryLink>(MemoryLink{network_.next_link_++, {}, false});
  link->sides[0] = {this, &handler, {}, 0};
  links_.emplace(link->number, link);
  RunAfter(0, [this, link, address] { Meet(link, address); });
  return std::make_unique<MemoryConnection>(link, 0);
}

void MemoryHost::ExpireKeepAlives() {
  for (const auto& [number, link] : links_) {
    for (size_t side = 0; side < 2; ++side) {
      if (link->cut && link->sides[side].host == this) Tell(link, side, 0, absl::UnavailableError("no keep-alive"));
    }
  }
}

void MemoryHost::Meet(const std::shared_ptr<MemoryLink>& link, const std::string& address) {
  if (link->sides[0].handler == nullptr) return;
  const auto at = network_.listeners_.find(address);
  const absl::Status refused = absl::UnavailableError(absl::StrCat(address, ": nobody answers there"));
  if (at == network_.listeners_.end() || network_.faults_.Refuses(name_, at->second.host->name_)) {
    ++refusals_;
    link->sides[0].handler->OnRefused();
    return Break(link, 0, refused);
  }
  MemoryHost* other = at->second.host;
  const auto delay = network_.faults_.DelayMicros(name_, other->name_);
  if (!delay.has_value()) return Break(link, network_.faults_.BreakMicros(name_), refused);
  link->sides[1] = {other, nullptr, {}, 0};
  other->links_.emplace(link->number, link);
  other->RunAfter(*delay, [link, other, address] {
    const auto listening = other->network_.listeners_.find(address);
    auto connection = std::make_unique<MemoryConnection>(link, 1);
    if (listening == other->network_.listeners_.end()) return;
    listening->second.accept(std::move(connection));
  });
  RunAfter(2 * *delay, [link] {
    if (!link->cut && link->sides[0].handler != nullptr) link->sides[0].handler->OnConnected();
  });
}

absl::StatusOr<std::unique_ptr<Listener>> MemoryHost::Listen(const std::string& address, Accept accept) {
  if (!network_.listeners_.emplace(address, MemoryNetwork::Listening{this, std::move(accept)}).second) {
    return absl::AlreadyExistsError(absl::StrCat(address, ": somebody listens there already"));
  }
  return std::make_unique<MemoryListener>(network_, address);
}

void MemoryHost::Deliver(const std::shared_ptr<MemoryLink>& link, size_t to) {
  MemoryLink::Side& side = link->sides[to];
  // A delivery whose bytes have already arrived must do nothing. Otherwise it would bring a later write early, as would
  // that write's own delivery.
  if (side.joined > 0) {
    --side.joined;
    return;
  }
  if ((side.arriving.empty() && !side.input_ends) || side.host == nullptr) return;
  MemoryLink::Side& from = link->sides[1 - to];
  if (!link->cut && (side.handler == nullptr || side.is_paused)) {
    ++side.held;
    if (from.lingers && side.is_paused) Break(link, 0, ClosedByPeer());
    return;
  }
  if (side.arriving.empty()) {
    side.input_ends = false;
    if (link->cut) return;
    auto* const handler = dynamic_cast<HalfCloseHandler*>(side.handler);
    return handler == nullptr ? Break(link, 0, ClosedByPeer()) : handler->OnInputEnded();
  }
  SharedBytes bytes = std::move(side.arriving.front());
  side.arriving.pop_front();
  LinkFaults& faults = side.host->network_.faults_;
  if (!link->cut && from.host != nullptr && !faults.Carries(from.host->name_, side.host->name_)) {
    return side.host->Cut(link, absl::UnavailableError("the network is cut"));
  }
  if (!side.arriving.empty() && faults.Joins()) {
    side.joined = side.arriving.size();
    side.arriving.push_front(std::move(bytes));
    bytes = Join(side.arriving);
    side.arriving.clear();
  }
  if (side.input_ends && side.arriving.empty()) side.host->RunAfter(0, [link, to] { Deliver(link, to); });
  from.unsent -= bytes.size();
  std::string_view left = bytes.view();
  while (!left.empty() && !link->cut && side.handler != nullptr) {
    if (side.is_paused && side.host != nullptr) {
      from.unsent += left.size();
      side.arriving.push_front(bytes.Part(bytes.size() - left.size(), left.size()));
      side.host->RunAfter(0, [link, to] { Deliver(link, to); });
      break;
    }
    const std::span<char> space = side.handler->SpaceForBytes();
    const size_t piece = std::max<size_t>(1, faults.PieceBytes(left.size()));
    const size_t count = std::min({left.size(), space.size(), piece});
    std::memcpy(space.data(), left.data(), count);
    left.remove_prefix(count);
    side.handler->OnBytes(count);
  }
  if (from.lingers && from.unsent == 0 && !link->cut) return Break(link, 0, ClosedByPeer());
  const auto tell = [link, from = 1 - to] {
    ConnectionHandler* const handler = link->sides[from].handler;
    if (handler != nullptr && !link->cut) handler->OnProgress();
  };
  if (from.host != nullptr && faults.IsBusy(from.host->name_)) return from.host->RunAfter(0, tell);
  tell();
}

void MemoryHost::DeliverHeld(const std::shared_ptr<MemoryLink>& link, size_t to) {
  MemoryLink::Side& side = link->sides[to];
  for (; side.held > 0 && side.host != nullptr; --side.held) side.host->RunAfter(0, [link, to] { Deliver(link, to); });
}

void MemoryHost::Break(const std::shared_ptr<MemoryLink>& link, int64_t delay_micros, const absl::Status& why) {
  if (link->cut && delay_micros > 0) return;
  link->cut = true;
  for (size_t i = 0; i < 2; ++i) Tell(link, i, delay_micros, why);
}

void MemoryHost::Cut(const std::shared_ptr<MemoryLink>& link, const absl::Status& why) {
  if (link->cut) return;
  link->cut = true;
  for (size_t i = 0; i < 2; ++i) {
    const MemoryHost* host = link->sides[i].host;
    if (host != nullptr) Tell(link, i, network_.faults_.BreakMicros(host->name_), why);
  }
}

void MemoryHost::Tell(const std::shared_ptr<MemoryLink>& link, size_t side, int64_t delay_micros,
                      const absl::Status& why) {
  MemoryHost* host = link->sides[side].host;
  if (host == nullptr) return;
  host->RunAfter(delay_micros, [link, side, why] {
    ConnectionHandler* handler = std::exchange(link->sides[side].handler, nullptr);
    if (handler != nullptr) return handler->OnClosed(why);
    link->sides[side].unheard_close = why;
  });
}

}  // namespace lockstep::runtime
