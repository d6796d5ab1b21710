// StateCopy is a crash-consistent copy of a database's files, which is kept while they are sent to another node.
#ifndef LOCKSTEP_RUNTIME_ROCKS_STATE_COPY_H_
#define LOCKSTEP_RUNTIME_ROCKS_STATE_COPY_H_

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/rocks/storage_environment.h"
#include "runtime/snapshot_source.h"

namespace rocksdb {
class DB;
class Env;
class Status;
struct LiveFileStorageInfo;
}  // namespace rocksdb

namespace lockstep::runtime {

class StateCopy final : public Checkpoint {
 public:
  // Creates the copy in `folder`, which the destructor removes. If `is_linkable` is false, PlaceOf returns no file
  // paths, and the files can be accessed only through Read.
  StateCopy(std::shared_ptr<StorageEnvironment> environment, bool is_linkable, std::string folder, std::string form);
  ~StateCopy() override;
  StateCopy(const StateCopy&) = delete;
  StateCopy& operator=(const StateCopy&) = delete;

  // Copies the data that `db` has flushed. Call it once.
  rocksdb::Status Take(rocksdb::DB& db);

  const std::string& form() const override { return form_; }
  const std::vector<Part>& parts() const override { return parts_; }
  absl::StatusOr<size_t> Read(size_t part, uint64_t offset, std::span<char> out) const override;
  std::string PlaceOf(size_t part) const override;

 private:
  rocksdb::Status Add(const rocksdb::LiveFileStorageInfo& file);
  std::string PathOf(size_t part) const { return folder_ + "/" + parts_[part].name; }

  const std::shared_ptr<StorageEnvironment> environment_;
  rocksdb::Env* const env_;
  const bool is_linkable_;
  const std::string folder_;
  const std::string form_;
  std::vector<Part> parts_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_STATE_COPY_H_
