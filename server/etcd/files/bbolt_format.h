// The form of bbolt's files, version 2, as far as both reading and writing need it. All numbers are little-endian.
//
//     page      | number 8 | kind 2 | entries 2 | further pages 4 | entries ... | keys and values ... |
//     leaf      an entry: | flags 4 | offset 4 | key bytes 4 | value bytes 4 |
//     branch    an entry: | offset 4 | key bytes 4 | page below 8 |
//     header    | magic 4 | version 4 | page bytes 4 | flags 4 | root page 8 | sequence 8 | free list's page 8 |
//               | pages 8 | transaction 8 | FNV-1a of all that 8 |
//
// Offsets count from their entry. Pages 0 and 1 are headers, of which the valid one with the later transaction counts.
// The root's tree holds buckets: an entry's value is | root page 8 | sequence 8 |, and with root page 0 a page follows
// in the value itself.
#ifndef LOCKSTEP_SERVER_ETCD_FILES_BBOLT_FORMAT_H_
#define LOCKSTEP_SERVER_ETCD_FILES_BBOLT_FORMAT_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace lockstep::runtime::bbolt {

inline constexpr size_t kPageHeadBytes = 16;
inline constexpr size_t kEntryBytes = 16;
inline constexpr size_t kBucketBytes = 16;

inline constexpr uint16_t kBranch = 1;
inline constexpr uint16_t kLeaf = 2;
inline constexpr uint16_t kHeader = 4;
inline constexpr uint16_t kFreeList = 16;

inline constexpr uint32_t kIsBucket = 1;  // The flag of an entry.

inline constexpr uint32_t kMagic = 0xed0cdaed;
inline constexpr uint32_t kVersion = 2;
inline constexpr size_t kSummedBytes = 56;  // Of a header, behind the page's own: its sum follows.

// FNV-1a.
inline uint64_t SumOf(std::string_view bytes) {
  uint64_t sum = 0xcbf29ce484222325;
  for (const char byte : bytes) sum = (sum ^ static_cast<unsigned char>(byte)) * 0x100000001b3;
  return sum;
}

}  // namespace lockstep::runtime::bbolt

#endif  // LOCKSTEP_SERVER_ETCD_FILES_BBOLT_FORMAT_H_
