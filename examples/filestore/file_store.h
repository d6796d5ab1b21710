// FileStore is the client of the file store. One Raft group holds the file names, and others hold the data.
//
// A put reserves an object id, uploads the object, and then publishes the name, so a name never lacks its data.
// Only CollectGarbage deletes objects, so a client may crash at any point without leaking space.
#ifndef LOCKSTEP_EXAMPLES_FILESTORE_FILE_STORE_H_
#define LOCKSTEP_EXAMPLES_FILESTORE_FILE_STORE_H_

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "examples/filestore/names.h"
#include "lockstep/client.h"
#include "lockstep/objects.h"

namespace filestore {

class FileStore {
 public:
  // `client` must outlive this object.
  explicit FileStore(lockstep::Client& client) : names_(client.group(kNamesGroup)), objects_(client) {}

  // Creates or replaces a file. The put reserves an object id for the upload, and fails if it cannot renew that
  // reservation for `lease_millis`.
  absl::Status Put(const std::string& name, const lockstep::ObjectSource& source,
                   const lockstep::ObjectProgress& progress, int64_t lease_millis);
  // Returns the entry of the file `name`, or NotFound if there is no such file.
  absl::StatusOr<File> Stat(const std::string& name);
  // Reads a range of a file that Stat returned. Errors: Aborted if the file has since been replaced and its data
  // garbage-collected.
  absl::Status Get(const File& file, const lockstep::ObjectRange& range, const lockstep::ObjectSink& sink,
                   const lockstep::ObjectProgress& progress);
  // Visits the files whose names begin with `prefix`, in the order of their names' bytes.
  absl::Status List(const std::string& prefix, const std::function<void(const File&)>& visit);
  // Deletes the file `name`. Returns NotFound if there is no such file.
  absl::Status Delete(const std::string& name);

  // Visits the objects of a data group a page at a time, including those that no file name refers to.
  absl::Status ListObjects(uint64_t group, const std::function<absl::Status(const lockstep::ObjectPage&)>& visit);
  // Deletes the objects of a data group that no name refers to or ever will, and ends early once `cancelled` returns
  // true. It is safe to run at any time and in any number of processes.
  absl::Status CollectGarbage(uint64_t group, const std::function<bool()>& cancelled);
  // Does the same for the given objects of the group.
  absl::Status CollectObjects(uint64_t group, const std::vector<std::string>& keys,
                              const std::function<bool()>& cancelled);
  // Lets garbage collection delete the objects whose names have been lost, and deletes the records of lost writes.
  absl::Status Sweep();

  // The servers call these two around the backup `name` of each group (backup_table.h). They fail if that backup of the
  // store would not be consistent.
  absl::Status BeginBackup(uint64_t group, const std::string& name) { return TrackBackup("begin", group, name); }
  absl::Status EndBackup(uint64_t group, const std::string& name) { return TrackBackup("end", group, name); }
  // Lets garbage collection go on although the backup `name` is unfinished. Errors: NotFound.
  absl::Status AbandonBackup(const std::string& name);

 private:
  // Returns the response to a reservation.
  absl::StatusOr<std::string> Reserve(int64_t lease_millis);
  absl::Status TrackBackup(const std::string& verb, uint64_t group, const std::string& name);

  const lockstep::GroupClient names_;
  const lockstep::ObjectClient objects_;
};

}  // namespace filestore

#endif  // LOCKSTEP_EXAMPLES_FILESTORE_FILE_STORE_H_
