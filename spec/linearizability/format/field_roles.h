// FieldRoles finds the plausible roles of the fields that neither --map nor a usual name explains.
//
// Such a field is ignored, and each role that its place and its values allow becomes another reading of the file. A
// role that no reading can express, such as a result that the model lacks, becomes a caveat. A field's name never
// keeps it from being the key or the time.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_FIELD_ROLES_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_FIELD_ROLES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/history_file.h"

namespace lockstep::linearizability::format {

// Returns true if a field's name suggests a server, a client, the number of a request or a measurement.
bool IsBookkeepingName(std::string_view name);
// Returns true if the last name in a field's path suggests a table or a namespace.
bool IsScopeName(std::string_view path);

class FieldRoles {
 public:
  explicit FieldRoles(const ReadOptions& options);
  ~FieldRoles();

  // Takes each event of a client. `has_key` is true if the event's operation names its keys.
  void Add(const Data& data, const Event& event, bool has_key, uint32_t line);
  // Adds the other readings and the caveats to `file`, and a row for each field to its table.
  void Finish(HistoryFile* file) const;

  struct Field;
  // Totals describes all operations of the file.
  struct Totals {
    size_t operations = 0, with_key = 0, with_time = 0, with_client = 0, with_end = 0, transactions = 0;
    size_t results = 0, succeeded_reads = 0, succeeded_others = 0;
    bool has_records = false;
  };

 private:
  struct Sighting;
  void Visit(const Sighting& sighting, uint32_t name, const std::string& parent, bool is_remark);

  const ReadOptions& options_;
  Totals totals_;
  std::map<std::string, std::unique_ptr<Field>, std::less<>> fields_;
  bool overflows_ = false;
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_FIELD_ROLES_H_
