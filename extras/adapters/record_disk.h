// A RecordDisk holds the typed records of one node: those that are durable, and those that a crash may lose.
#ifndef LOCKSTEP_EXTRAS_ADAPTERS_RECORD_DISK_H_
#define LOCKSTEP_EXTRAS_ADAPTERS_RECORD_DISK_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>

#include "core/start.h"
#include "extras/adapters/protocol.h"

namespace lockstep::sim::adapter {

// Applies `record` to `stored`. The size of a command's entry is the command's number, so that checks compare commands.
// Returns an empty string, or else what the record would break, as the rest of a sentence about its node.
std::string ApplyRecord(const StoredRecord& record, DurableState& stored);

class RecordDisk {
 public:
  // The disk calls `on_durable` for each record that it has made durable, with the result of ApplyRecord.
  using Listener = std::function<void(const StoredRecord&, const std::string& problem)>;
  RecordDisk(const Configuration& founders, Listener on_durable);

  const DurableState& durable() const { return durable_; }
  // Returns the lines of the durable records, in the order that `boot` promises.
  std::string Lines() const;

  void Write(StoredRecord record) { unsynced_.push_back(std::move(record)); }
  // Makes `record` durable at once, after all earlier records that it would otherwise overtake in the same file. The
  // term, each key, and the log with its snapshot count as separate files.
  void Put(const StoredRecord& record);

  // Records are numbered from 0 in the order of Write. These return the numbers of the next and the oldest unsynced
  // one.
  uint64_t end() const { return begin_ + unsynced_.size(); }
  uint64_t begin() const { return begin_; }
  // Makes the records before number `end` durable.
  void SyncTo(uint64_t end);
  void DropUnsynced();

 private:
  void Store(const StoredRecord& record);

  const Listener on_durable_;
  DurableState durable_;
  std::string term_line_;
  std::string snapshot_line_;
  std::map<std::string, std::string> key_lines_;
  std::map<Index, std::string> entry_lines_;
  std::deque<StoredRecord> unsynced_;
  uint64_t begin_ = 0;
};

}  // namespace lockstep::sim::adapter

#endif  // LOCKSTEP_EXTRAS_ADAPTERS_RECORD_DISK_H_
