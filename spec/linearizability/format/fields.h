// FieldFinder gives each field of an object its role. The role comes from the user's map or from a documented name
// (field_names.h), and depends on no other object of the file. Any other field has Role::kUnknown.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_FIELDS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_FIELDS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/field_map.h"
#include "spec/linearizability/format/field_names.h"
#include "spec/linearizability/format/history_file.h"

namespace lockstep::linearizability::format {

// A Column stands for all fields of a file that have the same path. Its FieldFinder owns it.
struct Column {
  struct Entry {
    Role role;
    std::string function;  // If this normalized name is not empty, the entry holds only for that function.
  };
  std::string path, name;
  std::string plain_name;  // This is the normalized name.
  DocumentedName documented;
  double unit = 0;                 // The name states this unit of time, in nanoseconds, or none if it is 0.
  std::vector<Entry> entries;      // The map gives these roles.
  bool has_entries_below = false;  // If true, a path of the map leads into the field.
  bool has_items = false;          // If true, a path of the map leads to an item of it, or to a word if it is a text.
  bool is_flat = false;            // If true, the field is in the record itself, and not in an inner object.
  Part holds = Part::kOther;       // If the field is an object, it is this part of its record.
  absl::flat_hash_map<std::string, std::unique_ptr<Column>> children;
};

struct Field {
  Role role;
  uint32_t value;
  const Column* column;
  bool is_mapped = false;
  bool is_waived = false;  // If true, the user accepts that the check may leave this value unused.
  bool is_object = false;  // If true, `value` is the object around the field, from which a declared model selects.
};

// Fields holds the fields of one object, or of a call and its return. It is valid as long as their Data.
struct Fields {
  static constexpr uint32_t kAbsent = UINT32_MAX;

  // Returns the field with this role, or null. Of several, it prefers one that is not zero, and then one that is not
  // nil.
  const Field* Find(Role role) const;
  uint32_t operator[](Role role) const { return Find(role) == nullptr ? kAbsent : Find(role)->value; }
  // Returns the values of all fields with this role as one text, which is empty if they are nil.
  std::string Joined(Role role) const;
  // Returns the values that make up the key: the scopes, and then each key that is not nil.
  std::vector<uint32_t> KeyParts() const;
  // Returns the texts that an error may quote: keys, values, and the texts of unknown fields.
  std::vector<std::string> QuotableTexts() const;

  const Data* data = nullptr;
  std::vector<Field> all;
  std::vector<std::string> texts_of_call;  // For a return, these are the quotable texts of its call.
  std::string spelled_function;
  std::string_view function;  // The map has translated this name. It is empty for a code without a meaning.
  bool is_skipped = false;    // If true, the map says that the object is no operation.
  // If true, each field has a role of its own, and none is an outcome or an error.
  bool is_plain = true;
};

// Returns true if two values are equal in type and spelling. An absent value equals none.
bool AreEqual(const Data& data, uint32_t a, uint32_t b);
// Returns the value of a flag, which may be spelled true or false, 1 or 0, or yes or no.
std::optional<bool> FlagOf(const Datum& datum);
// Returns true if, by the user's map, the field makes a write a compare-and-set.
bool IsCondition(const Data& data, const Field& field);

class FieldFinder {
 public:
  // `options` must outlive the finder.
  FieldFinder(const ReadOptions& options, Layout layout);

  // Returns the fields of the object data[root]. They are valid until the next call. If the object is a return that
  // names no function, `function` is that of its call, as the file spells it. Appends to `data` the words of each text
  // that the map divides.
  const Fields& Find(Data& data, uint32_t root, std::string_view function = {});
  // Gives the fields that were last found the quotable texts of their call.
  void SetTextsOfCall(std::vector<std::string> texts) { fields_.texts_of_call = std::move(texts); }

  const ReadOptions& options() const { return options_; }
  Layout layout() const { return layout_; }

 private:
  Column& ChildOf(Column& parent, std::string_view name, uint32_t value);
  void Walk(Data& data, Column& parent, uint32_t collection);
  // Returns true if a declared model selects the field from `object`, and it has no further role.
  bool AddForModel(const Column& parent, const Column& column, uint32_t object);
  // Returns false if the map gives the field no role.
  bool AddMapped(Data& data, Column& column, uint32_t value);
  void AddDocumented(Data& data, Column& column, uint32_t value);
  // Leaves each role to the map's field, or else to the best of the documented names.
  void SettleRivals();
  // Drops an op that is also the phase of a return, as "read_ok" is, and a null in another function's field.
  void DropIdleRoles();
  void SetFunction(std::string_view of_call);

  const ReadOptions& options_;
  const Layout layout_;
  std::vector<FieldMap::Path> paths_;  // This has the paths of the map, and the ignored fields.
  bool depends_on_function_;
  Column root_;
  const Column* op_column_ = nullptr;  // This field last named a function.
  Fields fields_;
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_FIELDS_H_
