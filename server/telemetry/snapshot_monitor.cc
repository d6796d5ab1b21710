#include "server/telemetry/snapshot_monitor.h"

#include <variant>

#include "absl/strings/str_cat.h"

namespace lockstep::server {

void SnapshotMonitor::OnStep(const Input& input, const EffectSink& effects) {
  if (const auto* const installed = std::get_if<input::SnapshotInstalled>(&input.event); installed != nullptr) {
    if (!installed->ok) return;  // The disk error has already been logged.
    log_.Info("the snapshot is in place", {{"index", absl::StrCat(installed->last_included.index)},
                                           {"bytes", absl::StrCat(bytes_)},
                                           {"millis", absl::StrCat((input.now.micros - begun_micros_) / 1000)}});
  }
  for (const Effect& effect : effects) {
    if (const auto* const store = std::get_if<effect::StoreSnapshotChunk>(&effect); store != nullptr) {
      if (store->offset != 0) continue;
      begun_micros_ = input.now.micros;
      bytes_ = store->total_bytes;
      seldom_.Info("a snapshot comes", {{"member", name_of_(store->source)}, {"bytes", absl::StrCat(bytes_)}});
    }
    const auto* const send = std::get_if<effect::Send>(&effect);
    const auto* const chunk = send == nullptr ? nullptr : std::get_if<InstallSnapshot>(&send->message.body);
    // Log an outgoing snapshot once, at its first chunk. Skip a snapshot that is still being created, whose size is
    // reported as 0.
    if (chunk == nullptr || chunk->offset != 0 || chunk->total_bytes == 0) continue;
    seldom_.Info("a member is sent a snapshot",
                 {{"member", name_of_(send->message.dest)}, {"bytes", absl::StrCat(chunk->total_bytes)}});
  }
}

}  // namespace lockstep::server
