#include "server/kv/local_client.h"

#include <utility>

#include "server/member/daemon.h"
#include "server/rpc/local_channel.h"

namespace lockstep::kv::internal {
namespace {

class MajorityWaiter final : public Activity {
 public:
  MajorityWaiter(Caller& caller, const server::MemberServer& server, int64_t deadline, Done<Empty> done)
      : Activity(caller), server_(server), deadline_(deadline), done_(std::move(done)), timer_(caller.scheduler()) {}

 private:
  static constexpr int64_t kRetryMicros = 20'000;

  void Start() override {
    timer_.Set(deadline_ - caller_.now(), [this] {
      Abort(absl::DeadlineExceededError("the member reaches no leader; is a majority of its cluster running?"));
    });
    Ask();
  }
  void OnAborted(const absl::Status& why) override { done_(Failure{why}); }

  void Ask() {
    const auto answered = lifetime_.Guard([this](bool has_leader) {
      if (!has_leader) return caller_.RunLater(kRetryMicros, lifetime_.Guard([this] { Ask(); }));
      Retire();
      done_(Empty());
    });
    server_.daemon() == nullptr ? answered(false) : server_.daemon()->ConfirmLeader(answered);
  }

  const server::MemberServer& server_;
  const int64_t deadline_;
  const Done<Empty> done_;
  runtime::Timer timer_;
};

}  // namespace

void AwaitMajority(Caller& caller, const server::MemberServer& server, int64_t deadline, Done<Empty> done) {
  caller.Spawn<MajorityWaiter>(server, deadline, std::move(done));
}

std::unique_ptr<ClientCore> MakeLocalClient(server::MemberEnvironment& env, const server::MemberServer& server,
                                            const Credentials& credentials) {
  const auto methods = [&server] { return server.daemon() == nullptr ? nullptr : &server.daemon()->methods(); };
  // Reads may access the store directly, without an RPC, only if the keys are in memory, responses are not being
  // recorded for `lockstep check`, and no permission check is needed.
  const auto source = [&server, is_root = credentials.user == "root"]() -> const kvsm::Machine* {
    const server::Daemon* const daemon = server.daemon();
    if (daemon == nullptr || daemon->settings().records_answers) return nullptr;
    const kvsm::Machine& keys = *daemon->machine().state();
    return keys.is_in_memory() && (is_root || !keys.auth().enabled()) ? &keys : nullptr;
  };
  const auto closed = [&server](const server::RpcStatus& status, int64_t micros) {
    if (server.daemon() != nullptr) server.daemon()->client_servers().service().counters.Count(status, 1, micros);
  };
  auto endpoints = std::make_unique<Endpoints>(
      std::make_unique<server::LocalChannel>(env.clock(), env.scheduler(), methods, closed));
  return std::make_unique<ClientCore>(env.clock(), env.scheduler(), std::move(endpoints), credentials, source);
}

}  // namespace lockstep::kv::internal
