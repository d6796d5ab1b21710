// SafeOutput keeps the control characters of files, arguments and users' state machines away from the terminal.
#ifndef LOCKSTEP_CLI_SAFE_OUTPUT_H_
#define LOCKSTEP_CLI_SAFE_OUTPUT_H_

#include <memory>
#include <string_view>

namespace lockstep::cli {

// While a SafeOutput exists, everything that is written to stdout, stderr, std::cout, std::cerr or std::clog is escaped
// as by TerminalText. Direct writes to the file descriptors are not. Only one may exist at a time, and no other thread
// may print while it is created or destroyed.
class SafeOutput {
 public:
  SafeOutput();
  ~SafeOutput();
  SafeOutput(const SafeOutput&) = delete;
  SafeOutput& operator=(const SafeOutput&) = delete;

 private:
  class Stream;
  std::unique_ptr<Stream> out_, error_;
};

// Returns a text that prints as `sequence`, one of the program's own control sequences. The text is never freed.
const char* Control(std::string_view sequence);

inline const char* EraseLine() { return Control("\r\033[K"); }

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_SAFE_OUTPUT_H_
