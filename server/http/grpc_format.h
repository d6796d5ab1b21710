// The small pieces of gRPC's wire format: message prefixes, timeouts, status texts.
#ifndef LOCKSTEP_SERVER_HTTP_GRPC_FORMAT_H_
#define LOCKSTEP_SERVER_HTTP_GRPC_FORMAT_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/http/body_reservation.h"
#include "server/rpc/rpc.h"

namespace lockstep::server {

// Before each message: a byte that says whether it is compressed, and its length, most significant byte first.
inline constexpr size_t kGrpcPrefixBytes = 5;

void AppendGrpcPrefix(size_t message_bytes, std::string& out);
void AppendGrpcMessage(std::string_view message, std::string& out);

// "100m" and the like in microseconds, rounded up; nothing if it is no timeout.
std::optional<int64_t> ParseGrpcTimeout(std::string_view text);
inline constexpr const char* kMalformedTimeout =
    "invalid Grpc-Timeout: write up to eight digits and one of the units H, M, S, m, u and n, as in 5S";

// A status text as a header may carry it: what is not printable ASCII, and '%', as %XX.
std::string PercentEncode(std::string_view text);
// The text again. What is no such encoding stays as it is.
std::string PercentDecode(std::string_view text);

// Cuts a call's bytes into messages.
class GrpcMessageReader {
 public:
  explicit GrpcMessageReader(size_t message_bytes_max) : message_bytes_max_(message_bytes_max) {}

  // Hands each message that ends within `bytes` to `take`, while that returns true. Messages last as long as the call.
  // Returns how the call has to end if the bytes cannot be understood; after that, this object is of no more use.
  template <typename Take>
  RpcStatus Add(std::string_view bytes, const Take& take) {
    return Add(bytes, take, [] { return true; });
  }
  // Like Add, but asks `is_ready` before each message. Once that returns false, the remaining messages are kept for
  // the next call, whose `bytes` may be empty.
  template <typename Take, typename IsReady>
  RpcStatus Add(std::string_view bytes, const Take& take, const IsReady& is_ready) {
    if (!kept_.empty()) {
      kept_.append(bytes);
      bytes = kept_;
    }
    while (bytes.size() >= kGrpcPrefixBytes) {
      size_t size = 0;
      RpcStatus status = ReadPrefix(bytes, size);
      if (!status.ok()) return status;
      if (bytes.size() - kGrpcPrefixBytes < size || !is_ready()) break;
      const bool more = take(bytes.substr(kGrpcPrefixBytes, size));
      bytes.remove_prefix(kGrpcPrefixBytes + size);
      if (!more) break;
    }
    Keep(bytes);
    return {};
  }
  // Whether a message has begun and not ended.
  bool within_message() const { return !kept_.empty(); }
  // Returns the size of the first kept message with its prefix, or 0 if that is not known yet.
  size_t announced_bytes() const;
  size_t kept_bytes() const { return kept_.size(); }
  // Makes room for exactly `bytes`. Must not be called within Add.
  void Allocate(size_t bytes) { SetCapacity(kept_, bytes); }
  // Returns the memory that the kept bytes hold.
  size_t capacity() const { return kept_.capacity(); }
  // Frees the kept bytes. Must not be called within Add.
  void Clear() { std::string().swap(kept_); }

 private:
  RpcStatus ReadPrefix(std::string_view bytes, size_t& size) const;
  void Keep(std::string_view rest);

  const size_t message_bytes_max_;
  std::string kept_;  // The beginning of a message.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_HTTP_GRPC_FORMAT_H_
