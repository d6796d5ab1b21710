// This header defines the options of a PackStore, and the values that it reports.
#ifndef LOCKSTEP_EXTRAS_GROUPS_PACKS_PACK_OPTIONS_H_
#define LOCKSTEP_EXTRAS_GROUPS_PACKS_PACK_OPTIONS_H_

#include <cstdint>
#include <string>

namespace lockstep::runtime {

struct PackStoreOptions {
  // The store owns this directory, and creates it with the first write.
  std::string directory = "packs";
  // The Raft log keeps commands below this size in its own files, and puts the others in this store. A state machine
  // can still add a smaller command to this store with Put.
  uint32_t bytes_min = 1;
  // A pack is sealed (closed to appends) at this size, which must be between 1 KiB and 1 GiB. Smaller packs free
  // space sooner; larger packs need fewer files. Open scans at most the packs that were not sealed.
  uint64_t pack_bytes = 64 << 20;
  // A pack is rewritten when at most this percentage of it is live (0 to 90). With 50, the store takes at most about
  // twice its live bytes, and copies at most one byte for each byte that it frees.
  uint32_t rewrite_live_percent = 50;
  // One call of Collect or Scrub reads about this many bytes. A call of Store may have to wait for one such call.
  uint64_t step_bytes = 4 << 20;
  // If true, Open succeeds although entries that the log refers to are missing, and ListMissing reports them. Set it
  // only if the owner repairs entries from peers. Open still fails if there is no pack at all.
  bool allow_missing = false;
  // This value is mixed into the checksums of record headers. Use a random number, which may differ at each start, so
  // that no client can craft data that recovery would take for a header.
  uint64_t salt = 0;
  // The store preallocates its file for garbage collection only if the disk keeps this much free space.
  uint64_t free_bytes_min = 0;
};

struct PackStoreStats {
  uint64_t packs = 0;
  uint64_t disk_bytes = 0;  // Holds the size of all packs, without index files and the reserved space.
  uint64_t live_entries = 0;
  uint64_t live_bytes = 0;       // Holds the size of the live entries that are stored, with their headers.
  uint64_t missing_entries = 0;  // Counts the live entries that are absent or damaged.

  // The following counters start at 0 when the store is opened.
  uint64_t written_bytes = 0;    // Counts all bytes written, including headers, index files and rewriting.
  uint64_t rewritten_bytes = 0;  // Counts the part of `written_bytes` that Collect copied.
  uint64_t removed_packs = 0;
  uint64_t damaged_reads = 0;  // Counts the reads that failed or found a wrong checksum.
  uint64_t reads = 0;          // Counts the reads of entries that have ended.

  bool is_scrubbing = false;    // A pass of the scrub is unfinished. It may have begun before the store was opened.
  uint64_t scrubbed_bytes = 0;  // That pass has covered this part of `disk_bytes`.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_PACKS_PACK_OPTIONS_H_
