#include "sim/own/exercised_machine.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/snapshot_source.h"
#include "sim/own/modelled_application.h"
#include "sim/own/quoted.h"

namespace lockstep::sim {
namespace {

// This byte fills the memory around the arguments of a call. It is a digit, so that a state machine whose atoi reads
// past the end of an argument gets a wrong value.
constexpr char kFiller = '7';
constexpr std::string_view kEarlierReply = "the reply to an earlier command";
constexpr uint64_t kSlicesPerCommandMax = 1 << 18;

}  // namespace

void ExercisedMachine::LentBytes::Reserve(size_t count, size_t bytes) {
  used_ = 0;
  if (blocks_.empty() || blocks_.back().size() < bytes + count) blocks_.emplace_back(2 * (bytes + count), kFiller);
}

std::string_view ExercisedMachine::LentBytes::Lend(std::string_view bytes) {
  char* const begin = blocks_.back().data() + used_;
  used_ += bytes.copy(begin, bytes.size()) + 1;
  return {begin, bytes.size()};
}

void ExercisedMachine::LentBytes::Overwrite() { std::fill_n(blocks_.back().begin(), used_, kFiller); }

ExercisedMachine::ExercisedMachine(UserMachine& machine)
    : ForwardingMachine(machine),
      context_(machine.context()),
      choices_(context_.MakeChoices(2)),
      has_thread_(choices_.Below(4) == 0),
      splits_batches_(choices_.Below(2) == 0) {}

// ---- Commands ------------------------------------------------------------------------------------------

void ExercisedMachine::Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) {
  while (!commands.empty()) {
    const size_t count = splits_batches_ ? 1 + choices_.Below(commands.size()) : commands.size();
    if (!held_.has_value() && choices_.Below(8) == 0) HoldState(commands.front().index);
    ApplyBatch(commands.first(count), replies);
    if (held_.has_value()) ReadHeldState();
    commands = commands.subspan(count);
  }
}

void ExercisedMachine::ApplyBatch(std::span<const runtime::Command> commands, std::vector<std::string>& replies) {
  std::vector<runtime::Command> lent(commands.begin(), commands.end());
  size_t bytes = 0;
  for (const runtime::Command& command : lent) bytes += command.bytes.size();
  commands_.Reserve(lent.size(), bytes);
  for (runtime::Command& command : lent) command.bytes = commands_.Lend(command.bytes);

  const auto earlier = static_cast<ptrdiff_t>(choices_.Below(2));
  std::vector<std::string> own(static_cast<size_t>(earlier), std::string(kEarlierReply));
  choices_.Below(4) == 0 ? ApplyInSlices(lent, own) : inner_.Apply(lent, own);
  commands_.Overwrite();

  if (earlier != 0 && (own.empty() || own.front() != kEarlierReply)) {
    context_.Fail("OneReplyEachProp", "Apply changed a reply that was already in the vector. It must only append");
  } else if (std::ssize(own) - earlier != std::ssize(lent)) {
    context_.Fail("OneReplyEachProp",
                  absl::StrCat("Apply added ", std::ssize(own) - earlier, " replies to ", lent.size(), " commands"));
  }
  own.resize(static_cast<size_t>(earlier) + lent.size());
  replies.insert(replies.end(), std::make_move_iterator(own.begin() + earlier), std::make_move_iterator(own.end()));
}

void ExercisedMachine::ApplyInSlices(std::span<const runtime::Command> commands, std::vector<std::string>& replies) {
  // To check that a partly applied command is invisible, repeat the last query that Lookup received: once before the
  // batch, and again between calls of ApplySome. Its result must not change until the batch's first command has been
  // applied completely.
  std::optional<std::string> answer;
  if (last_query_.has_value()) answer = TextOf(inner_.Lookup(*last_query_));
  for (uint64_t slices = 0; !commands.empty(); ++slices) {
    const size_t before = replies.size();
    const size_t applied = inner_.ApplySome(commands, replies);
    if (applied > commands.size() || replies.size() != before + applied) {
      return context_.Fail("OneReplyEachProp",
                           absl::StrCat("Apply added ", std::ssize(replies) - static_cast<ptrdiff_t>(before),
                                        " replies to ", applied, " commands"));
    }
    if (applied != 0) {
      commands = commands.subspan(applied);
      answer.reset();
      slices = 0;
    } else if (slices > kSlicesPerCommandMax) {
      return context_.Fail("ApplySomeEndsProp", absl::StrCat("ApplySome returned 0 for ", Quoted(commands[0].bytes),
                                                             " ", slices, " times in a row"));
    } else if (answer.has_value()) {
      const std::string now = TextOf(inner_.Lookup(*last_query_));
      if (now == *answer) continue;
      context_.Fail("PartialApplyHiddenProp",
                    absl::StrCat("the answer to ", Quoted(*last_query_), " changed from ", Quoted(*answer), " to ",
                                 Quoted(now), " before ApplySome had finished ", Quoted(commands[0].bytes)));
    }
  }
}

// ---- Lookups and snapshots -----------------------------------------------------------------------------

absl::StatusOr<std::string> ExercisedMachine::Lookup(std::string_view query) {
  last_query_ = query;
  query_.Reserve(1, query.size());
  absl::StatusOr<std::string> answer = inner_.Lookup(query_.Lend(query));
  query_.Overwrite();
  return answer;
}

// `held_` is a snapshot that is kept open to check that later commands do not change it. Restore abandons that
// check, because an in-memory state machine need not keep its snapshots readable across a restore. A durable one
// must, but it is never restored through this method.
absl::Status ExercisedMachine::Restore(runtime::SnapshotSource& source) {
  held_.reset();
  return inner_.Restore(source);
}

void ExercisedMachine::HoldState(Index before) {
  absl::StatusOr<std::string> expected = runtime::ReadToEnd(*inner_.Freeze());
  if (expected.ok()) held_ = HeldState{inner_.Freeze(), *std::move(expected), "", before};
}

void ExercisedMachine::ReadHeldState() {
  const bool reads_all = choices_.Below(3) == 0;
  do {
    if (choices_.Below(2) == 0) held_->source->Seek();
    // The pieces read from the snapshot source grow with the bytes read so far, so that a large snapshot takes few
    // calls of Read.
    const uint64_t scale = (uint64_t{1} << choices_.Below(8)) + held_->read.size() / 8;
    const absl::StatusOr<std::string> piece = held_->source->Read(1 + choices_.Below(scale));
    if (piece.ok() && !piece->empty()) {
      held_->read += *piece;
      continue;
    }
    if (piece.ok() && held_->read != held_->expected) {
      context_.Fail("FrozenStateProp",
                    absl::StrCat("two calls of Freeze before the command at ", held_->before,
                                 " yield different bytes. One source was read in small pieces while later commands "
                                 "were applied (here), and the other at once (there)",
                                 DescribeFirstDifference(held_->read, held_->expected)));
    }
    return held_.reset();
  } while (reads_all);
}

}  // namespace lockstep::sim
