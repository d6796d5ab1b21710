// LayoutOf decides whether the objects of a file are events, whole records, or halves of records.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_LAYOUT_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_LAYOUT_H_

#include "spec/linearizability/format/field_names.h"
#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/source.h"

namespace lockstep::linearizability::format {

// Returns the layout of a file or of joined files, which the map and the first object decide.
Layout LayoutOf(const Source& source, const ReadOptions& options);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_LAYOUT_H_
