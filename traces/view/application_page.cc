#include "traces/view/application_page.h"

#include <deque>

#include "nlohmann/json.hpp"
#include "traces/application.h"
#include "traces/reader.h"
#include "traces/text.h"
#include "traces/view/page.h"
#include "traces/view/page_template.h"

namespace lockstep::traces::view {
namespace {

nlohmann::ordered_json RowOf(const proto::Record& record) {
  if (!record.has_activity()) {
    return {{"time", TimeMicros(record)},
            {"server", record.fault().node().number()},
            {"text", record.has_healed() ? "no further fault begins" : "fault: " + record.fault().name()}};
  }
  const proto::Activity& activity = record.activity();
  return {{"time", activity.time_micros()}, {"kind", activity.kind()},     {"phase", activity.phase()},
          {"span", activity.span()},        {"server", activity.server()}, {"lane", activity.lane()},
          {"text", activity.text()}};
}

}  // namespace

absl::StatusOr<std::string> ApplicationPage(const std::string& path, const std::string& name) {
  constexpr size_t kRowsMax = 5000;
  absl::StatusOr<Reader> reader = Reader::Open(path);
  if (!reader.ok()) return reader.status();
  nlohmann::ordered_json data = {{"title", name}};
  std::deque<nlohmann::ordered_json> rows;
  size_t count = 0;
  for (proto::Record record;;) {
    const absl::StatusOr<bool> more = reader->Next(&record);
    if (!more.ok()) return more.status();
    if (!*more) break;
    if (record.has_header() && !IsOfApplication(record.header())) return std::string();
    if (record.end().has_violation()) {
      const proto::Violation& violation = record.end().violation();
      data["violation"] = {
          {"property", violation.property()}, {"evidence", violation.evidence()}, {"time", violation.time_micros()}};
    }
    if (!ConcernsApplication(record)) continue;
    rows.push_back(RowOf(record));
    if (++count > kRowsMax) rows.pop_front();
  }
  data["rows"] = rows;
  data["omitted"] = count - rows.size();
  return Assemble({kApplicationHtml, kApplicationScript}, name, data);
}

}  // namespace lockstep::traces::view
