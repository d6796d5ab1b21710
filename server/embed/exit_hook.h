// This file stops servers and clients before `exit` cleans up a library that they use. These libraries register their
// cleanup at their first use, so it runs before the destructor of a global variable that owns a server or a client.
#ifndef LOCKSTEP_SERVER_EMBED_EXIT_HOOK_H_
#define LOCKSTEP_SERVER_EMBED_EXIT_HOOK_H_

#include <cstdint>
#include <functional>
#include <memory>

namespace lockstep::kv::internal {

enum class Library : uint8_t { kRocksDb, kOpenSsl };

// Calls `stop` when this process exits, unless `owner` has been destroyed by then. Requires: `library` has been used.
void StopAtExit(Library library, std::weak_ptr<void> owner, std::function<void()> stop);

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_EMBED_EXIT_HOOK_H_
