#include "server/kv/local_client.h"

#include "server/member/daemon.h"
#include "server/rpc/local_channel.h"

namespace lockstep::kv::internal {

std::unique_ptr<ClientCore> MakeLocalClient(runtime::MemberEnvironment& env, const runtime::MemberServer& server,
                                            const Credentials& credentials) {
  const auto methods = [&server] { return server.daemon() == nullptr ? nullptr : &server.daemon()->methods(); };
  // Reads may access the store directly, without an RPC, only if the keys are in memory, responses are not being
  // recorded for `lockstep check`, and no permission check is needed.
  const auto source = [&server, is_root = credentials.user == "root"]() -> const kvsm::Machine* {
    const runtime::Daemon* const daemon = server.daemon();
    if (daemon == nullptr || daemon->settings().records_answers) return nullptr;
    const kvsm::Machine& keys = *daemon->machine().state();
    return keys.is_in_memory() && (is_root || !keys.auth().enabled()) ? &keys : nullptr;
  };
  auto endpoints = std::make_unique<Endpoints>(std::make_unique<runtime::LocalChannel>(env.scheduler(), methods));
  return std::make_unique<ClientCore>(env.clock(), env.scheduler(), std::move(endpoints), credentials, source);
}

}  // namespace lockstep::kv::internal
