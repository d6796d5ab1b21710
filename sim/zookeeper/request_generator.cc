#include "sim/zookeeper/request_generator.h"

#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::sim::zk {
namespace {

using znodes::CreateMode;
using znodes::OpCode;
using znodes::Operation;

constexpr znodes::Id kAnyone{"world", "anyone"};

}  // namespace

std::vector<znodes::Acl> OpenAcl() { return {{znodes::kPermitAll, kAnyone}}; }

std::string_view RequestGenerator::Keep(std::string text) { return strings_.emplace_back(std::move(text)); }

znodes::Request RequestGenerator::Draw(const znodes::model::Model& tree) {
  tree_ = &tree;
  strings_.clear();
  const uint64_t kind = choices_.Below(32);
  if (kind < 11) return {DrawRead()};
  if (kind < 22) return {DrawWrite()};
  if (kind < 24) return {DrawWatchChange()};
  if (kind < 26) return DrawMulti(OpCode::kMulti);
  if (kind < 27) return DrawMulti(OpCode::kMultiRead);
  if (kind < 30) return {{.op = OpCode::kSync, .path = "/a"}};
  if (kind < 31) return {{.op = OpCode::kSetAcl, .path = DrawPath(), .acl = DrawAcl(), .version = DrawVersion()}};
  return {{.op = context_.Pick({OpCode::kPing, OpCode::kWhoAmI})}};
}

znodes::Request RequestGenerator::DrawMulti(OpCode op) {
  znodes::Request multi{{.op = op}};
  for (uint64_t count = choices_.Below(5); count > 0; --count) {
    if (op == OpCode::kMultiRead) {
      const OpCode read = context_.Pick({OpCode::kGetData, OpCode::kGetChildren});
      multi.steps.push_back({.op = read, .path = DrawPath(), .watch = context_.OneIn(4)});
    } else if (context_.OneIn(6)) {
      multi.steps.push_back({.op = OpCode::kCheck, .path = DrawPath(), .version = DrawVersion()});
    } else {
      multi.steps.push_back(DrawWrite());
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
      is_parent ? context_.Pick({CreateMode::kPersistent, CreateMode::kPersistent, CreateMode::kContainer})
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
  const auto mode = static_cast<int32_t>(op == OpCode::kAddWatch ? choices_.Below(2) : 1 + choices_.Below(5));
  return {.op = op, .path = context_.Pick({"/a", "/a", "/b", "/a/x", "/"}), .mode = mode};
}

std::string_view RequestGenerator::DrawPath() {
  if (context_.OneIn(3)) {
    const auto& nodes = tree_->nodes();
    const std::string& path = std::next(nodes.begin(), static_cast<int64_t>(choices_.Below(nodes.size())))->first;
    if (path != "/" && !path.starts_with("/zookeeper") && !path.starts_with(kLockPath)) return Keep(path);
  }
  if (context_.OneIn(64)) return context_.Pick({"a", "/a//x", "/a/.", "/zookeeper"});
  return context_.Pick({"/a", "/a", "/a", "/b", "/b", "/a/x", "/a/x", "/a/y", "/b/x", "/a/x/z"});
}

std::optional<std::string_view> RequestGenerator::DrawData() {
  if (context_.OneIn(16)) return context_.Pick<std::optional<std::string_view>>({std::nullopt, ""});
  return Keep(absl::StrCat(++values_, std::string(context_.OneIn(32) ? choices_.Below(4096) : 0, '.')));
}

std::vector<znodes::Acl> RequestGenerator::DrawAcl() {
  if (!context_.OneIn(5)) return OpenAcl();
  std::vector<znodes::Acl> acl;
  for (uint64_t count = 1 + choices_.Below(3); count > 0; --count) {
    const int32_t permissions =
        context_.OneIn(2) ? static_cast<int32_t>(choices_.Below(znodes::kPermitAll)) : znodes::kPermitAll;
    acl.push_back(
        {permissions,
         context_.Pick<znodes::Id>(
             {kAnyone, {"digest", kAlice.identity}, {"digest", kBob.identity}, {"auth", ""}, {"ip", "0.1.0.0/16"}})});
  }
  return acl;
}

int32_t RequestGenerator::DrawVersion() {
  return context_.OneIn(5) ? static_cast<int32_t>(choices_.Below(3)) : znodes::kAnyVersion;
}

}  // namespace lockstep::sim::zk
