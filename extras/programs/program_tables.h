// ProgramTables puts the DiskTables that a program makes on its computer's simulated disk.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_PROGRAM_TABLES_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_PROGRAM_TABLES_H_

#include <map>

#include "runtime/rocks/disk_tables.h"

namespace lockstep::sim::app {

class Kernel;

class ProgramTables {
 public:
  // Adapts all tables that the calling real thread makes, until this object is destroyed.
  explicit ProgramTables(Kernel& kernel);
  ~ProgramTables();
  ProgramTables(const ProgramTables&) = delete;
  ProgramTables& operator=(const ProgramTables&) = delete;

  // Returns true if the program has made tables, and RocksDB is on the caller's stack. RocksDB reads the real clock for
  // its statistics, and starts a thread that flushes its logs.
  bool IsInRocksDb() const;

 private:
  // Gives `options` the files, threads and clock of the calling process, and thresholds that a short run meets.
  void Adapt(runtime::DiskTablesOptions& options);
  // Returns the options that all tables of the calling process share.
  const runtime::DiskTablesOptions& SharedOptions();

  Kernel& kernel_;
  bool is_used_ = false;
  mutable std::map<const void*, bool> is_of_rocksdb_;  // The keys are addresses of code.
};

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_PROGRAM_TABLES_H_
