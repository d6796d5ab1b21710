// This program sends raw commands to the file store's names group in one session, and prints each
// reply on a line.
//
//     propose SERVER COMMAND...
#include <chrono>
#include <iostream>

#include "examples/filestore/names.h"
#include "lockstep/client.h"

int main(int argc, char** argv) {
  if (argc < 3) return 2;
  lockstep::Client client({argv[1]}, {.cluster = filestore::kCluster, .default_timeout = std::chrono::minutes(4)});
  for (int i = 2; i < argc; ++i) {
    const lockstep::Answer answer = client.group(filestore::kNamesGroup).Propose(argv[i]);
    std::cout << (answer.ok() ? answer.reply : answer.why.ToString()) << "\n";
  }
}
