// TLS by OpenSSL, for connections of an event loop.
//
// Between nodes (the default): TLS 1.3; both sides show a certificate that the cluster's authority has signed, and the
// name in it (its common name) is whom the other side is taken for. For clients the policy says less: TLS 1.2 will do,
// and whether they show a certificate is the operator's choice.
//
// The files are read again when they change: new connections use what they say now, and open ones end if the authority
// no longer vouches for the other side. What cannot be used, half written perhaps, changes nothing.
#ifndef LOCKSTEP_RUNTIME_POSIX_TLS_H_
#define LOCKSTEP_RUNTIME_POSIX_TLS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/posix/tls_files.h"

struct ssl_st;

namespace lockstep::runtime {

// What operators are told.
enum class TlsEvent : uint8_t {
  kRefused,   // Somebody who called: not accepted, or no longer.
  kReloaded,  // The files have changed, and are in use.
  kKeptOld,   // They have changed, and are of no use: those from before still count.
};
// `whom` is the other side's address, or the certificate's file.
using TlsTold = std::function<void(TlsEvent event, const std::string& whom, const absl::Status& why)>;

// What came of reading or writing without waiting.
struct TlsProgress {
  size_t bytes = 0;
  bool wants_write = false;  // It goes on once the socket can be written to; otherwise once it can be read.
};

struct TlsShared;

class TlsSession {
 public:
  ~TlsSession();
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  // Goes on shaking hands. Returns whether that is done. Errors: the other side is not accepted, or does not accept.
  absl::StatusOr<bool> Handshake(TlsProgress* progress);
  // Errors: OutOfRange at the end of the stream; Unavailable; PermissionDenied once the other side is refused.
  absl::StatusOr<TlsProgress> Read(std::span<char> out);
  // Returns true if bytes have been taken from the socket that Read has yet to return. Epoll does not report those.
  bool has_buffered_input() const;
  absl::StatusOr<TlsProgress> Write(std::string_view bytes);
  // Tells the other side that this was all (close_notify), so that it knows that nothing is missing. The last call.
  void Close();
  // The common name in the other side's certificate, once hands are shaken.
  std::string peer_name() const;
  // Returns the subject of the other side's certificate (distinguished_name.h), or "" if none was verified.
  std::string peer_subject() const;
  // Whether the other side's certificate is valid for the host of `address` ("host:port"). OK where nobody's
  // certificate is verified. Errors: PermissionDenied.
  absl::Status CheckHost(const std::string& address) const;

 private:
  friend class TlsContext;
  friend struct TlsShared;
  TlsSession(std::shared_ptr<TlsShared> shared, int fd, std::string called);

  absl::StatusOr<TlsProgress> Result(int result, std::string_view what);
  absl::Status Admit();
  void Refuse(const absl::Status& why);

  const std::shared_ptr<TlsShared> shared_;
  ssl_st* const session_;
  const std::string called_;     // The server's address; empty: this is the server.
  const uint64_t generation_;    // Of the files that it began with.
  uint64_t number_ = 0;          // Once hands are shaken.
  std::string bad_certificate_;  // What is wrong with the one that was shown.
  bool is_broken_ = false;       // OpenSSL allows no further call.
  absl::Status refused_;
};

class TlsContext {
 public:
  // `told` may be empty. Errors: a file cannot be read or used; says which.
  static absl::StatusOr<std::shared_ptr<TlsContext>> Load(const TlsFiles& files, const TlsPolicy& policy = {},
                                                          TlsTold told = nullptr);
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

  // A session over the connected socket `fd`, which stays the caller's; `called` is the address that was asked for.
  std::unique_ptr<TlsSession> Client(int fd, const std::string& called) const;
  std::unique_ptr<TlsSession> Server(int fd) const;
  const TlsPolicy& policy() const;

  // To be called every second or so, for the sake of the open connections: looks whether the files have changed.
  // Returns whether it has more to do at once: it looks at a few connections at a time.
  bool Refresh() const;
  // When this side's certificate ends, in seconds since 1970.
  int64_t expires_seconds() const;

 private:
  explicit TlsContext(std::shared_ptr<TlsShared> shared) : shared_(std::move(shared)) {}

  const std::shared_ptr<TlsShared> shared_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_TLS_H_
