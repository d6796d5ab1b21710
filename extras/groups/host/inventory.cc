#include "extras/groups/host/inventory.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "core/check.h"
#include "extras/groups/host/replica_table.h"

namespace lockstep::runtime {
namespace {

// A page is the unit of both storage and notes. Each of its facts is a letter and a decimal number, and a space.
constexpr size_t kFactsPerPage = 512;
constexpr size_t kFactsMax = size_t{1} << 20;  // Further facts are not remembered.
constexpr std::string_view kInventoryNotePrefix = "\1inventory ";

std::string KeyOfInventoryPage(size_t page) { return absl::StrCat("inventory-", page); }

}  // namespace

Inventory::Inventory(const ReplicaHost& host, const ReplicaTable& replicas)
    : host_(host), replicas_(replicas), timer_(host.environment.scheduler) {
  for (size_t page = 0; const auto text = host_.log.GetMetadata(SharedLog::kProcess, KeyOfInventoryPage(page)); ++page)
    AddPage(*text);
  saved_ = facts_.size();
  host_.transport.SetNoteReceiver(Topic::kClientAddresses, [this](NodeId /*process*/, std::string_view note) {
    if (note.starts_with(kInventoryNotePrefix)) AddPage(note.substr(kInventoryNotePrefix.size()));
  });
  timer_.Set(0, [this] { Poll(); });
}

Inventory::~Inventory() { host_.transport.SetNoteReceiver(Topic::kClientAddresses, nullptr); }

void Inventory::Refresh() {
  Add(Fact::kProcess, host_.options.id.number);
  for (const auto& [process, traffic] : host_.transport.peers().traffic()) Add(Fact::kProcess, process.number);
  for (const GroupId group : replicas_.groups()) {
    Replica* const replica = replicas_.Find(group);
    if (replica == nullptr || replica->group()->state().log.last_index() == 0) continue;
    Add(Fact::kGroup, group);
    if (Find(Fact::kDestroyed).contains(group)) Add(Fact::kLivesOn, group);
  }
  for (const GroupId group : Find(Fact::kGroup)) {
    if (host_.log.Find(group).state == LoggedGroup::State::kDestroyed) Add(Fact::kDestroyed, group);
  }
}

bool Inventory::IsDestroyed(uint64_t group) {
  return host_.log.Find(group).state == LoggedGroup::State::kDestroyed ||
         (Find(Fact::kDestroyed).contains(group) && !Find(Fact::kLivesOn).contains(group));
}

void Inventory::Add(Fact fact, uint64_t number) {
  if (facts_.size() < kFactsMax && numbers_[fact].insert(number).second) facts_.emplace_back(fact, number);
}

// The facts of later releases, which have other letters, are kept and passed on.
void Inventory::AddPage(std::string_view text) {
  const std::string copy(text);
  for (const auto word : absl::StrSplit(copy, ' ', absl::SkipEmpty())) {
    if (uint64_t number = 0; absl::SimpleAtoi(word.substr(1), &number)) Add(static_cast<Fact>(word.front()), number);
  }
}

std::string Inventory::EncodePage(size_t page) const {
  LOCKSTEP_CHECK(page * kFactsPerPage < facts_.size());
  std::string text;
  for (size_t i = page * kFactsPerPage; i < std::min(facts_.size(), (page + 1) * kFactsPerPage); ++i) {
    text += static_cast<char>(facts_[i].first);
    absl::StrAppend(&text, facts_[i].second, " ");
  }
  return text;
}

void Inventory::Poll() {
  timer_.Set(host_.options.replica.driver.election_timeout_micros, [this] { Poll(); });
  Refresh();
  Save();
  const size_t pages = (facts_.size() + kFactsPerPage - 1) / kFactsPerPage;
  const std::string note = std::string(kInventoryNotePrefix) + EncodePage(round_++ % pages);
  for (const auto& [process, traffic] : host_.transport.peers().traffic())
    host_.transport.SendNote(Topic::kClientAddresses, process, note);
}

// Writes the first page that is not durable. The next round goes on.
void Inventory::Save() {
  if (is_saving_ || saved_ == facts_.size()) return;
  const size_t page = saved_ / kFactsPerPage;
  const size_t end = std::min(facts_.size(), (page + 1) * kFactsPerPage);
  const auto written = lifetime_.Guard([this, end](const absl::Status& status) {
    is_saving_ = false;
    if (status.ok()) saved_ = end;
  });
  is_saving_ = host_.log.SetMetadata(SharedLog::kProcess, {{KeyOfInventoryPage(page), EncodePage(page)}}, written).ok();
}

}  // namespace lockstep::runtime
