// Summarizes a key-value response for the history that `lockstep check` verifies. The summary holds no private data,
// only revisions and salted hashes of keys and values.
#ifndef LOCKSTEP_SERVER_ETCD_HISTORY_RESPONSE_SUMMARY_H_
#define LOCKSTEP_SERVER_ETCD_HISTORY_RESPONSE_SUMMARY_H_

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "traces/trace.pb.h"

namespace lockstep::server {

// Returns the salt for hashing the keys and values in a cluster's recorded history of responses. `word` is the
// value of --record-answers-salt.
std::string AnswersSalt(uint64_t cluster, std::string_view word);

// SaltedHash is a truncated, salted SHA-256, which does not reveal the text to anyone who lacks the salt.
class SaltedHash {
 public:
  explicit SaltedHash(std::string_view salt);
  uint64_t OfKey(std::string_view key) const;
  // Returns the salted hash of a key's value. The hash is never 0.
  uint32_t OfValue(std::string_view value) const;

 private:
  uint64_t Of(char kind, std::string_view text) const;

  std::array<unsigned char, 32> salt_;
};

// Summarizes one call of etcdserverpb.KV, given its serialized `request` and `response`. Sets all fields of `summary`
// except the timestamps. Only the first keys of a long range are included. Returns false if the response cannot be
// parsed or says nothing about the state.
bool ReadAnswer(traces::proto::RequestKind kind, std::string_view request, std::string_view response,
                const SaltedHash& hash, traces::proto::Told& summary);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_HISTORY_RESPONSE_SUMMARY_H_
