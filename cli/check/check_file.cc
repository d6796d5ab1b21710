#include "cli/check/check_file.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <new>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "cli/check/counterexample.h"
#include "cli/check/readings.h"
#include "cli/check/run_parts.h"
#include "spec/linearizability/declared/declared_history.h"
#include "spec/linearizability/etcd/etcd_check.h"
#include "spec/linearizability/etcd/etcd_model.h"
#include "spec/linearizability/format/output.h"
#include "spec/linearizability/format/read.h"
#include "spec/linearizability/format/survey.h"
#include "spec/linearizability/format/write.h"
#include "spec/linearizability/one_line.h"
#include "spec/linearizability/report/certificate_file.h"
#include "spec/linearizability/report/jepsen_summary.h"
#include "spec/linearizability/report/page.h"
#include "spec/linearizability/report/statistics.h"
#include "spec/linearizability/transactions/transaction_check.h"

namespace lockstep::cli {
namespace {

namespace format = linearizability::format;
namespace fs = std::filesystem;
namespace report = linearizability::report;
namespace transactions = linearizability::transactions;
using format::HistoryFile;
using format::Reading;
using format::Source;
using linearizability::CheckOptions;
using linearizability::CheckResult;
using linearizability::OneLine;
using linearizability::Stage;
using linearizability::Verdict;
using transactions::Consistency;
using transactions::TransactionResult;
using Clock = std::chrono::steady_clock;

class FileCheck {
 public:
  FileCheck(const std::string& name, const FileCheckOptions& options)
      : options_(options),
        check_(options.check),
        level_(options.consistency.value_or(Consistency::kStrictSerializable)) {
    out_.file = name;
    if (options.seconds <= 0) return;
    check_.expired = [begin = lap_, limit = options.seconds] {
      return std::chrono::duration<double>(Clock::now() - begin).count() >= limit;
    };
  }

  // If `source` is null, the file is opened by its name.
  FileVerdict Run(const Source* source, std::string* write_error) && {
    absl::Status status;
    try {
      status = source == nullptr ? Open() : Dispatch(*source);
    } catch (const std::bad_alloc&) {
      Withhold("unknown", "out of memory; raise the process's memory limit, or check a shorter history");
    }
    *write_error = std::string(written_.message());
    const bool is_joined = source != nullptr && source->is_joined();
    if (is_joined) {
      for (std::string* text : {&out_.reason, &out_.explanation, &out_.jepsen}) *text = WithFileNames(*text, *source);
      for (std::string& text : out_.assumed) text = WithFileNames(text, *source);
      out_.assumed.emplace_back("the files are one run, and their times come from one clock (--join)");
    }
    if (format::IsRefusalOfUnknowns(status)) AskForMap(std::string(status.message()), source);
    if (status.ok() || format::IsRefusalOfUnknowns(status)) return std::move(out_);
    FileVerdict error{.file = out_.file, .verdict = "error", .reason = std::string(status.message())};
    const std::string name = OneLine(error.file);
    absl::StrReplaceAll({{error.file, name}}, &error.reason);
    if (!error.reason.contains(name) && name != "-" && !is_joined)
      error.reason = absl::StrCat(name, ": ", error.reason);
    return error;
  }

 private:
  absl::Status Open() {
    if (const std::vector<std::string> files = EtcdFilesIn(out_.file); !files.empty()) return CheckEtcdDirectory(files);
    if (std::error_code ignored; fs::is_directory(out_.file, ignored)) {
      return absl::InvalidArgumentError(
          out_.file +
          ": is a directory without a history.edn or client-*/operations.json; name a history file "
          "(Jepsen's binary test.jepsen is not read)");
    }
    const absl::StatusOr<Source> source = Source::Open(out_.file);
    return source.ok() ? Dispatch(*source) : source.status();
  }

  absl::Status Dispatch(const Source& source) {
    const absl::StatusOr<format::Format> kind =
        options_.read.format ? *options_.read.format : DetectFormat(source, options_.read);
    if (!kind.ok()) return kind.status();
    out_.format = Name(*kind);
    if (options_.model != nullptr) return CheckDeclared(source);
    if (*kind != format::Format::kEtcdReport) return CheckBuiltIn(source);
    format::EtcdReport etcd;
    if (absl::Status status = ReadEtcdOperations(source, options_.read, &etcd); !status.ok()) return status;
    return CheckEtcd(etcd, /*is_whole=*/false);
  }

  double Lap() {
    const Clock::time_point begin = std::exchange(lap_, Clock::now());
    return std::chrono::duration<double>(lap_ - begin).count();
  }

  std::string Words(Verdict verdict) const {
    if (verdict == Verdict::kUnknown) return "unknown (budget)";
    const std::string holds = level_ == Consistency::kStrictSerializable
                                  ? "linearizable"
                                  : absl::StrReplaceAll(std::string(Name(level_)), {{"isolation", "isolated"}});
    return absl::StrCat(verdict == Verdict::kLinearizable ? "" : "not ", holds);
  }

  void Withhold(const char* verdict, std::string reason) {
    out_.status = CheckStatus::kUnknown;
    out_.verdict = verdict;
    out_.reason = std::move(reason);
  }

  // `message` is that of RefuseUnknowns.
  void AskForMap(const std::string& message, const Source* source) {
    const size_t end = message.find('\n');
    Withhold("not checked",
             message.substr(0, end) + "; complete the map that --print-map writes, and pass it as --map FILE");
    out_.map = message.substr(end + 1);
    if (source != nullptr && source->is_joined()) out_.reason = WithFileNames(out_.reason, *source);
  }

  // Sets the status of the result from `verdict`. The status becomes unknown if the history tests nothing, or if the
  // verdict does not stand under every plausible reading of the file.
  absl::Status Conclude(Verdict verdict, const Doubts& doubts) {
    const bool holds = verdict == Verdict::kLinearizable;
    out_.status = holds                          ? CheckStatus::kHolds
                  : verdict == Verdict::kUnknown ? CheckStatus::kUnknown
                                                 : CheckStatus::kViolated;
    if (out_.verdict.empty()) out_.verdict = Words(verdict);
    if (out_.basis.operations() == 0) Withhold("empty", "no operations, nothing was checked");
    if (verdict == Verdict::kUnknown && out_.explanation.empty()) {
      out_.reason = "the search ran out of steps, memory or time; raise --budget, --budget-bytes or --seconds";
    }
    if (out_.status == CheckStatus::kUnknown) return absl::OkStatus();
    absl::StatusOr<Objection> objection = Challenge(verdict, doubts, [this](Verdict v) { return Words(v); });
    if (!objection.ok()) return objection.status();
    agreeing_ = std::move(objection->agreeing);
    if (!objection->reason.empty()) {
      if (!holds) DropCounterexample();
      out_.deciding_options = objection->options;
      Withhold(objection->is_ambiguous ? "ambiguous" : "unknown", objection->reason);
    } else if (const std::string why = report::WhyVacuous(out_.basis); holds && !why.empty()) {
      Withhold("unknown", why + ", so the history proves nothing");
      if (doubts.readings.empty()) return absl::OkStatus();
      const Reading& first = doubts.readings.front();
      out_.deciding_options = OptionsFor(first.option, doubts);
      absl::StrAppend(&out_.reason, " ", OneLine(first.words), "; pass ", InWords(out_.deciding_options));
    }
    return absl::OkStatus();
  }

  void DropCounterexample() {
    out_.explanation.clear();
    out_.jepsen.clear();
    out_.anomalies.clear();
    shows_counterexample_ = false;
  }

  // Replaces a counterexample that does not hold under `reading`, although the verdict does.
  void WithholdCounterexample(const Reading& reading, const Doubts& doubts) {
    DropCounterexample();
    out_.deciding_options = OptionsFor(reading.option, doubts);
    out_.reason = "every plausible reading has a violation, but not the same one; to see it, pass " +
                  InWords(out_.deciding_options);
  }

  // Makes sure that the counterexample holds under every open reading. That may replace *file and *result.
  void SettleCounterexample(const Source& source, const Doubts& doubts, HistoryFile* file, TransactionResult* result) {
    const auto decide = [this](const HistoryFile& other, const CheckOptions& check) {
      return Decide(other, check, level_);
    };
    if (const Reading* dissent = FindCommonCounterexample(source, agreeing_, check_, decide, file, result))
      return WithholdCounterexample(*dissent, doubts);
    out_.explanation.clear();
    out_.anomalies.clear();
    Explain(*file, *result);
  }

  bool HasTransactions(const HistoryFile& file) const {
    return options_.consistency || (transactions::SupportsTransactions(file.semantics) &&
                                    std::ranges::any_of(file.history.operations(), [](const auto& op) {
                                      return op.kind == linearizability::OperationKind::kTransaction;
                                    }));
  }

  absl::StatusOr<TransactionResult> Decide(const HistoryFile& file, const CheckOptions& check,
                                           Consistency level) const {
    if (HasTransactions(file)) return transactions::CheckTransactions(file.history, check, level);
    absl::StatusOr<CheckResult> result = linearizability::Check(file.history, check);
    if (!result.ok()) return result.status();
    return TransactionResult{*std::move(result)};
  }

  absl::StatusOr<Judgement> JudgeOtherReading(const Source& source, const HistoryFile& file, const Reading& doubt,
                                              Consistency level) {
    // The file need not be read again if the only doubt is one about its semantics.
    const bool is_same = doubt.semantics && file.doubts.size() == 1 && &doubt == file.doubts.data();
    absl::StatusOr<HistoryFile> other = is_same ? HistoryFile() : ReadHistory(source, doubt.other);
    if (!other.ok()) return other.status();
    const linearizability::History& history = is_same ? file.history : other->history;
    CheckOptions check = check_;
    check.want_orders = check.want_minimal_conflict = false;
    check.semantics = is_same ? *doubt.semantics : other->semantics;
    const absl::StatusOr<TransactionResult> result = Decide(is_same ? file : *other, check, level);
    if (!result.ok()) return result.status();
    // If reads of nil are the only results, a pass rests on the stricter reading, in which they count.
    if (out_.basis.results == 0 && doubt.semantics && doubt.overturns == Reading::Overturns::kPass &&
        std::ranges::any_of(file.doubts, [&](const Reading& own) { return &own == &doubt; })) {
      out_.basis = report::BasisOf(history, check.semantics);
    }
    return Judgement{result->check.verdict, std::move(other->doubts)};
  }

  // Returns what is unclear about `file` when it is checked at `level`.
  Doubts DoubtsAbout(const Source& source, const HistoryFile& file, Consistency level) {
    Doubts doubts{file.caveats, file.doubts, [this, &source, &file, level](const Reading& doubt) {
                    return JudgeOtherReading(source, file, doubt, level);
                  }};
    const std::string_view name = Name(level);
    if (file.splits_clients && (level == Consistency::kCausal || name.contains("session"))) {
      doubts.caveats.push_back(
          {"a client has operations that overlap, so they form no session; give each thread its "
           "own client",
           "", Reading::Overturns::kPass});
    }
    doubts.file_bytes = source.text().size();
    return doubts;
  }

  // Selects the strongest level that a file without invocations can show.
  absl::Status DropRealTime(HistoryFile& file) {
    if (!options_.copy.empty() || !options_.certificate.empty()) {
      return absl::InvalidArgumentError(
          "--write and --certificate need invocations, and this file has only completions");
    }
    if (level_ != Consistency::kStrictSerializable) return absl::OkStatus();
    level_ = Consistency::kSessionSerializable;
    const std::string option = "--consistency=" + std::string(Name(level_));
    file.assumed.push_back(option + " (the file has no invocations, so it shows no real-time order)");
    if (options_.consistency) {
      file.caveats.push_back({"strict serializability needs invocations; record them, or pass " + option, option,
                              Reading::Overturns::kPass});
    }
    return absl::OkStatus();
  }

  absl::Status SurveyLevels(const Source& source, const HistoryFile& file) {
    const auto survey = transactions::SurveyLevels(file.history, check_, level_, Verdict::kNotLinearizable);
    if (!survey.ok()) return survey.status();
    for (const Consistency level : survey->weakest_violated) out_.weakest_violated.emplace_back(Name(level));
    for (const Consistency level : survey->undecided) out_.undecided_levels.emplace_back(Name(level));
    // A level that holds under one interpretation of the file may fail under another.
    for (const Consistency level : survey->strongest_held) {
      const absl::StatusOr<Objection> objection =
          Challenge(Verdict::kLinearizable, DoubtsAbout(source, file, level), [this](Verdict v) { return Words(v); });
      if (!objection.ok()) return objection.status();
      const bool holds = objection->reason.empty();
      (holds ? out_.strongest_held : out_.undecided_levels).emplace_back(Name(level));
    }
    return absl::OkStatus();
  }

  absl::Status CheckBuiltIn(const Source& source) {
    absl::StatusOr<HistoryFile> file = ReadHistory(source, options_.read);
    if (!file.ok()) return file.status();
    if (!file->has_invocations) {
      if (absl::Status status = DropRealTime(*file); !status.ok()) return status;
    }
    out_.read_seconds = Lap();
    check_.semantics = file->semantics;
    absl::StatusOr<TransactionResult> result = Decide(*file, check_, level_);
    if (!result.ok()) return result.status();
    out_.check_seconds = Lap();
    const CheckResult& check = result->check;
    const bool by_graph = HasTransactions(*file) && result->fallback.empty();
    const bool has_zones = file->semantics.model == linearizability::ModelKind::kRegister ||
                           file->semantics.model == linearizability::ModelKind::kKeyValue;
    out_.engine = by_graph                                     ? "dependency graph"
                  : check.stage == Stage::kZones && !has_zones ? "no search"
                                                               : StageInWords(check.stage);
    out_.format = Name(file->format);
    out_.model = Name(file->semantics.model);
    if (HasTransactions(*file)) out_.consistency = Name(level_);
    out_.keys = file->history.key_count();
    out_.basis = report::BasisOf(file->history, file->semantics);
    out_.assumed = file->assumed;
    if (HasTransactions(*file) && !file->has_clients && file->format == format::Format::kIntervals) {
      out_.assumed.emplace_back("records without a client form sessions in the order of their times");
    }
    out_.ignored = file->ignored;
    if (level_ == Consistency::kStrictSerializable &&
        (check.verdict != Verdict::kUnknown || check.event != linearizability::kNever)) {
      out_.verdict = Describe(check);
    } else if (check.verdict == Verdict::kUnknown && !result->fallback.empty()) {
      out_.verdict = "unknown";
    }
    Explain(*file, *result);
    if (options_.report) out_.statistics = report::InWords(report::Measure(*file), *file);
    if (check.verdict != Verdict::kLinearizable) out_.jepsen = report::JepsenSummary(file->history, file->semantics);
    const Doubts doubts = DoubtsAbout(source, *file, level_);
    absl::Status status = Conclude(check.verdict, doubts);
    if (out_.status == CheckStatus::kHolds && report::NoReadCouldFail(file->history, file->semantics))
      out_.reason =
          "no read could have failed by missing a write, because none began after a write of its key had ended";
    if (by_graph && out_.status == CheckStatus::kViolated && check_.want_minimal_conflict)
      status.Update(SurveyLevels(source, *file));
    if (status.ok() && out_.status == CheckStatus::kViolated && check_.want_minimal_conflict && !agreeing_.empty())
      SettleCounterexample(source, doubts, &*file, &*result);
    if (status.ok()) written_ = WriteFiles(source, *file, *result);
    return status;
  }

  void Explain(const HistoryFile& file, const TransactionResult& result) {
    std::string& text = out_.explanation;
    if (!result.fallback.empty()) text = "The dependency graph does not decide: " + OneLine(result.fallback) + ".\n";
    if (result.anomalies.empty()) text += ExplainConflict(file.history, file.semantics, result.check);
    for (const transactions::Anomaly& anomaly : result.anomalies) {
      out_.anomalies.push_back({anomaly.name});
      for (const linearizability::OperationId id : anomaly.transactions) {
        out_.anomalies.back().lines.push_back(file.history.invoke_line(id));
      }
      for (const auto& line : transactions::Explain(file.history, anomaly))
        absl::StrAppend(&text, OneLine(line.text), "\n");
    }
    text += LogOrderInWords(file.history, result.check);
  }

  absl::Status WriteCertificate(const HistoryFile& file, const TransactionResult& result) const {
    // A violation is proved by a set of conflicting operations that can be verified independently, and a dependency
    // cycle is no such proof. For a history with anomalies, the general checker therefore runs too, to find that set.
    const absl::StatusOr<CheckResult> proof =
        result.anomalies.empty() ? result.check : linearizability::Check(file.history, check_);
    const absl::StatusOr<std::string> text = proof.ok() ? report::MakeCertificate(file, *proof) : proof.status();
    if (!text.ok()) return {text.status().code(), absl::StrCat("no certificate: ", text.status().message())};
    return format::WriteFile(options_.certificate, *text);
  }

  absl::Status WriteFiles(const Source& source, const HistoryFile& file, const TransactionResult& result) {
    absl::Status status;
    // A copy holds one interpretation and no unused input, so it would get the verdict that was withheld here.
    const bool is_in_doubt =
        out_.status == CheckStatus::kUnknown && !(out_.deciding_options.empty() && file.caveats.empty());
    if (!options_.copy.empty() && is_in_doubt) {
      absl::StrAppend(&out_.reason, "\n  ", OneLine(options_.copy),
                      " was not written, because it would hide what is unclear");
      if (out_.deciding_options.empty()) absl::StrAppend(&out_.reason, ": ", OneLine(file.caveats.front().words));
    } else if (!options_.copy.empty()) {
      status = WriteHistoryFile(file, options_.copy);
    }
    const bool is_withheld = out_.status == CheckStatus::kUnknown && result.check.verdict != Verdict::kUnknown;
    if (!options_.certificate.empty() && !is_withheld) status.Update(WriteCertificate(file, result));
    if (options_.page.empty()) return status;
    report::PageOptions page{.verdict = out_.verdict, .anomalies = result.anomalies};
    page.facts = {Counted(file.history.size(), "operation"), Counted(file.history.key_count(), "key"), Timing(out_)};
    CheckResult shown = result.check;
    if (source.is_joined())
      page.facts.emplace_back("lines are counted through all files, in the order of their names in the command");
    if (!out_.reason.empty() && result.check.verdict != Verdict::kUnknown) page.facts.push_back(out_.reason);
    if (is_withheld) shown.verdict = Verdict::kUnknown;
    if (!shows_counterexample_) {
      shown.conflict.clear();
      shown.event = linearizability::kNever;
      page.anomalies = {};
    }
    status.Update(format::WriteFile(options_.page, report::MakePage(file, shown, page)));
    return status;
  }

  absl::Status CheckDeclared(const Source& source) {
    const auto check = [&](const format::ReadOptions& read) {
      return linearizability::declared::CheckDeclared(source, read, *options_.model, check_.budget, &check_.expired);
    };
    const auto result = check(options_.read);
    if (!result.ok()) return result.status();
    out_.check_seconds = Lap();
    out_.model = options_.model->source().name();
    out_.basis = result->basis;
    out_.assumed = result->assumed;
    out_.ignored = result->ignored;
    out_.explanation = result->report.lines.empty() ? OneLine(result->words) : JoinLines(result->report.lines);
    if (result->verdict == Verdict::kUnknown && !result->words.empty()) out_.verdict = "unknown";
    const auto judge = [&](const Reading& doubt) -> absl::StatusOr<Judgement> {
      auto other = check(doubt.other);
      if (!other.ok()) return other.status();
      return Judgement{other->verdict, std::move(other->doubts)};
    };
    Doubts doubts{result->caveats, result->doubts, judge, source.text().size()};
    const absl::Status status = Conclude(result->verdict, doubts);
    if (!status.ok()) return status;
    const auto dissent = std::ranges::find_if(agreeing_, [&](const Reading& reading) {
      if (out_.status != CheckStatus::kViolated) return false;
      const auto other = check(reading.other);
      return other.ok() && other->words != result->words;
    });
    if (dissent != agreeing_.end()) WithholdCounterexample(*dissent, doubts);
    if (!options_.page.empty()) written_ = WriteDeclaredPage(source, *result);
    return status;
  }

  absl::Status WriteDeclaredPage(const Source& source, const linearizability::declared::DeclaredVerdict& result) const {
    report::PageOptions page{.verdict = out_.verdict};
    page.facts = {Counted(result.operations, "operation"), "model " + out_.model, Timing(out_)};
    if (source.is_joined())
      page.facts.emplace_back("lines are counted through all files, in the order of their names in the command");
    if (!out_.reason.empty()) page.facts.push_back(out_.reason);
    const Verdict shown = out_.status == CheckStatus::kUnknown ? Verdict::kUnknown : result.verdict;
    const linearizability::OwnReport bare{.label = result.report.label};
    return format::WriteFile(options_.page,
                             report::MakePage(result.file, shown, shows_counterexample_ ? result.report : bare, page));
  }

  absl::Status CheckEtcdDirectory(const std::vector<std::string>& files) {
    format::EtcdReport etcd;
    for (const std::string& name : files) {
      const absl::StatusOr<Source> source = Source::Open(name);
      if (!source.ok()) return source.status();
      if (absl::Status status = ReadEtcdOperations(*source, options_.read, &etcd); !status.ok()) return status;
    }
    out_.assumed.push_back(
        absl::StrCat("the ", Counted(files.size(), "file"),
                     " client-*/operations.json hold all requests; watches and server data are not checked"));
    return CheckEtcd(etcd, /*is_whole=*/true);
  }

  absl::Status CheckEtcd(const format::EtcdReport& etcd, bool is_whole) {
    const format::ReadOptions& read = options_.read;
    const auto gives_role = [](const auto& entry) { return entry.role != format::Role::kIgnore; };
    if (!options_.page.empty() || !options_.certificate.empty() || !options_.copy.empty() || options_.report ||
        options_.consistency || options_.model != nullptr || read.initial ||
        std::ranges::any_of(read.map.paths, gives_role) || !read.initial_by_key.empty() ||
        read.model.value_or(linearizability::ModelKind::kKeyValue) != linearizability::ModelKind::kKeyValue) {
      return absl::InvalidArgumentError(
          "etcd's reports have a model of their own: --model, --initial, --map, --consistency, --html, --certificate, "
          "--write and --report do not work with them");
    }
    out_.read_seconds = Lap();
    const linearizability::etcd::EtcdVerdict result =
        linearizability::etcd::CheckEtcdReport(etcd, check_.budget, &check_.expired);
    out_.check_seconds = Lap();
    if (!result.error.ok()) return result.error;
    out_.format = Name(format::Format::kEtcdReport);
    out_.model = "etcd";
    out_.engine = "search";
    out_.assumed.emplace_back("the store begins empty, at revision 1");
    out_.ignored = etcd.ignored.Phrases();
    out_.explanation = result.explanation;
    for (const format::EtcdOperation& op : etcd.operations) {
      const bool is_unknown = op.response == format::EtcdOperation::Response::kUnknown;
      out_.basis.Count(is_unknown ? linearizability::Outcome::kUnknown : linearizability::Outcome::kOk);
      out_.basis.results += op.results.size();
    }
    if (absl::Status status = Conclude(result.verdict, {}); !status.ok()) return status;
    if (result.has_unexplained_revisions && !is_whole) {
      Withhold("unknown",
               "other clients' requests seem to be missing; name the report's directory, which holds client-*/");
    }
    return absl::OkStatus();
  }

  const FileCheckOptions& options_;
  CheckOptions check_;
  Consistency level_;
  Clock::time_point lap_ = Clock::now();
  FileVerdict out_;
  absl::Status written_;
  std::vector<Reading> agreeing_;  // These other readings have the same verdict.
  bool shows_counterexample_ = true;
};

}  // namespace

absl::StatusOr<HistoryFile> ReadSource(const Source& source, const FileCheckOptions& options) {
  return options.model == nullptr ? ReadHistory(source, options.read)
                                  : linearizability::declared::ReadDeclared(source, options.read, *options.model);
}

absl::StatusOr<std::string> MapOfSource(const Source& source, const FileCheckOptions& options) {
  using format::Format;
  const absl::StatusOr<Format> kind = options.read.format ? *options.read.format : DetectFormat(source, options.read);
  if (!kind.ok()) return kind.status();
  if (*kind != Format::kEdn && *kind != Format::kJson && *kind != Format::kNdjson && *kind != Format::kIntervals)
    return absl::StrCat("# The format ", std::string(Name(*kind)), " needs no map.\n");
  const absl::StatusOr<format::Survey> survey =
      options.model == nullptr ? SurveyFile(source, options.read)
                               : linearizability::declared::SurveyDeclared(source, options.read, *options.model);
  if (!survey.ok()) return survey.status();
  return WriteMap(*survey, options.read);
}

absl::StatusOr<std::string> MapOfFile(const std::string& name, const FileCheckOptions& options) {
  const absl::StatusOr<Source> source = Source::Open(name);
  return source.ok() ? MapOfSource(*source, options) : source.status();
}

FileVerdict CheckSource(const std::string& name, const Source& source, const FileCheckOptions& options,
                        std::string* write_error) {
  return FileCheck(name, options).Run(&source, write_error);
}

FileVerdict CheckFile(const std::string& name, const FileCheckOptions& options, std::string* write_error) {
  return FileCheck(name, options).Run(nullptr, write_error);
}

}  // namespace lockstep::cli
