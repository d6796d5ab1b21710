#include "runtime/group/bootstrap/census.h"

#include <algorithm>
#include <sstream>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "runtime/crc32c.h"

namespace lockstep::runtime::census {
namespace {

constexpr size_t kEndsMax = 16;

// Returns true if each entry of a log that ends at `last` is in the log of `newest`, or conflicts with a committed one.
bool Covers(const Standing& newest, LogPosition last) {
  const auto contains = [last](LogPosition end) { return end.term == last.term && end.index >= last.index; };
  return !IsBelow(newest.committed, last) || std::ranges::any_of(newest.ends, contains);
}

// Returns true if the conditions 4 and 5 hold for `newest`.
bool IsNewest(NodeId newest, const NodeSet& members, const std::map<NodeId, Standing>& standings) {
  return std::ranges::all_of(members, [&](NodeId member) {
    const Standing& other = standings.at(member);
    const LogPosition last = other.ends.front();
    const bool shares_history = member == newest || last.index == 0 || std::ranges::contains(other.witnessed, newest);
    return shares_history && Covers(standings.at(newest), last);
  });
}

}  // namespace

bool IsBelow(LogPosition a, LogPosition b) { return std::tie(a.term, a.index) < std::tie(b.term, b.index); }

Standing StandingOf(const Log& log, Index committed, const roster::Roster& roster) {
  const Configuration& configuration = log.configuration().configuration;
  committed = std::clamp(committed, log.base_index(), log.last_index());
  Standing standing{.configuration = Crc32c(ToString(configuration)),
                    .committed = {committed, log.TermAt(committed).value_or(0)},
                    .ends = {{log.last_index(), log.last_term()}}};
  while (standing.ends.size() < kEndsMax && standing.ends.back().term > standing.committed.term) {
    const Index end = log.FirstIndexFrom(standing.ends.back().term) - 1;
    standing.ends.push_back({end, log.TermAt(end).value_or(0)});
  }
  for (const NodeId member : configuration.Members()) {
    const AcknowledgedPosition seen = roster.Find(member).seen;
    if (seen.index != 0 && seen.term >= log.last_term()) standing.witnessed.push_back(member);
  }
  return standing;
}

absl::StatusOr<LogPosition> FindFloor(const Configuration& configuration, const std::map<NodeId, Standing>& standings) {
  const NodeSet members = configuration.Members();
  const uint32_t checksum = Crc32c(ToString(configuration));
  std::string missing;
  for (const NodeId member : members) {
    const auto at = standings.find(member);
    const std::string name = "node " + ToString(member);
    if (at != standings.end() && at->second.has_taken_part)
      return absl::FailedPreconditionError(name + " has gone on without these files, or does not compare copies");
    if (at != standings.end() && at->second.configuration != checksum)
      return absl::FailedPreconditionError(name + " knows other members");
    if (at == standings.end()) absl::StrAppend(&missing, missing.empty() ? "" : ", ", name);
  }
  if (!missing.empty()) return absl::UnavailableError(missing + " to start");
  const auto is_undecided = [&](NodeId member) {
    return !standings.at(member).is_older && !standings.at(member).is_checked;
  };
  if (std::ranges::any_of(members, is_undecided)) return absl::UnavailableError("all members to reach each other");
  const auto is_intact = [&](NodeId voter) -> uint64_t { return standings.at(voter).is_older ? 0 : 1; };
  if (configuration.QuorumValue(is_intact) == 1)
    return absl::FailedPreconditionError("a majority can go on without these files");
  for (const NodeId member : members) {
    if (configuration.IsVoter(member) && is_intact(member) == 1 && IsNewest(member, members, standings))
      return standings.at(member).ends.front();
  }
  return absl::FailedPreconditionError("no voter's log can be shown to include all the others");
}

std::string Encode(const Standing& standing) {
  std::ostringstream out;
  out << standing.is_checked << ' ' << standing.is_older << ' ' << standing.is_waiting << ' ' << standing.configuration
      << ' ' << standing.committed.index << ' ' << standing.committed.term;
  for (const LogPosition end : standing.ends) out << " e " << end.index << ' ' << end.term;
  for (const NodeId node : standing.witnessed) out << " w " << node.number << ' ' << node.incarnation;
  return out.str();
}

absl::StatusOr<Standing> Decode(std::string_view text) {
  std::istringstream in{std::string(text)};
  Standing standing;
  in >> standing.is_checked >> standing.is_older >> standing.is_waiting >> standing.configuration >>
      standing.committed.index >> standing.committed.term;
  for (char label = 0; in >> label;) {
    if (label == 'e') {
      LogPosition& end = standing.ends.emplace_back();
      in >> end.index >> end.term;
    } else {
      NodeId& node = standing.witnessed.emplace_back();
      in >> node.number >> node.incarnation;
    }
  }
  if (standing.ends.empty() || Encode(standing) != text) return absl::InvalidArgumentError("the standing is malformed");
  return standing;
}

}  // namespace lockstep::runtime::census
