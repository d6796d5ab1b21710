#include "runtime/group/bootstrap/rollback_detector.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kName = "testimonies";
constexpr uint64_t kBytesMax = 64 << 10;
constexpr int64_t kPollMicros = 1'000'000;
constexpr int kLooksPerSave = 5;
// Peers are polled more often right after a start, so that a node with a rolled-back disk is detected before it votes.
constexpr int64_t kFirstPollMicros = 50'000;
constexpr int kFirstPolls = 40;

// The first byte of a message is its kind. A request and a response carry the same payload: the latest log position
// that the sender knows the receiver to have acknowledged to a leader, if it knows one. The receiver compares that
// position with its own log to detect that its disk was rolled back.
constexpr char kPositionsRequest = '?';   // Also asks which log position the receiver has recorded for the sender.
constexpr char kPositionsResponse = '!';  // Answers a kPositionsRequest.
constexpr char kRefused = '-';  // The sender is stopping: the receiver proved that the sender's disk was rolled back.

}  // namespace

RollbackDetector::RollbackDetector(const Host& host, Callbacks callbacks)
    : host_(host), callbacks_(std::move(callbacks)), poll_timer_(host.scheduler), refuse_timer_(host.scheduler) {
  // Load the log positions that the members are known to have acknowledged. A missing or unreadable file is ignored,
  // since that only weakens rollback detection.
  const absl::StatusOr<std::string> text =
      host_.store != nullptr ? host_.store->LoadPositions() : ReadWholeFile(host_.files, kName, kBytesMax);
  if (text.ok()) positions_ = ParseAcknowledgedPositions(*text).value_or(AcknowledgedPositions{});
  host_.peers.SetNoteReceiver(host_.group, Topic::kAcknowledgedPositions,
                              [this](NodeId source, std::string_view bytes) { Receive(source, bytes); });
  poll_timer_.Set(0, [this] { Poll(); });
}

RollbackDetector::~RollbackDetector() {
  lifetime_.End();
  host_.peers.SetNoteReceiver(host_.group, Topic::kAcknowledgedPositions, nullptr);
}

void RollbackDetector::Poll() {
  poll_timer_.Set(polls_ < kFirstPolls ? kFirstPollMicros : kPollMicros, [this] { Poll(); });
  const State& state = host_.state();
  unsaved_ = Learn(state, positions_) || unsaved_;
  if (++polls_ > kFirstPolls && polls_ % kLooksPerSave == 0) Save();
  for (NodeId member : state.configuration().Members()) {
    if (member != state.id && !answered_.contains(member)) SendPositions(member, kPositionsRequest);
  }
}

void RollbackDetector::Save() {
  if (!unsaved_ || saving_) return;
  unsaved_ = false;
  saving_ = true;
  const auto saved = lifetime_.Guard([this](const absl::Status& status) {
    saving_ = false;
    unsaved_ = unsaved_ || !status.ok();
  });
  if (host_.store != nullptr) return host_.store->SavePositions(ToText(positions_), saved);
  host_.files.RunInBackground(
      [&files = host_.files, text = ToText(positions_)] { return ReplaceFile(files, "", kName, text); }, saved);
}

void RollbackDetector::Flush() {
  unsaved_ = Learn(host_.state(), positions_) || unsaved_;
  if (!unsaved_) return;
  if (host_.store != nullptr) return host_.store->SavePositions(ToText(positions_), [](const absl::Status&) {});
  (void)ReplaceFile(host_.files, "", kName, ToText(positions_));
}

void RollbackDetector::SendPositions(NodeId dest, char kind) {
  const auto known = positions_.find(dest);
  const std::string text = known == positions_.end() ? "" : ToText(AcknowledgedPositions{*known});
  host_.peers.SendNote(host_.group, Topic::kAcknowledgedPositions, dest, absl::StrCat(std::string(1, kind), text));
}

void RollbackDetector::Receive(NodeId source, std::string_view bytes) {
  if (bytes.empty()) return;
  if (bytes[0] == kRefused) {
    return callbacks_.news(absl::DataLossError(
        absl::StrCat("node ", ToString(source), " was started with an older copy of its files, and has stopped")));
  }
  answered_.insert(source);
  if (bytes[0] == kPositionsRequest) SendPositions(source, kPositionsResponse);
  const auto received = ParseAcknowledgedPositions(bytes.substr(1));
  const State& state = host_.state();
  // The sender reports how far this node once acknowledged the log. Check this node's log against that position even if
  // the sender is outside this node's configuration: if this node's disk was rolled back to an older copy, the node
  // does not know the members that joined afterwards.
  if (!received.ok() || !received->contains(state.id) || refused_) return;
  const absl::Status examined = Examine(state, source, received->at(state.id));
  if (examined.ok()) return;
  refused_ = true;
  SendPositions(source, kRefused);
  refuse_timer_.Set(0, [this, examined] { callbacks_.refused(examined); });
}

}  // namespace lockstep::runtime
