#include "cli/campaign/file.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <concepts>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <random>
#include <stdexcept>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "nlohmann/json.hpp"
#include "sim/campaign.h"

namespace lockstep::cli {
namespace {

using ResultJson = nlohmann::ordered_json;

constexpr std::string_view kResultMagic = "lockstep-result ";
constexpr std::string_view kResultVersion = "1";
constexpr std::string_view kAdapterResultVersion = "2";  // This adds the plan's adapter.
constexpr size_t kResultBytesMax = 16 << 20;
constexpr int kResultDepthMax = 16;

// Calls `visit` with the name and the value of each field of `value`. These calls define the result file's schema.
template <typename T, typename Visit>
void VisitFields(T& value, Visit visit) {
  using Type = std::remove_const_t<T>;
  if constexpr (std::same_as<Type, ShardResult>) {
    visit("plan", value.plan);
    visit("shard", value.index);
    visit("keepGoing", value.keep_going);
    visit("tally", value.tally);
  } else if constexpr (std::same_as<Type, CampaignPlan>) {
    visit("build", value.build);
    visit("version", value.version);
    visit("command", value.command);
    visit("ownProgram", value.is_own);
    visit("stack", value.stack);
    visit("startSeed", value.start_seed);
    visit("seeds", value.seeds);
    visit("minutes", value.minutes);
    visit("nodes", value.nodes);
    visit("faults", value.faults);
    visit("diskEngine", value.disk_engine);
    visit("shards", value.shards);
    if (value.has_adapter()) visit("adapter", value.adapter);
  } else if constexpr (std::same_as<Type, AdapterPlan>) {
    visit("command", value.command);
    visit("greeting", value.greeting);
    visit("waived", value.waived);
  } else if constexpr (std::same_as<Type, Tally>) {
    visit("seeds", value.seeds);
    visit("steps", value.steps);
    visit("simulatedMicros", value.simulated_micros);
    visit("faults", value.faults);
    visit("operations", value.operations);
    visit("seconds", value.seconds);
    visit("pace", value.pace);
    visit("coverage", value.coverage);
    visit("failures", value.failures);
  } else if constexpr (std::same_as<Type, OperationTotals>) {
    visit("invoked", value.invoked);
    visit("ok", value.ok);
    visit("failed", value.failed);
    visit("unknown", value.unknown);
  } else if constexpr (std::same_as<Type, PaceSample>) {
    visit("seconds", value.seconds);
    visit("steps", value.steps);
  } else if constexpr (std::same_as<Type, CoverageSection>) {
    visit("title", value.title);
    visit("rows", value.rows);
  } else if constexpr (std::same_as<Type, CoverageRow>) {
    visit("name", value.name);
    visit("times", value.times);
    visit("seeds", value.seeds);
    visit("expectedNever", value.hoped_never);
  } else if constexpr (std::same_as<Type, FailureGroup>) {
    visit("count", value.count);
    visit("seeds", value.seeds);
    visit("smallest", value.smallest);
  } else {
    static_assert(std::same_as<Type, RecordedFailure>);
    visit("seed", value.seed);
    visit("property", value.violation.property);
    visit("step", value.violation.step);
    visit("timeMicros", value.violation.time_micros);
    visit("node", value.violation.node.number);
    visit("incarnation", value.violation.node.incarnation);
    visit("evidence", value.violation.evidence);
    visit("output", value.violation.output);
    visit("lastEvents", value.last_lines);
    visit("trace", value.trace);
    visit("traceError", value.trace_error);
    visit("repeatable", value.is_repeatable);
  }
}

template <typename T>
concept JsonScalar = std::is_arithmetic_v<T> || std::same_as<T, std::string>;
template <typename T>
concept JsonList = std::same_as<T, std::vector<typename T::value_type>>;

template <typename T>
ResultJson EncodeValue(const T& value) {
  if constexpr (JsonScalar<T>) {
    return value;
  } else if constexpr (std::same_as<T, Pace>) {
    return EncodeValue(value.samples());
  } else if constexpr (JsonList<T>) {
    ResultJson list = ResultJson::array();
    for (const auto& element : value) list.push_back(EncodeValue(element));
    return list;
  } else {
    ResultJson object = ResultJson::object();
    VisitFields(value, [&object](const char* name, const auto& field) { object[name] = EncodeValue(field); });
    return object;
  }
}

template <JsonScalar T>
bool Fits(const ResultJson& json) {
  if constexpr (std::same_as<T, std::string>) {
    return json.is_string();
  } else if constexpr (std::same_as<T, bool>) {
    return json.is_boolean();
  } else if constexpr (std::same_as<T, double>) {
    return json.is_number() && json.get<double>() >= 0;
  } else {
    return json.is_number_unsigned() && std::in_range<T>(json.get<uint64_t>());
  }
}

// Decodes `json` into `value`. Throws std::invalid_argument, which names the field `name`, if the JSON does not have
// exactly the fields and types of `value`.
template <typename T>
void DecodeValue(const ResultJson& json, const char* name, T& value) {
  const auto require = [](bool condition, const char* field, const char* problem) {
    if (!condition) throw std::invalid_argument(absl::StrCat("'", field, "' ", problem));
  };
  if constexpr (JsonScalar<T>) {
    require(Fits<T>(json), name, "has the wrong type or is out of range");
    value = json.get<T>();
  } else if constexpr (std::same_as<T, Pace>) {
    std::vector<PaceSample> samples;
    DecodeValue(json, name, samples);
    for (const PaceSample& sample : samples) value.Take(sample.seconds, sample.steps);
  } else if constexpr (JsonList<T>) {
    require(json.is_array(), name, "is not an array");
    for (const ResultJson& element : json) DecodeValue(element, name, value.emplace_back());
  } else {
    require(json.is_object(), name, "is not an object");
    size_t known = 0;
    VisitFields(value, [&](const char* field_name, auto& field) {
      const auto found = json.find(field_name);
      require(found != json.end(), field_name, "is missing");
      DecodeValue(*found, field_name, field);
      ++known;
    });
    require(known == json.size(), name, "has an unknown field");
  }
}

// Returns a description of an inconsistency in `result`, or null if there is none.
const char* Inconsistency(const ShardResult& result) {
  const CampaignPlan& plan = result.plan;
  if (plan.shards > kShardsMax || result.index >= plan.shards) return "the shard is out of range";
  if ((plan.seeds > 0) == (plan.minutes > 0)) return "the plan needs either seeds or minutes";
  const SeedRange range = SeedsOfShard(plan, result.index);
  if (result.tally.seeds > range.count) return "it counts more seeds than the shard has";
  uint64_t passing = result.tally.seeds;
  const std::string* previous = nullptr;
  for (const FailureGroup& group : result.tally.failures) {
    if (previous != nullptr && *previous >= group.property()) return "the failures are not sorted by property";
    previous = &group.property();
    if (group.count == 0 || group.count > passing ||
        group.seeds.size() != std::min<uint64_t>(group.count, sim::kFailingSeedsListedMax)) {
      return "a count of failures is wrong";
    }
    passing -= group.count;
    const auto was_run = [&](uint64_t seed) { return seed - range.first < result.tally.seeds; };
    if (!was_run(group.smallest.seed) || !std::ranges::all_of(group.seeds, was_run)) {
      return "a failing seed is not among those that were run";
    }
  }
  return nullptr;
}

std::string ChecksumOf(std::string_view body) { return absl::StrCat(absl::Hex(Crc32c(body), absl::kZeroPad8)); }

absl::Status Damaged(const std::string& reason) {
  return absl::InvalidArgumentError(absl::StrCat("the result file is damaged: ", reason));
}

// Returns false, and sets errno, on an error.
bool WriteAndSync(int file, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = write(file, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) return false;
    if (written > 0) bytes.remove_prefix(static_cast<size_t>(written));
  }
  return fsync(file) == 0;
}

// Replaces the file by renaming a temporary one. Returns 0 or an errno value. The temporary name is unique because a
// job scheduler may run the same shard on two computers at once. Whichever renames last leaves a valid result file.
int ReplaceFile(const std::filesystem::path& path, std::string_view bytes) {
  const std::string temporary = absl::StrCat(path.string(), ".", absl::Hex(std::random_device()()), ".tmp");
  const int file = open(temporary.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
  if (file < 0) return errno;
  int error = WriteAndSync(file, bytes) ? 0 : errno;
  if (close(file) != 0 && error == 0) error = errno;
  if (error == 0 && std::rename(temporary.c_str(), path.c_str()) != 0) error = errno;
  if (error != 0) {
    unlink(temporary.c_str());
    return error;
  }
  const int directory = open(path.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory < 0) return errno;
  // EINVAL is ignored, because some network file systems cannot sync a directory.
  if (fsync(directory) != 0 && errno != EINVAL) error = errno;
  close(directory);
  return error;
}

// Reads the file into `bytes`, but stops once it has read more than kResultBytesMax. Returns 0 or an errno value.
int ReadBounded(const std::string& path, std::string& bytes) {
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return errno;
  std::array<char, 64 << 10> piece;
  int error = 0;
  for (ssize_t count = 1; count != 0 && error == 0 && bytes.size() <= kResultBytesMax;) {
    count = read(file, piece.data(), piece.size());
    if (count < 0 && errno != EINTR) error = errno;
    if (count > 0) bytes.append(piece.data(), static_cast<size_t>(count));
  }
  close(file);
  return error;
}

}  // namespace

std::string EncodeResult(const ShardResult& result) {
  const std::string body = EncodeValue(result).dump(-1, ' ', false, ResultJson::error_handler_t::replace) + "\n";
  const std::string version(result.plan.has_adapter() ? kAdapterResultVersion : kResultVersion);
  return absl::StrCat(std::string(kResultMagic), version, " ", ChecksumOf(body), "\n", body);
}

absl::StatusOr<ShardResult> DecodeResult(std::string_view bytes) {
  if (!bytes.starts_with(kResultMagic)) return absl::InvalidArgumentError("this is not a result file of `fuzz`");
  if (bytes.size() > kResultBytesMax) return Damaged("it is larger than 16 MiB");
  bytes.remove_prefix(kResultMagic.size());
  const size_t space = bytes.find_first_not_of("0123456789"), line_end = bytes.find('\n');
  if (line_end == std::string_view::npos || space == 0 || space > 9 || bytes[space] != ' ') {
    return Damaged("its first line is incomplete");
  }
  if (bytes.substr(0, space) != kResultVersion && bytes.substr(0, space) != kAdapterResultVersion) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the result file has format version ", std::string(bytes.substr(0, space)), ", but this program reads only ",
        std::string(kResultVersion), " and ", std::string(kAdapterResultVersion), "; use the program that wrote it"));
  }
  const std::string_view body = bytes.substr(line_end + 1);
  if (bytes.substr(space + 1, line_end - space - 1) != ChecksumOf(body)) return Damaged("its checksum does not match");
  ShardResult result;
  try {
    const auto limit_depth = [](int depth, ResultJson::parse_event_t, ResultJson&) {
      if (depth > kResultDepthMax) throw std::invalid_argument("it is nested too deeply");
      return true;
    };
    DecodeValue(ResultJson::parse(body, limit_depth), "result", result);
  } catch (const ResultJson::exception&) {
    return Damaged("it is not valid JSON");
  } catch (const std::invalid_argument& error) {
    return Damaged(error.what());
  }
  if (const char* const problem = Inconsistency(result)) return Damaged(problem);
  return result;
}

absl::Status SaveResult(const std::string& path, ShardResult result) {
  const std::filesystem::path file = std::filesystem::absolute(path);
  for (FailureGroup& group : result.tally.failures) {
    std::string& trace = group.smallest.trace;
    if (trace.empty()) continue;
    trace =
        std::filesystem::absolute(trace).lexically_normal().lexically_relative(file.lexically_normal().parent_path());
  }
  const std::string bytes = EncodeResult(result);
  const int error = bytes.size() > kResultBytesMax ? EFBIG : ReplaceFile(file, bytes);
  if (error == 0) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat("cannot write ", path, ": ", std::strerror(error)));
}

absl::StatusOr<ShardResult> LoadResult(const std::string& path) {
  std::string bytes;
  if (const int error = ReadBounded(path, bytes); error != 0) {
    return absl::Status(error == ENOENT ? absl::StatusCode::kNotFound : absl::StatusCode::kUnavailable,
                        absl::StrCat("cannot read ", path, ": ", std::strerror(error)));
  }
  absl::StatusOr<ShardResult> result = DecodeResult(bytes);
  if (!result.ok()) return absl::InvalidArgumentError(absl::StrCat(path, ": ", result.status().message()));
  for (FailureGroup& group : result->tally.failures) {
    std::string& trace = group.smallest.trace;
    if (!trace.empty()) trace = (std::filesystem::path(path).parent_path() / trace).lexically_normal();
  }
  return result;
}

}  // namespace lockstep::cli
