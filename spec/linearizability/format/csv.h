// CsvTable reads a file of comma-separated values whose header names the columns. Each row becomes an object, as
// in JSON. Semicolons and tabs may separate the values too. A title, comments and `sep=;` may precede the header.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_CSV_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_CSV_H_

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/source.h"

namespace lockstep::linearizability::format {

// Appends the value of a cell to `data`. A cell that is valid JSON has that value, an empty one is nil, and any other
// is a string.
void AddCell(const std::string& text, size_t offset, Data& data);

class CsvTable {
 public:
  // Returns the table if a header of at least three names is among the first lines from the offset `begin` on.
  // `source` must outlive it.
  static std::optional<CsvTable> At(const Source& source, size_t begin);

  // Appends the row at the offset *at to `data`, and moves *at to the next row. The data must not outlive the table.
  // Errors: InvalidArgument with the position.
  absl::Status ReadRow(size_t* at, Data& data) const;
  // Hands each row to `take`, which may refuse it. Reports the title and each repeated header to `taker`.
  absl::Status ReadRows(EventTaker& taker, const std::function<absl::Status(Data&)>& take) const;
  size_t first_row() const { return first_row_; }

 private:
  struct Cell {
    size_t offset;
    std::string text;
    std::string_view padded;  // If the cell has blanks around its text, this is all of it.
  };

  CsvTable(const Source& source, char separator) : source_(&source), separator_(separator) {}
  // Returns the table if the line at `begin` can be its header.
  static std::optional<CsvTable> WithHeaderAt(const Source& source, size_t begin, char separator);
  absl::Status Split(size_t* at, std::vector<Cell>* cells) const;
  // Returns the number of cells in the line at `at`, and the number of those that are not empty.
  std::pair<size_t, size_t> CountCells(size_t at) const;
  // Returns the offset of the first line from `at` on that is no comment.
  size_t SkipComments(size_t at) const;

  const Source* source_;
  char separator_;
  std::vector<Cell> names_;
  size_t first_row_ = 0;
  size_t title_lines_ = 0;
  std::string_view header_;
  bool is_padded_ = false;  // If true, the header has blanks around its names, so those around cells are layout too.
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_CSV_H_
