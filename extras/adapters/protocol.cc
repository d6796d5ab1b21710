#include "extras/adapters/protocol.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <span>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "sim/links.h"

namespace lockstep::sim::adapter {
namespace {

constexpr std::array<const char*, kFeatureCount> kFeatureNames = {
    "reuse",      "read",        "transfer",    "snapshot",     "members",     "learners",
    "joint",      "on-apply",    "reorder",     "duplicate",    "unreachable", "write-failure",
    "clock-jump", "answers-all", "one-process", "half-commits", "removal-ends"};

// The checks keep something for each index, and a run appends a few thousand entries at most.
constexpr uint64_t kIndexMax = 1'000'000;
constexpr uint64_t kNumberMax = uint64_t{1} << 50;

bool IsPrintable(std::string_view line) {
  unsigned unprintable = 0;
  for (const char c : line) unprintable |= static_cast<unsigned>(static_cast<unsigned char>(c - ' ') > '~' - ' ');
  return unprintable == 0;
}

// A LineParser reads the words of one line, and remembers the first thing that it expected in vain.
class LineParser {
 public:
  explicit LineParser(std::string_view line) : line_(line), rest_(line) {
    if (!IsPrintable(line)) Expect("only printable ASCII, and no tab or carriage return");
  }

  std::string_view rest() const { return rest_; }
  void Expect(const std::string& what) {
    if (expected_.empty()) expected_ = what;
  }
  std::string_view Word(const char* name) {
    const std::string_view word = Cut(rest_, ' ');
    if (word.empty()) Expect(absl::StrCat(name, " as the next word, after one space"));
    return word;
  }
  uint64_t Number(const char* name, uint64_t high = kNumberMax, uint64_t low = 0) {
    return ToNumber(Word(name), name, low, high);
  }
  // Returns the position of the next word in `words`.
  size_t OneOf(std::span<const char* const> words) {
    const std::string_view word = Cut(rest_, ' ');
    const auto found = std::ranges::find(words, word);
    if (found != words.end()) return static_cast<size_t>(found - words.begin());
    Expect(absl::StrCat("one of ", absl::StrJoin(words, ", "), " instead of ", QuotedLine(word)));
    return 0;
  }
  Configuration Members() {
    Configuration members;
    std::string_view sets = Word("MEMBERS");
    for (NodeSet* const set : {&members.voters, &members.learners, &members.outgoing_voters}) {
      for (std::string_view list = Cut(sets, '/'); !list.empty();) {
        set->insert({static_cast<uint32_t>(ToNumber(Cut(list, ','), "each node of MEMBERS", 1, kServersMax)), 0});
      }
    }
    if (!sets.empty()) Expect("MEMBERS as VOTERS[/LEARNERS[/OUTGOING]]");
    return members;
  }
  // Skips the optional last word of a record.
  void OptionalBytes() { Cut(rest_, ' '); }
  void SkipRest() { rest_ = {}; }

  absl::Status Finish() {
    if (!rest_.empty()) Expect("the end of the line instead of " + QuotedLine(rest_));
    if (expected_.empty()) return absl::OkStatus();
    return absl::InvalidArgumentError(absl::StrCat("wrote ", QuotedLine(line_), "; expected ", expected_));
  }

 private:
  static std::string_view Cut(std::string_view& text, char separator) {
    const std::string_view first = text.substr(0, text.find(separator));
    text.remove_prefix(std::min(text.size(), first.size() + 1));
    return first;
  }
  uint64_t ToNumber(std::string_view word, const char* name, uint64_t low, uint64_t high) {
    uint64_t number = 0;
    const auto [end, error] = std::from_chars(word.begin(), word.end(), number);
    if (error == std::errc() && end == word.end() && number >= low && number <= high) return number;
    Expect(absl::StrCat(name, " to be an integer from ", low, " to ", high));
    return low;
  }

  const std::string_view line_;
  std::string_view rest_;
  std::string expected_;
};

void ParseEntry(LineParser& parser, StoredRecord& record) {
  record.index = parser.Number("INDEX", kIndexMax, 1);
  record.term = parser.Number("TERM");
  record.entry_kind = static_cast<EntryKind>(parser.OneOf(std::array{"noop", "command", "members"}));
  if (record.entry_kind == EntryKind::kCommand) {
    record.command = static_cast<uint32_t>(parser.Number("COMMAND", UINT32_MAX, 1));
  }
  if (record.entry_kind == EntryKind::kConfiguration) record.members = parser.Members();
  parser.OptionalBytes();
}

void ParseRecord(LineParser& parser, StoredRecord& record) {
  using Kind = StoredRecord::Kind;
  record.line = parser.rest();
  record.kind = static_cast<Kind>(parser.OneOf(std::array{"term", "entry", "truncate", "compact", "snapshot", "key"}));
  switch (record.kind) {
    case Kind::kTerm:
      record.term = parser.Number("TERM");
      record.vote = static_cast<uint32_t>(parser.Number("VOTE", kServersMax));
      return;
    case Kind::kEntry:
      return ParseEntry(parser, record);
    case Kind::kTruncate:
    case Kind::kCompact:
      record.index = parser.Number("INDEX", kIndexMax);
      return;
    case Kind::kSnapshot:
      record.index = parser.Number("INDEX", kIndexMax, 1);
      record.term = parser.Number("TERM");
      record.members = parser.Members();
      return parser.OptionalBytes();
    case Kind::kKey:
      record.key = parser.Word("NAME");
      parser.Word("BYTES");
      return;
  }
}

void ParseEffect(LineParser& parser, AdapterEffect& effect) {
  using Kind = AdapterEffect::Kind;
  effect.kind = static_cast<Kind>(parser.OneOf(std::array{"send", "write", "put", "sync", "apply", "restore", "done",
                                                          "members", "log", "flush", "end", "state"}));
  switch (effect.kind) {
    case Kind::kSend:
      effect.number = parser.Number("TO", UINT64_MAX);
      effect.bytes = parser.Word("BYTES");
      effect.label = parser.rest();
      return parser.SkipRest();
    case Kind::kWrite:
    case Kind::kPut:
      return ParseRecord(parser, effect.record);
    case Kind::kSync:
      effect.number = parser.Number("ID");
      return;
    case Kind::kApply:
      effect.number = parser.Number("INDEX", kIndexMax, 1);
      effect.command = static_cast<uint32_t>(parser.Number("COMMAND", UINT32_MAX, 1));
      return;
    case Kind::kRestore:
      effect.number = parser.Number("INDEX", kIndexMax);
      return;
    case Kind::kDone:
      effect.number = parser.Number("ID");
      effect.answer = static_cast<Answer>(1 + parser.OneOf(std::array{"ok", "refused", "unknown"}));
      return;
    case Kind::kMembers:
      effect.record.members = parser.Members();
      return;
    case Kind::kLog:
      return parser.SkipRest();
    case Kind::kFlush:
    case Kind::kEnd:
      return;
  }
  parser.Expect("state TERM ROLE COMMIT WAKE");
}

}  // namespace

const char* NameOf(Feature feature) { return kFeatureNames[static_cast<size_t>(feature)]; }

bool Greeting::Allows(Fault fault) const {
  static constexpr std::pair<Fault, Feature> kNeeds[] = {
      {Fault::kDuplicate, Feature::kDuplicate},     {Fault::kLateDuplicate, Feature::kDuplicate},
      {Fault::kDuplicate, Feature::kReorder},       {Fault::kLateDuplicate, Feature::kReorder},
      {Fault::kReorder, Feature::kReorder},         {Fault::kWriteFailure, Feature::kWriteFailure},
      {Fault::kDiskFull, Feature::kWriteFailure},   {Fault::kMembership, Feature::kMembers},
      {Fault::kTransfer, Feature::kTransfer},       {Fault::kSnapshot, Feature::kSnapshot},
      {Fault::kUnreachable, Feature::kUnreachable}, {Fault::kEarlyTimeout, Feature::kClockJump}};
  return std::ranges::none_of(kNeeds, [&](const auto& need) { return need.first == fault && !Has(need.second); });
}

absl::StatusOr<Greeting> ParseGreeting(std::string_view line) {
  Greeting greeting{.line = std::string(line)};
  LineParser parser(line);
  if (!line.starts_with("lockstep-adapter ")) parser.Expect("the greeting: lockstep-adapter 1 NAME FEATURE...");
  parser.Word("lockstep-adapter");
  if (parser.Word("VERSION") != "1") parser.Expect("version 1 of the protocol, the only one that this program speaks");
  greeting.name = parser.Word("NAME");
  while (!parser.rest().empty()) greeting.features.set(parser.OneOf(kFeatureNames));
  static constexpr std::pair<Feature, Feature> kNeeds[] = {
      {Feature::kLearners, Feature::kMembers}, {Feature::kJoint, Feature::kMembers},
      {Feature::kOnApply, Feature::kMembers},  {Feature::kRemovalEnds, Feature::kMembers},
      {Feature::kOneProcess, Feature::kReuse}, {Feature::kDuplicate, Feature::kReorder}};
  for (const auto& [feature, needed] : kNeeds) {
    if (greeting.Has(feature) && !greeting.Has(needed)) {
      parser.Expect(absl::StrCat("the feature ", NameOf(needed), ", which ", NameOf(feature), " needs"));
    }
  }
  if (const absl::Status status = parser.Finish(); !status.ok()) return status;
  return greeting;
}

absl::Status ParseOutput(std::string_view text, AdapterOutput& output) {
  output.effects.clear();
  while (true) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    LineParser parser(line);
    if (!line.starts_with(kStatusWord)) {
      ParseEffect(parser, output.effects.emplace_back());
      if (absl::Status status = parser.Finish(); !status.ok()) return status;
      continue;
    }
    parser.Word("state");
    output.term = parser.Number("TERM");
    output.role = static_cast<Role>(parser.OneOf(std::array{"follower", "pre-candidate", "candidate", "leader"}));
    output.commit_index = parser.Number("COMMIT");
    output.wake_millis = static_cast<int64_t>(parser.Number("WAKE", uint64_t{1} << 40));
    if (!text.empty()) parser.Expect("nothing after this line, which ends a response, but found " + QuotedLine(text));
    return parser.Finish();
  }
}

std::string QuotedLine(std::string_view line) {
  constexpr size_t kBytesMax = 120;
  const std::string shown(line.substr(0, std::min(kBytesMax, line.find('\n'))));
  return absl::StrCat("\"", absl::CHexEscape(shown), shown.size() == kBytesMax ? "...\"" : "\"");
}

}  // namespace lockstep::sim::adapter
