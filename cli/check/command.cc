// `lockstep check FILE...`: is each recorded history linearizable?

#include "cli/check/command.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "cli/arguments.h"
#include "cli/check/check_file.h"
#include "cli/check/check_verdict.h"
#include "cli/check/run_parts.h"
#include "cli/escape.h"
#include "cli/memory.h"
#include "cli/terminal.h"
#include "spec/linearizability/format/field_map.h"
#include "spec/linearizability/format/output.h"
#include "spec/linearizability/format/source.h"
#include "spec/linearizability/format/spelling.h"
#include "spec/linearizability/one_line.h"

namespace lockstep::cli {
namespace {

using linearizability::OneLine;
using linearizability::Semantics;
using linearizability::format::ReadOptions;
using linearizability::format::Source;

constexpr int kUnusable = static_cast<int>(CheckStatus::kUnusable);

constexpr char kFooter[] = R"(
FILE may also be the recordings of cluster members that ran with --record-answers: their data directories, or files from
`recording save`. They are checked together, to decide whether all responses to clients were linearizable.
The program lockstep-check, which is built without the server, does not read recordings.

The format is detected from the content: Jepsen's EDN, JSON, history.txt, logs and store directories; records of whole
operations in JSON, CSV or EDN; Porcupine's events; the directories of etcd's robustness reports; or Lockstep's NDJSON
and protobuf. Files may be in UTF-16 or compressed with gzip (spec/linearizability/format/FORMATS.md).
These defaults apply unless a file or an option overrides them, and the output lists those that were used:
  initial value        nil; for a bank, the balances that are read first; for a counter, 0
  a read of nil        Jepsen's EDN, JSON and text: no information, as in Knossos; otherwise the value was nil;
                       inside a transaction, nil is always a value
  a failed cas         Jepsen's EDN, JSON and text: no information, as in Knossos; otherwise the comparison failed

Exit status:
  0  every history is linearizable (the output says if it is not linearizable in the order of its log indices)
  1  a history is not linearizable
  2  invalid arguments or input, or an internal error
  3  unknown: the budget ran out, no operation returned a result, a field, function or outcome has no meaning (the
     output has a map to complete), the files look like parts of one run, or the verdict depends on a default
With several files, 1 takes precedence over 2, and 2 over 3.)";

struct Arguments : FileCheckOptions {
  std::vector<std::string> files;
  bool quiet = false;
  bool json = false;
  bool print_map = false;
  std::optional<bool> join;  // If true, the files are one run. If false, they are independent.
  std::string junit;
  std::string model_file;  // A declared model; empty: a built-in one.
  RecordingCheckOptions recordings;
  int64_t clock_error_millis = 0;
};

// Prints verdicts as they come, and remembers the gravest status.
class Reporter {
 public:
  explicit Reporter(const Arguments& arguments) : arguments_(arguments) {
    for (const std::string& name : arguments.files) text_.name_width = std::max(text_.name_width, name.size());
    text_.name_width = std::min<size_t>(text_.name_width, 60);
    text_.color = UseColor(stdout, /*no_color=*/false);
    text_.is_one_of_many = arguments.files.size() > 1 && arguments.join != true;
  }

  // `is_printed`: the text for people has been printed already.
  void Add(FileVerdict verdict, bool is_printed = false) {
    status_ = MoreSevere(status_, verdict.status);
    if (verdict.status == CheckStatus::kUnusable) Complain(verdict.reason);
    std::string text;
    if (arguments_.json) {
      text = AsJson(verdict);
    } else if (!arguments_.quiet && !is_printed && verdict.status != CheckStatus::kUnusable) {
      text = AsText(verdict, text_);
    }
    std::fwrite(text.data(), 1, text.size(), stdout);
    std::fflush(stdout);
    verdicts_.push_back(std::move(verdict));
  }

  void Complain(const std::string& message) {
    std::fprintf(stderr, "lockstep check: %s\n", TerminalText(message).c_str());
    status_ = MoreSevere(status_, CheckStatus::kUnusable);
  }

  // Prints the summary, writes the JUnit file, and returns the exit status.
  int Finish() {
    if (!arguments_.quiet && !arguments_.json && verdicts_.size() > 1) Summarize();
    if (!arguments_.junit.empty()) {
      const absl::Status status = linearizability::format::WriteFile(arguments_.junit, AsJunit(verdicts_));
      if (!status.ok()) Complain(OneLine(std::string(status.message())));
    }
    return static_cast<int>(status_);
  }

 private:
  void Summarize() const {
    const bool is_strict = std::ranges::all_of(verdicts_, [](const FileVerdict& verdict) {
      return verdict.consistency.empty() || verdict.consistency == "strict-serializable";
    });
    const std::pair<CheckStatus, const char*> kinds[] = {
        {CheckStatus::kHolds, is_strict ? "linearizable" : "consistent"},
        {CheckStatus::kViolated, is_strict ? "not linearizable" : "not consistent"},
        {CheckStatus::kUnknown, "unknown or empty"},
        {CheckStatus::kUnusable, "not usable"}};
    std::string text;
    for (const auto& [status, name] : kinds) {
      const auto count = std::ranges::count(verdicts_, status, &FileVerdict::status);
      if (count > 0) absl::StrAppend(&text, text.empty() ? ": " : ", ", count, " ", name);
    }
    std::printf("%zu files%s\n", verdicts_.size(), text.c_str());
  }

  const Arguments& arguments_;
  TextOptions text_;
  CheckStatus status_ = CheckStatus::kHolds;
  std::vector<FileVerdict> verdicts_;
};

// One client's file of an etcd report means nothing alone, so it stands for the whole report, which is checked once.
// A directory of Jepsen's stands for the histories in it.
std::vector<std::string> WithWholeReports(const std::vector<std::string>& files) {
  std::vector<std::string> inputs;
  for (const std::string& name : files) {
    const std::optional<std::string> report = EtcdReportOf(name);
    const std::vector<std::string> runs = report ? std::vector<std::string>() : JepsenHistoriesIn(name);
    inputs.insert(inputs.end(), runs.begin(), runs.end());
    if (runs.empty() && (!report || !std::ranges::contains(inputs, *report))) inputs.push_back(report.value_or(name));
  }
  return inputs;
}

absl::StatusOr<Source> OpenJoined(const std::vector<std::string>& names) {
  std::vector<Source> sources;
  for (const std::string& name : names) {
    if (std::ranges::count(names, name) > 1) return absl::InvalidArgumentError(name + ": is named twice; join it once");
    absl::StatusOr<Source> source = Source::Open(name);
    if (!source.ok()) return source;
    sources.push_back(*std::move(source));
  }
  return Source::Join(sources);
}

struct Input {
  std::string name;
  std::optional<Source> source;  // This is set if the input cannot be opened by its name, or not a second time.
  std::optional<FileVerdict> withheld;
};

// Withholds the verdict of each input that looks like a part of the same run as another.
void FindParts(const Arguments& arguments, std::vector<Input>* inputs) {
  std::vector<Outline> outlines(inputs->size());
  for (size_t i = 0; i < inputs->size(); ++i) {
    Input& input = (*inputs)[i];
    const absl::StatusOr<Source> source = Source::Open(input.name);
    if (!source.ok()) continue;
    if (std::error_code ignored; input.name == "-" || !std::filesystem::is_regular_file(input.name, ignored))
      input.source = *source;
    auto file = ReadSource(*source, arguments);
    // The additions of a client that never reads fit several models.
    if (FileCheckOptions as_set = arguments; !file.ok() && !as_set.read.model) {
      as_set.read.model = linearizability::ModelKind::kSet;
      auto set = ReadSource(*source, as_set);
      const auto adds = [](const auto& op) { return op.kind == linearizability::OperationKind::kAdd; };
      if (set.ok() && std::ranges::all_of(set->history.operations(), adds)) file = std::move(set);
    }
    if (file.ok()) outlines[i] = OutlineOf(*file, /*has_values=*/arguments.model == nullptr);
  }
  for (size_t i = 0; i < inputs->size(); ++i) {
    Input& input = (*inputs)[i];
    for (size_t other = 0; other < inputs->size() && !input.withheld; ++other) {
      const std::string& name = (*inputs)[other].name;
      const std::string why = name == input.name ? "" : WhyOneRun(outlines[i], outlines[other]);
      if (why.empty()) continue;
      input.withheld = {.file = input.name,
                        .status = CheckStatus::kUnknown,
                        .verdict = "not checked",
                        .reason = absl::StrCat("this file and ", OneLine(name), " look like parts of one run, because ",
                                               why, "; pass --join, or --no-join"),
                        .deciding_options = {"--join", "--no-join"}};
    }
  }
}

// KEY=VALUE
std::string ParseInitialOf(const std::string& text, std::pair<std::string, std::string>* initial) {
  const size_t equals = text.find('=');
  if (equals == std::string::npos) return "--initial-of: expected KEY=VALUE";
  *initial = {text.substr(0, equals), text.substr(equals + 1)};
  return "";
}

// A built-in model by its name, or a file that declares one.
std::string ParseModel(const std::string& text, Arguments* arguments) {
  constexpr std::string_view kNames[] = {"register", "key-value", "list-append", "mutex", "lease",
                                         "set",      "queue",     "counter",     "bank"};
  if (std::find(std::begin(kNames), std::end(kNames), text) != std::end(kNames)) {
    arguments->read.model = linearizability::format::ModelOf(text);
    return "";
  }
  if (text.find_first_of("./") == std::string::npos) {
    return absl::StrCat("--model: ", text, " is none of register, key-value, list-append, mutex, lease, set, queue, ",
                        "counter and bank; a file of your own is named with its folder or ending, as ./", text);
  }
  arguments->model_file = text;
  return "";
}

void AddReadOptions(CLI::App& app, ReadOptions* read) {
  namespace format = linearizability::format;
  app.add_option_function<std::string>(
         "--format", [read](const std::string& name) { read->format = format::FormatOf(name); },
         "The format of the files (default: detected from their content)")
      ->check(CLI::IsMember(
          {"edn", "json", "ndjson", "jepsen-log", "jepsen-text", "intervals", "etcd-report", "protobuf"}));
  app.add_option("--initial", read->initial, "The initial value, in EDN syntax: nil, 0, '\"\"', [1 2]")
      ->type_name("VALUE");
  app.add_option_function<std::vector<std::string>>(
         "--initial-of",
         [read](const std::vector<std::string>& texts) {
           for (const std::string& text : texts) {
             std::pair<std::string, std::string> initial;
             if (const std::string error = ParseInitialOf(text, &initial); !error.empty())
               throw CLI::ValidationError(error);
             read->initial_by_key.push_back(initial);
           }
         },
         "The initial value of one key; may be repeated")
      ->type_name("KEY=VALUE")
      ->allow_extra_args(false);
  app.add_option_function<std::string>(
         "--nil-read",
         [read](const std::string& name) {
           read->nil_read = name == "value" ? Semantics::NilRead::kValue : Semantics::NilRead::kNoAnswer;
         },
         "Whether a read that returned nil observed the value nil, or got no response")
      ->check(CLI::IsMember({"value", "no-answer"}));
  app.add_option_function<std::string>(
         "--failed-cas",
         [read](const std::string& name) {
           read->failed_cas =
               name == "fact" ? Semantics::FailedCompareAndSet::kFact : Semantics::FailedCompareAndSet::kDropped;
         },
         "Whether a failed compare-and-set proves that the value differed (fact), or is ignored (dropped)")
      ->check(CLI::IsMember({"fact", "dropped"}));
  app.add_flag("--independent", read->independent, "Values are pairs [key value], as jepsen.independent writes them");
  app.add_option_function<std::string>(
         "--order",
         [read](const std::string& name) {
           read->order = name == "time" ? format::EventOrder::kTime : format::EventOrder::kFile;
         },
         "Whether to order events by line (file) or by timestamp (time) if the two orders disagree")
      ->check(CLI::IsMember({"file", "time"}));
  app.add_option_function<std::string>(
         "--ties",
         [read](const std::string& name) {
           read->ties = name == "overlap" ? format::Ties::kOverlap : format::Ties::kClientOrder;
         },
         "Whether two operations of one client are concurrent or sequential if one begins exactly when the other ends")
      ->check(CLI::IsMember({"overlap", "client-order"}));
  app.add_option_function<std::string>(
         "--missing-result",
         [read](const std::string& name) {
           read->missing_result = name == "nil" ? format::MissingResult::kNull : format::MissingResult::kUnknown;
         },
         "Whether a successful read without a recorded result may have returned any value (unknown), or returned nil")
      ->check(CLI::IsMember({"unknown", "nil"}));
  const auto add_choice = [&app](const char* name, std::optional<bool>* choice, const std::string& yes,
                                 const std::string& no, const char* help) {
    app.add_option_function<std::string>(
           name, [choice, yes](const std::string& word) { *choice = word == yes; }, help)
        ->check(CLI::IsMember({yes, no}));
  };
  add_choice("--missing-flag", &read->missing_flag, "true", "false",
             "The value of a flag such as \"ok\" in the records that omit it");
  add_choice("--last-return", &read->last_return_is_timeout, "timeout", "response",
             "What it means if a record ends at the file's greatest time with an empty output");
  add_choice("--duration", &read->duration_is_rounded_down, "rounded-down", "exact",
             "Whether a duration that is a whole number may have lost a fraction");
  add_choice("--key-types", &read->key_types_differ, "distinct", "merged",
             "Whether keys that differ only in their type, such as 1 and \"1\", are two keys or one");
  add_choice(
      "--value-types", &read->value_types_differ, "distinct", "merged",
      "Whether values that differ only in their type or EDN tag, such as true and \"true\", are two values or one");
  app.add_option("--missing-key", read->missing_key, "The key of the operations that name none")->type_name("KEY");
  add_choice(
      "--drain", &read->drain_is_ordered, "ordered", "unordered",
      "Whether a queue's drain removes its elements in order just before it ends, or in any order while it runs");
  app.add_option_function<std::vector<std::string>>(
         "--map",
         [read](const std::vector<std::string>& texts) {
           for (const std::string& text : texts) {
             const absl::Status status = read->map.AddArgument(text);
             if (!status.ok()) throw CLI::ValidationError(std::string(status.message()));
           }
         },
         "The meaning of the file's own names: a completed file of --print-map, or entries as in\n"
         "client=who,call=t.from,return=t.to,read=0,ok=200; may be repeated")
      ->type_name("NAME=TEXT,...|FILE")
      ->allow_extra_args(false);
  app.add_option_function<std::vector<std::string>>(
         "--ignore-field",
         [read](const std::vector<std::string>& names) {
           read->ignored_fields.insert(read->ignored_fields.end(), names.begin(), names.end());
         },
         "Ignore this field, or with FUNCTION.NAME only that of one function; may be repeated")
      ->type_name("NAME")
      ->allow_extra_args(false);
}

// Applies the options that stand in a map, unless the command line has them. Returns what is wrong, if anything.
std::string ApplyOptionsOfMap(CLI::App& app, const std::vector<std::string>& lines) {
  for (const std::string& line : lines) {
    const size_t equals = std::min(line.find('='), line.size());
    CLI::Option* option = app.get_option_no_throw(line.substr(0, equals));
    if (option == nullptr || equals == line.size() ||
        !linearizability::format::IsOneOf(
            option->get_name(), {"--model", "--initial", "--nil-read", "--failed-cas", "--order", "--ties",
                                 "--missing-result", "--missing-flag", "--missing-key", "--last-return", "--duration",
                                 "--key-types", "--value-types", "--drain"}))
      return absl::StrCat("--map: cannot use ", OneLine(line), "; a map may override a default, as in --initial=0");
    if (option->count() != 0) continue;
    try {
      option->add_result(line.substr(equals + 1))->run_callback();
    } catch (const CLI::ParseError& error) {
      return absl::StrCat("--map: ", error.what());
    }
  }
  return "";
}

}  // namespace

int RunCheckCommand(int argc, char** argv, const RecordingChecker* members) {
  Arguments arguments;
  CLI::App app("Decides whether recorded histories of client operations are linearizable.", "lockstep check");
  app.footer(kFooter);
  app.add_option("FILE", arguments.files, "History files; - is standard input")->required()->type_name("");
  app.add_flag_function(
      "--join,!--no-join", [&arguments](int64_t count) { arguments.join = count > 0; },
      "The files are parts of one run, such as one for each client; or they are independent, even if they look like "
      "parts");
  AddReadOptions(app, &arguments.read);
  app.add_option_function<std::string>(
         "--model",
         [&arguments](const std::string& text) {
           if (const std::string error = ParseModel(text, &arguments); !error.empty())
             throw CLI::ValidationError(error);
         },
         "The data type: register, key-value, list-append, mutex, lease, set, queue, counter, bank, or a\n"
         "file that defines your own model (docs/histories.md)\n"
         "(default: the only model that fits the operations)")
      ->type_name("MODEL");
  app.add_option("--clock-error", arguments.clock_error_millis,
                 "For recordings: the maximum clock skew, which orders members that exchanged no message")
      ->check(CLI::NonNegativeNumber)
      ->type_name("MILLISECONDS");
  app.add_option("--keys", arguments.recordings.keys_file,
                 "For recordings: a file of keys, one per line, that are shown by name instead of by hash")
      ->type_name("FILE");
  app.add_option("--salt", arguments.recordings.salt, "With --keys: the members' --record-answers-salt")
      ->type_name("WORD");
  app.add_option("--budget", arguments.check.budget.steps,
                 "The step limit for each file, after which its verdict is unknown")
      ->transform(
          CLI::AsNumberWithUnit(std::map<std::string, uint64_t>{{"k", 1'000}, {"M", 1'000'000}, {"G", 1'000'000'000}})
              .description(""))
      ->type_name("STEPS")
      ->capture_default_str();
  arguments.check.budget.bytes = MemoryAllowed(arguments.check.budget.bytes);
  app.add_option("--budget-bytes", arguments.check.budget.bytes,
                 "The memory limit, excluding the history itself (default: half of the free memory, at most 4 GiB)")
      ->transform(CLI::AsSizeValue(false).description(""))
      ->type_name("BYTES");
  app.add_option("--seconds", arguments.seconds, "The time limit for each file, after which its verdict is unknown")
      ->check(CLI::PositiveNumber)
      ->type_name("SECONDS");
  app.add_flag(
      "--report", arguments.report,
      "Also print statistics on how strong a test the history is: unknown outcomes, concurrency, ambiguous values");
  app.add_flag("-q,--quiet", arguments.quiet, "Print only errors; the exit status gives the verdict");
  std::vector<std::string> levels;
  for (const auto level : linearizability::transactions::kAllLevels) levels.emplace_back(Name(level));
  app.add_option_function<std::string>(
         "--consistency",
         [&arguments](const std::string& name) {
           arguments.consistency = linearizability::transactions::ConsistencyOf(name);
         },
         "The consistency level that transactions must satisfy (default: strict-serializable)")
      ->check(CLI::IsMember(levels));
  app.add_flag("--print-map", arguments.print_map,
               "Instead of a verdict, print a file for --map, which asks for whatever has no meaning yet");
  app.add_flag("--json", arguments.json, "Print one JSON object for each file, each on its own line");
  app.add_option("--junit", arguments.junit, "Write the verdicts as JUnit XML")->type_name("FILE");
  CLI::Option* page = app.add_option("--html", arguments.page, "Draw the history as an HTML page")->type_name("PAGE");
  CLI::Option* certificate =
      app.add_option("--certificate", arguments.certificate, "Write a verified proof of the verdict, as JSON")
          ->type_name("NAME");
  CLI::Option* copy =
      app.add_option("--write", arguments.copy, "Write the history as .edn, .ndjson or .pb")->type_name("NAME");
  if (const std::optional<int> status = ParseArguments(app, argc, argv, /*escapes_newlines=*/true)) return *status;
  if (const std::string error = ApplyOptionsOfMap(app, arguments.read.map.options); !error.empty()) {
    std::fprintf(stderr, "lockstep check: %s\n", TerminalText(error).c_str());
    return kUnusable;
  }
  arguments.files = WithWholeReports(arguments.files);
  const bool one_only = page->count() + certificate->count() + copy->count() > 0;
  const auto recordings = members == nullptr ? 0 : std::ranges::count_if(arguments.files, members->is_recording);
  if (recordings > 0 && (one_only || arguments.report || arguments.consistency || arguments.print_map)) {
    std::fprintf(stderr,
                 "lockstep check: --consistency, --html, --certificate, --write and --report do not work with "
                 "recordings of members\n");
    return kUnusable;
  }
  if (!arguments.model_file.empty() &&
      (certificate->count() + copy->count() > 0 || arguments.report || arguments.consistency)) {
    std::fprintf(
        stderr,
        "lockstep check: --consistency, --certificate, --write and --report do not work with a declared model\n");
    return kUnusable;
  }
  if (certificate->count() > 0 &&
      arguments.consistency > linearizability::transactions::Consistency::kStrictSerializable) {
    std::fprintf(stderr, "lockstep check: --certificate proves strict serializability only; leave out --consistency\n");
    return kUnusable;
  }
  Reporter reporter(arguments);
  if (recordings > 0) {
    if (recordings < static_cast<ptrdiff_t>(arguments.files.size())) {
      std::fprintf(stderr, "lockstep check: recordings of members are judged together: name no other files\n");
      return kUnusable;
    }
    if (app.count("--clock-error") != 0) arguments.recordings.clock_error_micros = arguments.clock_error_millis * 1000;
    arguments.recordings.quiet = arguments.quiet || arguments.json;
    reporter.Add(members->judge(arguments.files, arguments.recordings), /*is_printed=*/true);
    return reporter.Finish();
  }
  const bool joins = arguments.join == true && arguments.files.size() > 1;
  if (one_only && arguments.files.size() != 1 && !joins) {
    std::fprintf(stderr, "lockstep check: --html, --certificate and --write are for one FILE, or for --join\n");
    return kUnusable;
  }
  arguments.check.want_orders = page->count() + certificate->count() > 0;
  arguments.check.want_minimal_conflict = !arguments.quiet || one_only || arguments.json || !arguments.junit.empty();

  absl::StatusOr<Source> model_source;
  std::optional<linearizability::declared::DeclaredModel> model;
  if (!arguments.model_file.empty()) {
    model_source = Source::Open(arguments.model_file);
    auto parsed = model_source.ok() ? linearizability::declared::DeclaredModel::Parse(*model_source)
                                    : absl::StatusOr<linearizability::declared::DeclaredModel>(model_source.status());
    if (!parsed.ok()) {
      reporter.Add({.file = arguments.model_file,
                    .verdict = "error",
                    .reason = OneLine(std::string(parsed.status().message()))});
      return reporter.Finish();
    }
    model = *std::move(parsed);
    arguments.model = &*model;
  }
  const absl::StatusOr<Source> joined = joins ? OpenJoined(arguments.files) : absl::StatusOr<Source>();
  if (joins && !joined.ok()) {
    reporter.Add(
        {.file = arguments.files[0], .verdict = "error", .reason = OneLine(std::string(joined.status().message()))});
    return reporter.Finish();
  }
  if (arguments.print_map) {
    const absl::StatusOr<std::string> map =
        (arguments.files.size() != 1 && !joins) || one_only || arguments.json || !arguments.junit.empty()
            ? absl::InvalidArgumentError("--print-map is for one FILE, and gives no other output")
        : joins ? MapOfSource(*joined, arguments)
                : MapOfFile(arguments.files[0], arguments);
    if (map.ok()) std::fputs(TerminalText(*map).c_str(), stdout);
    if (!map.ok()) reporter.Complain(std::string(map.status().message()));
    return map.ok() ? 0 : kUnusable;
  }
  std::vector<Input> inputs;
  if (joins) {
    inputs.push_back({joined->name(), *joined});
  } else {
    for (const std::string& name : arguments.files) inputs.push_back({name});
    if (inputs.size() > 1 && !arguments.join) FindParts(arguments, &inputs);
  }
  for (const Input& input : inputs) {
    std::string write_error;
    reporter.Add(input.withheld ? *input.withheld
                 : input.source ? CheckSource(input.name, *input.source, arguments, &write_error)
                                : CheckFile(input.name, arguments, &write_error));
    if (!write_error.empty()) reporter.Complain(OneLine(write_error));
  }
  return reporter.Finish();
}

}  // namespace lockstep::cli
