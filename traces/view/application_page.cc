#include "traces/view/application_page.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "nlohmann/json.hpp"
#include "traces/application.h"
#include "traces/reader.h"
#include "traces/text.h"
#include "traces/view/application_story.h"
#include "traces/view/page.h"
#include "traces/view/page_template.h"

namespace lockstep::traces::view {
namespace {

proto::Activity RowOf(const proto::Record& record) {
  if (record.has_activity()) return record.activity();
  proto::Activity row;
  row.set_time_micros(TimeMicros(record));
  row.set_server(record.fault().node().number());
  row.set_text(record.fault().name());
  return row;
}

// MemberStates describes the Raft node on each server.
class MemberStates {
 public:
  void Take(const proto::Record& record) {
    const auto key = [&record](const proto::NodeId& node) { return std::pair(record.group(), node.number()); };
    if (record.has_start()) {
      const proto::Start& start = record.start();
      servers_[key(start.node())] = start.server() != 0 ? start.server() : start.node().number();
    }
    if (record.has_crash()) words[servers_[key(record.crash().node())]] = "down";
    if (!record.has_start() && !record.has_step()) return;
    const proto::NodeState& state = record.has_step() ? record.step().state() : record.start().state();
    const char* const role = state.role() == proto::ROLE_LEADER     ? "leader"
                             : state.role() == proto::ROLE_FOLLOWER ? "follower"
                                                                    : "candidate";
    words[servers_[key(record.has_step() ? record.step().node() : record.start().node())]] =
        absl::StrCat(role, " in term ", state.term(), ", committed ", state.commit_index());
  }

  std::map<uint32_t, std::string> words;

 private:
  std::map<std::pair<uint64_t, uint32_t>, uint32_t> servers_;
};

}  // namespace

absl::StatusOr<std::string> ApplicationPage(const std::string& path, const std::string& name,
                                            std::vector<Sentence> sentences) {
  constexpr size_t kShownRowsMax = 5000;
  constexpr size_t kKeptRowsMax = 200'000;  // The story may reach further back than the page's rows.
  absl::StatusOr<Reader> reader = Reader::Open(path);
  if (!reader.ok()) return reader.status();
  ApplicationRun run;
  MemberStates members;
  size_t count = 0;
  for (proto::Record record;;) {
    const absl::StatusOr<bool> more = reader->Next(&record);
    if (!more.ok()) return more.status();
    if (!*more) break;
    if (record.has_header() && !IsOfApplication(record.header())) return std::string();
    if (record.end().has_violation()) run.violation = record.end().violation();
    members.Take(record);
    if (!ConcernsApplication(record) || record.has_log()) continue;  // The simulator's own lines have no lane.
    if (run.rows.size() == kKeptRowsMax) run.rows.erase(run.rows.begin(), run.rows.begin() + kKeptRowsMax / 2);
    run.rows.push_back(RowOf(record));
    ++count;
  }
  run.members = std::move(members.words);
  const size_t first = run.rows.size() - std::min(run.rows.size(), kShownRowsMax);
  nlohmann::ordered_json data = {{"title", name},
                                 {"property", run.violation.property()},
                                 {"first", first},
                                 {"omitted", count - (run.rows.size() - first)},
                                 {"rows", nlohmann::ordered_json::array()}};
  for (size_t at = first; at < run.rows.size(); ++at) {
    const proto::Activity& row = run.rows[at];
    data["rows"].push_back({{"time", row.time_micros()},
                            {"kind", row.kind()},
                            {"phase", row.phase()},
                            {"span", row.span()},
                            {"server", row.server()},
                            {"lane", row.lane()},
                            {"text", row.text()},
                            {"quoted", IsQuoted(row, run.violation.evidence())}});
  }
  if (!run.violation.property().empty()) data["story"] = ToJson(TellApplication(run, std::move(sentences)));
  return Assemble({kApplicationHtml, kApplicationScript}, name, data);
}

}  // namespace lockstep::traces::view
