// This file implements the Messenger of this_process.h.
#include <algorithm>
#include <deque>
#include <mutex>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "runtime/posix/thread_primitives.h"
#include "server/embed/call_labels.h"
#include "server/embed/message_hub.h"
#include "server/embed/this_process.h"

namespace lockstep::kv::this_process {
namespace {

using internal::Label;
using internal::MessageHub;
using internal::Simulator;
using Errand = MessageHub::Errand;

constexpr size_t kInboxBytesMax = 16 << 20;
constexpr int64_t kDrainMicros = 2'000'000;

absl::Status CheckLength(const std::string& bytes) {
  if (bytes.size() <= Messenger::kMessageBytesMax) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("a message has at most ", Messenger::kMessageBytesMax,
                                                 " bytes, but this one has ", bytes.size(), ": split it"));
}

absl::Status CheckAddress(const std::string& address) {
  const size_t colon = address.rfind(':');
  uint32_t port = 0;
  if (colon != std::string::npos && absl::SimpleAtoi(address.substr(colon + 1), &port) && port <= UINT16_MAX)
    return absl::OkStatus();
  return absl::InvalidArgumentError("'" + address + "' is no address: write host:port");
}

}  // namespace

// Shared connects the user's threads with the event loop. A Message may keep it after the loop has ended.
class Messenger::Shared : public std::enable_shared_from_this<Shared> {
 public:
  void RunLoop(const std::optional<std::string>& address) {
    const auto loop = internal::Loop::Create();
    if (!loop.ok()) return Publish(loop.status(), nullptr);
    const std::unique_ptr<runtime::Network> network = (*loop)->OpenPatientNetwork();
    MessageHub hub((*loop)->scheduler(), *network, std::bind_front(&Shared::Arrive, this));
    const absl::StatusOr<std::string> bound = address.has_value() ? hub.Listen(*address) : std::string();
    if (!bound.ok()) return Publish(bound, nullptr);
    hub_ = &hub;
    Publish(bound, loop->get());
    (*loop)->Run();
    const std::lock_guard lock(mutex_);
    loop_ = nullptr;
    hub_ = nullptr;
  }

  // Waits until the loop has started.
  const absl::StatusOr<std::string>& address() {
    std::unique_lock lock(mutex_);
    arrived_.Wait(lock, [this] { return address_.has_value(); });
    return *address_;
  }

  Result<std::string> Carry(Errand errand, const std::string& label, const std::string& address,
                            const std::string& bytes, std::chrono::duration<double> timeout) {
    const internal::SpanId span = BeginSpan(label);
    absl::Status status = CheckAddress(address);
    status.Update(CheckLength(bytes));
    const auto micros =
        std::chrono::ceil<std::chrono::microseconds>(std::clamp<decltype(timeout)>(timeout, {}, kTimeoutMax));
    Result<std::string> result =
        status.ok()
            ? Await([&](const MessageHub::Done& done) { hub_->Begin(errand, address, bytes, micros.count(), done); })
            : Failure{status};
    if (span == 0) return result;
    const std::string success = errand == Errand::kCall   ? "reply '" + result.value_or("") + "'"
                                : errand == Errand::kSend ? "queued"
                                                          : "ok";
    EndSpan(span, result.outcome(), result.ok() ? success : internal::Summary(result));
    return result;
  }

  std::optional<Message> Receive(std::chrono::duration<double> timeout) {
    std::unique_lock lock(mutex_);
    if (!arrived_.WaitFor(lock, timeout, [this] { return !inbox_.empty(); })) return std::nullopt;
    Message message;
    const MessageHub::Origin origin = inbox_.front().first;
    message.bytes_ = std::move(inbox_.front().second);
    inbox_.pop_front();
    if (origin.call != 0) message.reply_ = std::bind_front(&Shared::Reply, shared_from_this(), origin);
    inbox_bytes_ -= sizeof(Message) + message.bytes_.size();
    if (inbox_bytes_ < kInboxBytesMax / 2 && std::exchange(is_full_, false))
      loop_->Post([this] { hub_->SetPaused(false); });
    return message;
  }

  absl::Status Start(const std::optional<std::string>& listen_address) {
    LOCKSTEP_ASSIGN_OR_RETURN(thread_, runtime::threading::StartThread(
                                           std::bind_front(&Shared::RunLoop, shared_from_this(), listen_address)));
    return address().status();
  }

  void Stop() {
    Post([this] { hub_->Drain(kDrainMicros, [this] { loop_->Stop(); }); });
    thread_.Join();
  }

 private:
  static constexpr std::chrono::hours kTimeoutMax{24 * 30};

  void Publish(const absl::StatusOr<std::string>& address, internal::Loop* loop) {
    const std::lock_guard lock(mutex_);
    address_ = address;
    loop_ = loop;
    arrived_.NotifyAll();
  }

  void Post(runtime::Task task) {
    const std::lock_guard lock(mutex_);
    if (loop_ != nullptr) loop_->Post(std::move(task));
  }

  Result<std::string> Await(const std::function<void(const MessageHub::Done&)>& begin) {
    std::optional<Result<std::string>> result;
    runtime::threading::Condition finished;
    Post([&] {
      begin([&](Result<std::string> value) {
        const std::lock_guard lock(mutex_);
        result = std::move(value);
        finished.NotifyOne();
      });
    });
    std::unique_lock lock(mutex_);
    finished.Wait(lock, [&result] { return result.has_value(); });
    return *std::move(result);
  }

  // The simulator holds some messages back, like the last ones of a connection that their sender has given up.
  void Arrive(MessageHub::Origin origin, std::string_view bytes) {
    const int64_t delay = Simulator::Current() == nullptr ? 0 : Simulator::Current()->DrawMessageDelay();
    if (delay == 0) return Deliver(origin, bytes);
    loop_->scheduler().RunAfter(delay, [self = shared_from_this(), origin, kept = std::string(bytes)] {
      if (self->hub_ != nullptr) self->Deliver(origin, kept);
    });
  }

  void Deliver(MessageHub::Origin origin, std::string_view bytes) {
    const std::lock_guard lock(mutex_);
    inbox_.emplace_back(origin, bytes);
    inbox_bytes_ += sizeof(Message) + bytes.size();
    if (inbox_bytes_ >= kInboxBytesMax) hub_->SetPaused(is_full_ = true);
    arrived_.NotifyOne();
  }

  void Reply(MessageHub::Origin origin, const std::string& bytes) {
    const internal::SpanId span = BeginSpan(Label("Reply", bytes));
    Post([this, origin, bytes] { hub_->Reply(origin, bytes); });
    if (span != 0) EndSpan(span, Outcome::kOk, "queued");
  }

  internal::SpanId BeginSpan(const std::string& label) const {
    return Simulator::Current() == nullptr ? 0 : Simulator::Current()->BeginMessage(label, simulated_process_);
  }

  static void EndSpan(internal::SpanId span, Outcome outcome, const std::string& result) {
    Simulator::Current()->EndCall(span, outcome, result);
    Simulator::Current()->Yield();
  }

  const uint64_t simulated_process_ = Simulator::Current() == nullptr ? 0 : Simulator::Current()->ProcessId();
  runtime::threading::Thread thread_;  // Only Start and Stop use this.
  MessageHub* hub_ = nullptr;          // Only the loop's thread uses the hub.

  std::mutex mutex_;  // The mutex guards the remaining fields.
  runtime::threading::Condition arrived_;
  internal::Loop* loop_ = nullptr;
  std::optional<absl::StatusOr<std::string>> address_;
  std::deque<std::pair<MessageHub::Origin, std::string>> inbox_;
  size_t inbox_bytes_ = 0;
  bool is_full_ = false;
};

absl::Status Message::Reply(const std::string& bytes) const {
  absl::Status status = CheckLength(bytes);
  if (status.ok() && reply_ != nullptr) reply_(bytes);
  return status;
}

Messenger::Messenger() : shared_(std::make_shared<Shared>()) {}

Messenger::~Messenger() { shared_->Stop(); }

absl::StatusOr<std::unique_ptr<Messenger>> Messenger::Start(const std::optional<std::string>& address) {
  std::unique_ptr<Messenger> messenger(new Messenger());
  LOCKSTEP_RETURN_IF_ERROR(messenger->shared_->Start(address));
  return messenger;
}

absl::StatusOr<std::unique_ptr<Messenger>> Messenger::Listen(const std::string& address) {
  if (absl::Status status = CheckAddress(address); !status.ok()) return status;
  return Start(Simulator::Current() == nullptr ? address : Simulator::Current()->ChooseAddress(address));
}

absl::StatusOr<std::unique_ptr<Messenger>> Messenger::Create() { return Start(std::nullopt); }

const std::string& Messenger::address() const { return *shared_->address(); }

absl::Status Messenger::Connect(const std::string& address, std::chrono::duration<double> timeout) {
  return shared_->Carry(Errand::kConnect, Label("Connect", address), address, "", timeout).status();
}

absl::Status Messenger::Send(const std::string& address, const std::string& bytes) {
  return shared_->Carry(Errand::kSend, Label("Send", address, bytes), address, bytes, {}).status();
}

Result<std::string> Messenger::Call(const std::string& address, const std::string& bytes,
                                    std::chrono::duration<double> timeout) {
  return shared_->Carry(Errand::kCall, Label("Call", address, bytes), address, bytes, timeout);
}

std::optional<Message> Messenger::Receive(std::chrono::duration<double> timeout) {
  std::optional<Message> message = shared_->Receive(timeout);
  if (Simulator* const simulator = Simulator::Current())
    message ? simulator->OnMessageReceived(message->bytes()) : simulator->Yield();
  return message;
}

}  // namespace lockstep::kv::this_process
