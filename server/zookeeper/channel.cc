#include "server/zookeeper/channel.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "kvsm/znodes/jute.h"
#include "server/zookeeper/frames.h"

namespace lockstep::zookeeper {
namespace {

using runtime::Account;

constexpr size_t kBackedUpBytes = 256 << 10;
constexpr size_t kShortReadBytes = 2 << 10;
// Shared events are copied to the connection in pieces of this size, which the budget always has room for.
constexpr size_t kEventPieceBytes = 16 << 10;
constexpr size_t kOutputPieceBytes = (64 << 10) - 1;  // A string allocates one byte more.

}  // namespace

Channel::Channel(std::unique_ptr<runtime::Connection> connection, bool is_encrypted, std::span<char> read_space,
                 const Options& options, const std::shared_ptr<runtime::MemoryBudget>& memory, Handler& handler)
    : connection_(std::move(connection)),
      read_space_(read_space),
      frame_bytes_max_(options.request_bytes_max),
      unsent_bytes_max_(kBackedUpBytes + options.response_bytes_max + ShareBytes(options)),
      handler_(handler),
      holder_(std::make_shared<runtime::MemoryHolder>(
          memory,
          [this] {
            handler_.OnBroken(absl::ResourceExhaustedError("the client held memory that others needed; add memory"));
            // The budget gives this memory to another client at once, but the channel is destroyed only in a later
            // task.
            output_.Clear();
            connection_.reset();
          })),
      state_charge_(holder_, Account::kConnections),
      input_charge_(holder_, Account::kRequests, [this] { handler_.OnTransfer(); }),
      output_charge_(holder_, Account::kResponses, [this] { handler_.OnTransfer(); }) {
  state_charge_.Set(runtime::MemoryBudget::kConnectionBytes + (is_encrypted ? runtime::MemoryBudget::kTlsBytes : 0));
  connection_->SetHandler(*this);
}

Channel::~Channel() { holder_->Close(); }

// Small requests take several times their size once they are queued, so few are read at a time if memory is short.
std::span<char> Channel::SpaceForBytes() {
  if (!is_short(Account::kRequests)) return read_space_;
  const size_t admitted = InputBytes() - partial_frame_.size();
  return read_space_.first(std::min(read_space_.size(), std::max(kShortReadBytes, admitted)));
}

size_t Channel::AnnouncedBytes() const {
  if (partial_frame_.size() < kLengthBytes) return partial_frame_.size();
  return kLengthBytes + static_cast<uint32_t>(znodes::JuteReader(partial_frame_).Int());
}

void Channel::SetReadPaused(bool paused) {
  if (connection_ == nullptr) return;
  if (paused) input_charge_.StopWaiting();
  if (!paused && !is_frame_admitted_ && !partial_frame_.empty()) {
    const size_t missing = AnnouncedBytes() - partial_frame_.size();
    is_frame_admitted_ =
        partial_frame_.size() >= kLengthBytes &&
        (AnnouncedBytes() <= runtime::MemoryBudget::kAllowanceBytes / 2 || input_charge_.Reserve(missing));
    UpdateCharge();
  }
  // A frame that has its memory is read to its end.
  connection_->SetReadPaused((paused && !holder_->is_receiving()) || awaits_room());
}

void Channel::OnBytes(size_t count) {
  if (ignores_input_) return;
  has_received_ = true;
  holder_->RecordTransfer(count);
  const std::string_view bytes(read_space_.data(), count);
  if (partial_frame_.empty()) {
    partial_frame_.assign(TakeFrames(bytes));
  } else {
    partial_frame_.append(bytes);
    const std::string_view rest = TakeFrames(partial_frame_);
    // Swapping with a new string, unlike assigning, releases the memory that a large frame took.
    if (rest.size() < partial_frame_.size()) std::string(rest).swap(partial_frame_);
  }
  handler_.OnTransfer();
}

std::string_view Channel::TakeFrames(std::string_view input) {
  while (!ignores_input_ && input.size() >= kLengthBytes) {
    if (!std::exchange(has_first_bytes_, true) && handler_.OnFirstBytes(input.substr(0, kLengthBytes))) {
      ignores_input_ = true;
      break;
    }
    const auto length = static_cast<uint32_t>(znodes::JuteReader(input).Int());
    if (length > frame_bytes_max_) {
      ignores_input_ = true;
      handler_.OnBroken(absl::InvalidArgumentError(
          absl::StrCat("the client announced a frame of ", length, " bytes, and the limit is ", frame_bytes_max_,
                       "; raise the request size limit, or check that this is a ZooKeeper client without TLS")));
      break;
    }
    if (input.size() - kLengthBytes < length) break;
    is_frame_admitted_ = false;
    input_charge_.StopWaiting();
    input_charge_.OnReceived();
    handler_.OnFrame(input.substr(kLengthBytes, length));
    input.remove_prefix(kLengthBytes + length);
  }
  return ignores_input_ ? std::string_view() : input;
}

void Channel::Flush(size_t held_bytes) {
  if (connection_ == nullptr) return;
  if (held_bytes > 0) output_.SealTail();
  while (output_.has_spans() && output_.size() > held_bytes && connection_->unsent_bytes() == 0) {
    Write(output_.TakeFromSpans(std::min(kEventPieceBytes, output_.size() - held_bytes)));
  }
  if (!output_.has_spans() && output_.size() > 0) Write(std::exchange(output_.tail(), {}));
  UpdateCharge();
}

void Channel::Write(std::string output) {
  std::vector<runtime::SharedBytes> parts;
  if (output.capacity() <= kOutputPieceBytes) {
    parts.emplace_back(std::move(output));
  } else {
    // The budget counts only unsent bytes. A large string would also hold its spare capacity and the bytes already
    // sent, and could not reuse scattered memory.
    for (size_t at = 0; at < output.size(); at += kOutputPieceBytes)
      parts.emplace_back(output.substr(at, kOutputPieceBytes));
  }
  connection_->Write(std::move(parts));
  flushed_bytes_ = connection_->unsent_bytes();
}

bool Channel::is_backed_up() const {
  return unsent_bytes() >= kBackedUpBytes || holder_->is_congested(Account::kResponses);
}

bool Channel::Charge(size_t request_bytes) {
  request_bytes_ = request_bytes;
  const size_t unsent = unsent_bytes();
  // Input is limited before it is read, so only a client with unread output is closed.
  const bool fits = ChargedOutputBytes() <= std::max(unsent_bytes_max_, output_charge_.bytes());
  // The connection is destroyed in a later task, and others need its memory before that.
  if (!fits) output_.Clear();
  UpdateCharge();
  if (fits) return true;
  handler_.OnBroken(
      absl::ResourceExhaustedError(absl::StrCat("the client buffers are full, and this client has ", unsent,
                                                " bytes of responses and events that it has not read")));
  return false;
}

void Channel::Reapportion() {
  if (!output_.has_spans()) return;
  output_.Reapportion();
  UpdateCharge();
}

void Channel::UpdateCharge() {
  input_charge_.Set(InputBytes() + request_bytes_);
  output_charge_.Set(ChargedOutputBytes());
}

void Channel::OnProgress() {
  const size_t unsent = connection_->unsent_bytes();
  if (unsent < flushed_bytes_) holder_->RecordTransfer(flushed_bytes_ - unsent);
  flushed_bytes_ = unsent;
  handler_.OnTransfer();
}

void Channel::OnClosed(const absl::Status& /*why*/) { handler_.OnBroken(absl::OkStatus()); }

}  // namespace lockstep::zookeeper
