// SiteHost is a computer on which the operator may do anything. It tells the Ledger what its node does.
#ifndef LOCKSTEP_SIM_CARELESS_SITE_HOST_H_
#define LOCKSTEP_SIM_CARELESS_SITE_HOST_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "core/state.h"
#include "sim/careless/ledger.h"
#include "sim/process/supervisor.h"

namespace lockstep::sim::careless {

class Site;

class SiteHost : public Supervisor {
 public:
  // `site` outlives the host.
  SiteHost(Site& site, uint32_t number);

  // Kills the process, and starts none until Resume is called.
  void Halt();
  // Starts a process unless one runs, or the host is unused.
  void Resume();
  // An unused host has no command line. It may still have files.
  void SetUsed(bool is_used) { is_used_ = is_used; }
  bool is_used() const { return is_used_; }
  // Returns why the last process has exited, if starting it again cannot help.
  const absl::Status& refusal() const { return refusal_; }
  DiskNote& note() { return note_; }

  // Returns null unless a node runs.
  virtual const State* state() = 0;
  // Returns true if the node has applied the write of `key`, and holds its data. Requires: state() is not null.
  virtual bool Has(const std::string& key) = 0;
  // Works like Has, but the data may await a repair.
  virtual bool HasApplied(const std::string& key) { return Has(key); }

  bool Leads() final { return state() != nullptr && state()->role == Role::kLeader; }
  void RunNextTask() final;

 protected:
  // Returns a number that every restore and forced start changes. Requires: state() is not null.
  virtual uint64_t history() = 0;
  // Ends the process, whose program has failed.
  void Exit(const absl::Status& why);

 private:
  // Life describes the node that runs now.
  struct Life {
    uint64_t history = 0;
    NodeId id;
    Term first_term = 0;
    NodeId first_vote;
    bool is_founder = false;
    Index first_last_index = 0;
    bool takes_part = false;
    Index seen_index = 0;
    Index held_index = 0;
    // While this node led, its followers have acknowledged these committed entries at `noted_micros`, and those of
    // `known` a whole period earlier.
    std::map<NodeId, Index> noted;
    std::map<NodeId, Index> known;
    int64_t noted_micros = 0;
  };

  bool OnEnded(bool has_crashed) final;
  void Watch(const State& now);
  // Returns the wanted writes that untouched disks contribute to every majority of this node's voters.
  Writes FindGuarded(const State& now) const;
  void NoteFollowers(const State& now);
  // Checks that this node does not follow a leader which knows that the operator has rolled it back.
  void CheckRefusal(const State& now) const;

  Site& site_;
  DiskNote note_;
  std::optional<Life> life_;
  absl::Status refusal_;
  bool is_used_ = false;
};

}  // namespace lockstep::sim::careless

#endif  // LOCKSTEP_SIM_CARELESS_SITE_HOST_H_
