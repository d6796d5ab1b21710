#include "server/sim/service/call_audit.h"

#include <algorithm>
#include <deque>

#include "absl/strings/str_cat.h"
#include "kvsm/api/lock.pb.h"
#include "server/sim/service/client_calls.h"
#include "server/sim/service/client_users.h"

namespace lockstep::sim {
namespace {

// A call with one request must continue until it ends.
class SingleRequestAudit final : public CallAudit {
 public:
  void OnRequest(const std::string& /*bytes*/, int64_t /*revision*/) override { ++messages_; }
  void OnResponse(const std::string& /*bytes*/) override { ++messages_; }
  std::string Debt(int64_t /*revision*/) override { return messages_ == 0 ? "" : absl::StrCat("response ", messages_); }
  bool is_local() const override { return messages_ > 1; }

 private:
  uint64_t messages_ = 0;
};

// A call of Lock or Campaign may wait only while its key is behind another.
class WaiterAudit final : public CallAudit {
 public:
  explicit WaiterAudit(const Ledger& ledger) : ledger_(ledger) {}

  // A CampaignRequest begins with the fields of a LockRequest.
  void OnRequest(const std::string& bytes, int64_t /*revision*/) override { request_.ParseFromString(bytes); }
  void OnResponse(const std::string& /*bytes*/) override {}

  std::string Debt(int64_t revision) override {
    if (request_.lease() == 0) return "";
    const std::string prefix = request_.name() + "/";
    const std::string key = absl::StrCat(prefix, absl::Hex(request_.lease()));
    if (ledger_.Find(key, revision) == nullptr) return "a place in line or an error for " + key;
    const auto first = ledger_.FirstCreated(prefix, revision);
    return first.has_value() && first->key == key ? "the turn of " + key : "";
  }

 private:
  const Ledger& ledger_;
  v3lockpb::LockRequest request_;
};

// Each renewal has one response, and the stream ends after the last.
class RenewalAudit final : public CallAudit {
 public:
  explicit RenewalAudit(Judge& judge) : judge_(judge) {}

  void OnRequest(const std::string& bytes, int64_t /*revision*/) override {
    leases_.push_back(ReadMessage<etcdserverpb::LeaseKeepAliveRequest>(bytes).id());
  }
  void OnHalfClose() override { is_half_closed_ = true; }

  void OnResponse(const std::string& bytes) override {
    const int64_t lease = ReadMessage<etcdserverpb::LeaseKeepAliveResponse>(bytes).id();
    const auto asked = std::ranges::find(leases_, lease);
    if (asked == leases_.end()) return judge_.Fail("LeaseProp", absl::StrCat("nobody asked to renew lease ", lease));
    leases_.erase(asked);
    ++responses_;
  }

  void OnSuccess() override {
    if (!leases_.empty() || !is_half_closed_) judge_.Fail("LeaseProp", "a stream of renewals has ended too early");
  }

  std::string Debt(int64_t /*revision*/) override {
    if (!leases_.empty()) return absl::StrCat("response ", responses_ + 1);
    return is_half_closed_ ? "the end of the stream" : "";
  }

 private:
  Judge& judge_;
  std::deque<int64_t> leases_;
  uint64_t responses_ = 0;
  bool is_half_closed_ = false;
};

// An observer hears of every leader in turn, up to the current one.
class ObserverAudit final : public CallAudit {
 public:
  ObserverAudit(Judge& judge, bool is_guest) : judge_(judge), is_guest_(is_guest) {}

  void OnRequest(const std::string& bytes, int64_t /*revision*/) override {
    name_ = ReadMessage<v3electionpb::LeaderRequest>(bytes).name();
  }

  void OnResponse(const std::string& bytes) override {
    leader_ = ReadMessage<v3electionpb::LeaderResponse>(bytes).kv();
    judge_.ObservedLeader(name_, leader_, since_);
    if (is_guest_) judge_.ToldTo(kGuestUser, leader_.key(), leader_.mod_revision());
  }

  std::string Debt(int64_t revision) override {
    const auto first = judge_.ledger().FirstCreated(name_ + "/", revision);
    if (!first.has_value() || first->mod == leader_.mod_revision()) return "";
    return absl::StrCat("the leader of ", name_, " after revision ", since_);
  }

  bool is_local() const override { return since_ != 0; }

 private:
  Judge& judge_;
  const bool is_guest_;
  std::string name_;
  mvccpb::KeyValue leader_;
  int64_t since_ = 0;
};

}  // namespace

std::unique_ptr<CallAudit> MakeCallAudit(Judge& judge, std::string_view method, bool is_guest) {
  if (method.ends_with("/Watch")) return MakeWatchAudit(judge, is_guest);
  if (method.ends_with("/Observe")) return std::make_unique<ObserverAudit>(judge, is_guest);
  if (method.ends_with("/LeaseKeepAlive")) return std::make_unique<RenewalAudit>(judge);
  if (method.ends_with("/Lock") || method.ends_with("/Campaign")) return std::make_unique<WaiterAudit>(judge.ledger());
  return std::make_unique<SingleRequestAudit>();
}

}  // namespace lockstep::sim
