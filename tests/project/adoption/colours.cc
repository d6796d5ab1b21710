// This user program links several of Lockstep's libraries. A node stores a colour, two threads write and read it, and
// their history must be linearizable.
//
//   colours DIR
#include <chrono>
#include <iostream>
#include <mutex>
#include <string>
#include <thread>

#include "lockstep/check.h"
#include "lockstep/kv.h"

namespace checker = lockstep::linearizability;
namespace kv = lockstep::kv;
namespace runtime = lockstep::runtime;

constexpr std::chrono::seconds kTimeout(5);

int main(int argc, char** argv) {
  if (argc != 2) return std::cerr << "usage: colours DIR\n", 2;
  lockstep::NodeOptions options;
  options.cluster = 1;
  options.id = {1, 0};
  options.directory = argv[1];
  options.founding.emplace().voters.insert(options.id);
  const auto store = kv::MakeStore();
  const auto started = lockstep::NodeThread::Start(options, *store, nullptr);
  if (!started.ok()) return std::cerr << started.status() << "\n", 1;
  lockstep::NodeThread& node = **started;
  while (!node.Propose(kv::Put("colour", "0"), kTimeout).status.ok()) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));  // There is no leader right after the start.
  }

  std::mutex mutex;  // The mutex guards `history`.
  checker::HistoryBuilder history;
  const auto invoke = [&](uint32_t process, checker::OperationKind kind, int64_t colour) {
    const std::lock_guard lock(mutex);
    return history.Invoke(process, {.kind = kind, .argument = history.values().Integer(colour)}).ok();
  };
  const auto complete = [&](uint32_t process, int64_t colour) {
    const std::lock_guard lock(mutex);
    return history.Complete(process, {.result = history.values().Integer(colour)}).ok();
  };
  const auto work = [&](uint32_t process) {
    for (int64_t i = 1; i <= 100; ++i) {
      const int64_t colour = 2 * i + process;
      if (!invoke(process, checker::OperationKind::kWrite, colour)) return;
      if (!node.Propose(kv::Put("colour", std::to_string(colour)), kTimeout).status.ok()) return;
      if (!complete(process, colour) || !invoke(process, checker::OperationKind::kRead, 0)) return;
      const auto answer = node.Read(kv::Get("colour"), runtime::ReadLevel::kLinearizable, kTimeout);
      const auto keys = kv::KeysOf(answer.reply);
      if (!keys.ok() || !complete(process, std::stoll(keys->found.at(0).value))) return;
    }
  };
  history.InternKey("colour");
  std::thread other(work, 1);
  work(0);
  other.join();

  const checker::History made = std::move(history).Finish();
  const auto result = checker::Check(made, {});
  if (!result.ok()) return std::cerr << result.status() << "\n", 1;
  std::cout << made.size() << " operations, " << checker::Describe(*result) << std::endl;
  return result->verdict == checker::Verdict::kLinearizable && made.size() == 400 ? 0 : 1;
}
