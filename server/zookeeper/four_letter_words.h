// This file implements ZooKeeper's four-letter words: monitoring commands that a client sends instead of a connect
// request. The output has ZooKeeper's format, because monitoring tools parse it.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_FOUR_LETTER_WORDS_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_FOUR_LETTER_WORDS_H_

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "server/zookeeper/context.h"

namespace lockstep::zookeeper {

struct ConnectionSummary {
  ConnectionId id = 0;
  std::string_view address;
  znodes::SessionId session = 0;  // The id is 0 if the connection has no session.
  int32_t timeout_millis = 0;
  int64_t accepted_wall_millis = 0;
  size_t requests_in_flight = 0;
  Traffic* traffic = nullptr;
};

// Returns true if ZooKeeper has a command of this name.
bool IsFourLetterWord(std::string_view word);

// Returns the output of a command. "crst" and "srst" reset the traffic counters. `connections` are in the order
// of their ids. Requires: IsFourLetterWord(word), and no transaction is partly applied.
std::string RunFourLetterWord(std::string_view word, Context& context, std::span<const ConnectionSummary> connections,
                              int64_t uptime_millis);

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_FOUR_LETTER_WORDS_H_
