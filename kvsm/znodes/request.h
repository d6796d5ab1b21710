// This file decodes and encodes the bodies of ZooKeeper's requests, which follow the xid and the opcode of a frame.
#ifndef LOCKSTEP_KVSM_ZNODES_REQUEST_H_
#define LOCKSTEP_KVSM_ZNODES_REQUEST_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kvsm/znodes/protocol.h"

namespace lockstep::znodes {

// An Operation is a simple request, or one step of a multi. It uses only the fields that its opcode has.
struct Operation {
  OpCode op = OpCode::kPing;
  std::string_view path;  // For getEphemerals, `path` holds the prefix.
  // Holds the znode's data, which may be null as well as empty. For kAuth and kSasl, it holds the credential.
  std::optional<std::string_view> data;
  std::vector<Acl> acl;
  int32_t mode = 0;  // Holds a CreateMode, AddWatchMode or WatcherType that has not been validated.
  int32_t version = kAnyVersion;
  int64_t ttl_millis = -1;  // Only kCreateTtl has a TTL.
  bool watch = false;

  friend bool operator==(const Operation&, const Operation&) = default;
};

// WatchSet lists the watches that a client restores after it has reconnected.
struct WatchSet {
  Zxid relative_zxid = 0;  // Holds the last zxid that the client has seen.
  std::vector<std::string_view> data;
  std::vector<std::string_view> exists;
  std::vector<std::string_view> children;
  std::vector<std::string_view> persistent;  // Only kSetWatches2 has `persistent` and `recursive` watches.
  std::vector<std::string_view> recursive;

  friend bool operator==(const WatchSet&, const WatchSet&) = default;
};

// A Request does not own its strings.
struct Request : Operation {
  std::vector<Operation> steps;  // Only kMulti and kMultiRead have steps.
  WatchSet watches;              // Only kSetWatches and kSetWatches2 have watches.
  std::string_view scheme;       // Only kAuth has a scheme.

  friend bool operator==(const Request&, const Request&) = default;
};

// Returns true if requests with this opcode are replicated through the log.
bool IsWrite(OpCode op);
// Returns true for the four opcodes that create a node.
bool IsCreate(OpCode op);

// Decodes `body` into `request`, whose views then point into `body`. Returns kUnimplemented for an unknown opcode, and
// kMarshallingError for a malformed body or for a step that its kind of multi does not allow. As in ZooKeeper, bytes
// after the last field are allowed. The body of kReconfig is not decoded.
Error DecodeRequest(OpCode op, std::string_view body, Request& request);

// Appends the body that DecodeRequest decodes into `request`.
void EncodeRequest(const Request& request, std::string& out);

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_REQUEST_H_
