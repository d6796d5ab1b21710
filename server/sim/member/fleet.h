// Fleet holds the simulated hosts of one simulation run.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_FLEET_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_FLEET_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <vector>

#include "server/sim/member/context.h"
#include "server/sim/member/host.h"

namespace lockstep::sim::member {

class Fleet {
 public:
  explicit Fleet(Context& context) : context_(context) {
    for (uint32_t number = 1; number <= kServersMax + 1; ++number) hosts_.emplace_back(context, number);
  }

  Host& operator[](uint32_t number) { return hosts_[number - 1]; }
  // Returns an extra host, which exists only to create a data directory of a foreign cluster. It has no network
  // connections, and no faults are injected into it.
  Host& stranger() { return hosts_.back(); }
  std::deque<Host>& all() { return hosts_; }

  // Returns the hosts that satisfy `wanted`, excluding stranger().
  std::vector<Host*> Select(const std::function<bool(const Host&)>& wanted) {
    std::vector<Host*> selected;
    for (Host& host : hosts_) {
      if (&host != &stranger() && wanted(host)) selected.push_back(&host);
    }
    return selected;
  }
  // Returns a random host among those that Select returns, or null if there is none.
  Host* Pick(const std::function<bool(const Host&)>& wanted) {
    const std::vector<Host*> selected = Select(wanted);
    return selected.empty() ? nullptr : context_.Pick(selected);
  }

  // Returns true if `host` belongs to the newest cluster, and the operator is not removing it.
  bool Serves(const Host& host) const {
    return host.cluster() == &context_.clusters.back() && host.expectation() == Host::Expectation::kNone;
  }
  // Returns true if such a host votes, or is about to.
  bool IsMember(const Host& host) const { return Serves(host) && !host.command_line().is_observer; }
  std::vector<Host*> Observers() {
    return Select([this](const Host& host) { return Serves(host) && !IsMember(host); });
  }
  std::vector<Host*> Serving() {
    return Select([this](const Host& host) { return Serves(host); });
  }
  std::vector<Host*> Members() {
    return Select([this](const Host& host) { return IsMember(host); });
  }
  Host* PickListeningMember() {
    return Pick([this](const Host& host) { return Serves(host) && host.is_listening(); });
  }

 private:
  Context& context_;
  std::deque<Host> hosts_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_FLEET_H_
