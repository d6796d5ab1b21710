// Dispatch passes a command line to one of the program's verbs (subcommands).
#ifndef LOCKSTEP_CLI_DISPATCH_H_
#define LOCKSTEP_CLI_DISPATCH_H_

#include <functional>
#include <string>
#include <vector>

namespace lockstep::cli {

struct Verb {
  std::string name;
  std::string summary;  // The usage message shows this line for the verb.
  // Runs the verb, and returns the exit status. `argv[0]` is the verb's name and `argv[1..argc)` are its arguments.
  std::function<int(int argc, char** argv)> run;
};

// Runs the verb that argv[1] names and returns its exit status. Returns 2 if the verb is missing or unknown, or if it
// throws. `program` is the program's name in messages.
int Dispatch(const std::string& program, const std::vector<Verb>& verbs, int argc, char** argv);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_DISPATCH_H_
