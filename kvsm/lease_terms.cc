#include "kvsm/lease_terms.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace lockstep::kvsm {
namespace {

std::vector<LeaseTerm>::iterator PlaceOf(std::vector<LeaseTerm>& terms, int64_t id) {
  return std::partition_point(terms.begin(), terms.end(), [id](const LeaseTerm& term) { return term.id < id; });
}

}  // namespace

const LeaseTerm* FrozenLeases::Next() {
  for (; page_ < pages_.size(); ++page_, at_ = 0) {
    if (at_ < pages_[page_]->size()) return &(*pages_[page_])[at_++];
  }
  return nullptr;
}

LeaseTerms::Pages::iterator LeaseTerms::Own(int64_t id) {
  const auto at = pages_.lower_bound(id);
  if (at == pages_.end()) return pages_.try_emplace(std::numeric_limits<int64_t>::max()).first;
  Page& page = at->second;
  if (std::exchange(page.is_frozen, false)) page.terms = std::make_shared<std::vector<LeaseTerm>>(*page.terms);
  return at;
}

void LeaseTerms::Set(const LeaseTerm& term, size_t page_max) {
  std::vector<LeaseTerm>& terms = *Own(term.id)->second.terms;
  const auto at = PlaceOf(terms, term.id);
  if (at != terms.end() && at->id == term.id) {
    *at = term;
    return;
  }
  terms.insert(at, term);
  if (terms.size() < std::max<size_t>(2, page_max)) return;
  const auto middle = terms.begin() + static_cast<ptrdiff_t>(terms.size() / 2);
  pages_[middle[-1].id].terms->assign(terms.begin(), middle);
  terms.erase(terms.begin(), middle);
}

void LeaseTerms::Erase(int64_t id) {
  const auto page = Own(id);
  std::vector<LeaseTerm>& terms = *page->second.terms;
  terms.erase(PlaceOf(terms, id));
  if (4 * terms.size() < terms.capacity()) terms.shrink_to_fit();
  if (terms.empty()) pages_.erase(page);
}

FrozenLeases LeaseTerms::Freeze() const {
  FrozenLeases frozen;
  for (const auto& [last, page] : pages_) {
    page.is_frozen = true;
    frozen.pages_.push_back(page.terms);
  }
  return frozen;
}

}  // namespace lockstep::kvsm
