// Coverage finds out what the recordings cannot show, so that a report claims nothing about it.
#ifndef LOCKSTEP_SIM_INCIDENT_COVERAGE_H_
#define LOCKSTEP_SIM_INCIDENT_COVERAGE_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "sim/incident/incident.h"
#include "sim/incident/names.h"

namespace lockstep::sim {

class Coverage {
 public:
  // Processes the next event of the incident.
  void Take(const Happened& happened);

  // Returns a sentence for each kind of omission, each after a space. The result is empty if there is none.
  std::string Text(const MemberNames& names, int64_t unit_micros) const;

 private:
  struct View {
    int64_t first_micros = 0;
    int64_t last_micros = 0;
    bool begins_running = false;  // The member had started before its first recorded event.
  };

  std::map<NodeId, View> views_;
  std::set<NodeId> members_;   // These were members when a recording began or ended.
  std::set<NodeId> outdated_;  // These ran a release that recorded neither refusals nor its log.
  int64_t gap_micros_ = 0;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_COVERAGE_H_
