// This file defines the parts of bbolt's file format (version 2) that the reader and the writer share. All numbers are
// little-endian, and the diagram gives their sizes in bytes.
//
//     page      | number 8 | kind 2 | entries 2 | overflow pages 4 | entries ... | keys and values ... |
//     leaf      an entry: | flags 4 | offset 4 | key bytes 4 | value bytes 4 |
//     branch    an entry: | offset 4 | key bytes 4 | child page 8 |
//     header    | magic 4 | version 4 | page bytes 4 | flags 4 | root page 8 | sequence 8 | free list's page 8 |
//               | pages 8 | transaction 8 | FNV-1a of the preceding fields 8 |
//
// Offsets are relative to their entry. Pages 0 and 1 are headers (bbolt's meta pages), and the valid one with the later
// transaction is current. The root tree holds the buckets. The value of each of its entries is | root page 8 | sequence
// 8 |; if the root page is 0, the bucket's only page follows inline in the value.
#ifndef LOCKSTEP_SERVER_ETCD_FILES_BBOLT_FORMAT_H_
#define LOCKSTEP_SERVER_ETCD_FILES_BBOLT_FORMAT_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace lockstep::server::bbolt {

inline constexpr size_t kPageHeadBytes = 16;
inline constexpr size_t kEntryBytes = 16;
inline constexpr size_t kBucketBytes = 16;

inline constexpr uint16_t kBranch = 1;
inline constexpr uint16_t kLeaf = 2;
inline constexpr uint16_t kHeader = 4;
inline constexpr uint16_t kFreeList = 16;

inline constexpr uint32_t kIsBucket = 1;  // This flag marks an entry as a bucket.

inline constexpr uint32_t kMagic = 0xed0cdaed;
inline constexpr uint32_t kVersion = 2;
// The checksum of a meta page covers this many bytes after the page header, and is stored directly after them.
inline constexpr size_t kChecksummedBytes = 56;

// Returns the 64-bit FNV-1a hash of `bytes`.
inline uint64_t SumOf(std::string_view bytes) {
  uint64_t sum = 0xcbf29ce484222325;
  for (const char byte : bytes) sum = (sum ^ static_cast<unsigned char>(byte)) * 0x100000001b3;
  return sum;
}

}  // namespace lockstep::server::bbolt

#endif  // LOCKSTEP_SERVER_ETCD_FILES_BBOLT_FORMAT_H_
