#include "runtime/peers/outgoing.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"

namespace lockstep::runtime {
namespace {

// This much unconfirmed data counts as a lag before any ping is late.
constexpr size_t kLagBytes = 2 << 20;
// At most this much is kept for repetition. The oldest frames go first, because they are the likeliest to have arrived.
constexpr uint64_t kRepeatableBytesMax = 8 << 20;

}  // namespace

Outgoing::Outgoing(Scheduler& scheduler, Entropy& entropy, Network& network, std::string address,
                   OutgoingOptions options, Callbacks callbacks)
    : entropy_(entropy),
      network_(network),
      address_(std::move(address)),
      options_(std::move(options)),
      callbacks_(std::move(callbacks)),
      slow_attempt_(scheduler, options_.hello_timeout_micros,
                    [this](std::unique_ptr<Connection> late, int64_t micros) { Adopt(std::move(late), micros); }),
      reader_(options_.frames),
      reconnect_micros_(options_.reconnect_min_micros),
      timer_(scheduler),
      progress_({options_.ping_micros, options_.silence_micros, options_.hello_timeout_micros}) {}

Outgoing::~Outgoing() = default;

void Outgoing::Send(std::vector<SharedBytes> frame, bool urgent, TransitToken token) {
  Enqueue({.parts = std::move(frame), .token = std::move(token)}, urgent);
}

void Outgoing::SendRepeatable(std::vector<SharedBytes> frame, bool urgent) {
  Enqueue({.parts = std::move(frame), .is_repeatable = true}, urgent);
}

void Outgoing::SendEntries(std::vector<SharedBytes> frame, uint64_t group, TransitToken token) {
  Enqueue({.parts = std::move(frame), .token = std::move(token), .entries_group = group}, /*urgent=*/false);
}

void Outgoing::WithdrawEntries(uint64_t group) {
  for (const Queued& frame : others_) queued_bytes_ -= frame.entries_group == group ? frame.bytes : 0;
  std::erase_if(others_, [group](const Queued& frame) { return frame.entries_group == group; });
}

void Outgoing::Enqueue(Queued queued, bool urgent) {
  for (const SharedBytes& part : queued.parts) queued.bytes += part.size();
  if (queued_bytes_ > 0 && queued_bytes_ + queued.bytes > options_.send_bytes_max) {
    callbacks_.lost(absl::ResourceExhaustedError(
        absl::StrCat(queued_bytes_, " bytes wait to be sent, ", options_.send_bytes_max, " may: dropped")));
    return;
  }
  queued_bytes_ += queued.bytes;
  (urgent ? urgent_ : others_).push_back(std::move(queued));
  if (stage_ == Stage::kUp) return Pump();
  if (stage_ == Stage::kIdle && !timer_.is_set()) Connect();
}

void Outgoing::Open() {
  is_wanted_ = true;
  if (stage_ == Stage::kIdle && !timer_.is_set()) Connect();
}

uint64_t Outgoing::unconfirmed_bytes() const {
  return stage_ == Stage::kUp ? queued_bytes_ + progress_.unconfirmed_bytes() : 0;
}

bool Outgoing::lags() const { return unconfirmed_bytes() >= (progress_.is_backlogged() ? 1 : kLagBytes); }

bool Outgoing::is_loaded() const { return unconfirmed_bytes() >= LinkProgress::kLoadBytes; }

void Outgoing::Begin(std::unique_ptr<Connection> connection) {
  // A token that outlived its connection would keep its message from being sent again.
  LOCKSTEP_CHECK(stage_ != Stage::kUp && unpinged_tokens_.empty() && pinged_tokens_.empty());
  stage_ = Stage::kConnecting;
  reader_ = FrameReader(options_.frames);
  progress_.OnConnecting();
  connection_ = std::move(connection);
  timer_.Set(options_.ping_micros, [this] { Test(); });
}

// An attempt that had run out of time has succeeded. It replaces any later one, unless no frame waits.
void Outgoing::Adopt(std::unique_ptr<Connection> connection, int64_t micros) {
  LOCKSTEP_CHECK(stage_ == Stage::kIdle || stage_ == Stage::kConnecting);
  connection->SetHandler(*this);
  // If a cut has delayed the attempt, the peer may have closed it. Its slow handshake would hold up later frames.
  // A second late attempt is kept, or rare frames would never cross a slow link.
  const bool is_needless = stage_ == Stage::kIdle && queued_bytes_ == 0 && repeatable_.empty() && !is_wanted_;
  if (is_needless && !std::exchange(has_discarded_attempt_, true)) {
    slow_attempt_.Drop();
    ended_ = std::move(connection);
    return timer_.Set(0, [this] {
      ended_.reset();
      if (queued_bytes_ > 0) Connect();
    });
  }
  Begin(std::move(connection));
  Greet(micros);
}

void Outgoing::PeerIsThere() {
  reconnect_micros_ = options_.reconnect_min_micros;
  const bool waits = stage_ == Stage::kIdle && timer_.is_set();
  // An attempt that is as old as this has lost its first words.
  const bool hangs = stage_ == Stage::kConnecting && progress_.silent_micros() > 0;
  if (!waits && !hangs) return;
  timer_.Stop();
  ended_.reset();
  if (queued_bytes_ > 0 || !repeatable_.empty()) return Connect();
  stage_ = Stage::kIdle;
  connection_.reset();
}

void Outgoing::CheckVersion() {
  if (stage_ != Stage::kUp || callbacks_.check_version == nullptr) return;
  if (const absl::Status status = callbacks_.check_version(peer_version_); !status.ok()) End(status);
}

void Outgoing::Greet(int64_t earlier_micros) {
  if (connection_ == nullptr) return;
  slow_attempt_.Drop();
  const std::string name = connection_->peer_name();
  if (!options_.certificate_name.empty() && !name.empty() && name != options_.certificate_name) {
    return End(absl::PermissionDeniedError(
        absl::StrCat(address_, " shows the certificate of ", name, ", not of ", options_.certificate_name)));
  }
  stage_ = Stage::kGreeting;
  progress_.OnHandshakeSent(earlier_micros);
  connection_->Write({EncodeHello(options_.hello)});
}

void Outgoing::OnBytes(size_t count) {
  reader_.Filled(count);
  while (connection_ != nullptr) {
    const auto frame = reader_.Next();
    if (!frame.ok()) return End(frame.status());
    if (!frame->has_value()) return;
    if (stage_ == Stage::kGreeting) {
      TakeReply(**frame);
    } else if ((*frame)->kind == FrameKind::kPing && progress_.OnEcho()) {
      pinged_tokens_.clear();
      const uint64_t confirmed = sent_bytes() - progress_.unconfirmed_bytes();
      while (!repeatable_.empty() && repeatable_.front().end_offset <= confirmed) ForgetOldest();
    } else if ((*frame)->kind == FrameKind::kProgress) {
      progress_.OnHeard();
    } else if (const auto reply = DecodeHelloReply(**frame); reply.ok() && reply->version == 0) {
      return TakeRefusal(*reply);
    } else {
      return End(absl::InvalidArgumentError("the peer speaks out of its turn"));
    }
  }
}

void Outgoing::OnProgress() {
  progress_.OnDrained();
  Refill();
}

// While a connection is being made, and while it is up.
void Outgoing::Test() {
  LOCKSTEP_CHECK(stage_ != Stage::kIdle && connection_ != nullptr);
  if (const absl::Status status = progress_.Tick(connection_->unsent_bytes()); !status.ok())
    return End(status, /*may_be_slow=*/stage_ == Stage::kConnecting);
  if (progress_.is_backlogged()) ++backlog_steps_;
  if (progress_.TakePing()) {
    LOCKSTEP_CHECK(pinged_tokens_.empty());
    pinged_tokens_.swap(unpinged_tokens_);
    connection_->Write({EncodeFrameHead(FrameKind::kPing, "", 0)});
  }
  timer_.Set(options_.ping_micros, [this] { Test(); });
}

void Outgoing::TakeRefusal(const HelloReply& reply) {
  End(absl::PermissionDeniedError("the peer says: " + reply.reason));
}

void Outgoing::TakeReply(const Frame& frame) {
  const auto reply = DecodeHelloReply(frame);
  if (!reply.ok()) return End(reply.status());
  if (reply->version == 0) return TakeRefusal(*reply);
  if (reply->version < options_.hello.version_min || reply->version > options_.hello.version_max) {
    return End(absl::InvalidArgumentError(absl::StrCat("the peer chose version ", reply->version)));
  }
  peer_version_ = ApplicationVersion(*reply);
  if (callbacks_.check_version != nullptr) {
    if (const absl::Status status = callbacks_.check_version(peer_version_); !status.ok()) return End(status);
  }
  stage_ = Stage::kUp;
  peer_instance_ = reply->instance;
  has_discarded_attempt_ = false;
  reconnect_micros_ = options_.reconnect_min_micros;
  progress_.OnUp();
  queued_bytes_ += std::exchange(repeatable_bytes_, 0);
  for (; !repeatable_.empty(); repeatable_.pop_back()) others_.push_front(std::move(repeatable_.back()));
  callbacks_.connected();
  Refill();
}

void Outgoing::Refill() {
  Pump();
  if (stage_ == Stage::kUp && queued_bytes_ == 0 && callbacks_.writable != nullptr) callbacks_.writable();
}

// Hands frames on, as long as little enough lies with the connection that an urgent one need not wait for it.
void Outgoing::Pump() {
  while (stage_ == Stage::kUp && connection_->unsent_bytes() < options_.unsent_bytes_max) {
    std::deque<Queued>& from = urgent_.empty() ? others_ : urgent_;
    if (from.empty()) return;
    Queued next = std::move(from.front());
    from.pop_front();
    LOCKSTEP_CHECK(queued_bytes_ >= next.bytes);
    queued_bytes_ -= next.bytes;
    progress_.OnSent(next.bytes);
    if (next.token != nullptr) unpinged_tokens_.push_back(std::move(next.token));
    if (next.is_repeatable) Keep({.parts = next.parts, .bytes = next.bytes});
    connection_->Write(std::move(next.parts));
  }
}

void Outgoing::Keep(Queued frame) {
  repeatable_bytes_ += frame.bytes;
  repeatable_.push_back({.parts = std::move(frame.parts), .bytes = frame.bytes, .end_offset = sent_bytes()});
  while (repeatable_bytes_ > kRepeatableBytesMax) ForgetOldest();
}

void Outgoing::ForgetOldest() {
  repeatable_bytes_ -= repeatable_.front().bytes;
  repeatable_.pop_front();
}

void Outgoing::DropQueues() {
  queued_bytes_ = 0;
  for (std::deque<Queued>* const queue : {&urgent_, &others_}) {
    for (Queued& frame : *queue) {
      if (frame.is_repeatable) Keep(std::move(frame));
    }
    queue->clear();
  }
}

void Outgoing::End(const absl::Status& why, bool may_be_slow) {
  if (connection_ == nullptr) return;
  const bool was_up = stage_ == Stage::kUp;
  stage_ = Stage::kIdle;
  is_wanted_ = false;
  // This may be a call of the connection itself.
  ended_ = std::move(connection_);
  if (may_be_slow) slow_attempt_.Offer(ended_);
  unpinged_tokens_.clear();
  pinged_tokens_.clear();
  // What waits is old by the time of the next connection.
  const bool dropped = queued_bytes_ > 0;
  DropQueues();
  // Attempts begin so far from each other; one that took its time has waited already.
  const int64_t tried = was_up ? 0 : progress_.silent_micros();
  const int64_t apart = entropy_.DrawBetween(reconnect_micros_ / 2, reconnect_micros_);
  const int64_t delay = std::max(apart - tried, std::min(apart, options_.reconnect_min_micros));
  reconnect_micros_ = std::min(2 * reconnect_micros_, options_.reconnect_max_micros);
  timer_.Set(delay, [this, was_up] {
    ended_.reset();
    // One attempt repeats the kept frames, or shows that the peer has crashed. After that, a dead peer is left alone.
    if (queued_bytes_ > 0 || was_up || is_wanted_) Connect();
  });
  callbacks_.trouble(why, was_up);
  if (was_up || dropped) callbacks_.lost(why);
}

}  // namespace lockstep::runtime
