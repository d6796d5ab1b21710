// This file checks the options of an embedded member, and converts them to its settings.
#ifndef LOCKSTEP_SERVER_EMBED_SERVER_OPTIONS_H_
#define LOCKSTEP_SERVER_EMBED_SERVER_OPTIONS_H_

#include "absl/status/statusor.h"
#include "server/embed/server.h"
#include "server/member/settings.h"

namespace lockstep::kv::internal {

// Errors: InvalidArgument, which names the invalid option.
absl::StatusOr<server::Settings> MakeSettings(const ServerOptions& options);

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_EMBED_SERVER_OPTIONS_H_
