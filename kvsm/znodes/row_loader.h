// RowLoader rebuilds the znodes and sessions (Tables) from their stored rows, and checks that they are consistent.
#ifndef LOCKSTEP_KVSM_ZNODES_ROW_LOADER_H_
#define LOCKSTEP_KVSM_ZNODES_ROW_LOADER_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "kvsm/znodes/row_format.h"
#include "kvsm/znodes/tables.h"

namespace lockstep::znodes {

// The public methods implement those of State::Loader. After an error, every call returns that error.
class RowLoader {
 public:
  // `tables` must outlive this object.
  explicit RowLoader(Tables& tables) : tables_(tables) {}

  absl::Status Add(std::string_view name, std::string_view value);
  absl::Status Finish() const;

 private:
  // These methods return a description of what is wrong with the row, or null if the row is valid.
  const char* AddRow(std::string_view name, std::string_view value);
  const char* AddNode(const TreeKey& key, std::string_view value);
  const char* AddBranch(const TreeKey& key, std::string_view value);

  Tables& tables_;
  absl::Status status_;
  std::string last_name_;
  Node* last_node_ = nullptr;
  Node* last_parent_ = nullptr;
};

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_ROW_LOADER_H_
