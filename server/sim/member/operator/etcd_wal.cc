#include "server/sim/member/operator/etcd_wal.h"

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/crc32c.h"
#include "base/little_endian.h"
#include "kvsm/api/auth.pb.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/lease.pb.h"
#include "server/etcd/files/etcd_files.pb.h"

namespace lockstep::sim::member {
namespace {

using runtime::proto::EtcdCommand;

class WalWriter {
 public:
  enum Type : int64_t { kMetadata = 1, kEntry = 2, kHardState = 3, kCrc = 4, kSnapshot = 5 };

  explicit WalWriter(std::map<std::string, std::string>& files) : files_(files) {}

  void BeginFile(uint64_t next_index) {
    const std::string name = absl::StrFormat("%016x-%016x.wal", files_.size(), next_index);
    file_ = &files_[name];
    Append(kCrc, "");
    Append(kMetadata, kEtcdWalMetadata);
  }

  void Append(Type type, const std::string& data) {
    runtime::proto::EtcdLogRecord record;
    record.set_type(type);
    record.set_data(data);
    record.set_crc(crc_ = ExtendCrc32c(crc_, data));
    const std::string bytes = record.SerializeAsString();
    const uint64_t padding = (8 - bytes.size() % 8) % 8;
    AppendLittle(*file_, uint64_t{bytes.size()} | (padding == 0 ? 0 : (0x80 | padding) << 56));
    file_->append(bytes).append(padding, '\0');
  }

  std::string& file() { return *file_; }

 private:
  std::map<std::string, std::string>& files_;
  std::string* file_ = nullptr;
  uint32_t crc_ = 0;
};

// KeyChange is the effect of a log entry. An empty key means no effect, and a missing value means a deletion.
struct KeyChange {
  std::string key;
  std::optional<std::string> value;
};

// Draws one of etcd's auth requests. Each has a user's or a role's name as its first field, and its other fields are
// ignored or have defaults.
void DrawAuthCommand(Choices& choices, EtcdCommand& command) {
  using Field = std::string* (EtcdCommand::*)();
  constexpr Field kFields[] = {&EtcdCommand::mutable_auth_user_add,
                               &EtcdCommand::mutable_auth_user_change_password,
                               &EtcdCommand::mutable_auth_user_grant_role,
                               &EtcdCommand::mutable_auth_user_revoke_role,
                               &EtcdCommand::mutable_auth_user_delete,
                               &EtcdCommand::mutable_auth_role_add,
                               &EtcdCommand::mutable_auth_role_grant_permission,
                               &EtcdCommand::mutable_auth_role_revoke_permission,
                               &EtcdCommand::mutable_auth_role_delete};
  etcdserverpb::AuthRoleAddRequest named;
  named.set_name("imported");
  *(command.*kFields[choices.Below(std::size(kFields))])() = named.SerializeAsString();
}

KeyChange DrawCommand(Choices& choices, const std::string& prefix, const std::string& value, EtcdCommand& command) {
  command.mutable_header()->set_username("root");
  command.mutable_header()->set_auth_revision(UINT64_MAX);
  const std::string key = absl::StrCat(prefix, choices.Below(4));
  etcdserverpb::TxnRequest txn;
  etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key(key);
  put.set_value(value);
  switch (choices.Below(8)) {
    case 4:
      command.set_txn(txn.SerializeAsString());
      return {key, value};
    case 5: {
      etcdserverpb::DeleteRangeRequest remove;
      remove.set_key(key);
      command.set_delete_range(remove.SerializeAsString());
      return {key, std::nullopt};
    }
    case 6: {
      etcdserverpb::LeaseGrantRequest grant;
      grant.set_ttl(60);
      grant.set_id(7);
      command.set_lease_grant(grant.SerializeAsString());
      return {};
    }
    case 7:
      DrawAuthCommand(choices, command);
      return {};
    default:
      command.set_put(put.SerializeAsString());
      return {key, value};
  }
}

}  // namespace

EtcdWal DrawEtcdWal(Choices& choices, const std::string& prefix) {
  EtcdWal wal;
  WalWriter writer(wal.files);
  writer.BeginFile(0);
  writer.Append(WalWriter::kSnapshot, "");
  std::vector<KeyChange> log;
  runtime::proto::EtcdHardState state;
  state.set_term(1);
  runtime::proto::EtcdSnapshotMarker last_position;
  for (int64_t step = choices.Between(1, 24); step > 0; --step) {
    const uint64_t event = choices.Below(6);
    if (event == 2 || event == 3) state.set_commit(log.size());
    if (event == 4) {
      // A new leader overwrites some of the uncommitted entries.
      state.set_term(state.term() + 1);
      log.resize(state.commit() + choices.Below(log.size() - state.commit() + 1));
    }
    if (event == 5) writer.BeginFile(log.size() + 1);
    if (event == 2 && !log.empty()) {
      writer.Append(WalWriter::kSnapshot, last_position.SerializeAsString());
    }
    if (event >= 3) writer.Append(WalWriter::kHardState, state.SerializeAsString());
    EtcdCommand command;
    log.push_back(DrawCommand(choices, prefix, absl::StrCat(step), command));
    runtime::proto::EtcdEntry entry;
    entry.set_term(state.term());
    entry.set_index(log.size());
    entry.set_data(command.SerializeAsString());
    writer.Append(WalWriter::kEntry, entry.SerializeAsString());
    last_position.set_index(entry.index());
    last_position.set_term(entry.term());
  }
  // etcd preallocates its files, so a torn record is followed by zeros.
  const size_t end = writer.file().size();
  if (choices.Below(2) != 0) writer.Append(WalWriter::kEntry, std::string(2000, 'x'));
  writer.file().resize(end + 16);
  writer.file().resize(end + 4096);
  for (const KeyChange& change : log) {
    if (change.value.has_value()) {
      wal.keys[change.key] = *change.value;
    } else {
      wal.keys.erase(change.key);
    }
  }
  return wal;
}

}  // namespace lockstep::sim::member
