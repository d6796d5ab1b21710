#include "runtime/driver/snapshotter.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "runtime/driver/background_source.h"
#include "runtime/driver/frozen_state.h"
#include "runtime/driver/restore_machine.h"
#include "runtime/driver/restore_progress.h"
#include "runtime/machine/exceptions.h"

namespace lockstep::runtime {
namespace {

// An image is sent soon after it was taken, or to nobody.
constexpr int kUnusedMax = 20;
// The log does not grow longer than the image for it, nor than this.
constexpr uint64_t kLogBytesMax = uint64_t{8} << 30;
// If that proves too short for a small image, the log may grow to this size. Groups that share a disk get less.
constexpr uint64_t kExtendedLogBytes = uint64_t{64} << 20;
constexpr uint64_t kExtendedSharedLogBytes = uint64_t{1} << 20;

absl::Status NotifyRestored(StateMachine& machine) {
  return CatchExceptions("OnRestored", [&machine] {
    machine.OnRestored();
    return absl::OkStatus();
  });
}

}  // namespace

void Snapshotter::Take(LogPosition last_included, const ConfigurationEntry& configuration) {
  const bool on_disk = host_.machine.durable() != nullptr;
  if (taking_ || restoring_ || NeedsLog() || (exporting_ && !on_disk)) {
    callbacks_.input(input::SnapshotTaken{last_included.index, 0, false});
    return;
  }
  LOCKSTEP_CHECK(applier_.applied() == last_included.index);
  taking_ = true;
  if (on_disk) {
    return Freeze(/*wants_image=*/false, [this, last_included](Frozen frozen) {
      host_.files.RunInBackground(frozen.sync, lifetime_.Guard([this, last_included](const absl::Status& status) {
        EndTaking(last_included, status.ok() ? absl::StatusOr<uint64_t>(0) : status);
      }));
    });
  }
  bytes_since_image_ = 0;
  Freeze(/*wants_image=*/true, [this, last_included, configuration](Frozen frozen) {
    // It is read between the machine's other calls.
    if (calls_.has_thread())
      frozen.image = std::make_unique<BackgroundSource>(calls_.background(), std::move(frozen.image));
    WriteImage(last_included, configuration, std::move(frozen.image));
  });
}

// In one call: between two, a command may be applied whose Commit comes later. What it makes belongs to this object and
// to the call, so it never outlives the node.
void Snapshotter::Freeze(bool wants_image, std::function<void(Frozen)> done) {
  calls_.Run(
      [&machine = host_.machine, wants_image, frozen = frozen_] {
        if (wants_image) {
          auto image = FrozenState::Of(machine);
          if (!image.ok()) return image.status();
          frozen->image = *std::move(image);
        }
        if (machine.durable() == nullptr) return absl::OkStatus();
        return CatchExceptions("Sync", [&] {
          frozen->sync = [sync = machine.durable()->Sync()] { return CatchExceptions("Sync", sync); };
          return absl::OkStatus();
        });
      },
      lifetime_.Guard([this, done = std::move(done)](const absl::Status& status) {
        if (!status.ok()) return callbacks_.failed(status);
        done(std::exchange(*frozen_, {}));
      }));
}

void Snapshotter::TakeImage(LogPosition last_included, const ConfigurationEntry& configuration, NodeId peer) {
  const auto& current = host_.snapshots.current();
  const bool is_there =
      current.has_value() && current->last_included == last_included && host_.snapshots.checkpoint_form().empty();
  waiting_.insert(peer);
  if (taking_ || restoring_ || exporting_) return;
  LOCKSTEP_CHECK(applier_.applied() == last_included.index);
  taking_ = true;
  bytes_since_image_ = 0;
  if (is_there) return EndTaking(last_included, current->bytes);
  Freeze(/*wants_image=*/true, [this, last_included, configuration](Frozen frozen) {
    auto source = std::make_shared<std::unique_ptr<SnapshotSource>>(
        std::make_unique<BackgroundSource>(host_.files, std::move(frozen.image)));
    // The log will begin behind the image. So the state on disk must not be older, whenever the power goes.
    const auto write = [this, last_included, configuration, source](const absl::Status& status) {
      if (!status.ok()) return EndTaking(last_included, status);
      WriteImage(last_included, configuration, std::move(*source));
    };
    host_.files.RunInBackground(frozen.sync, lifetime_.Guard(write));
  });
}

void Snapshotter::TakeCheckpoint(NodeId peer) {
  waiting_.insert(peer);
  if (taking_ || restoring_) return;
  taking_ = true;
  bytes_since_image_ = 0;
  auto copy = std::make_shared<std::function<absl::StatusOr<DurableMachine::Copied>()>>();
  auto copied = std::make_shared<DurableMachine::Copied>();
  const auto run = [copy, copied] {
    auto result = CatchExceptions("Copy", *copy);
    if (result.ok()) *copied = *std::move(result);
    return result.status();
  };
  const auto end = lifetime_.Guard([this, copied](const absl::Status& status) {
    if (!status.ok()) return EndTaking({}, status);
    copied_ = std::move(*copied);
    OfferCheckpoint();
  });
  calls_.Run(
      [&durable = *host_.machine.durable(), copy] {
        return CatchExceptions("Copy", [&] {
          *copy = durable.Copy();
          return absl::OkStatus();
        });
      },
      lifetime_.Guard([this, run, end](const absl::Status& status) {
        if (!status.ok()) return callbacks_.failed(status);
        host_.files.RunInBackground(run, end);
      }));
}

void Snapshotter::OfferCheckpoint() {
  if (!copied_.has_value() || !applier_.idle() || applier_.applied() < copied_->last.index) return;
  const DurableMachine::Copied copied = *std::exchange(copied_, std::nullopt);
  // A received snapshot is current from its verification on, and must stay so until the state is restored from it.
  const auto configuration = installing_.has_value() ? std::nullopt : callbacks_.covers(copied.last);
  if (configuration.has_value()) {
    // The store keeps a newer snapshot, which an installation that failed halfway may have left.
    const Snapshot current = host_.snapshots.Offer(copied.last, *configuration, copied.files);
    if (current.last_included == copied.last) return EndTaking(copied.last, current.bytes);
  }
  // Meanwhile there is another state here, or another member: the core asks again.
  taking_ = false;
  waiting_.clear();
  callbacks_.input(input::SnapshotTaken{copied.last.index, 0, false});
}

void Snapshotter::WriteImage(LogPosition last_included, const ConfigurationEntry& configuration,
                             std::unique_ptr<SnapshotSource> source) {
  host_.snapshots.Take(last_included, configuration, std::move(source),
                       lifetime_.Guard([this, last_included](const absl::StatusOr<Snapshot>& taken) {
                         EndTaking(last_included, taken.ok() ? absl::StatusOr<uint64_t>(taken->bytes) : taken.status());
                       }));
}

bool Snapshotter::IsLogStillSmall(uint64_t entries) const {
  // A restart takes about as long for an entry, however short, as for this many bytes of an image.
  constexpr uint64_t kEntryBytes = 1024;
  const auto& image = host_.snapshots.current();
  return host_.machine.durable() == nullptr && image.has_value() &&
         bytes_since_image_ + entries * kEntryBytes < image->bytes;
}

bool Snapshotter::NeedsLog() const { return is_needed_ && bytes_since_image_ < LogBytesMax(); }

uint64_t Snapshotter::LogBytesMax() const {
  const auto& image = host_.snapshots.current();
  if (!image.has_value()) return 0;
  const uint64_t extended = host_.shared != nullptr ? kExtendedSharedLogBytes : kExtendedLogBytes;
  const uint64_t least = extends_log_ ? extended : 0;
  // A snapshot that only lists data is cheap to send again, and a peer that cannot install it must not hold up the next.
  if (!host_.machine.snapshots_are_complete()) return least;
  return std::clamp(image->bytes, least, kLogBytesMax);
}

void Snapshotter::NoteTransfer(Index image_index, Index match_index) {
  // A slow disk installs only some of the images that it is offered, and never the newest.
  if (sent_index_ == 0) sent_index_ = image_index;
  extends_log_ = extends_log_ || (image_index > sent_index_ && match_index >= sent_index_);
}

void Snapshotter::ReleaseLog() {
  is_needed_ = extends_log_ = false;
  sent_index_ = 0;
}

void Snapshotter::StopSending() {
  ReleaseLog();
  has_failed_peer_ = false;
}

void Snapshotter::Retain(const std::vector<LogPosition>& in_use) {
  host_.snapshots.Retain(in_use);
  unused_ = in_use.empty() ? unused_ + 1 : 0;
  if (unused_ > kUnusedMax) ReleaseLog();
}

void Snapshotter::EndTaking(LogPosition last_included, const absl::StatusOr<uint64_t>& bytes) {
  taking_ = false;
  if (!waiting_.empty()) has_failed_peer_ = !bytes.ok();
  error_ = bytes.status();
  failed_index_ = bytes.ok() ? 0 : last_included.index;
  if (!bytes.ok()) callbacks_.storage(bytes.status());
  callbacks_.input(input::SnapshotTaken{last_included.index, bytes.value_or(0), bytes.ok()});
  // They are sent the current snapshot from now on.
  is_needed_ = is_needed_ || !waiting_.empty();
  unused_ = 0;
  for (const NodeId peer : std::exchange(waiting_, {})) callbacks_.input(input::PeerUnreachable{peer});
}

void Snapshotter::SendChunk(Message message, uint64_t group) {
  const auto& chunk = std::get<InstallSnapshot>(message.body);
  const NodeId peer = message.dest;
  // The peer will need the log behind this image. If that is compacted meanwhile, it needs another image, for ever.
  is_needed_ = true;
  const auto [read, is_new] = reading_.emplace(peer, message.term, chunk.last_included.index, chunk.offset);
  if (!is_new) return;
  host_.snapshots.ReadChunk(
      chunk.last_included, chunk.offset, chunk.bytes,
      lifetime_.Guard([this, message = std::move(message), group, peer, read](absl::StatusOr<Payload> payload) {
        reading_.erase(read);
        if (payload.ok()) {
          callbacks_.send({group, message, {*std::move(payload)}});
        } else if (absl::IsDataLoss(payload.status())) {
          callbacks_.failed(payload.status());
        } else {
          // The peer will be sent the current snapshot instead.
          callbacks_.input(input::PeerUnreachable{peer});
        }
      }));
}

void Snapshotter::StoreChunk(const effect::StoreSnapshotChunk& chunk, const Payload& bytes) {
  host_.snapshots.StoreChunk(chunk.last_included, chunk.offset, bytes,
                             lifetime_.Guard([this, id = chunk.write_id](const absl::Status& status) {
                               if (!status.ok()) callbacks_.storage(status);
                               callbacks_.input(input::SnapshotChunkStored{id, status.ok()});
                             }));
}

void Snapshotter::Install(const effect::InstallSnapshot& install, uint64_t total_bytes) {
  LOCKSTEP_CHECK(!installing_.has_value());
  if (restoring_) {
    next_install_ = {install, total_bytes};
    return;
  }
  installing_ = Snapshot{install.last_included, install.configuration, total_bytes};
  verified_ = false;
  host_.snapshots.Install(*installing_, lifetime_.Guard([this](const absl::Status& status) { Verified(status); }));
}

void Snapshotter::Verified(const absl::Status& status) {
  if (!status.ok()) {
    callbacks_.storage(status);
    EndInstall(false);
    return;
  }
  verified_ = true;
  OnApplierIdle();
}

void Snapshotter::OnApplierIdle() {
  OfferCheckpoint();
  if (!verified_ || !applier_.idle()) return;
  verified_ = false;
  writes_.Reset(installing_->last_included, installing_->configuration,
                lifetime_.Guard([this](const absl::Status& status) { Emptied(status); }));
  callbacks_.collected();
}

void Snapshotter::Emptied(const absl::Status& status) {
  if (!status.ok()) {
    EndInstall(false);
    return;
  }
  Restore(installing_->last_included);
}

absl::Status Snapshotter::RestoreAtStart() {
  auto source = host_.snapshots.OpenCurrent();
  if (!source.ok()) return source.status();
  const LogPosition last = host_.snapshots.current()->last_included;
  if (calls_.has_thread()) {
    RestoreFrom(last, *std::move(source));
    return absl::OkStatus();
  }
  absl::Status status = RestoreMachine(host_.machine, last, **source, cluster_);
  return status.ok() ? NotifyRestored(host_.machine) : status;
}

void Snapshotter::Restore(LogPosition last) {
  auto source = host_.snapshots.OpenCurrent();
  if (!source.ok()) return callbacks_.failed(source.status());
  RestoreFrom(last, *std::move(source));
}

void Snapshotter::RestoreFrom(LogPosition last, std::shared_ptr<SnapshotSource> source) {
  restoring_ = true;
  const auto progress = std::make_shared<RestoreProgressMeter>();
  calls_.RunLong(
      [&machine = host_.machine, last, source = std::move(source), progress, cluster = cluster_] {
        RestoreProgressMeter::Source observed(*source, *progress);
        return RestoreMachine(machine, last, observed, cluster);
      },
      [progress] { return progress->HasAdvanced(); },
      lifetime_.Guard([this, last](const absl::Status& status) { Restored(last, status); }));
}

void Snapshotter::Restored(LogPosition last, const absl::Status& status) {
  const bool is_full = absl::IsResourceExhausted(status) && host_.machine.durable() != nullptr;
  if (!status.ok() && !is_full) return callbacks_.failed(status);
  if (std::exchange(is_full_, is_full) || is_full) callbacks_.storage(status);
  if (is_full) {
    host_.scheduler.RunAfter(kFullDiskMicros, lifetime_.Guard([this, last] { Restore(last); }));
    return;
  }
  restoring_ = false;
  if (absl::Status notified = NotifyRestored(host_.machine); !notified.ok()) return callbacks_.failed(notified);
  if (installing_.has_value()) {
    callbacks_.restored(*installing_);
    return EndInstall(true);
  }
  callbacks_.ready();
  if (const auto next = std::exchange(next_install_, std::nullopt); next.has_value()) {
    Install(next->first, next->second);
  }
}

void Snapshotter::EndInstall(bool ok) {
  const LogPosition last_included = installing_->last_included;
  installing_.reset();
  callbacks_.input(input::SnapshotInstalled{last_included, ok});
}

}  // namespace lockstep::runtime
