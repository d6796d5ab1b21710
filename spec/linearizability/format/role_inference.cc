#include "spec/linearizability/format/role_inference.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "spec/linearizability/format/read.h"
#include "spec/linearizability/format/reading_table.h"

namespace lockstep::linearizability::format {
namespace {

// Returns true if a field or an outcome of the file has no certain role.
bool HasOpenRoles(const HistoryFile& file) {
  return !file.caveats.empty() ||
         std::ranges::any_of(file.table, [](const TableRow& row) { return !row.others.empty(); });
}

std::string AsOption(const MapEntries& entries) { return MapOption(absl::StrJoin(entries, ",")); }

class Inference {
 public:
  Inference(const Source& source, const ReadOptions& options) : source_(source), options_(options) {
    options_.format.reset();
  }

  // Returns false if the objects of the file are not calls and returns.
  bool FindPairs() {
    if (!table_.Load(source_, options_, RecordTable::Fields::kAsWritten)) return false;
    has_invocations_ = std::ranges::any_of(table_.rest, [](const auto& column) {
      return IsFilled(column.second[0]) && IsOneOf(Normalized(column.second[0]->text), {"invoke", "call"});
    });
    // Jepsen's events have their own meaning, and so do those that --map describes.
    if ((table_.rest.contains("f") && table_.rest.contains("process")) ||
        std::ranges::any_of(options_.map.paths,
                            [](const auto& path) {
                              return IsOneOf(path.first, {"call", "return"});
                            }) ||
        std::ranges::count(options_.map.outcomes, "invoke", &FieldMap::Entries::value_type::first) != 0)
      return false;
    Add(InferPairs(table_));
    return !entries_.empty();
  }

  // Returns false if there is nothing to add to the options.
  bool FindRoles() {
    const bool has_own_model = options_.functions != nullptr;
    if ((has_invocations_ && options_.map.pair.empty()) || !Reload()) return false;
    Add(InferFunctionNames(table_), /*only_paths=*/has_own_model);
    if (!Reload()) return false;
    times_ = InferTimes(table_);
    if (times_.empty() && IsUnused(table_.call)) return false;
    constexpr size_t kClientsTriedMax = 6;
    for (const auto& [path, column] : table_.rest) {
      if (IsUnused(table_.client) && std::ranges::all_of(column, IsGiven) &&
          8 * CountDistinct(column) <= table_.size() && clients_.size() < kClientsTriedMax)
        clients_.push_back("client=" + path);
    }
    is_loaded_ = times_.empty();
    // A rule may need what a later one finds.
    for (int round = 0; round < 2 && !has_own_model; ++round) {
      const size_t before = entries_.size();
      for (const auto rule :
           {InferReadsAndWrites, InferValues, InferExchanges, InferOutcomeFields, InferOutcomes, InferKeys}) {
        if (Reload()) Add(rule(table_));
      }
      if (entries_.size() == before) break;
    }
    return !entries_.empty() || !times_.empty();
  }

  absl::StatusOr<HistoryFile> Read() {
    if (times_.size() > 1) RuleOutTimes();
    absl::StatusOr<HistoryFile> file = ReadHistory(source_, OptionsWith(0));
    if (!file.ok()) return file;
    MapEntries all = entries_;
    if (!times_.empty()) all.insert(all.begin(), times_[0].begin(), times_[0].end());
    file->assumed.push_back("the data shows these roles: " + AsOption(all));
    // An entry in a printed map would be final, and no longer follow the data.
    for (TableRow& row : file->table) row.is_remark = true;
    for (const std::string& entry : all) {
      const TableRow row{entry.substr(0, entry.find('=')), entry.substr(entry.find('=') + 1), {}, true};
      if (std::ranges::none_of(file->table,
                               [&](const TableRow& old) { return old.role == row.role && old.text == row.text; }))
        file->table.push_back(row);
    }
    for (size_t i = 1; i < times_.size(); ++i) {
      file->doubts.push_back({"with the times " + absl::StrJoin(times_[0], ","), AsOption(times_[0]),
                              "with " + absl::StrJoin(times_[i], ","), AsOption(times_[i]), OptionsWith(i)});
    }
    return file;
  }

 private:
  // The user's entries take precedence.
  void Add(const MapEntries& entries, bool only_paths = false) {
    for (const std::string& entry : entries) {
      const std::string text = entry.substr(entry.find('=') + 1);
      const bool is_outcome = IsOneOf(entry.substr(0, entry.find('=')), {"ok", "fail", "unknown", "absent"});
      if (entry.find(',') != std::string::npos || std::ranges::contains(entries_, entry) ||
          (only_paths && !entry.starts_with("op=")) || (is_outcome && !options_.map.MeaningOf(text, text).empty()) ||
          !AddMapArgument(entry, &options_).ok())
        continue;
      entries_.push_back(entry);
      is_loaded_ = false;
    }
  }

  bool Reload() { return is_loaded_ = is_loaded_ || table_.Load(source_, OptionsWith(0)); }

  ReadOptions OptionsWith(size_t times) const {
    ReadOptions options = options_;
    if (times < times_.size()) AddMapArgument(absl::StrJoin(times_[times], ","), &options).IgnoreError();
    return options;
  }

  // Drops the times by which a client overlaps itself, if there are others. Any field may be that client.
  void RuleOutTimes() {
    for (const std::string& client : clients_) {
      std::vector<MapEntries> fitting;
      for (size_t i = 0; i < times_.size(); ++i) {
        ReadOptions options = OptionsWith(i);
        if (!client.empty()) AddMapArgument(client, &options).IgnoreError();
        const absl::StatusOr<HistoryFile> file = ReadHistory(source_, options);
        if (file.ok() && !file->splits_clients) fitting.push_back(times_[i]);
      }
      if (fitting.empty() || fitting.size() == times_.size()) continue;
      times_ = std::move(fitting);
      return;
    }
  }

  const Source& source_;
  ReadOptions options_;
  MapEntries entries_;  // `options_` has these.
  std::vector<MapEntries> times_;
  MapEntries clients_ = {""};  // These entries may give the client. The first one leaves that to the usual names.
  RecordTable table_;
  bool is_loaded_ = false;
  bool has_invocations_ = false;  // If true, the first object calls itself an invocation.
};

}  // namespace

absl::StatusOr<HistoryFile> WithInferredRoles(const Source& source, const ReadOptions& options,
                                              absl::StatusOr<HistoryFile> by_names) {
  if (by_names.ok() && (by_names->has_header || !HasOpenRoles(*by_names))) return by_names;
  const absl::StatusOr<Format> format = options.format ? *options.format : DetectFormat(source, options);
  if (!format.ok() || (*format != Format::kIntervals && *format != Format::kJson && *format != Format::kNdjson))
    return by_names;
  Inference inference(source, options);
  const bool has_pairs = *format != Format::kIntervals && inference.FindPairs();
  // Events that can be read are no records.
  if ((by_names.ok() && *format != Format::kIntervals && !has_pairs) || !inference.FindRoles()) return by_names;
  absl::StatusOr<HistoryFile> file = inference.Read();
  const bool is_better = file.ok() || (!by_names.ok() && !has_pairs);
  return is_better ? std::move(file) : std::move(by_names);
}

}  // namespace lockstep::linearizability::format
