// Reads the objects of a file in EDN, JSON or CSV one by one.
//
// A file is a list of objects, the objects one after the other, an object that wraps such a list (wrapper.h), or a
// table. Errors are InvalidArgument with their place. fields.h finds the roles of an object's fields.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_MAP_FORMATS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_MAP_FORMATS_H_

#include <cstddef>
#include <functional>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/source.h"

namespace lockstep::linearizability::format {

// This function receives an object in data[0], and may refuse it.
using TakeObject = std::function<absl::Status(Data& data)>;

enum class Syntax : uint8_t { kEdn, kJson, kCsv };
Syntax SyntaxOf(const Source& source);

// Returns the offset at which JSON with an object begins behind comments and empty arrays, if it does.
std::optional<size_t> JsonBegin(std::string_view text, size_t begin);

// Returns the offset of the first character from `at` on that is neither blank nor in a comment after # or //.
size_t SkipJsonComments(std::string_view text, size_t at);

// Hands each object of [{...}, ...] or {...} {...} to `take`, which may refuse it. Several arrays may follow each
// other, and each is a part for `taker`, if that is given.
absl::Status ReadJsonObjects(const Source& source, size_t begin, const TakeObject& take, EventTaker* taker = nullptr);

// Hands each object of one file to `take`, which may refuse it. Reports the parts of the file, and the input around the
// objects, to `taker`.
absl::Status ReadObjects(const Source& source, Syntax syntax, const ReadOptions& options, EventTaker& taker,
                         const TakeObject& take);

// Reads the objects as events. An object with a field "lockstep" is a header.
absl::Status ReadEventObjects(const Source& source, Syntax syntax, EventTaker& taker, const ReadOptions& options);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_MAP_FORMATS_H_
