// What an answer of the key-value store tells, less what is private: revisions, and salted hashes of keys and values.
#ifndef LOCKSTEP_SERVER_ETCD_HISTORY_TOLD_H_
#define LOCKSTEP_SERVER_ETCD_HISTORY_TOLD_H_

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "traces/trace.pb.h"

namespace lockstep::runtime {

// The salt of a cluster's recordings; `word`: of --record-answers-salt.
std::string AnswersSalt(uint64_t cluster, std::string_view word);

// A hash that tells nobody the text who does not know the salt: a part of SHA-256.
class SaltedHash {
 public:
  explicit SaltedHash(std::string_view salt);
  uint64_t OfKey(std::string_view key) const;
  // Never 0.
  uint32_t OfValue(std::string_view value) const;

 private:
  uint64_t Of(char kind, std::string_view text) const;

  std::array<unsigned char, 32> salt_;
};

// Of one call of etcdserverpb.KV: `request` and `response` are its messages. `told` gets all but the times. Of a range
// of keys, some are told. False: the answer says nothing about the state, or cannot be read.
bool ReadAnswer(traces::proto::RequestKind kind, std::string_view request, std::string_view response,
                const SaltedHash& hash, traces::proto::Told& told);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_HISTORY_TOLD_H_
