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

  // Returns the value that head.clock_millis would have for a command with the log timestamp `log_millis`.
  int64_t ClockAt(int64_t log_millis) const;
  // Call this method before a command changes `head`.
  void WillChangeHead();
  // Advances the state machine's clock, head.clock_millis, for a command with the log timestamp `log_millis`. The
  // command may then change `head` without calling WillChangeHead.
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
