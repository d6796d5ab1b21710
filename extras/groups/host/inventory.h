// An Inventory remembers the groups and processes that the cluster has had, so that an administrator can tell a lost
// group from one that never existed.
//
// It is a set of facts that only grows. Each process adds what it sees, tells its peers, and stores the set in its
// shared log. Nothing but reports depends on it, so a lost note or a failed write is merely repeated later.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_INVENTORY_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_INVENTORY_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/clock.h"
#include "runtime/lifetime.h"

namespace lockstep::runtime {

class ReplicaTable;
struct ReplicaHost;

class Inventory {
 public:
  // The values are part of the stored format and of the notes.
  enum class Fact : char {
    kGroup = 'g',      // The group with this id has had a log entry.
    kDestroyed = 'd',  // Some process has destroyed that group.
    kLivesOn = 'l',    // A replica of that group has run even so, as after a restore.
    kProcess = 'p',    // The process with this number has run, or another one has had its address.
  };

  // The arguments outlive this object.
  Inventory(const ReplicaHost& host, const ReplicaTable& replicas);
  ~Inventory();

  // Adds what this process sees now.
  void Refresh();
  // Returns the numbers for which `fact` holds.
  const std::set<uint64_t>& Find(Fact fact) { return numbers_[fact]; }
  // Returns true if the group is gone on purpose. Once it has lived on, only this process's own tombstone shows that.
  bool IsDestroyed(uint64_t group);

 private:
  void Add(Fact fact, uint64_t number);
  void AddPage(std::string_view text);
  std::string EncodePage(size_t page) const;
  void Poll();
  void Save();

  const ReplicaHost& host_;
  const ReplicaTable& replicas_;
  std::vector<std::pair<Fact, uint64_t>> facts_;  // A new fact goes to the end, so only the last page changes.
  std::map<Fact, std::set<uint64_t>> numbers_;    // This indexes `facts_`.
  size_t saved_ = 0;                              // This many of `facts_` are durable.
  bool is_saving_ = false;
  size_t round_ = 0;
  Timer timer_;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_INVENTORY_H_
