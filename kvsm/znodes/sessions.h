// Sessions holds the client sessions, and the lease of each server that owns sessions (batch.h). All times are measured
// on the state machine's logical clock (HeadRow::clock_millis).
#ifndef LOCKSTEP_KVSM_ZNODES_SESSIONS_H_
#define LOCKSTEP_KVSM_ZNODES_SESSIONS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/functional/function_ref.h"
#include "kvsm/work.h"
#include "kvsm/znodes/batch.h"
#include "kvsm/znodes/journal.h"
#include "kvsm/znodes/rows.h"

namespace lockstep::znodes {

class Sessions final : public RowSource {
 public:
  // The arguments must outlive this object.
  Sessions(Journal& journal, kvsm::Work& work) : journal_(journal), work_(work) {}

  int64_t size() const { return static_cast<int64_t>(sessions_.size()); }
  // Returns null if there is no such session. The result is valid until a session is added or removed.
  const SessionRow* Find(SessionId id) const;
  // Visits the sessions in the order of their ids.
  void Visit(absl::FunctionRef<void(const SessionRow&)> visitor) const;
  // Visits each server that owns sessions, with the end of its lease.
  void VisitLeases(absl::FunctionRef<void(OwnerId, std::optional<int64_t> deadline_millis)> visitor) const;
  // Returns an expired session, or nullopt if there is none. A session expires one session timeout after the lease of
  // the server that owns it has lapsed.
  std::optional<SessionId> FirstExpired(int64_t clock_millis) const;

  // Adds a session, or replaces the one with its id. Extends the lease of the server that owns the session to at least
  // `deadline_millis`.
  void Put(const SessionRow& session, int64_t deadline_millis);
  // Requires: the session exists.
  void Remove(SessionId id);
  // Returns true if `write` has its session's current epoch and next sequence number, and then marks that number as
  // used. A session starts a new epoch each time that its client resumes it.
  bool ConsumeWriteNumber(const Write& write);
  // Renew extends the lease of one server (`owner`) to `deadline_millis`, and RenewAll extends every server's lease. A
  // lease that already ends later is left unchanged. A server without sessions has no lease, so Renew then does
  // nothing.
  void Renew(OwnerId owner, int64_t deadline_millis);
  void RenewAll(int64_t deadline_millis);
  // Implements State::DisownSessions.
  void DisownAll();

  // These methods load stored rows. They do not notify the journal.
  void LoadLease(OwnerId owner, int64_t deadline_millis);
  void LoadSession(const SessionRow& session);
  // Returns true if LoadLease restored a lease for a server that owns no sessions. A server's lease exists only to keep
  // its sessions alive, so this means that the stored rows are inconsistent.
  bool HasUnusedLease() const;

  void ReadRow(std::string_view name, std::string& value) const override;
  bool ScanRows(std::string_view after, RowScanner scanner) const override;

  // Frees sessions until the work budget `slice` is used up. Returns true if more remain.
  bool Dismantle(const kvsm::Slice& slice);

 private:
  struct Owner {
    // The lease that keeps this server's client sessions alive lapses at this time. Sessions imported from ZooKeeper
    // have no server yet, and belong to a placeholder owner. That owner has no deadline until RenewAll is first called,
    // so its sessions cannot expire before then.
    std::optional<int64_t> deadline_millis;
    absl::btree_set<std::pair<int32_t, SessionId>> by_timeout;
  };

  // Orders session and owner ids as unsigned numbers, which is the order in which their rows are stored.
  struct UnsignedOrder {
    bool operator()(int64_t a, int64_t b) const { return static_cast<uint64_t>(a) < static_cast<uint64_t>(b); }
  };

  void WillChange(char tag, int64_t id);

  Journal& journal_;
  kvsm::Work& work_;
  absl::btree_map<SessionId, SessionRow, UnsignedOrder> sessions_;
  absl::btree_map<OwnerId, Owner, UnsignedOrder> owners_;
  std::string row_name_;
};

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_SESSIONS_H_
