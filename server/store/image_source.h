// ImageSource offers an image of the key-value state (kvsm/image.h) as the source of a snapshot or a backup.
#ifndef LOCKSTEP_SERVER_STORE_IMAGE_SOURCE_H_
#define LOCKSTEP_SERVER_STORE_IMAGE_SOURCE_H_

#include <memory>
#include <string>

#include "kvsm/image.h"
#include "runtime/snapshot_store.h"

namespace lockstep::server {

class ImageSource final : public runtime::SnapshotSource {
 public:
  ImageSource(const std::shared_ptr<kvsm::Machine>& machine, kvsm::ZnodeReader::Source znodes)
      : image_(machine, znodes) {}
  bool Seek() override { return image_.Seek(); }
  absl::StatusOr<std::string> Read(size_t bytes_wanted) override { return image_.Read(bytes_wanted); }

 private:
  kvsm::Image image_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_STORE_IMAGE_SOURCE_H_
