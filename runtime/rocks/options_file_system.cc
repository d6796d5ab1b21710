#include "runtime/rocks/options_file_system.h"

#include <rocksdb/env.h>

#include <string>
#include <string_view>

namespace lockstep::runtime {
namespace {

using rocksdb::FileOptions;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

// Every OPTIONS file gets this name in memory, so that each one replaces the previous one.
constexpr const char* kOptionsInMemory = "/OPTIONS";

bool IsOptionsFile(std::string_view path) { return path.substr(path.rfind('/') + 1).starts_with("OPTIONS-"); }

class OptionsFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  OptionsFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base, OptionsFile mode)
      : FileSystemWrapper(base),
        memory_(mode == OptionsFile::kInMemory ? rocksdb::NewMemEnv(rocksdb::Env::Default()) : nullptr) {}

  const char* Name() const override { return "lockstep.OptionsFileSystem"; }
  IOStatus NewWritableFile(const std::string& path, const FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file, IODebugContext* debug) override {
    if (!IsOptionsFile(path)) return target()->NewWritableFile(path, options, file, debug);
    if (memory_ == nullptr) return IOStatus::NotSupported(path);
    return memory_->GetFileSystem()->NewWritableFile(kOptionsInMemory, options, file, debug);
  }
  IOStatus NewSequentialFile(const std::string& path, const FileOptions& options,
                             std::unique_ptr<rocksdb::FSSequentialFile>* file, IODebugContext* debug) override {
    if (!IsInMemory(path)) return target()->NewSequentialFile(path, options, file, debug);
    return memory_->GetFileSystem()->NewSequentialFile(kOptionsInMemory, options, file, debug);
  }
  IOStatus GetFileSize(const std::string& path, const IOOptions& options, uint64_t* size,
                       IODebugContext* debug) override {
    if (!IsInMemory(path)) return target()->GetFileSize(path, options, size, debug);
    return memory_->GetFileSystem()->GetFileSize(kOptionsInMemory, options, size, debug);
  }
  IOStatus RenameFile(const std::string& from, const std::string& to, const IOOptions& options,
                      IODebugContext* debug) override {
    return IsInMemory(from) ? IOStatus::OK() : target()->RenameFile(from, to, options, debug);
  }

 private:
  bool IsInMemory(std::string_view path) const { return memory_ != nullptr && IsOptionsFile(path); }

  const std::unique_ptr<rocksdb::Env> memory_;  // This is null in the mode kRefused.
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> MakeOptionsFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base,
                                                           OptionsFile mode) {
  return std::make_shared<OptionsFileSystem>(base, mode);
}

}  // namespace lockstep::runtime
