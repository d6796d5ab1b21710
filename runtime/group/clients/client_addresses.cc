#include "runtime/group/clients/client_addresses.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

// A message that reports a member's new client address can be lost. Even the addresses that are already known are
// therefore requested again after this many poll intervals.
constexpr uint64_t kPollsPerRefresh = 10;
constexpr size_t kAddressBytesMax = 1024;

// A message begins with one of these bytes, followed by the address at which the sender serves clients.
constexpr char kAsks = '?';  // The sender also requests the receiver's address.
constexpr char kTells = '!';

}  // namespace

ClientAddresses::ClientAddresses(const Host& host, std::function<void(std::vector<std::string>)> changed)
    : host_(host), changed_(std::move(changed)), timer_(host.scheduler) {
  host_.peers.SetNoteReceiver(host_.group, Topic::kClientAddresses,
                              [this](NodeId source, std::string_view bytes) { Receive(source, bytes); });
  timer_.Set(0, [this] { Poll(); });
}

ClientAddresses::~ClientAddresses() { host_.peers.SetNoteReceiver(host_.group, Topic::kClientAddresses, nullptr); }

void ClientAddresses::SetOwn(std::string address) {
  own_ = std::move(address);
  for (NodeId member : host_.state().configuration().Members()) {
    if (member != host_.state().id) Tell(member, kTells);
  }
  SayChanged();
}

void ClientAddresses::Poll() {
  timer_.Set(host_.poll_micros, [this] { Poll(); });
  const bool refreshes = ++polls_ % kPollsPerRefresh == 0;
  for (NodeId member : host_.state().configuration().Members()) {
    if (member != host_.state().id && (refreshes || !known_.contains(member))) Tell(member, kAsks);
  }
  SayChanged();  // Check on every poll, because a membership change also changes the list of client addresses.
}

void ClientAddresses::Tell(NodeId dest, char kind) {
  host_.peers.SendNote(host_.group, Topic::kClientAddresses, dest, absl::StrCat(std::string(1, kind), own_));
}

void ClientAddresses::Receive(NodeId source, std::string_view bytes) {
  if (bytes.empty() || bytes.size() > kAddressBytesMax) return;
  known_[source] = bytes.substr(1);
  if (bytes[0] == kAsks) Tell(source, kTells);
  SayChanged();
}

void ClientAddresses::SayChanged() {
  std::vector<std::string> addresses;
  for (NodeId member : host_.state().configuration().Members()) {
    const auto known = known_.find(member);
    const std::string& address = member == host_.state().id ? own_ : known == known_.end() ? "" : known->second;
    if (!address.empty()) addresses.push_back(address);
  }
  if (addresses == reported_) return;
  reported_ = addresses;
  changed_(std::move(addresses));
}

}  // namespace lockstep::runtime
