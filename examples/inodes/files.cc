// This client of the masters (master.cc) creates, moves, deletes and lists directories and files.
//
//   files CLIENTS1[,CLIENTS2 ...]     then lines: "mkdir PATH", "create PATH", "rename PATH PATH", "delete PATH",
//                                     "createmany PATH NAME NAME/ ...", "list PATH", "stat PATH", "path NUMBER"
#include <iostream>
#include <sstream>
#include <string>
#include <vector>

#include "lockstep/client.h"

int main(int argc, char** argv) {
  if (argc != 2) return std::cerr << "usage: files HOST1:PORT[,HOST2:PORT ...]\n", 2;
  std::vector<std::string> masters;
  std::istringstream addresses(argv[1]);
  for (std::string address; std::getline(addresses, address, ',');) masters.push_back(address);
  lockstep::Client client(masters, {});
  if (!client.status().ok()) return std::cerr << client.status() << "\n", 2;
  for (std::string line, word, path; std::getline(std::cin, line);) {
    std::istringstream words(line);
    path.clear();
    words >> word >> path;
    std::string command = word + " " + path;
    for (std::string more; words >> more;) command += "\n" + more;
    const bool is_question = word == "list" || word == "stat" || word == "path";
    const lockstep::Answer answer =
        is_question ? client.Read(word == "list" ? path : command) : client.Propose(command);
    if (answer.ok()) {
      std::cout << (answer.reply.empty() ? "done" : answer.reply) << std::endl;
    } else {
      std::cout << (answer.outcome == lockstep::Outcome::kRefused ? "no: " : "perhaps: ") << answer.why << std::endl;
    }
  }
}
