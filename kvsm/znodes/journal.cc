#include "kvsm/znodes/journal.h"

#include <utility>

#include "absl/container/btree_map.h"
#include "core/check.h"

namespace lockstep::znodes {
namespace {

void SpendOnRow(kvsm::Work& work, std::string_view name, std::string_view value) {
  work.Spend(1);
  work.SpendBytes(name.size() + value.size());
}

}  // namespace

// A View yields the rows as they were when it was created. It reads unchanged rows from the live state. When a row
// first changes, the View saves the row's old value, and keeps that copy until its scan has passed the row.
class Journal::View final : public State::Frozen {
 public:
  explicit View(Journal& journal) : journal_(journal) { journal_.views_.push_back(this); }
  ~View() override { std::erase(journal_.views_, this); }
  View(const View&) = delete;
  View& operator=(const View&) = delete;

  void WillChange(std::string_view name) {
    if (is_done_ || name <= last_name_ || old_values_.contains(name)) return;
    std::string& value = old_values_[std::string(name)];
    journal_.source_.ReadRow(name, value);
    SpendOnRow(journal_.work_, name, value);
  }

  void DidDelete(std::string_view name) {
    const auto old = old_values_.find(name);
    if (old != old_values_.end() && old->second.empty()) old_values_.erase(old);
  }

  bool ReadSome(const kvsm::Slice& slice, RowVisitor visitor) override {
    if (is_done_) return false;
    // Each of these lambdas passes rows to the visitor, and returns true if the work budget is not used up yet.
    const auto pass = [&](std::string_view name, std::string_view value) {
      if (!value.empty()) visitor(name, value);
      last_name_ = name;
      SpendOnRow(journal_.work_, name, value);
      return !slice.is_over();
    };
    const auto pass_old = [&] {
      const auto old = old_values_.begin();
      const bool has_room = pass(old->first, old->second);
      old_values_.erase(old);
      return has_room;
    };
    const auto pass_up_to = [&](std::string_view name, std::string_view value) {
      while (!old_values_.empty() && old_values_.begin()->first < name) {
        if (!pass_old()) return false;
      }
      return !old_values_.empty() && old_values_.begin()->first == name ? pass_old() : pass(name, value);
    };
    if (!journal_.source_.ScanRows(std::string(last_name_), pass_up_to)) return true;
    while (!old_values_.empty()) {
      if (!pass_old()) return true;
    }
    is_done_ = true;
    return false;
  }

 private:
  Journal& journal_;
  std::string last_name_;
  // Maps the name of each changed row to its value when the view was created, which is empty if the row did not exist.
  absl::btree_map<std::string, std::string, std::less<>> old_values_;
  bool is_done_ = false;
};

Journal::~Journal() { LOCKSTEP_CHECK(views_.empty()); }

void Journal::WillChange(std::string_view name) {
  for (View* view : views_) view->WillChange(name);
  if (is_tracking_ && !changed_.contains(name)) changed_.emplace(name);
}

void Journal::DidDelete(std::string_view name) {
  for (View* view : views_) view->DidDelete(name);
}

void Journal::TrackChangedRows(bool all) {
  is_tracking_ = true;
  if (all) all_changed_after_.emplace();
}

bool Journal::TakeChangedRows(const kvsm::Slice& slice, RowVisitor visitor) {
  if (all_changed_after_.has_value()) {
    const auto take = [&](std::string_view name, std::string_view value) {
      visitor(name, value);
      *all_changed_after_ = name;
      SpendOnRow(work_, name, value);
      return !slice.is_over();
    };
    if (!source_.ScanRows(std::string(*all_changed_after_), take)) return true;
    all_changed_after_.reset();
  }
  while (!changed_.empty()) {
    const std::string& name = *changed_.begin();
    source_.ReadRow(name, value_);
    visitor(name, value_);
    SpendOnRow(work_, name, value_);
    changed_.erase(changed_.begin());
    if (slice.is_over()) break;
  }
  return !changed_.empty();
}

std::unique_ptr<State::Frozen> Journal::Freeze() { return std::make_unique<View>(*this); }

bool Journal::Dismantle(const kvsm::Slice& slice) {
  is_tracking_ = false;
  while (!changed_.empty()) {
    changed_.erase(std::prev(changed_.end()));
    work_.Spend(1);
    if (slice.is_over()) return true;
  }
  return false;
}

}  // namespace lockstep::znodes
