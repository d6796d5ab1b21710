#include "server/kv/types.h"

namespace lockstep::kv {
namespace {

// In etcd's protocol, a single zero byte is the smallest key. As the end of a range, it means that the range has no
// end.
constexpr std::string_view kZeroByte("\0", 1);

}  // namespace

KeyRange KeyRange::Prefix(std::string_view prefix) {
  std::string end(prefix);
  while (!end.empty() && end.back() == '\xff') end.pop_back();
  if (end.empty()) return From(prefix);
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return {std::string(prefix), std::move(end)};
}

KeyRange KeyRange::Between(std::string_view begin, std::string_view end) {
  if (begin.empty()) begin = kZeroByte;
  if (begin < end) return {std::string(begin), std::string(end)};
  // Encode the empty range as [key, key). The end must not be "" or "\0", which have special meanings in the protocol.
  const std::string key = begin == kZeroByte ? "\x01" : std::string(begin);
  return {key, key};
}

KeyRange KeyRange::From(std::string_view begin) {
  return {std::string(begin.empty() ? kZeroByte : begin), std::string(kZeroByte)};
}

}  // namespace lockstep::kv
