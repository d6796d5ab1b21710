// Reads the formats whose events are maps: EDN, Jepsen's JSON and our NDJSON.
//
// Idea: a file is a vector or list of maps, or the maps one after the other; it is read map by map.
// Contract: events go to the assembler in file order. Errors are InvalidArgument with their place.
// Left to others: scanning (edn.h, json.h), events (event.h), meaning (assembler.h).
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_MAP_FORMATS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_MAP_FORMATS_H_

#include <cstddef>
#include <functional>
#include <string_view>

#include "absl/status/status.h"
#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/source.h"

namespace lockstep::linearizability::format {

// Reads from offset `begin` to the end: [{...} ...], ({...} ...) or {...} {...}, with or without tags.
absl::Status ReadEdnEvents(const Source& source, size_t begin, EventTaker& taker, const ReadOptions& options = {});

// Returns the offset of the first character from `at` on that is neither blank nor in a comment after # or //.
size_t SkipJsonComments(std::string_view text, size_t at);

// Hands each object of [{...}, ...] or {...} {...} to `take`, which may refuse it. Several arrays may follow each
// other, and each is a part for `taker`, if that is given.
absl::Status ReadJsonObjects(const Source& source, size_t begin, const std::function<absl::Status(const Data&)>& take,
                             EventTaker* taker = nullptr);

// Returns the index of the array of records or events if the object data[0] only wraps it, as {"operations": [...]}
// does. Otherwise returns Event::kAbsent.
uint32_t WrappedRecords(const Data& data, const ReadOptions& options);

// Works like ReadJsonObjects, but looks into an object that wraps the records, and reports its other fields to `taker`.
// It also reads the rows of a CSV table.
absl::Status ReadJsonRecords(const Source& source, size_t begin, const ReadOptions& options, EventTaker& taker,
                             const std::function<absl::Status(const Data&)>& take);

// Reads [{...}, ...] or {...} {...}. A first object with a field "lockstep" is a header.
absl::Status ReadJsonEvents(const Source& source, size_t begin, EventTaker& taker, const ReadOptions& options = {});

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_MAP_FORMATS_H_
