// A key-value store inside this program, with no network around it: on the disk, in one process.
//
//   keys FOLDER     then lines: "put KEY VALUE", "get KEY", "del KEY"
#include <chrono>
#include <iostream>
#include <sstream>
#include <string>

#include "lockstep/kv.h"

namespace kv = lockstep::kv;

constexpr std::chrono::seconds kTimeout(5);

int main(int argc, char** argv) {
  if (argc != 2) return std::cerr << "usage: keys DIR\n", 2;
  lockstep::NodeOptions options;
  options.cluster = 0x6b657973;
  options.id = {1, 0};
  options.directory = argv[1];
  options.founding.emplace().voters.insert(options.id);
  const auto store = kv::MakeStore();
  const auto node = lockstep::NodeThread::Start(options, *store, nullptr);
  if (!node.ok()) return std::cerr << node.status() << "\n", 1;
  for (std::string line, word, key, value; std::getline(std::cin, line);) {
    std::istringstream words(line);
    words >> word >> key >> value;
    if (word == "get") {
      const auto answer = (*node)->Read(kv::Get(key), lockstep::ReadLevel::kLinearizable, kTimeout);
      const auto keys = answer.ok() ? kv::KeysOf(answer.reply) : answer.status;
      if (!keys.ok()) {
        std::cout << keys.status() << std::endl;  // For a moment after the start nobody leads.
        continue;
      }
      std::cout << "revision " << keys->revision << " ";
      for (const kv::KeyValue& found : keys->found) {
        std::cout << found.value << " (of revision " << found.modified << ")";
      }
    } else {
      const auto answer = (*node)->Propose(word == "put" ? kv::Put(key, value) : kv::Delete(key), kTimeout);
      const auto change = answer.ok() ? kv::ChangeOf(answer.reply) : answer.status;
      if (!change.ok()) {
        std::cout << change.status() << std::endl;
        continue;
      }
      std::cout << "revision " << change->revision << " ";
    }
    std::cout << std::endl;
  }
}
