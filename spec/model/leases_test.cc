// This test searches all states of spec/LeaderLease.tla and spec/SessionLease.tla, within the bounds of their
// configurations. It also shows that each condition of their rules is needed.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace lockstep::model {
namespace {

// Returns the number of states that `expand` reaches from those in `open`, or nothing if `holds` is false of one.
// `expand` passes each change of a state to its second argument.
template <typename State, typename Expand, typename Holds>
std::optional<size_t> Search(std::vector<State> open, const Expand& expand, const Holds& holds) {
  std::set<State> seen(open.begin(), open.end());
  while (!open.empty()) {
    const State state = open.back();
    open.pop_back();
    if (!holds(state)) return std::nullopt;
    expand(state, [&](const auto& change) {
      State next = state;
      change(next);
      if (seen.insert(next).second) open.push_back(next);
    });
  }
  return seen.size();
}

constexpr int kTimeoutMax = 2;

enum class Flaw : uint8_t {
  kNone,
  kLeaderUsesOwnLeaseTime,
  kEvidenceShortensPromise,
  kRestartForgetsTimeout,
  kPromisePrecedesRecord,
  kRecordFallsEarly,
  kVoteCarriesNoTime,
};

struct Setting {
  int timeout = 0;
  int lease = 0;
  auto operator<=>(const Setting&) const = default;  // NOLINT(modernize-use-nullptr)
};
constexpr std::array<Setting, 5> kSettings = {{{1, 0}, {1, 1}, {2, 0}, {2, 1}, {2, 2}}};

struct Follower {
  Setting setting;
  int promise = 0;
  int recorded = 0;
  int held = 0;
  int bound = 0;
  bool has_voted = false;
  auto operator<=>(const Follower&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct LeaderState {
  int lease_time = 0;
  bool serves_reads = false;
  int lease_left = 0;
  int wait = 0;
  int round_age = 0;
  std::array<Follower, 2> followers;
  auto operator<=>(const LeaderState&) const = default;  // NOLINT(modernize-use-nullptr)
};

template <typename Step>
void ExpandLeader(const LeaderState& s, Flaw flaw, const Step& step) {
  step([](LeaderState& n) {
    n.lease_left = std::max(n.lease_left - 1, 0);
    n.wait = std::max(n.wait - 1, 0);
    n.round_age = std::min(n.round_age + 1, kTimeoutMax);
    for (Follower& follower : n.followers) {
      follower.held = std::max(follower.held - 1, 0);
      follower.bound = std::max(follower.bound - 1, 0);
    }
  });
  step([](LeaderState& n) {
    n.round_age = 0;
    for (Follower& follower : n.followers) follower.promise = 0;
  });
  // The leader and either follower are a quorum.
  const int promised = std::max(s.followers[0].promise, s.followers[1].promise);
  for (int time = 1; time <= std::min(s.lease_time, promised); ++time) {
    const int length = flaw == Flaw::kLeaderUsesOwnLeaseTime ? s.lease_time : time;
    step([length](LeaderState& n) { n.lease_left = std::max(n.lease_left, length - n.round_age); });
  }
}

template <typename Step>
void ExpandFollower(const Follower& f, Flaw flaw, const Step& step) {
  if (f.setting.timeout > f.recorded || f.held == 0 || flaw == Flaw::kRecordFallsEarly) {
    step([](Follower& n) { n.recorded = n.setting.timeout; });
  }
  const bool may_promise = f.recorded >= f.setting.timeout || flaw == Flaw::kPromisePrecedesRecord;
  if (!f.has_voted && f.setting.lease > 0 && may_promise) {
    step([](Follower& n) {
      n.promise = n.setting.lease;
      n.bound = n.setting.timeout;
    });
  }
  for (const Setting setting : kSettings) {
    step([setting, flaw](Follower& n) {
      n.setting = setting;
      n.held = flaw == Flaw::kRestartForgetsTimeout ? setting.timeout : std::max(n.recorded, setting.timeout);
      n.bound = 0;
    });
  }
}

template <typename Step>
void ExpandVote(const LeaderState& s, size_t voter, Flaw flaw, const Step& step) {
  const Follower& f = s.followers[voter];
  if (f.held > 0 || (f.bound > 0 && s.serves_reads && flaw != Flaw::kEvidenceShortensPromise)) return;
  step([&](LeaderState& n) {
    n.followers[voter].has_voted = true;
    if (flaw != Flaw::kVoteCarriesNoTime) n.wait = std::max(n.wait, f.bound);
  });
}

// Returns the number of states, or nothing if a rival can act within the lease.
std::optional<size_t> SearchLeaderLease(Flaw flaw) {
  std::vector<LeaderState> initial;
  for (int lease_time = 1; lease_time <= kTimeoutMax; ++lease_time) {
    for (const Setting first : kSettings) {
      for (const Setting second : kSettings) {
        initial.push_back({.lease_time = lease_time, .followers = {{{.setting = first}, {.setting = second}}}});
        initial.emplace_back(LeaderState(initial.back())).serves_reads = true;
      }
    }
  }
  const auto expand = [flaw](const LeaderState& s, const auto& step) {
    ExpandLeader(s, flaw, step);
    for (const size_t f : {0, 1}) {
      ExpandVote(s, f, flaw, step);
      ExpandFollower(s.followers[f], flaw,
                     [&](const auto& change) { step([&](LeaderState& n) { change(n.followers[f]); }); });
    }
  };
  return Search(initial, expand, [](const LeaderState& s) {
    return !s.followers[0].has_voted || !s.followers[1].has_voted || s.lease_left == 0 ||
           (!s.serves_reads && s.wait > 0);
  });
}

TEST(LeaderLeaseTest, SettingsMayDifferAndChange) {
  constexpr size_t kStatesOfTlc = 529'436;
  EXPECT_EQ(SearchLeaderLease(Flaw::kNone), kStatesOfTlc);
}

TEST(LeaderLeaseTest, EachGuardIsNeeded) {
  for (const Flaw flaw : {Flaw::kLeaderUsesOwnLeaseTime, Flaw::kEvidenceShortensPromise, Flaw::kRestartForgetsTimeout,
                          Flaw::kPromisePrecedesRecord, Flaw::kRecordFallsEarly, Flaw::kVoteCarriesNoTime}) {
    EXPECT_EQ(SearchLeaderLease(flaw), std::nullopt) << static_cast<int>(flaw);
  }
}

constexpr int kPeriod = 2;
constexpr int kOtherPeriod = 1;

enum class Kind : uint8_t { kBatch, kMove, kExpiry };
enum class Bug : uint8_t { kNone, kNoConfirmation, kIfKept, kIfLost, kWholePeriod, kPassesMove, kShortTakeOver };

struct LeaseEntry {
  Kind kind = Kind::kBatch;
  int at = 0;
  int time = 0;
  auto operator<=>(const LeaseEntry&) const = default;  // NOLINT(modernize-use-nullptr)
};
using Entries = std::vector<LeaseEntry>;

struct SessionState {
  int now = 0;
  std::vector<Entries> logs = {{}};
  int lag = 0;
  size_t committed = 0;
  Entries copy;
  size_t copy_term = 1;
  size_t applied = 0;
  int asked = -1;
  size_t confirmed = 0;
  int lease_until = kPeriod;
  auto operator<=>(const SessionState&) const = default;  // NOLINT(modernize-use-nullptr)

  int LogTime(size_t term) const { return term == 1 ? now : now - lag; }
};

Entries Prefix(Entries entries, size_t size) {
  entries.resize(size);
  return entries;
}

int KeptUntil(const Entries& entries, Bug bug) {
  int until = kPeriod;
  for (const LeaseEntry& entry : entries) {
    if (entry.kind == Kind::kMove) return std::max(bug == Bug::kShortTakeOver ? 0 : until, entry.time + kOtherPeriod);
    if (entry.kind == Kind::kExpiry && entry.time >= until) return 0;
    if (entry.kind == Kind::kBatch) until = std::max(until, entry.time + kPeriod);
  }
  return until;
}

template <typename Step>
void ExpandCluster(const SessionState& s, const Step& step) {
  constexpr int kTimeMax = 3;
  constexpr size_t kLengthMax = 2;
  if (s.now < kTimeMax) {
    // What can no longer prove a lease is forgotten, so that fewer states differ.
    step([](SessionState& n) {
      n.lease_until = std::max(n.lease_until, ++n.now);
      if (n.asked + kPeriod > n.now) return;
      n.asked = -1;
      n.confirmed = 0;
    });
  }
  if (s.committed < s.logs.back().size()) step([](SessionState& n) { ++n.committed; });
  for (size_t kept = s.committed; s.logs.size() == 1 && kept <= s.logs[0].size(); ++kept) {
    step([kept](SessionState& n) {
      n.logs.push_back(Prefix(n.logs[0], kept));
      n.lag = n.now - (kept == 0 ? 0 : n.logs[1].back().time);
    });
  }
  // The deposed leader's log matters only until the server has heard from the new leader.
  for (size_t t = s.copy_term - 1; t < s.logs.size(); ++t) {
    for (const Kind kind : {Kind::kBatch, Kind::kMove, Kind::kExpiry}) {
      if (s.logs[t].size() >= kLengthMax) continue;
      step([t, kind](SessionState& n) {
        n.logs[t].push_back({kind, kind == Kind::kBatch ? n.now : 0, n.LogTime(t + 1)});
      });
    }
    // Looking ahead examines every prefix of the copy, so the server may as well receive the whole log.
    step([t](SessionState& n) {
      n.copy = n.logs[t];
      n.copy_term = t + 1;
      if (t == 1) n.logs[0].clear();
      if (n.confirmed < n.copy_term) n.confirmed = 0;
    });
  }
}

template <typename Step>
void ExpandServer(const SessionState& s, Bug bug, const Step& step) {
  if (s.copy_term == s.logs.size() && s.applied < std::min(s.committed, s.copy.size())) {
    step([](SessionState& n) {
      const LeaseEntry entry = n.copy[n.applied++];
      if (entry.kind == Kind::kBatch) n.lease_until = std::max(n.lease_until, entry.at + kPeriod);
    });
  }
  step([](SessionState& n) {
    n.asked = n.now;
    n.confirmed = 0;
  });
  if (s.asked >= 0) step([](SessionState& n) { n.confirmed = n.logs.size(); });
  if (s.confirmed != s.copy_term && bug != Bug::kNoConfirmation) return;
  int renewed = 0;
  int left = kPeriod;
  for (size_t i = 0; i < s.copy.size(); ++i) {
    const LeaseEntry entry = s.copy[i];
    if (i >= s.applied && entry.kind == Kind::kMove && bug != Bug::kPassesMove) return;
    if (entry.kind != Kind::kBatch) continue;
    const int gap = entry.time - std::exchange(renewed, entry.time);
    if (i < s.applied) continue;
    if (bug != Bug::kWholePeriod) left = std::min(left, kPeriod - gap);
    const int if_kept = entry.at + kPeriod;
    const int if_lost = s.asked + left;
    const int until = bug == Bug::kIfKept ? if_kept : bug == Bug::kIfLost ? if_lost : std::min(if_kept, if_lost);
    step([until](SessionState& n) { n.lease_until = std::max(n.lease_until, until); });
  }
}

bool IsSessionKept(Bug bug) {
  const auto expand = [bug](const SessionState& s, const auto& step) {
    ExpandCluster(s, step);
    ExpandServer(s, bug, step);
  };
  const auto holds = [bug](const SessionState& s) {
    const Entries known = Prefix(s.copy, s.applied);
    const bool has_ended = std::ranges::count(known, Kind::kMove, &LeaseEntry::kind) > 0 || KeptUntil(known, bug) == 0;
    return has_ended || s.now >= s.lease_until || s.LogTime(s.logs.size()) < KeptUntil(s.logs.back(), bug);
  };
  return Search<SessionState>({SessionState()}, expand, holds).has_value();
}

TEST(SessionLeaseTest, TheTimeoutNeverStartsWhileTheServerMayAnswer) { EXPECT_TRUE(IsSessionKept(Bug::kNone)); }

TEST(SessionLeaseTest, EachConditionIsNeeded) {
  for (const Bug bug :
       {Bug::kNoConfirmation, Bug::kIfKept, Bug::kIfLost, Bug::kWholePeriod, Bug::kPassesMove, Bug::kShortTakeOver}) {
    EXPECT_FALSE(IsSessionKept(bug)) << static_cast<int>(bug);
  }
}

}  // namespace
}  // namespace lockstep::model
