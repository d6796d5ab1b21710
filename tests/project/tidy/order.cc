#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "tests/project/tidy/rules.h"

namespace lockstep::tidy {
namespace {

// A directory includes only itself and those before it. A directory that is not listed is a part of the nearest one
// above it that is.
constexpr auto kOrder = std::to_array<std::string_view>({
    "base",
    "core",
    "spec",
    "traces",

    "runtime",
    "runtime/limits",
    "runtime/protos",
    "runtime/codec",
    "runtime/memory",
    "runtime/storage/stamp",
    "runtime/storage/segments",
    "runtime/storage/wal",
    "runtime/storage/snapshots",
    "runtime/storage/blobs",
    "runtime/machine",
    "runtime/descriptors",
    "runtime/rocks",
    "runtime/peers",
    "runtime/driver",
    "runtime/timing",
    "runtime/recording",
    "runtime/group/bootstrap",
    "runtime/group/clients",
    "runtime/group",
    "runtime/posix",
    "runtime/node",
    "runtime/client",

    "kvsm",
    "sim",
    "sim/own",

    "server/rpc",
    "server/http",
    "server/common",
    "server/store",
    "server/zookeeper",
    "server/telemetry",
    "server/etcd/restore",
    "server/etcd/files",
    "server/etcd/service",
    "server/etcd/gateway",
    "server/etcd/history",
    "server/zookeeper/files",
    "server/member",
    "server/kv",
    "server/member/posix",
    "server/embed",
    "server/lockstepd",
    "server/sim/service",
    "server/zookeeper/sim",
    "server/sim/member",

    "extras/groups/shared_log",
    "extras/groups/packs",
    "extras/groups/host/transport",
    "extras/groups/host",
    "extras/groups/host/placement",
    "extras/groups/host/admin",
    "extras/groups/objects",
    "extras/groups/node",
    "extras/groups/client",
    "extras/groups/sim",
    "extras/adapters",
    "extras/programs",

    "cli",
    "include",
    "examples",
    "tests",
    "tools",
});

// Returns the position in kOrder of the directory that `path` belongs to, or the size of kOrder.
size_t PositionOf(std::string_view path) {
  for (size_t end = path.rfind('/'); end != std::string_view::npos; end = path.rfind('/')) {
    path = path.substr(0, end);
    const auto found = std::ranges::find(kOrder, path);
    if (found != kOrder.end()) return static_cast<size_t>(found - kOrder.begin());
  }
  return kOrder.size();
}

// Returns the path from the root of the file that `line` includes, or an empty string.
std::string IncludedPath(const std::string& line) {
  if (!line.starts_with("#include")) return "";
  const std::vector<std::string> pieces = absl::StrSplit(line, absl::ByAnyChar("\"<>"));
  if (pieces.size() < 3) return "";
  return pieces[1].starts_with("lockstep/") ? "include/" + pieces[1] : pieces[1];
}

}  // namespace

void CheckOrder(const SourceTree& tree, Violations& violations) {
  constexpr const char* kWhere = "tests/project/tidy/order.cc";
  for (const SourceFile& file : tree) {
    if (!IsCpp(file.path) || IsIntegrationTest(file.path)) continue;
    const size_t own = PositionOf(file.path);
    if (own == kOrder.size()) {
      violations.push_back(absl::StrCat(file.path, ":1: the directory has no place in the order; add it to ", kWhere));
      continue;
    }
    const bool is_unit_test = IsTest(file.path) || file.path.contains("/testing/");
    for (size_t i = 0; i < file.code.size(); ++i) {
      const std::string included = IncludedPath(file.code[i]);
      const size_t other = PositionOf(included);
      if (other <= own || other == kOrder.size()) continue;
      if (is_unit_test && (TopFolder(included) == TopFolder(file.path) || included.starts_with("tests/support/"))) {
        continue;
      }
      violations.push_back(absl::StrCat(file.path, ":", i + 1, ": ", included,
                                        " is in a later directory; move the code, or change the order in ", kWhere));
    }
  }
}

}  // namespace lockstep::tidy
