// This page shows the leaders and outages of a real cluster on a time axis, and links each to the page of its steps.
#ifndef LOCKSTEP_TRACES_VIEW_INCIDENT_PAGE_H_
#define LOCKSTEP_TRACES_VIEW_INCIDENT_PAGE_H_

#include <cstdint>
#include <string>
#include <vector>

namespace lockstep::traces::view {

// All times are Unix times in microseconds.
struct Timeline {
  struct Item {
    std::string kind;  // This is "leader", "outage", "gap" or "violation".
    std::string lane, label, text;
    int64_t from = 0, until = 0;
    int64_t steps_from = 0, steps_until = 0;  // The item links to the steps of this period.
    int page = -1;                            // This is an index into `pages`, or -1 if the steps are left out.
  };
  int64_t from = 0, until = 0;
  std::vector<std::string> facts;
  std::vector<Item> items;
  std::vector<std::string> pages;  // Each is a result of TracePage::Finish.
};

std::string IncidentPage(const std::string& name, const Timeline& timeline);

}  // namespace lockstep::traces::view

#endif  // LOCKSTEP_TRACES_VIEW_INCIDENT_PAGE_H_
