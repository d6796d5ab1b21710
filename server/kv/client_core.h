// ClientCore is the single-threaded state of one client of the key-value API.
#ifndef LOCKSTEP_SERVER_KV_CLIENT_CORE_H_
#define LOCKSTEP_SERVER_KV_CLIENT_CORE_H_

#include <memory>
#include <utility>

#include "server/kv/caller.h"
#include "server/kv/local_reads.h"

namespace lockstep::kv::internal {

struct ClientCore {
  // `clock` and `scheduler` outlive this object.
  ClientCore(const runtime::Clock& clock, runtime::Scheduler& scheduler, std::unique_ptr<Endpoints> endpoints,
             Credentials credentials, LocalReads::Source source = nullptr)
      : caller(clock, scheduler, std::move(endpoints), std::move(credentials)), reads(caller, std::move(source)) {}

  // Fails all unfinished calls, watches, lease renewals and locks with the status `why`.
  void Close(const absl::Status& why) {
    caller.Close(why);
    reads.Flush();
  }

  Caller caller;
  LocalReads reads;
};

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_KV_CLIENT_CORE_H_
