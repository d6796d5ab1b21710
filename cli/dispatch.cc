#include "cli/dispatch.h"

#include <cstdio>
#include <exception>

#include "cli/safe_output.h"

namespace lockstep::cli {
namespace {

void PrintVerbs(const std::string& program, const std::vector<Verb>& verbs, std::FILE* out) {
  std::fprintf(out, "usage: %s VERB [arguments], `%s VERB --help`\n", program.c_str(), program.c_str());
  for (const Verb& verb : verbs) std::fprintf(out, "  %-10s %s\n", verb.name.c_str(), verb.summary.c_str());
}

}  // namespace

int Dispatch(const std::string& program, const std::vector<Verb>& verbs, int argc, char** argv) {
  const SafeOutput output;
  if (argc < 2) {
    PrintVerbs(program, verbs, stderr);
    return 2;
  }
  const std::string name = argv[1];
  if (name == "help" || name == "--help" || name == "-h") {
    PrintVerbs(program, verbs, stdout);
    return 0;
  }
  for (const Verb& verb : verbs) {
    if (verb.name != name) continue;
    try {
      return verb.run(argc - 1, argv + 1);
    } catch (const std::exception& error) {
      std::fprintf(stderr, "%s: %s\n", program.c_str(), error.what());
      return 2;
    }
  }
  std::fprintf(stderr, "%s: no verb '%s'\n", program.c_str(), name.c_str());
  PrintVerbs(program, verbs, stderr);
  return 2;
}

}  // namespace lockstep::cli
