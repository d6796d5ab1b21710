#include "runtime/group/state_comparison.h"

#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/crc32c.h"
#include "base/little_endian.h"

namespace lockstep::runtime {
namespace {

// A message consists of one of these bytes, followed by 64-bit numbers.
constexpr char kRoundRequested = 'q';  // Asks the leader to start a state comparison. No number follows.
// Starts a comparison. The number after this byte is the log index at which to compare the states.
constexpr char kRoundBegins = 'b';
constexpr char kStateReport = 'r';  // Reports the sender's state hash. The four fields of a Report follow.

constexpr int kFirstRoundRequests = 3;
// A node waits this many poll intervals for the other members' hashes, plus twice the time that its own hash took.
constexpr int64_t kReportPolls = 10;

class HashSink final : public StateSink {
 public:
  absl::Status Begin(LogPosition /*position*/, const ConfigurationEntry& /*configuration*/) override {
    return absl::OkStatus();
  }
  absl::Status Append(std::string_view piece) override {
    bytes_ += piece.size();
    crc32c_ = ExtendCrc32c(crc32c_, piece);
    return absl::OkStatus();
  }
  absl::Status Finish() override { return absl::OkStatus(); }

  uint64_t bytes() const { return bytes_; }
  uint32_t crc32c() const { return crc32c_; }

 private:
  uint64_t bytes_ = 0;
  uint32_t crc32c_ = 0;
};

std::string ComparisonNote(char kind, std::initializer_list<uint64_t> numbers) {
  std::string note(1, kind);
  for (const uint64_t number : numbers) AppendLittle(note, number);
  return note;
}

std::string NodeNames(const NodeSet& nodes) {
  std::string names;
  for (const NodeId node : nodes) absl::StrAppend(&names, names.empty() ? "" : ", ", ToString(node));
  return names;
}

}  // namespace

StateComparison::StateComparison(const PartHost& host, uint32_t version, Stop stop)
    : host_(host),
      version_(version),
      stop_(std::move(stop)),
      requests_left_(kFirstRoundRequests),
      next_round_micros_(host.options.state_check_micros == 0 ? 0 : now_micros() + host.options.state_check_micros),
      poll_timer_(host.scheduler),
      overdue_timer_(host.scheduler) {
  host_.peers.SetNoteReceiver(host_.options.group, Topic::kStateComparison,
                              [this](NodeId source, std::string_view bytes) { Receive(source, bytes); });
  if (host_.options.state_check_micros != 0) poll_timer_.Set(host_.options.member_poll_micros, [this] { Poll(); });
}

StateComparison::~StateComparison() {
  round_lifetime_.End();
  host_.peers.SetNoteReceiver(host_.options.group, Topic::kStateComparison, nullptr);
  Finish(absl::CancelledError("this node is shutting down"));
}

void StateComparison::Compare(AnswerDone done) {
  const State& state = host_.driver.state();
  Answer refusal{.status = host_.driver.stopped(), .leader = state.leader};
  if (done_ != nullptr) refusal.status = absl::UnavailableError("a state comparison is already in progress");
  if (state.role != Role::kLeader) {
    refusal.reason = effect::Reason::kNotLeader;
    refusal.status = StatusOf({0, effect::OutcomeKind::kRejected, refusal.reason, state.leader});
  }
  if (!refusal.status.ok()) {
    host_.scheduler.RunAfter(0, [refusal, done = std::move(done)] { done(refusal); });
    return;
  }
  Announce();
  done_ = std::move(done);
}

void StateComparison::RequestRound() { requests_left_ = kFirstRoundRequests; }

void StateComparison::Poll() {
  poll_timer_.Set(host_.options.member_poll_micros, [this] { Poll(); });
  const State& state = host_.driver.state();
  if (!host_.driver.has_caught_up() || !host_.driver.stopped().ok() || state.leader == kNoNode) return;
  if (state.configuration().Members().size() < 2) return;
  // No new comparison begins while the current one is still hashing or waiting for the other members' hashes.
  if (is_hashing_ || overdue_timer_.is_set()) return;
  const bool wants_first_round = requests_left_ > 0 && now_micros() >= next_request_micros_;
  if (wants_first_round) {
    --requests_left_;
    next_request_micros_ = now_micros() + kReportPolls * host_.options.member_poll_micros;
  }
  if (state.role != Role::kLeader) {
    if (wants_first_round) Send(state.leader, ComparisonNote(kRoundRequested, {}));
  } else if (wants_first_round || is_requested_ || now_micros() >= next_round_micros_) {
    Announce();
  }
}

void StateComparison::Announce() {
  is_requested_ = false;
  const Index index = host_.driver.state().log.last_index();
  Broadcast(ComparisonNote(kRoundBegins, {index}));
  BeginRound(index);
}

void StateComparison::BeginRound(Index index) {
  Finish(absl::AbortedError("another leader has begun a new comparison"));
  // If the previous comparison was at the same log index, discard its hashes. A state can change without any new log
  // entry, for example through corruption, so every member must be hashed again.
  if (index == round_.index) reports_.clear();
  round_lifetime_.Renew();
  round_ = {.index = index, .began_micros = now_micros()};
  next_round_micros_ = round_.began_micros + host_.options.state_check_micros;
  const auto sink = std::make_shared<HashSink>();
  const auto done = round_lifetime_.Guard([this, sink](const Answer& answer) {
    is_hashing_ = false;
    overdue_timer_.Stop();
    if (answer.reason == effect::Reason::kCancelled) {
      return Finish(absl::UnavailableError("this node has not reached the index of the comparison in time"));
    }
    if (!answer.status.ok()) return Finish(answer.status);
    OnHashed({answer.index, version_, sink->bytes(), sink->crc32c()});
  });
  is_hashing_ = true;
  const auto id = host_.driver.ExportState(index, sink, done);
  if (!id.ok()) {
    // The previous round's export may still wait, so its timer must go on.
    host_.scheduler.RunAfter(0, round_lifetime_.Guard([this, why = id.status()] {
      is_hashing_ = false;
      Finish(why);
    }));
    return;
  }
  // Cancel the hashing if this node does not reach `index` in time. It may never do so if it is removed from the
  // cluster or a new leader truncates the entry.
  overdue_timer_.Set(kReportPolls * host_.options.member_poll_micros, [this, index, id = *id] {
    if (host_.driver.state().applied_index < index) host_.driver.Cancel(id);
  });
}

void StateComparison::OnHashed(const Report& own) {
  requests_left_ = 0;
  round_.is_hashed = true;
  reports_[host_.options.id] = own;
  Broadcast(ComparisonNote(kStateReport, {own.index, own.version, own.bytes, own.crc32c}));
  const int64_t wait_micros =
      kReportPolls * host_.options.member_poll_micros + 2 * (now_micros() - round_.began_micros);
  overdue_timer_.Set(wait_micros, round_lifetime_.Guard([this] { Judge(/*is_overdue=*/true); }));
  Judge(/*is_overdue=*/false);
}

void StateComparison::Send(NodeId dest, const std::string& note) {
  host_.peers.SendNote(host_.options.group, Topic::kStateComparison, dest, note);
}

void StateComparison::Broadcast(const std::string& note) {
  for (const NodeId member : host_.driver.state().configuration().Members()) {
    if (member != host_.options.id) Send(member, note);
  }
}

void StateComparison::Receive(NodeId source, std::string_view bytes) {
  const State& state = host_.driver.state();
  if (bytes.empty() || !state.configuration().IsMember(source) || !host_.driver.stopped().ok()) return;
  const size_t count = (bytes.size() - 1) / sizeof(uint64_t);
  const auto number = [bytes](size_t i) { return LoadLittle<uint64_t>(bytes.data() + 1 + i * sizeof(uint64_t)); };
  if (bytes[0] == kRoundRequested) {
    is_requested_ = state.role == Role::kLeader;
  } else if (bytes[0] == kRoundBegins && count >= 1 && number(0) != 0) {
    if (source == state.leader) BeginRound(number(0));
  } else if (bytes[0] == kStateReport && count >= 4) {
    reports_[source] = {number(0), number(1), number(2), number(3)};
    if (round_.is_hashed) Judge(/*is_overdue=*/false);
  }
}

StateComparison::Groups StateComparison::GroupReports() const {
  Groups groups;
  for (const auto& [node, report] : reports_) {
    const bool counts = report.index == round_.index && report.version == version_ &&
                        host_.driver.state().configuration().IsMember(node);
    if (counts) groups[{report.bytes, report.crc32c}].insert(node);
  }
  return groups;
}

absl::Status StateComparison::Difference(const Groups& groups) const {
  std::string text = absl::StrCat("the states after index ", round_.index, " differ:");
  for (const auto& [hash, nodes] : groups) {
    absl::StrAppendFormat(&text, " node %s: %d bytes, CRC-32C %08x;", NodeNames(nodes), hash.first, hash.second);
  }
  return absl::DataLossError(
      text +
      " check that Apply is deterministic and that Freeze yields equal bytes for equal states, then replace the "
      "nodes that are wrong as if they had lost their disks");
}

void StateComparison::Judge(bool is_overdue) {
  const Configuration& configuration = host_.driver.state().configuration();
  const Groups groups = GroupReports();
  NodeSet missing = configuration.Members();
  const NodeSet* majority = nullptr;
  for (const auto& [hash, nodes] : groups) {
    size_t votes = 0;
    for (const NodeId node : nodes) {
      missing.erase(node);
      votes += configuration.voters.contains(node) ? 1 : 0;
    }
    if (votes > configuration.voters.size() / 2) majority = &nodes;
  }
  const bool is_complete = missing.empty() || is_overdue;
  if (is_complete) overdue_timer_.Stop();
  if (majority != nullptr && majority->contains(host_.options.id) && !std::exchange(round_.has_passed, true)) {
    ++passed_;
    diverged_ = absl::OkStatus();
  }
  // A majority that has confirmed this node can dissolve, when a member leaves or reports a later round.
  if (majority == nullptr && groups.size() > 1 && is_complete && !round_.has_passed) Accuse(kNoNode, groups);
  for (const auto& [hash, nodes] : groups) {
    if (majority == nullptr || &nodes == majority) continue;
    for (const NodeId node : nodes) Accuse(node, groups);
  }
  if (!is_complete) return;
  if (groups.size() > 1) return Finish(Difference(groups));
  Finish(missing.empty() ? absl::OkStatus()
                         : absl::UnavailableError(absl::StrCat(
                               "no difference was found, but node ", NodeNames(missing),
                               " did not report a comparable state: it is down, behind, or of another version")));
}

void StateComparison::Accuse(NodeId node, const Groups& groups) {
  if (!round_.accused.insert(node).second) return;
  const absl::Status why = Difference(groups);
  const bool is_in_doubt = node == kNoNode || node == host_.options.id;
  if (is_in_doubt) diverged_ = why;
  if (!is_in_doubt || !host_.options.stops_if_diverged) return host_.observer.OnDiverged(node, why);
  if (!host_.driver.stopped().ok()) return;
  const char* const verdict =
      node == kNoNode ? ". No majority agrees, so this node cannot know whether it is right, and does not serve again. "
                        "Go on from the node whose state you trust, as after the loss of a majority"
                      : ". This node differs from the majority, and does not serve again";
  stop_(node, absl::DataLossError(absl::StrCat(why.message(), verdict)));
}

void StateComparison::Finish(const absl::Status& status) {
  if (done_ == nullptr) return;
  std::exchange(done_, nullptr)({.status = status, .index = round_.index});
}

}  // namespace lockstep::runtime
