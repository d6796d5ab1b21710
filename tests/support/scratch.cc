#include "tests/support/scratch.h"

#include <stdlib.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <random>

#include "core/check.h"

namespace lockstep::tests {
namespace {

class Directories {
 public:
  ~Directories() {
    std::error_code ignored;
    for (const std::string& path : paths_) std::filesystem::remove_all(path, ignored);
  }
  std::string Add() {
    std::string path = "/tmp/lockstep-test.XXXXXX";
    LOCKSTEP_CHECK(mkdtemp(path.data()) != nullptr);
    return paths_.emplace_back(path);
  }

 private:
  std::vector<std::string> paths_;
};

std::string DrawHost() {
  std::random_device device;
  std::string host = "127";
  for (int part = 0; part < 3; ++part) host += "." + std::to_string(1 + device() % 254);
  return host;
}

}  // namespace

const std::string& OwnHost() {
  static const std::string host = DrawHost();
  return host;
}

std::string NewAddress() {
  static std::atomic<int> next_port = 12'000;
  const int port = next_port++;
  LOCKSTEP_CHECK(port < 32'768);  // The kernel assigns the higher ports to sockets that ask for any port.
  return OwnHost() + ":" + std::to_string(port);
}

std::vector<std::string> NewAddresses(size_t count) {
  std::vector<std::string> addresses(count);
  std::generate(addresses.begin(), addresses.end(), NewAddress);
  return addresses;
}

std::string NewDirectory() {
  static Directories directories;
  return directories.Add();
}

}  // namespace lockstep::tests
