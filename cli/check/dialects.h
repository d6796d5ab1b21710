// MakeDialect writes a random history as some program might: with its own names, nesting, times and conventions.
// Some histories have a bug that a wrong role or meaning would explain away.
#ifndef LOCKSTEP_CLI_CHECK_DIALECTS_H_
#define LOCKSTEP_CLI_CHECK_DIALECTS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace lockstep::cli {

// A Dialect holds a history file, and what its author knows about it.
struct Dialect {
  std::string text;
  bool is_linearizable = false;                 // This is the verdict of brute force.
  std::map<std::string, std::string> roles;     // This maps the path of each field to its role.
  std::map<std::string, std::string> units;     // This maps the path of each time to its unit.
  std::map<std::string, std::string> meanings;  // This maps each function, phase, status and error to its meaning.
  std::set<std::string> settings;               // These further lines of a map are true.
  std::string waivers;                          // These lines of a map ignore the zeros that stand in place of results.
};

Dialect MakeDialect(uint64_t seed);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CHECK_DIALECTS_H_
