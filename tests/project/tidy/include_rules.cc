#include <algorithm>
#include <array>
#include <optional>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "tests/project/tidy/rules.h"

namespace lockstep::tidy {
namespace {

using Words = std::vector<std::string_view>;

// What files below `folder` may include. The first row whose prefix fits a file governs it.
struct IncludeRule {
  std::string_view files;  // prefix of the including file's path
  Words project;           // prefixes of our own headers; the exceptions in `never` win
  Words libraries;         // prefixes of libraries' headers; C++'s own are always allowed
  Words never;             // prefixes that are refused although `project` allows them
  bool system;             // whether POSIX and Linux headers are allowed
};

// core's headers that decide. Whoever checks the core must not lean on them: a shared helper
// would share its bugs.
const Words kCoreDecides = {"core/action",      "core/election", "core/membership", "core/quorum", "core/read",
                            "core/replication", "core/snapshot", "core/start",      "core/step",   "core/transfer"};

const Words kProtocolNeutral = {"server/common/", "server/http/", "server/rpc/", "runtime/", "core/"};

// These use the operating system, so code that the simulator runs must not include them.
const Words kOnLinux = {"runtime/posix",       "runtime/node", "runtime/client/client.h", "extras/groups/node",
                        "server/member/posix", "server/embed", "server/lockstepd"};

// CheckOrder narrows this to the directories before each part of the simulator.
const Words kSimulated = {"core/", "spec/", "traces/", "runtime/", "kvsm/", "sim/", "server/", "extras/"};
const Words kSimulatorLibraries = {"absl/", "google/protobuf/", "nlohmann/"};

const std::vector<IncludeRule>& IncludeRules() {
  static const std::vector<IncludeRule> rules = {
      {"base/", {}, {"absl/"}, {}, true},
      {"core/", {"core/"}, {"absl/"}, {}, false},
      {"kvsm/kvsm_benchmark", {"kvsm/", "core/check.h"}, {"absl/", "google/protobuf/"}, {}, true},  // memory in use
      {"kvsm/disk/",
       {"kvsm/", "runtime/snapshot_source.h", "runtime/rocks/state_files.h", "runtime/rocks/storage_settings.h",
        "runtime/rocks/sorted_files.h", "runtime/rocks/cached_only.h", "runtime/rocks/rocksdb_versions.h",
        "core/check.h"},
       {"absl/", "rocksdb/"},
       {},
       false},
      {"kvsm/", {"kvsm/", "core/check.h"}, {"absl/", "google/protobuf/"}, {}, false},
      {"spec/model", {"spec/", "core/types.h"}, {"absl/"}, {}, false},
      // Files of histories: mapped, and one of the formats is protobuf.
      {"spec/linearizability/check_benchmark", {"spec/linearizability/"}, {"absl/"}, {}, true},  // peak memory
      {"spec/linearizability/format/", {"spec/linearizability/"}, {"absl/", "google/protobuf/", "nlohmann/"}, {}, true},
      {"spec/", {"spec/", "core/"}, {"absl/", "nlohmann/"}, kCoreDecides, false},
      {"traces/", {"traces/", "core/"}, {"absl/", "google/protobuf/", "nlohmann/"}, kCoreDecides, false},
      // The client's decisions stand on the seams, and client.cc puts them on Linux.
      {"runtime/client/client", {"runtime/"}, {"absl/"}, {}, true},
      {"runtime/client/", {"runtime/", "core/"}, {"absl/"}, kOnLinux, false},
      {"runtime/", {"runtime/", "core/", "traces/"}, {"absl/", "google/protobuf/", "nlohmann/", "openssl/"}, {}, true},
      {"server/sim/member/clients/http2_exchange", {"server/sim/", "sim/", "core/"}, {"absl/", "nghttp2/"}, {}, false},
      {"server/sim/", kSimulated, kSimulatorLibraries, kOnLinux, false},
      {"server/zookeeper/sim/", kSimulated, kSimulatorLibraries, kOnLinux, false},
      // These three are independent of the client protocol.
      {"server/common/", kProtocolNeutral, {"absl/", "google/protobuf/", "openssl/"}, {}, false},
      {"server/http/", kProtocolNeutral, {"absl/", "google/protobuf/", "openssl/"}, {}, true},
      {"server/rpc/", kProtocolNeutral, {"absl/", "google/protobuf/"}, {}, false},
      {"server/zookeeper/files/",
       {"server/zookeeper/files/", "server/common/file_input.h", "core/check.h", "kvsm/znodes/"},
       {"absl/", "snappy.h", "zlib.h"},
       {},
       false},
      // The ZooKeeper server knows the znodes, but nothing of etcd's keys or messages.
      {"server/zookeeper/",
       {"server/zookeeper/", "server/common/", "runtime/", "core/", "kvsm/znodes/", "kvsm/work.h"},
       {"absl/", "nlohmann/", "openssl/"},
       {},
       false},
      {"server/",
       {"server/", "runtime/", "core/", "kvsm/", "traces/"},
       {"absl/", "google/protobuf/", "nlohmann/", "openssl/"},
       {},
       true},
      // Its tables are larger than what small pages are good for.
      {"sim/explore/", {"sim/", "core/", "spec/"}, {"absl/"}, {}, true},
      // It implements RocksDB's Env, with fibers in place of threads.
      {"sim/rocks/",
       {"sim/", "core/", "kvsm/", "runtime/"},
       {"absl/", "rocksdb/"},
       {"runtime/node", "runtime/posix"},
       true},
      {"sim/", kSimulated, kSimulatorLibraries, kOnLinux, false},
      // It replaces the operating system below server/embed, runtime/node and the clients.
      {"extras/programs/", {"extras/", "sim/", "kvsm/", "runtime/", "server/"}, {"absl/"}, {}, true},
      // It starts the processes of an adapter.
      {"extras/adapters/child", {"extras/adapters/"}, {"absl/"}, {}, true},
      {"extras/adapters/", kSimulated, kSimulatorLibraries, kOnLinux, false},
      {"extras/groups/sim/", kSimulated, kSimulatorLibraries, kOnLinux, false},
      {"extras/groups/client/group_admin", {"extras/groups/", "runtime/", "core/"}, {"absl/"}, {}, false},
      {"extras/groups/client/objects/object_client.", {"extras/groups/", "runtime/"}, {"absl/"}, {}, false},
      {"extras/groups/client/", {"extras/groups/", "runtime/", "core/"}, {"absl/"}, kOnLinux, false},
      {"extras/groups/node/", {"extras/groups/", "runtime/", "core/"}, {"absl/"}, {}, true},
      {"extras/groups/",
       {"extras/groups/", "runtime/", "core/", "traces/"},
       {"absl/", "google/protobuf/", "nlohmann/", "openssl/"},
       kOnLinux,
       true},
      {"cli/", {""}, {""}, {}, true},
      // An embedding program, with nothing but what everybody's may include.
      {"examples/", {"examples/"}, {"absl/", "lockstep/"}, {}, true},
      // What everybody's may include: free of protobuf and gRPC (tools/package/public_headers.py looks at all behind
      // it).
      {"include/",
       {"core/", "spec/linearizability/", "runtime/", "server/", "extras/", "sim/", "cli/own_program.h"},
       {"lockstep/"},
       {},
       false},
      {"tests/", {""}, {""}, {}, true},
      {"tools/package/", {}, {}, {}, true},
      {"tools/cc/", {"tools/cc/"}, {"absl/", "gmock/", "google/protobuf/", "gtest/"}, {}, false},
  };
  return rules;
}

// What a test may include besides, wherever it lies.
const Words kTestLibraries = {"gtest/", "gmock/", "rapidcheck", "benchmark/", "nlohmann/"};

bool HasPrefixIn(std::string_view text, const Words& prefixes) {
  return std::any_of(prefixes.begin(), prefixes.end(),
                     [text](std::string_view prefix) { return text.starts_with(prefix); });
}

struct Include {
  std::string_view path;
  bool is_angled;
};

std::optional<Include> ParseInclude(std::string_view line) {
  constexpr std::string_view kDirective = "#include";
  if (!line.starts_with(kDirective)) return std::nullopt;
  const size_t open = line.find_first_of("<\"", kDirective.size());
  if (open == std::string_view::npos) return std::nullopt;
  const size_t close = line.find(line[open] == '<' ? '>' : '"', open + 1);
  if (close == std::string_view::npos) return std::nullopt;
  return Include{line.substr(open + 1, close - open - 1), line[open] == '<'};
}

// Why `file` may not include `include`, or nothing.
std::optional<std::string> Refusal(const SourceFile& file, const Include& include, const IncludeRule& rule,
                                   const Words& folders) {
  const bool is_test = IsTest(file.path);
  if (include.is_angled && include.path.find_first_of("./") == std::string_view::npos) {
    return std::nullopt;  // the C++ library; CheckPurity has the last word on it
  }
  const bool is_ours =
      !include.is_angled && std::find(folders.begin(), folders.end(), TopFolder(include.path)) != folders.end();
  if (is_ours) {
    if (is_test && include.path.starts_with("tests/support/")) return std::nullopt;
    // The proof reads core/ alone.
    if (include.path.starts_with("base/") && !HasPrefixIn(file.path, {"core/", "examples/"})) return std::nullopt;
    if (HasPrefixIn(include.path, rule.project) && (is_test || !HasPrefixIn(include.path, rule.never)))
      return std::nullopt;
    return absl::StrCat("files of ", std::string(rule.files), " may not include ", std::string(include.path),
                        "; move what needs both to tests/");
  }
  // Installed headers do not need utfcpp.
  if (include.path == "utf8.h" && file.path.ends_with(".cc") && !file.path.starts_with("core/")) return std::nullopt;
  if (HasPrefixIn(include.path, rule.libraries)) return std::nullopt;
  if (is_test && HasPrefixIn(include.path, kTestLibraries)) return std::nullopt;
  if (include.is_angled && rule.system) return std::nullopt;
  return absl::StrCat("files of ", std::string(rule.files), " may not include ", std::string(include.path),
                      "; the table of allowed libraries is in tests/project/tidy/include_rules.cc");
}

struct PurityRule {
  std::string_view files;
  Words words;  // whole words of code; a final * stands for any continuation
};

const std::vector<PurityRule>& PurityRules() {
  static const Words kChance = {"std::random_device", "std::mt19937*",        "rand",         "srand",
                                "absl::BitGen",       "absl::InsecureBitGen", "absl::Now",    "getenv",
                                "std::getenv",        "system_clock",         "gettimeofday", "clock_gettime"};
  static const Words kDistribution = {"std::uniform_int_distribution", "std::uniform_real_distribution",
                                      "std::bernoulli_distribution", "std::shuffle"};
  static const Words kTime = {"std::chrono", "steady_clock", "high_resolution_clock", "absl::Time", "absl::Duration"};
  static const Words kThreads = {
      "std::thread", "std::jthread", "std::mutex",  "std::shared_mutex", "std::atomic*", "std::condition_variable",
      "std::future", "std::async",   "absl::Mutex", "thread_local"};
  static const Words kHashOrder = {"std::unordered_*",  "unordered_*", "absl::flat_hash_*",
                                   "absl::node_hash_*", "flat_hash_*", "node_hash_*"};
  static const Words kCoreOnly = {"iostream", "fstream", "std::cout", "std::cerr",  "std::function",
                                  "virtual",  "throw",   "try",       "std::printf"};
  const auto join = [](std::initializer_list<Words> groups) {
    Words all;
    for (const Words& group : groups) all.insert(all.end(), group.begin(), group.end());
    return all;
  };
  static const std::vector<PurityRule> rules = {
      {"core/", join({kChance, kDistribution, kTime, kThreads, kHashOrder, kCoreOnly})},
      {"kvsm/", join({kChance, kDistribution, kTime, kThreads, kHashOrder})},
      {"spec/model", join({kChance, kDistribution, kTime, kThreads})},
      {"sim/", join({kChance, kDistribution})},
      {"server/sim/", join({kChance, kDistribution})},
      {"server/zookeeper/sim/", join({kChance, kDistribution})},
      {"extras/groups/sim/", join({kChance, kDistribution})},
      {"extras/adapters/", join({kChance, kDistribution})},
      {"extras/programs/", join({kChance, kDistribution})},
  };
  return rules;
}

bool IsWordCharacter(char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_'; }

bool HasWord(std::string_view line, std::string_view word) {
  const bool is_prefix = word.ends_with('*');
  if (is_prefix) word.remove_suffix(1);
  for (size_t at = line.find(word); at != std::string_view::npos; at = line.find(word, at + 1)) {
    const size_t end = at + word.size();
    const bool begins = at == 0 || !IsWordCharacter(line[at - 1]);
    const bool ends = is_prefix || end == line.size() || !IsWordCharacter(line[end]);
    if (begins && ends) return true;
  }
  return false;
}

}  // namespace

void CheckIncludes(const SourceTree& tree, Violations& violations) {
  Words folders;
  for (const SourceFile& file : tree) folders.push_back(TopFolder(file.path));
  for (const IncludeRule& rule : IncludeRules()) folders.push_back(TopFolder(rule.files));
  for (const SourceFile& file : tree) {
    const std::string_view path = IsIntegrationTest(file.path) ? "tests/" : std::string_view(file.path);
    const auto rule = std::find_if(IncludeRules().begin(), IncludeRules().end(),
                                   [path](const IncludeRule& candidate) { return path.starts_with(candidate.files); });
    if (!IsCpp(file.path)) continue;
    if (rule == IncludeRules().end()) {
      violations.push_back(absl::StrCat(
          file.path, ":1: C++ in a folder without an include rule; add one to tests/project/tidy/include_rules.cc"));
      continue;
    }
    for (size_t i = 0; i < file.code.size(); ++i) {
      const std::optional<Include> include = ParseInclude(file.code[i]);
      if (!include) continue;
      if (const auto refusal = Refusal(file, *include, *rule, folders)) {
        violations.push_back(absl::StrCat(file.path, ":", i + 1, ": ", *refusal));
      }
    }
  }
}

void CheckPurity(const SourceTree& tree, Violations& violations) {
  for (const SourceFile& file : tree) {
    if (!IsCpp(file.path) || IsTest(file.path) || IsIntegrationTest(file.path)) continue;
    for (const PurityRule& rule : PurityRules()) {
      if (!file.path.starts_with(rule.files)) continue;
      for (size_t i = 0; i < file.code.size(); ++i) {
        // This header declares the interface of a clock, which the simulator implements.
        if (file.code[i] == "#include <rocksdb/system_clock.h>") continue;
        for (std::string_view word : rule.words) {
          if (!HasWord(file.code[i], word)) continue;
          // This file replaces the library's steady clock, which must still work outside a simulated thread.
          if (file.path == "extras/programs/future_waits.cc" && word == "clock_gettime") continue;
          violations.push_back(absl::StrCat(file.path, ":", i + 1, ": '", std::string(word), "' has no place in ",
                                            std::string(rule.files), ", which must depend on its arguments alone"));
        }
      }
    }
  }
}

void CheckStackQuestions(const SourceTree& tree, Violations& violations) {
  for (const SourceFile& file : tree) {
    if (!IsCpp(file.path) || IsTest(file.path) || !HasPrefixIn(file.path, {"cli/", "sim/shrink/"})) continue;
    // A main function lists the stacks that its program links, and own_program.h has a default stack.
    if (file.path.ends_with("main.cc") || HasPrefixIn(file.path, {"cli/own_program.h", "cli/stacks/"})) continue;
    for (size_t i = 0; i < file.code.size(); ++i) {
      if (!HasWord(file.code[i], "Stack::k*")) continue;
      violations.push_back(absl::StrCat(file.path, ":", i + 1,
                                        ": this line names a stack; ask its StackInfo (sim/stack_info.h) instead"));
    }
  }
}

}  // namespace lockstep::tidy
