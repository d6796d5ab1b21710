// This file implements ZooKeeper's four-letter words: monitoring commands that a client sends instead of a connect
// request. The output has ZooKeeper's format, because monitoring tools parse it.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_FOUR_LETTER_WORDS_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_FOUR_LETTER_WORDS_H_

#include <string>
#include <string_view>
#include <vector>

#include "server/zookeeper/overview.h"

namespace lockstep::zookeeper {

// Returns the names of all commands.
std::vector<std::string> FourLetterWords();
// Returns true if ZooKeeper has a command of this name.
bool IsFourLetterWord(std::string_view word);

// Returns the output of a command. "crst" and "srst" reset the traffic counters.
// Requires: IsFourLetterWord(word), and no transaction is partly applied.
std::string RunFourLetterWord(std::string_view word, const Overview& overview);

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_FOUR_LETTER_WORDS_H_
