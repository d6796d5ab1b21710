// Runs a fuzz target without libFuzzer, on its seeds and on a fixed series of mutations of them. With a directory as
// its argument it writes the seeds there instead.
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <random>

#include "tests/fuzzers/fuzzer.h"

namespace lockstep::tests {
namespace {

constexpr int kMutations = 3000;

std::string Mutate(std::string input, std::mt19937& random) {
  for (size_t changes = 1 + random() % 3; changes > 0 && !input.empty(); --changes) {
    size_t at = random() % input.size();
    // Files consist mostly of zero padding, so the mutation skips ahead to the next non-zero byte.
    if (const size_t next = input.find_first_not_of('\0', at); next != std::string::npos) at = next;
    switch (random() % 4) {
      case 0:
        input.erase(at, random() % 8);
        break;
      case 1:
        input.insert(at, input.substr(random() % input.size(), random() % 16));
        break;
      default:
        input[at] = static_cast<char>(random());
    }
  }
  return input;
}

int WriteSeeds(const std::vector<std::string>& seeds, const std::filesystem::path& directory) {
  std::filesystem::create_directories(directory);
  for (size_t i = 0; i < seeds.size(); ++i) {
    std::ofstream file(directory / ("seed" + std::to_string(i)), std::ios::binary);
    if (!(file << seeds[i]).flush()) return 1;
  }
  return 0;
}

int RunSeeds(const std::vector<std::string>& seeds) {
  for (size_t i = 0; i < seeds.size(); ++i) {
    if (FuzzOne(seeds[i])) continue;
    std::printf("seed %zu was refused\n", i);
    return 1;
  }
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the test must be repeatable.
  int accepted = 0;
  for (int i = 0; i < kMutations; ++i) accepted += FuzzOne(Mutate(seeds[random() % seeds.size()], random)) ? 1 : 0;
  std::printf("%zu seeds; %d of %d mutations accepted\n", seeds.size(), accepted, kMutations);
  // The test fails if the target accepts all mutations or none, because they then do not exercise its parser.
  return accepted > 0 && accepted < kMutations ? 0 : 1;
}

}  // namespace
}  // namespace lockstep::tests

int main(int argc, char** argv) {
  const std::vector<std::string> seeds = lockstep::tests::FuzzSeeds();
  return argc == 2 ? lockstep::tests::WriteSeeds(seeds, argv[1]) : lockstep::tests::RunSeeds(seeds);
}
