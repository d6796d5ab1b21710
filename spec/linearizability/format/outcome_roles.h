// This file gives each status and each error of a history file a role: ok, fail, unknown or absent.
//
// A text has a certain role if --map gives it one, or if it is a known phrase as a whole. A text that speaks of a
// timeout or a broken connection, outside the operation's own key and value, leaves the outcome unknown. Any other text
// gets the role that permits the most orders, and each of its other plausible roles becomes another reading of the
// file.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_OUTCOME_ROLES_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_OUTCOME_ROLES_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/history_file.h"

namespace lockstep::linearizability::format {

enum class OutcomeWord : uint8_t {
  kOk,
  kFail,
  kUnknown,  // The client does not know whether the operation took effect.
  kAbsent,   // The key does not exist, or the queue is empty.
  kError,    // Something went wrong, and the text does not say what.
  kOther,
};

// Interprets a status, which must match a known word as a whole.
OutcomeWord StatusWord(std::string_view text);

// Returns true if a status or an error says that no response arrived, as after a timeout or a reset connection.
bool SaysNoResponse(std::string_view text);

struct OutcomeRole {
  OutcomeWord word = OutcomeWord::kOther;
  bool is_mapped = false;
  bool may_be_refusal = false;  // If true, the error leaves the outcome unknown, but fits a status that says "fail".
  std::string kind;  // This is the text with `*` for the operation's key and value, addresses and long numbers.
};

// Returns the role of data[field], a status or an error of `event`. No error proves that an operation had no effect.
OutcomeRole RoleOfOutcome(const Data& data, uint32_t field, bool is_status, const Event& event, const FieldMap& map);

// Removes the reasons of `event` that are null, "", 0 or false and so report nothing, unless they are a mapped code.
void DropEmptyReasons(const Data& data, const ReadOptions& options, Event* event);

// OutcomeRoles collects the kinds of outcome whose role is not certain.
class OutcomeRoles {
 public:
  explicit OutcomeRoles(const ReadOptions& options) : options_(options) {}

  // Takes the completion of an operation. It has the type that the most permissive role gives it.
  void Add(const Data& data, const Event& event, uint32_t line);
  // Adds the other readings to `file`, and a row for each kind to its table.
  void Finish(HistoryFile* file) const;

 private:
  struct Seen {
    uint32_t line = 0;
    OutcomeWord word = OutcomeWord::kOther;
    bool is_open = false;     // If true, some operation's outcome depends on the role.
    bool is_unknown = false;  // If false, the file says of each such operation that it failed.
    bool may_be_ok = false, may_fail = false, may_be_absent = false;
    bool ends_write = false;      // An outcome that ends a plain write cannot mean that the key is absent.
    bool may_refuse_cas = false;  // If true, the error may say that a cas failed before its comparison.
    bool may_be_unknown = false;  // If true, the status says that something failed, but not that it had no effect.
  };

  const ReadOptions& options_;
  std::map<std::string, Seen> kinds_;
  bool overflows_ = false;
  bool has_unknown_ = false;       // If true, the file has a way to say that an outcome is unknown.
  uint32_t cas_failure_line_ = 0;  // On this line, a status or an error says that a record's cas failed.
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_OUTCOME_ROLES_H_
