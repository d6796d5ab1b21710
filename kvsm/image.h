// Images: a whole state as bytes, the same bytes for the same state, and back.
//
//     "lockstep.kv 1\n" | n SnapshotHead | leases: L id ttl deadline | base: B version ... | changes: C version ... | E
//
// An image is read piece by piece while later commands are applied: what is small (leases, alarms, members) is noted at
// once, versions are read as they come. Checksums are the matter of whoever stores it.
#ifndef LOCKSTEP_KVSM_IMAGE_H_
#define LOCKSTEP_KVSM_IMAGE_H_

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvsm/engine.h"
#include "kvsm/machine.h"
#include "kvsm/version_reader.h"

namespace lockstep::kvsm {

// The parts of an image, in this order, for a state that was kept in another form: the head, leases, the base by key,
// the changes as they happened, the end.
void AppendImageHead(std::string& image, const proto::SnapshotHead& head);
void AppendImageLease(std::string& image, LeaseId id, int64_t ttl_seconds, int64_t deadline_millis);
void AppendImageVersion(std::string& image, const VersionView& version, bool is_base);
void AppendImageEnd(std::string& image);

// Of the state at its making.
class Image {
 public:
  explicit Image(const std::shared_ptr<Machine>& machine);
  // Looks for what comes next, for one turn: true: it has found nothing yet, and is to be asked again. Read does the
  // same by itself, in however long a turn.
  bool Seek();
  // The next piece, of about `bytes_wanted`; empty at the end.
  std::string Read(size_t bytes_wanted);

 private:
  // Adds a slice of the leases; false: there were none left.
  bool AddLeases();
  // Adds some of the versions that come next; false: there were none left.
  bool AddVersions(size_t bytes_wanted);

  std::string next_;  // What comes next, as far as it is known.
  FrozenLeases leases_;
  VersionReader versions_;
  bool ended_ = false;
};

// Makes a state from the pieces of an image, in order, however cut.
class ImageReader {
 public:
  // Requires: the engine is empty.
  explicit ImageReader(std::unique_ptr<Engine> engine);
  // Errors: DataLoss if this is no image.
  absl::Status Take(std::string_view piece);
  // Errors: DataLoss if the image is not complete; ResourceExhausted if the disk of its engine is full.
  absl::StatusOr<std::unique_ptr<Machine>> Finish();

 private:
  enum class Part : uint8_t { kMagic, kHead, kRecords, kEnd };

  // Takes one part or record off the front of `rest`; false: it is not all there yet.
  bool TakeNext(std::string_view& rest, absl::Status& status);
  bool TakeHead(std::string_view& rest, absl::Status& status);
  bool TakeLease(std::string_view& rest, absl::Status& status);
  bool TakeVersion(std::string_view& rest, bool is_base, absl::Status& status);
  absl::Status Check(const VersionView& version, bool is_base);

  std::unique_ptr<Machine> machine_;
  Part part_ = Part::kMagic;
  std::string pending_;  // The beginning of what is not all there yet.
  std::string last_key_;
  ChangePosition last_change_;
  bool any_base_ = false;
  bool any_change_ = false;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_IMAGE_H_
