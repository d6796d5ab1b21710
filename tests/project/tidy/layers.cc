#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "tests/project/tidy/rules.h"

namespace lockstep::tidy {
namespace {

// These are the dependency layers of the source tree, from the lowest to the highest.
constexpr auto kLayers = std::to_array<std::string_view>({
    "runtime",
    "runtime/limits",
    "runtime/protos",
    "runtime/codec",
    "runtime/memory",
    "runtime/storage/stamp",
    "runtime/storage/segments",
    "runtime/storage/wal",
    "extras/groups/shared_log",
    "runtime/storage/snapshots",
    "runtime/storage/blobs",
    "extras/groups/packs",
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
    "extras/groups/host/transport",
    "extras/groups/host",
    "extras/groups/host/placement",
    "extras/groups/host/admin",
    "extras/groups/objects",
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
    // The layers from here on use the operating system, so the simulator runs only the ones listed earlier.
    "runtime/posix",
    "runtime/node",
    "extras/groups/node",
    "server/member/posix",
    "server/embed",
    "server/lockstepd",
});

// This header only keeps the include path of an earlier release working.
bool IsForwardingHeader(std::string_view path) { return path == "runtime/driver/memory_cluster.h"; }

bool IsLayered(std::string_view path) { return TopFolder(path) == "runtime" || TopFolder(path) == "server"; }

std::optional<size_t> FindLayer(std::string_view path) {
  std::string_view directory = path.substr(0, path.rfind('/'));
  // These two directories are parts of their parent's library.
  if (directory == "server/member/monitoring" || directory == "server/member/restore") directory = "server/member";
  const auto layer = std::ranges::find(kLayers, directory);
  if (layer == kLayers.end()) return std::nullopt;
  return static_cast<size_t>(layer - kLayers.begin());
}

}  // namespace

void CheckLayers(const SourceTree& tree, Violations& violations) {
  constexpr std::string_view kInclude = "#include \"";
  for (const SourceFile& file : tree) {
    if (!IsCpp(file.path) || !IsLayered(file.path) || IsForwardingHeader(file.path)) continue;
    if (IsTest(file.path) || file.path.find("/testing/") != std::string::npos) continue;
    const std::optional<size_t> layer = FindLayer(file.path);
    if (!layer.has_value()) {
      violations.push_back(absl::StrCat(file.path, ":1: the folder has no layer; add it to tests/project/tidy/layers.cc"));
      continue;
    }
    for (size_t i = 0; i < file.code.size(); ++i) {
      std::string_view included = file.code[i];
      if (!included.starts_with(kInclude)) continue;
      included.remove_prefix(kInclude.size());
      included = included.substr(0, included.find('"'));
      if (!IsLayered(included) || FindLayer(included).value_or(kLayers.size()) <= *layer) continue;
      violations.push_back(absl::StrCat(file.path, ":", i + 1, ": ", std::string(included),
                                        " is not in a lower layer; the order is in tests/project/tidy/layers.cc"));
    }
  }
}

}  // namespace lockstep::tidy
