// Judge checks everything that a client receives on one connection against its cluster's history (ledger.h).
//
// Every response names a zxid. The judge computes what the model would have sent on this connection up to that zxid,
// and requires exactly those events, followed by exactly that response.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SIM_JUDGE_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SIM_JUDGE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "server/zookeeper/sim/context.h"
#include "server/zookeeper/sim/ledger.h"
#include "server/zookeeper/sim/watch_table.h"
#include "server/zookeeper/sim/wire.h"

namespace lockstep::sim::zk {

class Judge {
 public:
  // The connection from `address` to `target` begins with `request`. `context` and the ledger outlive the judge.
  Judge(Context& context, const Target& target, std::string address, Handshake request);

  // ---- What the client sends, after the connect response.

  void OnRequest(int32_t xid, znodes::OpCode op, std::string body);
  // The server may answer a bad frame with an error, and must not answer anything after a fatal one.
  void OnBadFrame(int32_t xid, bool is_fatal);
  void OnHalfClose() { is_half_closed_ = true; }

  // ---- What the client receives.

  void OnConnectResponse(const Handshake& response);
  void OnEvent(Event event);
  void OnResponse(const Response& response);
  // Checks that the server had a reason to close the connection. OnClosed follows.
  void OnClosedByServer();
  void OnClosed();
  void Fail(std::string property, const std::string& evidence);

  // Returns the kind of the oldest open request with `xid`, or kError if there is none.
  znodes::OpCode OpOf(int32_t xid) const;
  // These return the zxid of the last response, and the watches that the connection had then.
  znodes::Zxid zxid() const { return zxid_; }
  const WatchTable& watches() const { return watches_; }
  // Returns the time until which the session cannot expire, as guaranteed by the responses received so far.
  int64_t safe_until_micros() const { return safe_until_micros_; }

 private:
  struct Pending {
    int32_t xid = 0;
    znodes::OpCode op = znodes::OpCode::kError;  // This is kError for a bad frame.
    std::string body;
    int64_t sent_micros = 0;
    znodes::Zxid committed_zxid = 0;  // Holds the cluster's newest zxid at the time when the request was sent.
    bool is_fatal = false;
    PortStamp stamp;
  };

  void OnReadOnlyGranted();
  void Begin(WriteStream& stream);
  void Rely(int64_t sent_micros);
  // Adds the identities that an auth or SASL request proves.
  void LogIn(znodes::OpCode op, std::string_view body, std::vector<znodes::Id>& identities);
  // Returns false if the response has a zxid that it must not have.
  bool CheckZxid(const Pending& request, const Response& response);
  // Returns the watch events that the connection must receive for zxids in (zxid(), `last`], and advances zxid().
  std::vector<Event> AdvanceTo(znodes::Zxid last);
  // Compares the events that have arrived with `expected`. If `is_complete` is false, the last ones may be missing.
  void CheckEvents(const std::vector<Event>& expected, bool is_complete);
  void CheckWrite(const Pending& request, const znodes::Request& write, const Response& response);
  // Executes a non-write request against the model.
  znodes::model::Outcome Execute(const znodes::Request& request, const znodes::model::Model& tree);
  znodes::model::Outcome ExecuteMultiRead(const znodes::Request& request, const znodes::model::Model& tree);
  void Compare(const Pending& request, const Response& response, znodes::Error error, std::string_view body);

  Context& context_;
  Ledger& ledger_;
  const uint32_t server_;
  const Handshake handshake_;
  const int64_t opened_micros_;
  const std::string address_;
  WriteStream* stream_ = nullptr;  // A connect response that grants a session sets this.
  // The ledger knows nothing of a read-only connection, so `stream_` then points to this stream, which stays empty.
  std::shared_ptr<WriteStream> read_only_stream_;
  PortStamp stamp_;  // Holds the member's stamp from when the last answered request was sent.
  int64_t earlier_opens_ = 0;
  bool is_half_closed_ = false;
  int64_t timeout_micros_ = 0;
  int64_t safe_until_micros_ = 0;
  Term first_term_ = 0;

  std::deque<Pending> pending_;
  std::vector<znodes::Id> sent_identities_;  // These identities include logins that are not answered yet.
  std::vector<znodes::Id> identities_;
  std::vector<znodes::Id> identities_at_zxid_;  // These identities lack the logins since the response with `zxid_`.
  size_t answered_writes_ = 0;
  bool is_after_bad_frame_ = false;
  znodes::Zxid zxid_;
  WatchTable watches_;
  std::vector<Event> events_;  // Holds the events that have arrived since the last response.
};

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SIM_JUDGE_H_
