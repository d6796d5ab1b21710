// EventTally counts the faults and the client operations of a run, so that two runs that differ can be compared.
#ifndef LOCKSTEP_SIM_RECORDING_EVENT_TALLY_H_
#define LOCKSTEP_SIM_RECORDING_EVENT_TALLY_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <tuple>

#include "traces/trace.pb.h"

namespace lockstep::sim {

class EventTally {
 public:
  struct Share {
    uint64_t repeated = 0;
    uint64_t total = 0;
  };

  void Take(const traces::proto::Record& record) {
    if (const auto& fault = record.fault(); record.has_fault() && fault.phase() != traces::proto::PHASE_END) {
      ++faults_[{fault.name(), fault.node().number(), fault.peer().number()}];
    }
    if (const auto& call = record.operation();
        record.has_operation() && call.answer() == traces::proto::ANSWER_PENDING) {
      ++operations_[{traces::proto::OperationKind_Name(call.kind()), call.client(), call.key()}];
    }
    if (record.has_log()) TakeLoggedCall(record.log().text());
  }

  // Returns how many of this run's faults `other` has too, of the same kind and at the same nodes.
  Share FaultsIn(const EventTally& other) const { return Compare(faults_, other.faults_); }
  // Returns how many of this run's operations `other` has too, of the same kind, client and register. Calls that
  // are log lines are compared by their description.
  Share OperationsIn(const EventTally& other) const { return Compare(operations_, other.operations_); }

 private:
  using Counts = std::map<std::tuple<std::string, uint32_t, uint32_t>, uint64_t>;

  // The calls of server/zookeeper/sim/connection.cc and server/sim/member/clients/careless_clients.cc are log lines.
  // ZooKeeper's requests with a negative xid, such as pings, only maintain a session.
  void TakeLoggedCall(const std::string& line) {
    if (line.starts_with("a client calls ")) ++operations_[{line.substr(0, line.find(" {")), 0, 0}];
    const size_t xid = line.starts_with("zk client ") ? line.find(" sends xid ") : std::string::npos;
    const size_t request = line.find(':', xid);
    if (request < line.find('-', xid)) ++operations_[{line.substr(request), 0, 0}];
  }

  static Share Compare(const Counts& own, const Counts& other) {
    Share share;
    for (const auto& [event, count] : own) {
      share.total += count;
      if (other.contains(event)) share.repeated += std::min(count, other.at(event));
    }
    return share;
  }

  Counts faults_;
  Counts operations_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_RECORDING_EVENT_TALLY_H_
