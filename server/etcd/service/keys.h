// This file offers the key-value store as an embeddable state machine, with functions that build its commands and
// queries and decode its replies.
//
//     const auto store = kv::MakeStore();                                   NodeThread::Start(options, *store, …)
//     kv::ChangeOf(node->Propose(kv::Put("colour", "red"), timeout).reply)
//     kv::KeysOf(node->Read(kv::Get("colour"), ReadLevel::kLinearizable, timeout).reply)
//
// Every change to the store has a sequence number, its revision.
//
// Use lockstep/kv_server.h instead if you need transactions, watches, leases or on-disk storage of keys, or if
// followers must accept writes too.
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

struct StoreOptions {
  // The store frees overwritten and deleted values once they are this many revisions old. With zero, only Compact frees
  // them. Give all members the same value.
  int64_t history_revisions = 1000;
};

// Returns an empty store that holds all keys in memory and handles the commands and queries below.
std::unique_ptr<runtime::StateMachine> MakeStore(const StoreOptions& options = {});

// ---- Commands, for Propose. Keys must not be empty.

std::string Put(std::string_view key, std::string_view value);
// Sets the key only if its KeyValue::modified still equals `modified`. Pass 0 to require that the key does not exist.
std::string PutIfUnchanged(std::string_view key, int64_t modified, std::string_view value);
std::string Delete(std::string_view key);
// Deletes all keys that begin with `prefix`. An empty prefix deletes every key.
std::string DeletePrefix(std::string_view prefix);
// Returns a command that frees the values that were overwritten or deleted before `revision`. Decode the command's
// reply with ChangeOf, and use only the status: it is OutOfRange if that revision is compacted already or lies in
// the future.
std::string Compact(int64_t revision);

struct Change {
  bool done = false;     // `done` is false if the condition of PutIfUnchanged failed.
  int64_t revision = 0;  // Holds the store's revision after the command.
  int64_t deleted = 0;   // Counts the keys that the command deleted.
};
// Decodes the reply to a command. Errors: those of the store; InvalidArgument if `reply` is not such a reply.
absl::StatusOr<Change> ChangeOf(std::string_view reply);

// ---- Queries, for Read.

std::string Get(std::string_view key);
// Reads the keys that begin with `prefix`, in order. At most `limit` keys are returned; 0 means no limit.
std::string GetPrefix(std::string_view prefix, int64_t limit = 0);

struct KeyValue {
  std::string key;
  std::string value;
  int64_t created = 0;   // The key was created at this revision.
  int64_t modified = 0;  // The key was last changed at this revision.
};
struct Keys {
  int64_t revision = 0;  // Holds the store's revision at the time of the read.
  std::vector<KeyValue> found;
  int64_t count = 0;  // Counts all matching keys, regardless of the limit.
};
// Decodes the reply to a query. Errors: as for ChangeOf.
absl::StatusOr<Keys> KeysOf(std::string_view reply);

}  // namespace lockstep::kv

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_KEYS_H_
