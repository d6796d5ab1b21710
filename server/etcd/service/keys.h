// The key-value store for a program that embeds it: a state machine, its commands and questions, and what they came to.
//
//     const auto store = kv::MakeStore();                                   NodeThread::Start(options, *store, …)
//     kv::ChangeOf(node->Propose(kv::Put("colour", "red"), patience).reply)
//     kv::KeysOf(node->Read(kv::Get("colour"), ReadLevel::kLinearizable, patience).reply)
//
// Every change of the store has a number, its revision. For transactions, watches, leases, a disk engine and writes on
// any member, use lockstep/kv_server.h instead.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_KEYS_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_KEYS_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/machine/state_machine.h"

namespace lockstep::kv {

// A store without keys. It answers the commands and questions below, and holds all keys in memory.
// It compacts its history by itself, with the defaults of StoreOptions.
std::unique_ptr<runtime::StateMachine> MakeStore();

struct StoreOptions {
  // The store frees overwritten and deleted values once they are this many revisions old. Zero leaves that to Compact.
  // Give all members the same value.
  int64_t history_revisions = 1000;
};
std::unique_ptr<runtime::StateMachine> MakeStore(const StoreOptions& options);

// ---- Commands, for Propose. A key is not empty.

std::string Put(std::string_view key, std::string_view value);
// Changes the key only if nobody else has: `modified` is KeyValue::modified as last seen; 0: there is no such key.
std::string PutIfUnchanged(std::string_view key, int64_t modified, std::string_view value);
std::string Delete(std::string_view key);
// Deletes all keys that begin so; an empty prefix: all there are.
std::string DeletePrefix(std::string_view prefix);
// Frees the values that were overwritten or deleted before `revision`. Only the status of its ChangeOf is meaningful:
// OutOfRange if that revision is compacted already or lies in the future.
std::string Compact(int64_t revision);

struct Change {
  bool done = false;     // False: the key is not as PutIfUnchanged expects.
  int64_t revision = 0;  // Of the store after the command.
  int64_t deleted = 0;   // Keys.
};
// What a command came to. Errors: those of the store; InvalidArgument for what is no reply to a command.
absl::StatusOr<Change> ChangeOf(std::string_view reply);

// ---- Questions, for Read.

std::string Get(std::string_view key);
// The keys that begin so, in order; at most `limit` of them, 0: all.
std::string GetPrefix(std::string_view prefix, int64_t limit = 0);

struct KeyValue {
  std::string key;
  std::string value;
  int64_t created = 0;   // The revision at which the key came into being,
  int64_t modified = 0;  // and that of its latest change.
};
struct Keys {
  int64_t revision = 0;  // Of the store that was asked.
  std::vector<KeyValue> found;
  int64_t count = 0;  // Of all that fit the question, whatever its limit.
};
// What a question was answered. Errors: as above.
absl::StatusOr<Keys> KeysOf(std::string_view reply);

}  // namespace lockstep::kv

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_KEYS_H_
