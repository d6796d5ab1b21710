// RocksDB 7.8 does two things without going through its Env: it waits on condition variables, and generates session
// ids.
//
// rocksdb_hooks.cc redefines these two RocksDB functions, and the dynamic linker prefers a program's own definitions.
// The replacements delegate to a database's clock if that is a HookedClock. All other databases behave as before.
//
// With RocksDB 8 to 11, a third hook fixes the order in which any database flushes its column families.
#ifndef LOCKSTEP_SIM_ROCKS_ROCKSDB_HOOKS_H_
#define LOCKSTEP_SIM_ROCKS_ROCKSDB_HOOKS_H_

#include <rocksdb/system_clock.h>

#include <string>

namespace lockstep::sim {

// Ends the process with an explanation unless the hooks have been tried with `version`, such as "7.8".
void RequireTriedRocksDb(const std::string& version);

class HookedClock : public rocksdb::SystemClock {
 public:
  HookedClock();
  const char* Name() const final;

  // Replaces a wait on a condition variable. The mutex is released during the call, which may return spuriously.
  virtual void AwaitSignal() = 0;
  // Returns a RocksDB session id of 20 base-36 digits that is unique within the simulation run.
  virtual std::string NextSessionId() = 0;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_ROCKS_ROCKSDB_HOOKS_H_
