#include "runtime/group/bootstrap/acknowledged_position.h"

#include <algorithm>
#include <array>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace lockstep::runtime {

bool Learn(const State& state, AcknowledgedPositions& positions) {
  if (state.role != Role::kLeader) return false;
  bool learned = false;
  for (const Peer& peer : state.leading.peers) {
    const Index match = peer.progress.match_index;
    if (match == 0) continue;
    AcknowledgedPosition known = positions[peer.id];
    // All entries from `term_start_index` on belong to the current term.
    if (match >= state.leading.term_start_index) {
      known.index = known.term == state.current_term ? std::max(known.index, match) : match;
      known.term = state.current_term;
    }
    known.committed = std::max(known.committed, std::min(match, state.commit_index));
    learned = learned || known != positions[peer.id];
    positions[peer.id] = known;
  }
  return learned;
}

absl::Status Examine(const State& state, NodeId peer, const AcknowledgedPosition& position) {
  return ExamineExtent(state.current_term, state.log.last_index(), peer, position);
}

absl::Status ExamineExtent(Term term, Index last, NodeId peer, const AcknowledgedPosition& position) {
  const bool is_older =
      term < position.term || (term == position.term && last < position.index) || last < position.committed;
  if (!is_older) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat("these files are an older copy: they are in term ", term,
                                          " and end at entry ", last, ", but node ", ToString(peer),
                                          " knows that they had entry ", std::max(position.index, position.committed),
                                          " in term ", position.term,
                                          ". Restore the newest files, or remove this member from the cluster and add "
                                          "it again, as after the loss of a disk"));
}

std::string ToText(const AcknowledgedPositions& positions) {
  std::string text;
  for (const auto& [id, known] : positions) {
    absl::StrAppend(&text, "testimony ", id.number, " ", id.incarnation, " ", known.term, " ", known.index, " ",
                    known.committed, "\n");
  }
  return text;
}

absl::StatusOr<AcknowledgedPositions> ParseAcknowledgedPositions(std::string_view text) {
  AcknowledgedPositions positions;
  for (const std::string& line : std::vector<std::string>(absl::StrSplit(std::string(text), '\n', absl::SkipEmpty()))) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    std::array<uint64_t, 5> numbers{};
    bool good = words.size() == numbers.size() + 1 && words[0] == "testimony";
    for (size_t i = 0; good && i < numbers.size(); ++i) good = absl::SimpleAtoi(words[i + 1], &numbers[i]);
    const NodeId id{static_cast<uint32_t>(numbers[0]), static_cast<uint32_t>(numbers[1])};
    good = good && numbers[0] <= UINT32_MAX && numbers[1] <= UINT32_MAX;
    if (!good || !positions.emplace(id, AcknowledgedPosition{numbers[2], numbers[3], numbers[4]}).second) {
      return absl::InvalidArgumentError(absl::StrCat("malformed acknowledged position: '", line.substr(0, 100), "'"));
    }
  }
  return positions;
}

}  // namespace lockstep::runtime
