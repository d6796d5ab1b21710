#include "server/embed/message_hub.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/big_endian.h"
#include "server/embed/simulator.h"
#include "server/embed/this_process.h"

namespace lockstep::kv::internal {
namespace {

constexpr size_t kFrameHeaderBytes = 13;
constexpr uint64_t kMessageProtocol = 1;
constexpr size_t kQueuedBytesMax = 16 << 20;
constexpr size_t kLinksMax = 16'384;
// Silence is counted in ticks, so that a pause of this process does not make the others look dead.
constexpr int64_t kHubTickMicros = 1'000'000;
constexpr int kSilentTicksMax = 5;
constexpr int kIdleTicksMax = 600;
constexpr int64_t kDrainPollMicros = 10'000;

std::string Frame(char kind, uint64_t number, std::string_view bytes) {
  std::string frame(1, kind);
  AppendBig(frame, number);
  AppendBig(frame, static_cast<uint32_t>(bytes.size()));
  frame += bytes;
  return frame;
}

}  // namespace

class MessageHub::Link final : public runtime::ConnectionHandler {
 public:
  // `address` is empty if the other side has connected.
  Link(MessageHub& hub, uint64_t number, std::string address)
      : hub_(hub), number_(number), address_(std::move(address)) {
    if (is_outgoing()) connection_ = hub.network_.Connect(address_, *this);
  }

  void Accept(std::unique_ptr<runtime::Connection> connection) {
    connection_ = std::move(connection);
    connection_->SetHandler(*this);
    UpdatePause();
    Tick();
  }

  size_t unsent_bytes() const { return is_closed_ ? 0 : queued_bytes_ + connection_->unsent_bytes(); }

  void Write(std::string frame) {
    if (!is_closed_ && !frame.empty()) connection_->Write({runtime::SharedBytes(std::move(frame))});
  }

  void UpdatePause() {
    if (!is_outgoing()) connection_->SetReadPaused(hub_.is_paused_ || unsent_bytes() >= kQueuedBytesMax);
  }

  void Begin(Errand errand, std::string_view bytes, int64_t timeout_micros, Done done) {
    if (unsent_bytes() >= kQueuedBytesMax)
      return done(Failure{absl::ResourceExhaustedError("too many messages wait to be sent to " + address_)});
    idle_ticks_ = 0;
    const uint64_t number = ++hub_.last_number_;
    Request& request = requests_.try_emplace(number, hub_.scheduler_, errand).first->second;
    if (errand != Errand::kConnect) request.frame = Frame('M', errand == Errand::kCall ? number : 0, bytes);
    queued_bytes_ += request.frame.size();
    if (errand == Errand::kSend) {
      has_sent_ = true;
      done(std::string());
    } else {
      request.done = std::move(done);
      request.timer.Set(timeout_micros, [this, number] {
        Fail(number, absl::DeadlineExceededError(address_ + " has not answered in time"));
      });
    }
    if (is_greeted_) Transmit(number);
  }

  void Tick() {
    if (!is_outgoing()) return Write(unsent_bytes() == 0 ? Frame('H', kMessageProtocol, "") : "");
    idle_ticks_ = requests_.empty() && unsent_bytes() == 0 ? idle_ticks_ + 1 : 0;
    if (++silent_ticks_ > kSilentTicksMax || idle_ticks_ > kIdleTicksMax)
      OnClosed(absl::UnavailableError("it is silent"));
  }

  void OnConnected() override {}
  std::span<char> SpaceForBytes() override { return hub_.space_; }
  void OnProgress() override { UpdatePause(); }

  void OnBytes(size_t count) override {
    silent_ticks_ = 0;
    std::string_view rest = input_.append(hub_.space_.data(), count);
    while (!is_closed_ && rest.size() >= kFrameHeaderBytes) {
      const auto number = LoadBig<uint64_t>(rest.substr(1));
      const auto length = LoadBig<uint32_t>(rest.substr(9));
      const bool is_known =
          is_outgoing() ? rest[0] == 'R' || (rest[0] == 'H' && number == kMessageProtocol) : rest[0] == 'M';
      if (!is_known || length > this_process::Messenger::kMessageBytesMax)
        return OnClosed(absl::UnavailableError("it is no Messenger of this version"));
      if (rest.size() < kFrameHeaderBytes + length) break;
      OnFrame(rest[0], number, rest.substr(kFrameHeaderBytes, length));
      rest.remove_prefix(kFrameHeaderBytes + length);
    }
    input_.erase(0, input_.size() - rest.size());
    if (input_.empty()) input_.shrink_to_fit();
  }

  void OnClosed(const absl::Status& why) override {
    if (std::exchange(is_closed_, true)) return;
    hub_.outgoing_.erase(address_);
    const absl::Status error = absl::UnavailableError(absl::StrCat("no connection to ", address_, ": ", why.message()));
    if (Simulator* const simulator = Simulator::Current(); simulator != nullptr && has_sent_)
      simulator->Log(absl::StrCat(is_greeted_ ? "may have lost" : "has lost", " messages: ", error.message()));
    while (!requests_.empty()) Fail(requests_.begin()->first, error);
    hub_.sweep_timer_.Set(
        0, [&hub = hub_] { std::erase_if(hub.links_, [](const auto& link) { return link.second->is_closed_; }); });
  }

 private:
  struct Request {
    Request(runtime::Scheduler& scheduler, Errand the_errand) : errand(the_errand), timer(scheduler) {}

    const Errand errand;
    std::string frame;  // This is empty once it has been written.
    Done done;
    runtime::Timer timer;
  };

  bool is_outgoing() const { return !address_.empty(); }

  void OnFrame(char kind, uint64_t number, std::string_view bytes) {
    if (kind == 'M') return hub_.deliver_({number_, number}, bytes);
    if (kind == 'R') return Finish(number, std::string(bytes));
    if (std::exchange(is_greeted_, true)) return;
    for (auto at = requests_.begin(); at != requests_.end();) Transmit((at++)->first);
  }

  void Transmit(uint64_t number) {
    Request& request = requests_.at(number);
    queued_bytes_ -= request.frame.size();
    Write(std::exchange(request.frame, {}));
    if (request.errand != Errand::kCall) Finish(number, std::string());
  }

  void Fail(uint64_t number, const absl::Status& why) {
    Finish(number, Failure{why, is_greeted_ ? Outcome::kUnknown : Outcome::kRefused});
  }

  void Finish(uint64_t number, Result<std::string> result) {
    const auto request = requests_.extract(number);
    if (request.empty()) return;
    queued_bytes_ -= request.mapped().frame.size();
    if (request.mapped().done != nullptr) request.mapped().done(std::move(result));
  }

  MessageHub& hub_;
  const uint64_t number_;
  const std::string address_;
  std::unique_ptr<runtime::Connection> connection_;
  std::string input_;
  std::map<uint64_t, Request> requests_;
  size_t queued_bytes_ = 0;
  int silent_ticks_ = 0;
  int idle_ticks_ = 0;
  bool has_sent_ = false;  // The link has taken a message whose sender does not learn its fate.
  bool is_greeted_ = false;
  bool is_closed_ = false;
};

MessageHub::MessageHub(runtime::Scheduler& scheduler, runtime::Network& network, Deliver deliver)
    : scheduler_(scheduler), network_(network), deliver_(std::move(deliver)) {
  Tick();
}

MessageHub::~MessageHub() = default;

MessageHub::Link& MessageHub::AddLink(const std::string& address) {
  const uint64_t number = ++last_number_;
  return *(links_[number] = std::make_unique<Link>(*this, number, address));
}

absl::StatusOr<std::string> MessageHub::Listen(const std::string& address) {
  auto listener = network_.Listen(address, [this](std::unique_ptr<runtime::Connection> connection) {
    if (links_.size() < kLinksMax) AddLink("").Accept(std::move(connection));
  });
  if (!listener.ok()) return listener.status();
  listener_ = *std::move(listener);
  return listener_->address();
}

void MessageHub::Begin(Errand errand, const std::string& address, std::string_view bytes, int64_t timeout_micros,
                       Done done) {
  Link*& link = outgoing_[address];
  if (link == nullptr) link = &AddLink(address);
  link->Begin(errand, bytes, timeout_micros, std::move(done));
}

void MessageHub::Reply(Origin origin, std::string_view bytes) {
  const auto found = links_.find(origin.link);
  if (found == links_.end()) return;
  Link& link = *found->second;
  if (link.unsent_bytes() >= 16 * kQueuedBytesMax) return link.OnClosed(absl::UnavailableError("it reads no replies"));
  link.Write(Frame('R', origin.call, bytes));
  link.UpdatePause();
}

void MessageHub::SetPaused(bool is_paused) {
  if (std::exchange(is_paused_, is_paused) == is_paused) return;
  for (const auto& [number, link] : links_) link->UpdatePause();
}

void MessageHub::Drain(int64_t micros, const std::function<void()>& done) {
  if (micros <= 0 || std::ranges::all_of(links_, [](const auto& link) { return link.second->unsent_bytes() == 0; }))
    return done();
  drain_timer_.Set(kDrainPollMicros, [this, micros, done] { Drain(micros - kDrainPollMicros, done); });
}

void MessageHub::Tick() {
  tick_timer_.Set(kHubTickMicros, [this] { Tick(); });
  for (const auto& [number, link] : links_) link->Tick();
}

}  // namespace lockstep::kv::internal
