// ZnodeWriter builds the batches (znodes/batch.h) of one ZooKeeper session, for tests.
#ifndef LOCKSTEP_KVSM_TESTING_ZNODE_WRITER_H_
#define LOCKSTEP_KVSM_TESTING_ZNODE_WRITER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kvsm/command.h"
#include "kvsm/machine.h"
#include "kvsm/znodes/batch.h"
#include "kvsm/znodes/request.h"
#include "kvsm/znodes/state.h"

namespace lockstep::kvsm {

class ZnodeWriter {
 public:
  static constexpr int32_t kLeaseMillis = 2'000;
  static constexpr int32_t kTimeoutMillis = 4'000;

  // The first batch that this writer returns starts with a record that opens `session`.
  explicit ZnodeWriter(znodes::SessionId session = 1) : session_(session) { Open(session); }

  // Opens another session with the same owner (the server that holds the session).
  ZnodeWriter& Open(znodes::SessionId session) {
    znodes::AppendRecord(znodes::Open{.is_new = true, .session = session, .timeout_millis = kTimeoutMillis}, records_);
    return *this;
  }
  ZnodeWriter& Create(std::string_view path, std::string_view data = "",
                      znodes::CreateMode mode = znodes::CreateMode::kPersistent) {
    return Write({{.op = znodes::OpCode::kCreate,
                   .path = path,
                   .data = data,
                   .acl = {{znodes::kPermitAll, {"world", "anyone"}}},
                   .mode = static_cast<int32_t>(mode)}});
  }
  ZnodeWriter& Set(std::string_view path, std::string_view data) {
    return Write({{.op = znodes::OpCode::kSetData, .path = path, .data = data}});
  }
  ZnodeWriter& Delete(std::string_view path) { return Write({{.op = znodes::OpCode::kDelete, .path = path}}); }
  ZnodeWriter& Close() { return Write({{.op = znodes::OpCode::kCloseSession}}); }
  ZnodeWriter& Write(const znodes::Request& request) {
    std::string identities;
    znodes::JuteWriter(identities).Ids({});
    std::string body;
    znodes::EncodeRequest(request, body);
    znodes::AppendRecord(znodes::Write{session_, /*epoch=*/1, ++number_, identities, request.op, body}, records_);
    return *this;
  }

  // These methods return the records added since the last call of either one. Batch encodes them as a batch, and
  // Command wraps that batch in a log command.
  std::string Batch() {
    std::string batch;
    znodes::AppendBatchHeader({.owner = session_, .lease_millis = kLeaseMillis, .wall_millis = 1}, batch);
    return batch + std::exchange(records_, {});
  }
  std::string Command(int64_t log_millis = 0) { return EncodeCommand(CommandKind::kZnodes, log_millis, Batch()); }

 private:
  const znodes::SessionId session_;
  int64_t number_ = 0;
  std::string records_;
};

// Returns the data of a znode, or nothing if it does not exist.
inline std::optional<std::string> ZnodeData(const Machine& machine, std::string_view path) {
  std::string response;
  const znodes::Operation read = {.op = znodes::OpCode::kGetData, .path = path};
  if (machine.znodes() == nullptr || machine.znodes()->Read(read, 0, {}, SIZE_MAX, response) != znodes::Error::kOk) {
    return std::nullopt;
  }
  return std::string(znodes::JuteReader(response).String());
}

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_TESTING_ZNODE_WRITER_H_
