// Gssapi is the seam to a GSSAPI library, which is MIT's or the simulator's. The declarations follow the C bindings of
// RFC 2744.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_GSSAPI_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_GSSAPI_H_

#include <cstddef>
#include <cstdint>

namespace lockstep::zookeeper {

struct Gssapi {
  using Code = uint32_t;
  using Handle = void*;  // A handle refers to a name, credentials or a security context.
  struct Buffer {
    size_t size = 0;
    const void* data = nullptr;
  };
  struct StoreEntry {
    const char* key;
    const char* value;
  };
  struct Store {
    uint32_t count;
    const StoreEntry* entries;
  };

  static constexpr Code kComplete = 0;
  static constexpr Code kContinueNeeded = 1;
  static constexpr int kAcceptOnly = 2;
  static constexpr int kMajorCode = 1;
  static constexpr int kMinorCode = 2;
  static constexpr uint32_t kAnonymousFlag = 64;

  // Each function has the prefix gss_ in the library. Its first argument receives the minor status.
  Code (*import_name)(Code*, const Buffer* text, const void* type, Handle* name);
  Code (*display_name)(Code*, Handle name, Buffer* text, void* type);
  Code (*acquire_cred_from)(Code*, Handle name, uint32_t seconds, const void* mechanisms, int usage, const Store* store,
                            Handle* credentials, void* actual_mechanisms, uint32_t* actual_seconds);
  Code (*accept_sec_context)(Code*, Handle* context, Handle credentials, const Buffer* input, const void* bindings,
                             Handle* client, void* mechanism, Buffer* output, uint32_t* flags, uint32_t* seconds,
                             Handle* delegated);
  Code (*inquire_context)(Code*, Handle context, Handle* client, Handle* service, uint32_t* seconds, void* mechanism,
                          uint32_t* flags, int* is_initiator, int* is_open);
  Code (*wrap)(Code*, Handle context, int encrypts, uint32_t quality, const Buffer* input, int* encrypted,
               Buffer* output);
  Code (*unwrap)(Code*, Handle context, const Buffer* input, Buffer* output, int* encrypted, uint32_t* quality);
  Code (*display_status)(Code*, Code code, int kind, const void* mechanism, uint32_t* position, Buffer* text);
  Code (*release_buffer)(Code*, Buffer* buffer);
  Code (*release_name)(Code*, Handle* name);
  Code (*release_cred)(Code*, Handle* credentials);
  Code (*delete_sec_context)(Code*, Handle* context, Buffer* output);
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_GSSAPI_H_
