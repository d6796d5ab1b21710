// MakeDialect writes a random history as some program might: with its own names, nesting, times and conventions.
#ifndef LOCKSTEP_CLI_CHECK_DIALECTS_H_
#define LOCKSTEP_CLI_CHECK_DIALECTS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace lockstep::cli {

// A Dialect holds a history file, and what its author knows about it.
struct Dialect {
  std::string text;
  bool is_linearizable = false;    // This is the verdict of brute force.
  bool is_vacuous = false;         // If true, no result follows a write of its key, so a pass proves nothing.
  std::vector<std::string> names;  // These entries of --map give the fields, beginning with the indispensable ones.
  std::set<std::string> truths;    // These further entries of --map, and these options, are right.
  std::map<std::string, std::string> meanings;  // This maps each status and each error to its role.
};

Dialect MakeDialect(uint64_t seed);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CHECK_DIALECTS_H_
