// This is a load generator for any server of etcd's v3 gRPC API. It takes the flags of ../load.go.
#include <sys/resource.h>

#include <cstdio>
#include <exception>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "tests/load/lean/workload.h"

namespace lockstep::lean_load {
namespace {

constexpr const char* kUsage = R"(usage: lean [-FLAG VALUE | -FLAG=VALUE]...

  -endpoints 127.0.0.1:2379  the members, separated by commas
  -do put                    put, or range for linearizable reads of keys that exist
  -clients 64                the number of operations in flight, at most 1000000
  -connections 0             the connections that they share; 0 means a tenth of the clients;
                             each endpoint gets at least one if there are enough clients
  -rate 0                    if not 0, an open loop offers this many operations per second, with deadlines of 1 s
  -seconds 5                 the duration, at most 1000000
  -keys 100000               the number of keys, at most 10^13
  -bytes 256                 the size of a value, at most 32 MiB
  -tls DIRECTORY             use mutual TLS, with ca.pem, client.pem and client.key from this directory
  -probe COMMAND             a shell command that runs right before and right after the measured time
)";

bool ParseNumber(const std::string& text, size_t least, size_t most, size_t& number) {
  return absl::SimpleAtoi(text, &number) && number >= least && number <= most;
}

bool ParseFlag(const std::string& name, const std::string& value, LoadOptions& options) {
  if (name == "-clients") return ParseNumber(value, 1, 1'000'000, options.clients);
  if (name == "-connections") return ParseNumber(value, 0, 1'000'000, options.connections);
  if (name == "-rate") return ParseNumber(value, 0, 100'000'000, options.rate);
  if (name == "-keys") return ParseNumber(value, 1, 10'000'000'000'000, options.keys);
  if (name == "-bytes") return ParseNumber(value, 0, 32 << 20, options.bytes);
  if (name == "-seconds") {
    return absl::SimpleAtod(value, &options.seconds) && options.seconds > 0 && options.seconds <= 1e6;
  }
  if (name == "-do") {
    options.is_put = value == "put";
    return options.is_put || value == "range";
  }
  if (name == "-tls" || name == "-probe") {
    (name == "-tls" ? options.tls_directory : options.probe) = value;
    return true;
  }
  if (name != "-endpoints") return false;
  options.endpoints = absl::StrSplit(value, ',');
  return true;
}

int Main(const std::vector<std::string>& arguments) {
  LoadOptions options;
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string flag = arguments[i].substr(arguments[i].starts_with("--") ? 1 : 0);
    if (flag == "-h" || flag == "-help") return std::fputs(kUsage, stdout) < 0 ? 1 : 0;
    const size_t equals = flag.find('=');
    const std::string name = flag.substr(0, equals);
    std::string value;
    if (equals != std::string::npos) {
      value = flag.substr(equals + 1);
    } else if (i + 1 < arguments.size()) {
      value = arguments[++i];
    }
    if (!ParseFlag(name, value, options)) {
      std::fprintf(stderr, "lean: invalid flag %s '%s'\n%s", name.c_str(), value.c_str(), kUsage);
      return 2;
    }
  }
  if (rlimit files{}; getrlimit(RLIMIT_NOFILE, &files) == 0) {
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
  }
  try {
    std::puts(RunWorkload(options).c_str());
    return 0;
  } catch (const std::exception& error) {
    std::fprintf(stderr, "lean: %s\n", error.what());
    return 1;
  }
}

}  // namespace
}  // namespace lockstep::lean_load

int main(int argc, char** argv) { return lockstep::lean_load::Main({argv + 1, argv + argc}); }
