// This page shows a real cluster's roles, troubles and measurements on a time axis, and links to the pages of its
// steps.
#ifndef LOCKSTEP_TRACES_VIEW_INCIDENT_PAGE_H_
#define LOCKSTEP_TRACES_VIEW_INCIDENT_PAGE_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace lockstep::traces::view {

// All times are Unix times in microseconds.
struct Timeline {
  struct Item {
    std::string kind;  // This is "leader", "outage", "trouble", "warning", "error", "gap" or "violation".
    std::string lane, label, text;
    int64_t from = 0, until = 0;
    int64_t steps_from = 0, steps_until = 0;  // The item links to the steps of this period.
    int page = -1;                            // This is an index into `pages`, or -1 if the steps are left out.
  };
  // A Span is a period in which a member ran in one role.
  struct Span {
    std::string lane, role;
    int64_t from = 0, until = 0;
  };
  struct Track {
    std::string lane, name;
    std::string unit;   // This is "us", "entries", or "/s" for counts that are shown as a rate.
    int64_t width = 0;  // Each value stands for a period of this length, which begins at its key times the width.
    std::map<int64_t, int64_t> values;
  };
  int64_t from = 0, until = 0;
  bool has_suffered = false;
  bool is_partial = false;  // The recordings may miss requests or faults.
  std::string impact, cause;
  std::vector<Span> spans;
  std::vector<Track> tracks;
  std::vector<std::string> facts;
  std::vector<Item> items;
  std::vector<std::string> pages;  // Each is a result of TracePage::Finish.
};

std::string IncidentPage(const std::string& name, const Timeline& timeline);

}  // namespace lockstep::traces::view

#endif  // LOCKSTEP_TRACES_VIEW_INCIDENT_PAGE_H_
