// A network in memory: bytes arrive in order, after a delay, in pieces, or the connection breaks.
//
// One MemoryNetwork joins the hosts of a test or a simulated run; each host sees it through a MemoryHost of its own.
// Ending a MemoryHost is the end of its process: its connections break.
#ifndef LOCKSTEP_RUNTIME_MEMORY_MEMORY_NETWORK_H_
#define LOCKSTEP_RUNTIME_MEMORY_MEMORY_NETWORK_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "runtime/clock.h"
#include "runtime/lifetime.h"
#include "runtime/network.h"

namespace lockstep::runtime {

// What a link does to the bytes, asked at each write. The default carries everything at once, in one piece.
class LinkFaults {
 public:
  virtual ~LinkFaults() = default;
  // How long what is sent travels; nothing: the connection is cut here, and carries nothing any more ...
  virtual std::optional<int64_t> DelayMicros(const std::string&, const std::string&) { return 0; }
  // ... which `host` learns after this long: maybe long after the link is whole again, as TCP's tries come ever later.
  virtual int64_t BreakMicros(const std::string& /*host*/) { return 1'000'000; }
  // Returns true if a firewall refuses a connection over a link that is cut, as the port of a crashed process does.
  virtual bool Refuses(const std::string& /*from*/, const std::string& /*to*/) { return false; }
  // Asked when bytes arrive: whether the link carries them still. If not, the connection is cut here.
  virtual bool Carries(const std::string& /*from*/, const std::string& /*to*/) { return true; }
  // Returns how much longer a write of `bytes` takes because of the link's bandwidth.
  virtual int64_t TransferMicros(const std::string& /*from*/, const std::string& /*to*/, size_t /*bytes*/) { return 0; }
  // Returns how long a transfer waits for the earlier ones of its connection, and moves `busy_until` to its end. Each
  // direction of a connection keeps one such value for this function, initially 0.
  virtual int64_t QueueMicros(int64_t /*transfer_micros*/, int64_t& /*busy_until*/) { return 0; }
  // Returns how many undelivered bytes count as sent. They still arrive after the sender has closed the connection.
  virtual size_t SocketBufferBytes() { return 0; }
  // After how long the other side learns that a process has ended.
  virtual int64_t EndMicros() { return 0; }
  // The size of the next piece that arrives, at least 1 ...
  virtual size_t PieceBytes(size_t available) { return available; }
  // ... and whether what is behind it on its way arrives together with it.
  virtual bool Joins() { return false; }
  // Whether a task of `host` is under way just now: then it is told of its progress later.
  virtual bool IsBusy(const std::string& /*host*/) { return false; }
  // The name in the certificate of `host`; empty: it shows none ...
  virtual std::string CertificateName(const std::string& /*host*/) { return ""; }
  // ... and whether it is valid for the host of `address`.
  virtual bool HasCertificate(const std::string& /*host*/, const std::string& /*address*/) { return true; }
};

class MemoryHost;
struct MemoryLink;

class MemoryNetwork {
 public:
  explicit MemoryNetwork(LinkFaults& faults) : faults_(faults) {}

 private:
  friend class MemoryHost;
  friend class MemoryConnection;
  friend class MemoryListener;
  struct Listening {
    MemoryHost* host = nullptr;
    Network::Accept accept;
  };

  LinkFaults& faults_;
  std::map<std::string, Listening> listeners_;  // By address.
  uint64_t next_link_ = 1;
};

class MemoryHost final : public Network {
 public:
  // `name` says in the faults' questions who this is.
  MemoryHost(MemoryNetwork& network, Scheduler& scheduler, std::string name);
  ~MemoryHost() override;

  std::unique_ptr<Connection> Connect(const std::string& address, ConnectionHandler& handler) override;
  absl::StatusOr<std::unique_ptr<Listener>> Listen(const std::string& address, Accept accept) override;

  // Tells this host at once of its half-open connections, as TCP's keep-alive does in the end.
  void ExpireKeepAlives();
  // Returns how many of this host's connections have found no listener.
  uint64_t refusals() const { return refusals_; }

 private:
  friend class MemoryConnection;

  // Runs `task` on this host's scheduler, unless the host has ended before.
  template <typename Function>
  void RunAfter(int64_t delay_micros, Function task) {
    scheduler_.RunAfter(delay_micros, lifetime_.Guard(std::move(task)));
  }
  void Meet(const std::shared_ptr<MemoryLink>& link, const std::string& address);
  static void Deliver(const std::shared_ptr<MemoryLink>& link, size_t to);
  // Schedules the deliveries that have waited for side `to` to read.
  static void DeliverHeld(const std::shared_ptr<MemoryLink>& link, size_t to);
  static void Break(const std::shared_ptr<MemoryLink>& link, int64_t delay_micros, const absl::Status& why);
  // The same, each side learning it when the faults say so.
  void Cut(const std::shared_ptr<MemoryLink>& link, const absl::Status& why);
  static void Tell(const std::shared_ptr<MemoryLink>& link, size_t side, int64_t delay_micros, const absl::Status& why);

  MemoryNetwork& network_;
  Scheduler& scheduler_;
  const std::string name_;
  uint64_t refusals_ = 0;
  Lifetime lifetime_;
  std::map<uint64_t, std::shared_ptr<MemoryLink>> links_;  // By their numbers: their order must not be chance's.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MEMORY_MEMORY_NETWORK_H_
