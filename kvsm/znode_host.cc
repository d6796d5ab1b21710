#include "kvsm/znode_host.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace lockstep::kvsm {
namespace {

// Returns true if ZooKeeper's configuration parser reads `host` as one host name or address.
bool IsPlainHost(std::string_view host) {
  const bool is_ipv6 = host.size() > 2 && host.front() == '[' && host.back() == ']';
  if (is_ipv6) host = host.substr(1, host.size() - 2);
  return !host.empty() && std::ranges::all_of(host, [is_ipv6](char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == '_' || (is_ipv6 && c == ':');
  });
}

// Returns the "host:port" of a member's first peer URL. A member without one, such as an embedded member without a peer
// port, gets the default address.
std::string PeerAddressOf(const etcdserverpb::Member& member) {
  constexpr const char* kDefault = "localhost:2380";
  if (member.peerurls().empty()) return kDefault;
  std::string_view address = member.peerurls(0);
  if (const size_t scheme = address.find("://"); scheme != std::string_view::npos) address.remove_prefix(scheme + 3);
  address = address.substr(0, address.find('/'));
  const size_t colon = address.rfind(':');
  if (colon == std::string_view::npos) return kDefault;
  const std::string_view host = address.substr(0, colon);
  uint32_t port = 0;
  const bool has_port = absl::SimpleAtoi(std::string(address.substr(colon + 1)), &port) && port > 0 && port <= 65535;
  return has_port && IsPlainHost(host) ? absl::StrCat(std::string(host), ":", port) : kDefault;
}

}  // namespace

std::string ZooKeeperServerLines(const Members& members) {
  std::string lines;
  for (const auto& [id, member] : members.all()) {
    absl::StrAppend(&lines, "server.", NumberOf(id), "=", PeerAddressOf(member),
                    ":0:", member.islearner() ? "observer" : "participant", "\n");
  }
  return lines;
}

void ZnodeHost::Create() {
  state_ = std::make_unique<znodes::State>(engine_.work());
  if (engine_.is_persistent()) state_->TrackChangedRows(/*all=*/true);
}

absl::Status ZnodeHost::Open() {
  constexpr uint64_t kUnitsPerRead = 100'000;
  znodes::State::Loader loader(engine_.work());
  const std::unique_ptr<Engine::RowCursor> rows = engine_.FreezeBulkRows();
  absl::Status status;
  const auto add = [&](std::string_view name, std::string_view value) {
    if (status.ok()) status = loader.Add(name, value);
  };
  while (rows->ReadSome(kUnitsPerRead, add) && status.ok()) {
  }
  return status.ok() ? Adopt(loader) : status;
}

absl::Status ZnodeHost::Adopt(znodes::State::Loader& loader) {
  auto state = loader.Finish();
  if (!state.ok()) return state.status();
  state_ = *std::move(state);
  if (engine_.is_persistent()) state_->TrackChangedRows(/*all=*/false);
  return absl::OkStatus();
}

// followed_changes_ only avoids redundant calls of SetConfig. It is not replicated, but replicas cannot diverge because
// of it: SetConfig does nothing if the server list is unchanged.
void ZnodeHost::FollowMembers(const Members& members) {
  if (std::exchange(followed_changes_, members.changes()) == members.changes()) return;
  state_->SetConfig(ZooKeeperServerLines(members), observer_);
}

bool ZnodeHost::SaveSome(const Slice& slice) {
  return engine_.is_persistent() &&
         state_->TakeChangedRows(
             slice, [this](std::string_view name, std::string_view value) { engine_.SetBulkRow(name, value); });
}

absl::Status ZnodeLoader::Add(std::string_view name, std::string_view value) {
  absl::Status status = loader_.Add(name, value);
  if (status.ok() && engine_.is_persistent()) engine_.SetBulkRow(name, value);
  return status;
}

}  // namespace lockstep::kvsm
