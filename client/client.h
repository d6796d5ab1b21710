// Client: asks the members of a replicated group from any other process.
//
//     lockstep::Client client({"host1:8001", "host2:8001"}, {});
//     const lockstep::Answer answer = client.Propose("add 5");
//
// It finds who leads and goes on with the next leader, also through changes of the members. A command takes effect
// once, however often it had to be sent. The members serve clients where their program has said so
// (Node::ServeClients). Calls may come from any thread. Callbacks run on the client's own, one after the other, and may
// ask for more, but not wait for it.
#ifndef LOCKSTEP_CLIENT_CLIENT_H_
#define LOCKSTEP_CLIENT_CLIENT_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/answer.h"

namespace lockstep {

// Files in PEM. A client's certificate may have any name but a member's.
struct ClientTls {
  std::string certificate;
  std::string key;
  std::string authority;  // Who has signed the members' certificates, and this one.
  std::string revoked;    // Certificates that the authority has taken back; empty: none.
};

struct ClientOptions {
  uint64_t cluster = 0;  // The members' `NodeOptions::cluster`; 0: that of the first one reached.
  int64_t patience_micros = 10'000'000;
  // Requests that may be open; more are refused. Of these so many are under way at a time, at most 1024.
  size_t requests_max = 100'000;
  uint64_t bytes_max = 256 << 20;
  size_t window = 256;
  // Silence after which the members forget what this client's last commands were answered.
  int64_t session_micros = 600'000'000;
  std::optional<ClientTls> tls;  // None: in the clear.
  // False: a member's certificate must be valid for its host, whatever its name.
  bool checks_certificate_names = true;
};

class Client final {
 public:
  // `members`: "host:port" of one or more; the others are learnt from them. Tries to reach them from now on.
  Client(std::vector<std::string> members, const ClientOptions& options);
  // Answers what is open, and waits for at most a second to end its session. No request may be made any more.
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // What makes every request of this client be refused: an address that is none, certificates that cannot be used.
  const absl::Status& status() const;

  using Done = std::function<void(Answer)>;
  // `done` runs once.
  void Propose(std::string command, Done done);
  void Read(std::string query, ReadLevel level, Done done);
  // Waiting for the answer. Refused on the client's own thread.
  Answer Propose(std::string command);
  Answer Read(std::string query, ReadLevel level = ReadLevel::kLinearizable);

  // These give up after `timeout_micros`. A timeout of 0 means ClientOptions::patience_micros.
  void Propose(std::string command, Done done, int64_t timeout_micros);
  void Read(std::string query, ReadLevel level, Done done, int64_t timeout_micros);
  Answer Propose(std::string command, int64_t timeout_micros);
  Answer Read(std::string query, ReadLevel level, int64_t timeout_micros);
  // These return at once. A callback of this client must not wait for the future.
  std::future<Answer> ProposeAsync(std::string command, int64_t timeout_micros = 0);
  std::future<Answer> ReadAsync(std::string query, ReadLevel level = ReadLevel::kLinearizable,
                                int64_t timeout_micros = 0);

 private:
  class Impl;
  const std::unique_ptr<Impl> impl_;
};

}  // namespace lockstep

#endif  // LOCKSTEP_CLIENT_CLIENT_H_
