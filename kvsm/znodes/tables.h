// Tables holds all of a State's replicated data: the head (the last zxid and the clock), the sessions and the tree.
#ifndef LOCKSTEP_KVSM_ZNODES_TABLES_H_
#define LOCKSTEP_KVSM_ZNODES_TABLES_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "kvsm/work.h"
#include "kvsm/znodes/journal.h"
#include "kvsm/znodes/rows.h"
#include "kvsm/znodes/sessions.h"
#include "kvsm/znodes/tree.h"

namespace lockstep::znodes {

struct Tables final : RowSource {
  // Creates tables without any node. `counter` must outlive this object.
  explicit Tables(kvsm::Work& counter)
      : work(counter), journal(*this, work), sessions(journal, work), tree(journal, work) {}

  // Adds the four nodes that always exist to an empty tree.
  void AddSystemNodes();

  // Returns the time that the state machine's logical clock, on which all deadlines are measured, would show after a
  // command with the log timestamp `log_millis`. Does not advance the clock.
  int64_t ClockAt(int64_t log_millis) const;
  // Tells the journal that the `head` row, which holds the last zxid and the logical clock, is about to change. Call
  // this method before a command changes that row.
  void WillChangeHead();
  // Advances the state machine's logical clock for a command with the log timestamp `log_millis`. This method calls
  // WillChangeHead, so the command need not call it again before changing the `head` row (last zxid and clock).
  void AdvanceClock(int64_t log_millis);

  void ReadRow(std::string_view name, std::string& value) const override;
  bool ScanRows(std::string_view after, RowScanner scanner) const override;

  kvsm::Work& work;
  Journal journal;
  HeadRow head;
  Sessions sessions;
  Tree tree;
};

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_TABLES_H_
