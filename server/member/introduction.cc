#include "server/member/introduction.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/member/join.h"
#include "server/member/restore/etcd_advice.h"

namespace lockstep::server {
namespace {

// Each further attempt waits this much longer, in case the link is slow.
constexpr int64_t kRequestTimeoutMicros = 1'000'000;
constexpr int64_t kRetryMicros = 250'000;
constexpr int kJoinAttempts = 10;

}  // namespace

absl::StatusOr<std::unique_ptr<Introduction>> Introduction::Start(MemberEnvironment& env, runtime::Network& network,
                                                                  const Settings& settings, Done done) {
  if (absl::Status status = RefuseEtcdDirectory(env, settings); !status.ok()) return status;
  if (absl::Status status = CheckInitialCluster(settings); !status.ok()) return status;
  std::unique_ptr<Introduction> introduction(new Introduction(env.scheduler(), network, settings, std::move(done)));
  introduction->Ask();
  return introduction;
}

Introduction::Introduction(runtime::Scheduler& scheduler, runtime::Network& network, const Settings& settings,
                           Done done)
    : scheduler_(scheduler), network_(network), settings_(settings), done_(std::move(done)), timer_(scheduler) {}

void Introduction::Ask() {
  ++attempts_;
  pages_.clear();
  errors_.clear();
  requests_.clear();
  for (const auto& [name, urls] : settings_.initial_cluster) {
    if (name == settings_.name) continue;
    for (const std::string& url : urls) {
      requests_.push_back(std::make_unique<HttpGet>(
          scheduler_, network_, ParseUrl(url)->address, "/members", attempts_ * kRequestTimeoutMicros,
          [this](const absl::StatusOr<std::string>& text) { OnResponse(text); }));
    }
  }
  open_requests_ = requests_.size();
  if (open_requests_ == 0) DecideSoon();
}

void Introduction::OnResponse(const absl::StatusOr<std::string>& text) {
  auto page = text.ok() ? DecodeMembersPage(*text) : text.status();
  if (page.ok()) {
    pages_.push_back(*std::move(page));
  } else {
    absl::StrAppend(&errors_, errors_.empty() ? "" : "; ", std::string(page.status().message()));
  }
  if (--open_requests_ == 0) DecideSoon();
}

void Introduction::DecideSoon() {
  timer_.Set(0, [this] { settings_.joins ? DecideAsJoiner() : DecideAsFounder(); });
}

void Introduction::DecideAsFounder() {
  for (const MembersPage& page : pages_) {
    if (absl::Status status = CheckNotBootstrapped(settings_, page); !status.ok()) return Finish(status);
  }
  Finish(RecordOfFounding(settings_));
}

void Introduction::DecideAsJoiner() {
  if (!pages_.empty()) {
    // The most recent table has the most addresses.
    std::ranges::stable_sort(pages_, std::greater(), &MembersPage::last_number);
    const auto record = RecordOfJoining(settings_, pages_);
    if (record.ok()) return Finish(record);
    last_refusal_ = record.status();
  }
  if (attempts_ < kJoinAttempts) return timer_.Set(kRetryMicros, [this] { Ask(); });
  if (!last_refusal_.ok()) return Finish(last_refusal_);
  Finish(absl::UnavailableError(absl::StrCat(
      "no member of --initial-cluster returned the member list; joining needs a running member (", errors_, ")")));
}

void Introduction::Finish(const absl::StatusOr<MemberRecord>& record) { std::exchange(done_, nullptr)(record); }

}  // namespace lockstep::server
