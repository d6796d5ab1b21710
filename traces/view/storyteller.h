// Storyteller tells how a run of a Raft group came to its violation.
//
// Each sentence states an event of the trace, and none claims a cause. The choice of events and of the faults that stay
// visible is a heuristic, so the page can show the other faults too.
#ifndef LOCKSTEP_TRACES_VIEW_STORYTELLER_H_
#define LOCKSTEP_TRACES_VIEW_STORYTELLER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "traces/view/chronicle.h"
#include "traces/view/columns.h"
#include "traces/view/explanation.h"
#include "traces/view/story.h"

namespace lockstep::traces::view {

// An EntryMark says which cells of the table of logs the page marks.
struct EntryMark {
  uint64_t index = 0;
  uint64_t lost_index = 0, lost_term = 0;
  std::set<uint32_t> lacking;  // These nodes lack the lost entry at the violation.
};

class Storyteller {
 public:
  // Requires that `columns` have a violation.
  Storyteller(const Columns& columns, const Chronicle& chronicle);

  const Story& story() const { return story_; }
  const EntryMark& mark() const { return mark_; }

 private:
  using Change = Chronicle::Change;
  struct Commit {
    int event = 0;
    uint32_t node = 0;
    Holding entry;
  };

  // storyteller.cc has the parts that all stories share, and the stories of elections and clients.
  void Say(int event, std::string text, Weight weight);
  EventKind KindAt(int event) const { return static_cast<EventKind>(columns_.events.kind[event]); }
  // Returns the election of `node` that was the last one up to `event`. If `node` is 0, any node's counts.
  const Change* LastElection(uint32_t node, int event) const;
  void TellElection(const Change& election, Weight weight);
  void TellRestart(const Change& start, const std::string& how);
  // Adds to each told crash how long the node is down, unless another sentence tells its start.
  void TellReturns();
  void TellMembers(Weight weight);
  void TellLastStep();
  void TellOtherViolations();
  void TellVotes();
  void TellClients();
  void TellAnswer(int event, Weight weight);

  // entry_story.cc follows one index through all logs.
  uint64_t FindConflict() const;
  void FindLostEntry();
  std::vector<Commit> CommitsAt(uint64_t index) const;
  void TellEntry(uint64_t index);
  void TellCommit(uint64_t index, const Commit& commit);
  void TabulateEntries(uint64_t index, const std::map<Holding, std::set<uint32_t>>& holders);

  // cluster_story.cc tells how far the cluster came, and tabulates its nodes.
  void TellCluster();
  void TellLeadership();
  void TellFailedCalls();
  void TabulateNodes();

  // fault_story.cc puts faults into words, and chooses those that stay visible.
  // Returns true if `event` is a crash, or another fault that strikes more than one message.
  bool IsMajorFault(int event) const;
  void TellFault(int event, Weight weight);
  // Returns the position in the columns of the cut that stands at `event`.
  std::optional<size_t> CutAt(int event) const;
  // Returns whom `node` cannot reach at `event`, or an empty string.
  std::string CutInWords(uint32_t node, int event) const;
  void TellCut(uint32_t node, int event, Weight weight);
  void TellDelays();
  void HideFaults();

  const Columns& columns_;
  const Chronicle& chronicle_;
  const Explanation why_;
  const int end_;        // This is the event of the violation.
  const uint32_t node_;  // This is the lane of the violation, or 0.
  std::vector<const Change*> elections_;
  std::optional<Commit> lost_;
  std::set<int> involved_;  // These faults stay visible, whatever their time and node.
  int begin_;               // Other faults before this event are hidden.
  Story story_;
  EntryMark mark_;
};

}  // namespace lockstep::traces::view

#endif  // LOCKSTEP_TRACES_VIEW_STORYTELLER_H_
