// TlsFileWatch detects changes to the files of a TlsContext. It looks at them on another thread, because they often lie
// on a network file system, which must not stop the event loop when it hangs.
#ifndef LOCKSTEP_RUNTIME_POSIX_TLS_FILE_WATCH_H_
#define LOCKSTEP_RUNTIME_POSIX_TLS_FILE_WATCH_H_

#include <chrono>
#include <future>
#include <memory>
#include <thread>

#include "runtime/posix/tls_files.h"

namespace lockstep::runtime {

class TlsFileWatch {
 public:
  // Reads the files on the calling thread.
  explicit TlsFileWatch(const TlsFiles& files);
  TlsFileWatch(const TlsFileWatch&) = delete;
  TlsFileWatch& operator=(const TlsFileWatch&) = delete;
  ~TlsFileWatch();

  // Returns true if the files' contents have changed since the last call. While their storage is slow, the call does
  // not wait for it, and a later call reports the change.
  bool HasChanged();
  // Returns true if the last call has not waited for its result.
  bool is_slow() const { return thread_.joinable(); }

 private:
  class Contents;
  using Clock = std::chrono::steady_clock;

  const std::shared_ptr<Contents> contents_;
  std::thread thread_;
  std::future<bool> has_changed_;
  Clock::time_point paid_until_;  // The time up to this point has been spent on earning the earlier waits.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_TLS_FILE_WATCH_H_
