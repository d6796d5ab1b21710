// ChunkExchange is the protocol that the replicas of an object group run alongside Raft. It asks peers for log
// entries by their DataReference, serves such requests from the PackStore, and carries a few control signals.
// docs/formats.md describes its messages (notes). All methods and callbacks run on the scheduler's thread.
//
// On a slow link, a response may wait for any time behind other data. Only its sender can tell that from a loss:
//
//     requester                                       peer
//     probes while it waits            -- kProbe -->  finishes the reads for all earlier requests, and then answers
//     restarts its timeouts            <-- kAlive --  ahead of all data
//     gives up the earlier requests  <-- kDrained --  behind its responses
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_CHUNK_EXCHANGE_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_CHUNK_EXCHANGE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "extras/groups/objects/fields.h"
#include "extras/groups/objects/object_format.h"
#include "extras/groups/objects/replica_host.h"

namespace lockstep::runtime::objects {

// A logged command of an object group has at most this size, including all of its headers.
inline constexpr size_t kEntryBytesMax = kChunkBytesMax + 2 * kKeyBytesMax;
// One request names at most this many entries. Their total size is at most kEntryBytesMax.
inline constexpr size_t kEntriesPerRequestMax = 1024;

// The numeric values are part of the wire format.
enum class NoteKind : uint8_t {
  kRequest = 1,
  kResponse = 2,
  kDiskFull = 3,     // The sender's data disk is full. This message is repeated until the disk has room.
  kDiskHasRoom = 4,  // The sender's data disk is no longer full.
  // The sender asks the leader to append a log entry. The sender needs a new snapshot to compact its log, and
  // can take one only after it has applied an entry that its last snapshot does not cover.
  kAdvanceLog = 5,
  kProbe = 6,
  kAlive = 7,
  kDrained = 8,
  kCopied = 9,  // The sender has stored or verified more chunks of the snapshot that it is installing.
};

class ChunkExchange {
 public:
  struct Callbacks {
    std::function<void(NodeId dest, std::string_view note)> send;
    // Sends a note on the connection for data, where notes stay in order.
    std::function<void(NodeId dest, std::string_view note)> send_bulk;
    // Returns false while a connection to the peer is broken.
    std::function<bool(NodeId peer)> can_reach;
    // Returns the other replicas, in the order in which to ask them for chunks.
    std::function<std::vector<NodeId>()> peers;
    // Returns true once the PackStore is open.
    std::function<bool()> can_serve;
    // Reports that a peer is fetching the chunks of the snapshot at this index.
    std::function<void(Index)> snapshot_in_use;
    std::function<void(NodeId source, NoteKind signal)> signal;
  };
  ChunkExchange(const ReplicaHost& host, Callbacks callbacks) : host_(host), callbacks_(std::move(callbacks)) {}

  // Requests `entries` from one peer after the other, asking each for those that are still missing. `done` runs later
  // with the entries that arrived; their checksums have not been verified here. Its status is OK if all arrived,
  // DataLoss if every peer has answered that it has no intact copy, and otherwise Unavailable. `snapshot` is the index
  // of the snapshot that lists the entries, or 0.
  using Done = std::function<void(absl::Status, std::vector<Datum>)>;
  void Request(std::vector<DataReference> entries, Index snapshot, Done done);

  // Sends `signal` to `dest`. The signal may be lost.
  void Signal(NodeId dest, NoteKind signal);
  // Handles a message from a peer. A malformed message is dropped, as if the network had lost it.
  void Receive(NodeId source, std::string_view note);

 private:
  struct Pending {
    std::vector<DataReference> lacking;
    std::vector<Datum> found;
    Index snapshot = 0;
    Done done;
    std::vector<NodeId> peers;
    size_t asked = 0;         // Counts the peers asked so far. The request is pending at peers[asked - 1].
    uint64_t next_probe = 0;  // The probes from this number on follow the request to that peer.
    int64_t deadline_micros = 0;
    // If true, the peers asked so far certainly lack the missing entries: none timed out or answered "try again".
    bool is_certain = true;

    NodeId peer() const { return peers[asked - 1]; }
  };

  void AskNext(uint64_t id);
  void GiveUpOnPeers(const std::function<bool(const Pending&)>& which);
  void ScheduleProbes();
  void Probe();
  void RestartTimeouts(NodeId peer, uint64_t first_id);
  void OnProbe(NodeId source, FieldReader& reader);
  void OnDrained(NodeId source, FieldReader& reader);
  void OnResponse(NodeId source, FieldReader& reader);
  void OnRequest(NodeId source, FieldReader& reader);

  const ReplicaHost& host_;
  const Callbacks callbacks_;
  uint64_t next_id_ = 1;
  uint64_t next_probe_ = 1;
  bool is_probe_scheduled_ = false;
  std::map<uint64_t, Pending> pending_;
  std::set<NodeId> silent_;    // These peers have timed out, and are asked last.
  size_t serving_ = 0;         // This many requests of peers are being read from the disk.
  size_t waiting_probes_ = 0;  // This many probes of peers wait behind those reads.
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_CHUNK_EXCHANGE_H_
