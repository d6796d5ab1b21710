#include "server/zookeeper/sim/request_generator.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <numeric>
#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::sim::zk {
namespace {

using znodes::AddWatchMode;
using znodes::CreateMode;
using znodes::OpCode;
using znodes::Operation;
using znodes::WatcherType;

constexpr znodes::Id kAnyone{"world", "anyone"};
// These are the relative frequencies of the cases in Draw.
constexpr auto kWeights = std::to_array<uint64_t>({11, 11, 2, 3, 1, 3, 1, 1});

}  // namespace

std::vector<znodes::Acl> OpenAcl() { return {{znodes::kPermitAll, kAnyone}}; }

RequestGenerator::RequestGenerator(Context& context)
    : context_(context),
      choices_(context.world.choices),
      favourite_(choices_.Below(kWeights.size())),
      acl_odds_(context.Pick({5, 2})) {}

std::string_view RequestGenerator::Keep(std::string text) { return strings_.emplace_back(std::move(text)); }

znodes::Request RequestGenerator::Draw(const znodes::model::Model& tree) {
  uint64_t kind = 0;
  for (uint64_t draw = choices_.Below(std::reduce(kWeights.begin(), kWeights.end())); draw >= kWeights[kind];)
    draw -= kWeights[kind++];
  return Draw(tree, context_.OneIn(3) ? favourite_ : kind);
}

uint64_t RequestGenerator::DrawKindForRush() {
  constexpr uint64_t kWrite = 1;
  return context_.OneIn(3) ? kWrite : choices_.Below(kWeights.size());
}

znodes::Request RequestGenerator::Draw(const znodes::model::Model& tree, uint64_t kind) {
  tree_ = &tree;
  strings_.clear();
  switch (kind) {
    case 0:
      return {DrawRead()};
    case 1:
      return {DrawWrite()};
    case 2:
      return {DrawWatchChange()};
    case 3:
      return DrawMulti(OpCode::kMulti);
    case 4:
      return DrawMulti(OpCode::kMultiRead);
    case 5:
      return {{.op = OpCode::kSync, .path = "/a"}};
    case 6:
      return {{.op = OpCode::kSetAcl, .path = DrawPath(), .acl = DrawAcl(), .version = DrawVersion()}};
    default:
      if (context_.OneIn(4)) return {{.op = OpCode::kCheck, .path = DrawPath(), .version = DrawVersion()}};
      return {{.op = context_.Pick({OpCode::kPing, OpCode::kWhoAmI, OpCode::kReconfig})}};
  }
}

znodes::Request RequestGenerator::DrawMulti(OpCode op) {
  znodes::Request multi{{.op = op}};
  if (op == OpCode::kMulti && context_.OneIn(6)) {
    // Clients delete a subtree in one multi, with the children first.
    const std::string_view root = DrawPath();
    for (const auto& [path, node] : tree_->nodes()) {
      if (path.starts_with(root) && multi.steps.size() < 12)
        multi.steps.insert(multi.steps.begin(),
                           {.op = OpCode::kDelete, .path = strings_.emplace_back(path), .version = -1});
    }
  }
  for (uint64_t count = choices_.Below(5); count > 0; --count) {
    if (op == OpCode::kMultiRead) {
      const OpCode read = context_.Pick({OpCode::kGetData, OpCode::kGetChildren});
      multi.steps.push_back({.op = read, .path = DrawPath(), .watch = context_.OneIn(4)});
    } else if (context_.OneIn(6)) {
      multi.steps.push_back({.op = OpCode::kCheck, .path = DrawPath(), .version = DrawVersion()});
    } else {
      // Most steps suit the tree, because a multi ends at its first error.
      Operation step = DrawWrite();
      const auto suits = [&] {
        const auto is_touched = [&](std::string_view path) {
          return std::ranges::count(multi.steps, path, &Operation::path) != 0;
        };
        const auto exists = [&](std::string_view path) {
          return path.empty() || tree_->nodes().contains(std::string(path));
        };
        const std::string_view parent = step.path.substr(0, step.path.rfind('/'));
        if (is_touched(step.path)) return true;
        return step.acl.empty() ? exists(step.path) : !exists(step.path) && (exists(parent) || is_touched(parent));
      };
      for (int attempt = 0; attempt < 5 && !suits(); ++attempt) step = DrawWrite();
      multi.steps.push_back(std::move(step));
    }
  }
  return multi;
}

Operation RequestGenerator::DrawWrite() {
  const uint64_t kind = choices_.Below(10);
  if (kind < 5) return DrawCreate();
  if (kind < 8) return {.op = OpCode::kSetData, .path = DrawPath(), .data = DrawData(), .version = DrawVersion()};
  return {.op = OpCode::kDelete, .path = DrawPath(), .version = DrawVersion()};
}

Operation RequestGenerator::DrawCreate() {
  Operation create{.op = context_.Pick({OpCode::kCreate, OpCode::kCreate2}),
                   .path = DrawPath(),
                   .data = DrawData(),
                   .acl = DrawAcl()};
  // Most nodes at the top level can have children, so that the tree gets some depth.
  const bool is_parent = create.path.rfind('/') == 0 && !context_.OneIn(4);
  const CreateMode mode =
      is_parent ? context_.Pick({CreateMode::kPersistent, CreateMode::kPersistent, CreateMode::kContainer,
                                 CreateMode::kPersistentWithTtl})
                : context_.Pick({CreateMode::kPersistent, CreateMode::kEphemeral, CreateMode::kEphemeral,
                                 CreateMode::kPersistentSequential, CreateMode::kEphemeralSequential,
                                 CreateMode::kEphemeralSequential, CreateMode::kContainer,
                                 CreateMode::kPersistentWithTtl, CreateMode::kPersistentSequentialWithTtl});
  create.mode = static_cast<int32_t>(mode);
  if (mode == CreateMode::kContainer) create.op = OpCode::kCreateContainer;
  if (mode == CreateMode::kPersistentWithTtl || mode == CreateMode::kPersistentSequentialWithTtl) {
    create.op = OpCode::kCreateTtl;
    create.ttl_millis = choices_.Between(1, 1500);
  }
  return create;
}

Operation RequestGenerator::DrawRead() {
  const OpCode op = context_.Pick({OpCode::kGetData, OpCode::kGetData, OpCode::kGetData, OpCode::kExists,
                                   OpCode::kExists, OpCode::kGetChildren, OpCode::kGetChildren2, OpCode::kGetAcl,
                                   OpCode::kGetEphemerals, OpCode::kGetAllChildrenNumber});
  const std::string_view path = context_.OneIn(8) ? context_.Pick({"/", "/", "/zookeeper/config"}) : DrawPath();
  return {.op = op, .path = path, .watch = !context_.OneIn(3)};
}

Operation RequestGenerator::DrawWatchChange() {
  const OpCode op = context_.Pick(
      {OpCode::kAddWatch, OpCode::kRemoveWatches, OpCode::kAddWatch, OpCode::kRemoveWatches, OpCode::kCheckWatches});
  const auto mode =
      op == OpCode::kAddWatch
          ? static_cast<int32_t>(context_.Pick({AddWatchMode::kPersistent, AddWatchMode::kPersistentRecursive}))
          : static_cast<int32_t>(context_.Pick({WatcherType::kChildren, WatcherType::kData, WatcherType::kAny,
                                                WatcherType::kPersistent, WatcherType::kPersistentRecursive}));
  return {.op = op, .path = context_.Pick({"/a", "/a", "/b", "/a/x", "/"}), .mode = mode};
}

// Half of the paths are the previous one, its parent or its child, so that an operation depends on the one before it.
std::string_view RequestGenerator::DrawPath() {
  const size_t slash = last_path_.rfind('/');
  const uint64_t relation = last_path_.starts_with("/a") || last_path_.starts_with("/b") ? choices_.Below(4) : 0;
  if (relation < 2) {
    last_path_ = DrawAnyPath();
  } else if (relation == 3) {
    last_path_ = slash == 0 || context_.OneIn(2) ? last_path_ + "/x" : last_path_.substr(0, slash);
  }
  return Keep(last_path_);
}

std::string RequestGenerator::DrawAnyPath() {
  if (context_.OneIn(3)) {
    const auto& nodes = tree_->nodes();
    const std::string& path = std::next(nodes.begin(), static_cast<int64_t>(choices_.Below(nodes.size())))->first;
    if (path != "/" && !path.starts_with("/zookeeper") && !path.starts_with(kLockPath)) return path;
  }
  if (context_.OneIn(64)) return context_.Pick({"a", "/a//x", "/a/.", "/zookeeper"});
  return context_.Pick({"/a", "/a", "/a", "/b", "/b", "/a/x", "/a/x", "/a/y", "/b/x", "/a/x/z", "/ab", "/a/xy"});
}

std::optional<std::string_view> RequestGenerator::DrawData() {
  if (context_.OneIn(16)) return context_.Pick<std::optional<std::string_view>>({std::nullopt, ""});
  return Keep(absl::StrCat(++values_, std::string(context_.OneIn(32) ? choices_.Below(4096) : 0, '.')));
}

std::vector<znodes::Acl> RequestGenerator::DrawAcl() {
  if (!context_.OneIn(acl_odds_)) return OpenAcl();
  std::vector<znodes::Acl> acl;
  for (uint64_t count = 1 + choices_.Below(3); count > 0; --count) {
    const int32_t permissions =
        context_.OneIn(2) ? static_cast<int32_t>(choices_.Below(znodes::kPermitAll)) : znodes::kPermitAll;
    acl.push_back({permissions, context_.Pick<znodes::Id>({kAnyone,
                                                           {"digest", context_.DigestOf(kAlice.decoded)},
                                                           {"digest", context_.DigestOf(kBob.decoded)},
                                                           {"auth", ""},
                                                           {"ip", "0.1.0.0/16"},
                                                           {"sasl", kSaslUser},
                                                           {"x509", "CN=dave"}})});
  }
  return acl;
}

int32_t RequestGenerator::DrawVersion() {
  if (!context_.OneIn(3)) return znodes::kAnyVersion;
  // The version is near one that the operation's node has, or will have after the operations before it.
  const auto node = tree_->nodes().find(last_path_);
  const znodes::Stat stat = node != tree_->nodes().end() ? node->second.stat : znodes::Stat();
  const int32_t version = context_.Pick({stat.version, stat.version, stat.aversion});
  return version + context_.Pick({0, 0, 1});
}

}  // namespace lockstep::sim::zk
