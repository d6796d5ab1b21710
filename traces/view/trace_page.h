// One self-contained HTML page of a run: a lane for each node, messages as arrows, clients' operations as bars.
//
// Idea: it is shown the records of a trace one by one and keeps columns of numbers and the words of each; the page
// draws what is in view on a canvas, so that 100,000 events open as quickly as a hundred. If a property was broken, the
// page begins with the story of that, and opens there, with the chain of messages and steps that led to it.
#ifndef LOCKSTEP_TRACES_VIEW_TRACE_PAGE_H_
#define LOCKSTEP_TRACES_VIEW_TRACE_PAGE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "traces/trace.pb.h"

namespace lockstep::traces::view {

class TracePage {
 public:
  TracePage();
  ~TracePage();
  TracePage(const TracePage&) = delete;
  TracePage& operator=(const TracePage&) = delete;

  // Takes the next record of the run.
  void Take(const proto::Record& record);
  // Something else that is worth a word beside the title: "not as expected".
  void AddFact(const std::string& fact);
  // Lines that tell what the run is about.
  void SetStory(const std::string& story);
  // Gives the names of a scenario file's keys, in the order of their numbers. Call it before Take.
  void NameKeys(const std::vector<std::string>& names);
  // Declares that the run is a part of a real cluster's recordings, which begins at this Unix time. The page then
  // places its events by time, shows UTC, and calls the nodes members.
  void UseWallClock(int64_t origin_micros);
  // The page. `name` is what the run is called. Cost: about 150 bytes for each event.
  std::string Finish(const std::string& name);

 private:
  struct Columns;
  std::unique_ptr<Columns> columns_;
};

}  // namespace lockstep::traces::view

#endif  // LOCKSTEP_TRACES_VIEW_TRACE_PAGE_H_
