#include "runtime/posix/tls_file_watch.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>
#include <fstream>
#include <sstream>
#include <string>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"

namespace lockstep::runtime {
namespace {

// Callers wait for the files, so that a new connection normally gets the newest certificate. They may spend this
// fraction of their time on that, and save it up for this long.
constexpr int kWaitDivisor = 20;
constexpr std::chrono::seconds kSavingTime(8);

}  // namespace

class TlsFileWatch::Contents {
 public:
  explicit Contents(TlsFiles files) : files_(std::move(files)) {}
  // Reads the files only if their stat data cannot rule out a change.
  bool HaveChanged();

 private:
  const TlsFiles files_;
  std::string marks_;  // Holds the files' stat data, unless one was modified very recently.
  std::string digest_;
};

// A recently modified file may change again without a new timestamp, so its contents are read on every call until the
// timestamp is old enough.
bool TlsFileWatch::Contents::HaveChanged() {
  constexpr time_t kSettledSeconds = 2;
  const time_t now = time(nullptr);
  bool is_settled = true;
  std::string marks;
  std::string contents;
  const std::array<const std::string*, 4> paths = {&files_.certificate, &files_.key, &files_.authority,
                                                   &files_.revoked};
  for (const std::string* path : paths) {
    struct stat file {};
    if (path->empty()) continue;
    if (stat(path->c_str(), &file) != 0) file = {};
    absl::StrAppend(&marks, file.st_dev, " ", file.st_ino, " ", file.st_size, " ", file.st_ctim.tv_sec, " ",
                    file.st_ctim.tv_nsec, "\n");
    is_settled = is_settled && now - file.st_ctim.tv_sec >= kSettledSeconds;
  }
  if (marks == marks_) return false;
  for (const std::string* path : paths) {
    std::ostringstream text;
    if (!path->empty()) text << std::ifstream(*path).rdbuf();
    const std::string content = text.str();
    absl::StrAppend(&contents, content.size(), "\n", content);
  }
  std::string digest(EVP_MAX_MD_SIZE, '\0');
  LOCKSTEP_CHECK(EVP_Digest(contents.data(), contents.size(), reinterpret_cast<unsigned char*>(digest.data()), nullptr,
                            EVP_sha256(), nullptr) == 1);
  OPENSSL_cleanse(contents.data(), contents.size());
  marks_ = is_settled ? marks : "";
  if (digest == digest_) return false;
  digest_ = digest;
  return true;
}

TlsFileWatch::TlsFileWatch(const TlsFiles& files) : contents_(std::make_shared<Contents>(files)) {
  contents_->HaveChanged();
}

TlsFileWatch::~TlsFileWatch() {
  if (thread_.joinable()) thread_.detach();
}

bool TlsFileWatch::HasChanged() {
  if (!thread_.joinable()) {
    std::packaged_task<bool()> task([contents = contents_] { return contents->HaveChanged(); });
    has_changed_ = task.get_future();
    try {
      thread_ = std::thread(std::move(task));
    } catch (const std::system_error&) {
      return contents_->HaveChanged();
    }
    const Clock::time_point begin = Clock::now();
    paid_until_ = std::max(paid_until_, begin - kSavingTime);
    has_changed_.wait_for((begin - paid_until_) / kWaitDivisor);
    paid_until_ += (Clock::now() - begin) * kWaitDivisor;
  }
  if (has_changed_.wait_for(Clock::duration::zero()) != std::future_status::ready) return false;
  thread_.join();
  return has_changed_.get();
}

}  // namespace lockstep::runtime
