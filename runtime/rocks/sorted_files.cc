#include "runtime/rocks/sorted_files.h"

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/options.h>
#include <rocksdb/sst_file_writer.h>

#include <utility>

namespace lockstep::runtime {
namespace {

rocksdb::Slice ToSlice(std::string_view bytes) { return {bytes.data(), bytes.size()}; }

}  // namespace

SortedFiles::SortedFiles(StateFiles& files, size_t family) : files_(files), family_(family) {}

SortedFiles::~SortedFiles() {
  writer_.reset();
  for (const std::string& path : paths_) files_.db().GetEnv()->DeleteFile(path).PermitUncheckedError();
}

void SortedFiles::Put(std::string_view key, std::string_view value) {
  if (!status_.ok()) return;
  if (writer_ == nullptr) {
    const rocksdb::Options options = files_.db().GetOptions(files_.family(family_));
    // Keep the new table files in the page cache, because the state machine reads its data right after loading it.
    writer_ = std::make_unique<rocksdb::SstFileWriter>(rocksdb::EnvOptions(options), options, files_.family(family_),
                                                       /*invalidate_page_cache=*/false);
  }
  if (!std::exchange(is_open_, true)) {
    paths_.push_back(files_.MakePath());
    status_ = files_.ToStatus(writer_->Open(paths_.back()));
  }
  if (status_.ok()) status_ = files_.ToStatus(writer_->Put(ToSlice(key), ToSlice(value)));
  if (writer_->FileSize() >= files_.table_file_bytes()) EndFile();
}

void SortedFiles::EndFile() {
  if (!std::exchange(is_open_, false) || !status_.ok()) return;
  status_ = files_.ToStatus(writer_->Finish());
}

absl::Status SortedFiles::Ingest() {
  EndFile();
  if (status_.ok() && !paths_.empty()) status_ = files_.Ingest(family_, paths_);
  if (status_.ok()) paths_.clear();
  return status_;
}

}  // namespace lockstep::runtime
