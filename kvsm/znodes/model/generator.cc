#include "kvsm/znodes/model/generator.h"

#include <array>
#include <iterator>
#include <utility>

namespace lockstep::znodes::model {
namespace {

using namespace std::string_view_literals;

// The names "a-" and "a0" sort just before and just after "a/". The last name looks like a sequence number.
constexpr std::array kNames = {"a"sv, "b"sv, "c"sv, "a-"sv, "a0"sv, "\xc3\xa9"sv, "0000000001"sv};

// The generator appends these endings to a well-formed path. Some of the resulting paths are valid.
constexpr std::array kOddEndings = {"/"sv,
                                    "//"sv,
                                    "//a"sv,
                                    "/."sv,
                                    "/.."sv,
                                    "/..."sv,
                                    "/.a"sv,
                                    "/./a"sv,
                                    "/ "sv,
                                    "/a\0b"sv,
                                    "/\x1f"sv,
                                    "/\x7f"sv,
                                    "/\xc2\x9f"sv,
                                    "/\xc2\xa0"sv,
                                    "/\xc0\xaf"sv,
                                    "/\xc3"sv,
                                    "/a\x80"sv,
                                    "/\xe0\x9f\xbf"sv,
                                    "/\xed\x9f\xbf"sv,
                                    "/\xed\xa0\x80"sv,
                                    "/\xef\xa3\xbf"sv,
                                    "/\xef\xa4\x80"sv,
                                    "/\xef\xbf\xaf"sv,
                                    "/\xef\xbf\xb0"sv,
                                    "/\xf0\x9f\x98\x80"sv};
constexpr std::array kOddPaths = {""sv,
                                  " / "sv,
                                  "a"sv,
                                  "a/b"sv,
                                  "/"sv,
                                  "/zookeeper"sv,
                                  "/zookeeper/a"sv,
                                  "/zookeeper/config"sv,
                                  "/zookeeper/quota"sv,
                                  "/zookeeper/quota/a"sv,
                                  "/zookeeper/quotas"sv};

constexpr std::array kClientIds = {Id{"digest", "ann:1"}, Id{"digest", "bob:2"}, Id{"x509", "CN=ann,O=Example"},
                                   Id{"sasl", "ann"}, kSaslAllowed};
constexpr std::array kClientAddresses = {"10.1.2.3"sv, "10.129.0.1"sv, "127.0.0.1"sv, "2001:db8:0:0:0:0:0:1"sv};

constexpr std::array kUsualIds = {
    Id{"world", "anyone"},  Id{"auth", ""},         Id{"digest", "ann:1"},     Id{"digest", "bob:2"},
    Id{"ip", "10.0.0.0/9"}, Id{"ip", "127.0.0.1"},  Id{"ip", "2001:db8::/33"}, Id{"x509", "CN=ann,O=Example"},
    Id{"ip", "0.0.0.0/0"},  Id{"ip", "10.1.2.2/31"}};
constexpr std::array kOddIds = {Id{"world", "ann"},     Id{"", ""},
                                Id{"super", ""},        Id{"sasl", "ann"},
                                Id{"sasl", "a/b@C"},    Id{"sasl", "a@b/c"},
                                Id{"auth", "ann"},      Id{"digest", "ann"},
                                Id{"digest", "ann:"},   Id{"digest", ":1"},
                                Id{"digest", "ann:1:"}, Id{"digest", "ann::1"},
                                Id{"ip", "10.1.2"},     Id{"ip", "10.1.2.256"},
                                Id{"ip", "+10.01.2.3"}, Id{"ip", "10.1.2.3/33"},
                                Id{"ip", "10.1.2.3/"},  Id{"ip", "10.1.2.3/-0"},
                                Id{"ip", "::"},         Id{"ip", "1::2::3"},
                                Id{"ip", ":::"},        Id{"ip", "1:2:3:4::5:6:7:8"},
                                Id{"ip", "::12345"},    Id{"x509", "ann"},
                                Id{"x509", "CN=a,"},    Id{"x509", "CN=\"a,b\""},
                                Id{"x509", "CN=a\\,b"}, Id{"x509", "CN=a\\"}};

}  // namespace

Generator::Generator(uint64_t seed, GeneratorOptions options) : state_(seed), options_(std::move(options)) {}

// The random number generator is SplitMix64.
uint64_t Generator::Below(uint64_t bound) {
  uint64_t bits = state_ += 0x9e3779b97f4a7c15;
  bits = (bits ^ (bits >> 30)) * 0xbf58476d1ce4e5b9;
  bits = (bits ^ (bits >> 27)) * 0x94d049bb133111eb;
  return (bits ^ (bits >> 31)) % bound;
}

template <typename List>
auto Generator::Pick(const List& list) {
  return list[Below(list.size())];
}

std::string_view Generator::Keep(std::string text) { return *strings_.insert(std::move(text)).first; }

Request Generator::NextWrite(const Model* tree) {
  Request request;
  if (!Chance(20)) {
    static_cast<Operation&>(request) = NextStep(tree, /*may_set_acl=*/true);
    return request;
  }
  request.op = OpCode::kMulti;
  for (uint64_t count = Below(5); count > 0; --count) {
    Operation step = NextStep(tree, /*may_set_acl=*/false);
    // Often reuse the path of an earlier step of this multi request, so that the steps depend on each other.
    if (!request.steps.empty() && Chance(50)) {
      step.path = Pick(request.steps).path;
      if (IsCreate(step.op) && Chance(60)) step.path = Keep(std::string(step.path) + "/a");
    }
    request.steps.push_back(std::move(step));
    // Sometimes also delete the parent znode. That succeeds only if this multi request has just emptied it.
    const std::string_view path = request.steps.back().path;
    const size_t slash = path.rfind('/');
    if (slash != std::string_view::npos && slash > options_.root.size() && Chance(15)) {
      request.steps.push_back({.op = OpCode::kDelete, .path = path.substr(0, slash)});
    }
  }
  return request;
}

Request Generator::NextRead(const Model* tree) {
  Request request;
  request.op = Pick(std::array{OpCode::kExists, OpCode::kGetData, OpCode::kGetAcl, OpCode::kGetChildren,
                               OpCode::kGetChildren2, OpCode::kGetEphemerals, OpCode::kGetAllChildrenNumber});
  request.path = NextPath(tree, /*is_new=*/false);
  if (request.op == OpCode::kGetEphemerals) request.path = request.path.substr(0, Below(request.path.size() + 1));
  return request;
}

std::vector<Id> Generator::NextIdentities() {
  std::vector<Id> identities = {{"ip", Pick(kClientAddresses)}};
  for (const Id& id : kClientIds) {
    if (Chance(40)) identities.push_back(id);
  }
  if (Chance(options_.odd_percent)) identities.push_back({"super", ""});
  return identities;
}

std::string_view Generator::NextPath(const Model* tree, bool is_new) {
  std::string path = options_.root;
  if (tree != nullptr && Chance(85)) {
    const std::string& known = std::next(tree->nodes().begin(), Below(tree->nodes().size()))->first;
    if (known.starts_with(path + "/") && known != "/" && !known.starts_with("/zookeeper")) path = known;
  } else {
    for (uint64_t depth = Below(3); depth > 0; --depth) path.append("/").append(kNames[Below(3)]);
  }
  if (Chance(options_.odd_percent)) {
    return options_.root.empty() && Chance(40) ? Pick(kOddPaths) : Keep(path.append(Pick(kOddEndings)));
  }
  if (is_new || path == options_.root) path.append("/").append(Chance(70) ? kNames[Below(3)] : Pick(kNames));
  return Keep(std::move(path));
}

std::optional<std::string_view> Generator::NextData() {
  if (Chance(10)) return std::nullopt;
  const size_t size = Pick(std::array<size_t, 8>{0, 1, 3, 8, 9, 32, 128, 129});
  return Keep(std::string(size, static_cast<char>('a' + Below(26))));
}

std::vector<Acl> Generator::NextAcl() {
  const bool is_odd = Chance(options_.odd_percent);
  if (!is_odd && !Chance(options_.guarded_percent)) return {{kPermitAll, {"world", "anyone"}}};
  std::vector<Acl> acl;
  for (uint64_t count = Below(4) + (is_odd ? 0 : 1); count > 0; --count) {
    const int32_t permissions = Chance(50) ? kPermitAll : static_cast<int32_t>(Below(64));
    acl.push_back({permissions, is_odd && Chance(50) ? Pick(kOddIds) : Pick(kUsualIds)});
    if (Chance(15)) acl.push_back(Pick(acl));
  }
  return acl;
}

Operation Generator::NextCreate(const Model* tree) {
  Operation create{.path = NextPath(tree, /*is_new=*/true), .data = NextData(), .acl = NextAcl()};
  create.mode = Chance(40) ? 0 : static_cast<int32_t>(Below(7));
  create.op = Chance(50) ? OpCode::kCreate : OpCode::kCreate2;
  if (create.mode == static_cast<int32_t>(CreateMode::kContainer)) create.op = OpCode::kCreateContainer;
  if (create.mode >= static_cast<int32_t>(CreateMode::kPersistentWithTtl)) create.op = OpCode::kCreateTtl;
  if (Chance(options_.odd_percent)) {
    create.op = Pick(std::array{OpCode::kCreate, OpCode::kCreate2, OpCode::kCreateContainer, OpCode::kCreateTtl});
    create.mode = static_cast<int32_t>(Below(9)) - 1;
  }
  if (create.op == OpCode::kCreateTtl) {
    create.ttl_millis = Chance(options_.odd_percent)
                            ? Pick(std::array<int64_t, 4>{-1, 0, 0xff'ffff'ffff, 0x100'0000'0000})
                            : Pick(std::array<int64_t, 4>{1, 1000, 5000, 60'000});
  }
  return create;
}

Operation Generator::NextStep(const Model* tree, bool may_set_acl) {
  if (Chance(45)) return NextCreate(tree);
  Operation step;
  step.op = Pick(std::array{OpCode::kDelete, OpCode::kDelete, OpCode::kSetData, OpCode::kSetData, OpCode::kCheck,
                            may_set_acl ? OpCode::kSetAcl : OpCode::kCheck});
  step.path = NextPath(tree, /*is_new=*/false);
  if (step.op == OpCode::kSetData) step.data = NextData();
  if (step.op == OpCode::kSetAcl) step.acl = NextAcl();
  if (Chance(50)) return step;
  step.version = static_cast<int32_t>(Below(3));
  if (tree != nullptr && Chance(60)) {
    const auto node = tree->nodes().find(std::string(step.path));
    if (node == tree->nodes().end()) return step;
    step.version = step.op == OpCode::kSetAcl ? node->second.stat.aversion : node->second.stat.version;
  }
  return step;
}

}  // namespace lockstep::znodes::model
