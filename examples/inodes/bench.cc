// This benchmark measures master processes (master.cc) on this machine, from a client's point of view.
//
//   bench [OPTION ...] FOLDER VERB...
//
// The masters keep their files in FOLDER, so data that was loaded once can be measured again. The verbs may come in any
// order:
//
//   load       creates the inodes, one directory of files with each command
//   create     creates one file with each command, in random directories
//   lookup     resolves paths: first of a few files, which are then cached, and then of all files
//   list       lists directories
//   rename     moves directories with their contents
//   restart    times a master from its start to its first linearizable read, after a clean stop and after a kill
//
//   --masters=1   --storage=disk   --cache-bytes=536870912   --inodes=1000000   --seconds=10 for each measurement
//   --open=256 requests in flight   --paths=1 in each query
#include <netinet/in.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iostream>
#include <map>
#include <mutex>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "lockstep/client.h"

namespace {

using Clock = std::chrono::steady_clock;

double SecondsSince(Clock::time_point begin) { return std::chrono::duration<double>(Clock::now() - begin).count(); }

[[noreturn]] void Fail(const std::string& why) {
  std::cerr << "bench: " << why << std::endl;
  std::exit(1);
}

// ---- Starting and measuring the metadata server processes.

int FreePort() {
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* const any = reinterpret_cast<sockaddr*>(&address);
  if (bind(listener, any, size) != 0 || getsockname(listener, any, &size) != 0) Fail("there is no free port");
  close(listener);
  return ntohs(address.sin_port);
}

// Usage holds the resources that a process has used so far.
struct Usage {
  double cpu_seconds = 0;
  uint64_t read_bytes = 0;  // The count excludes reads that the page cache served.
  uint64_t memory_mib = 0;  // Holds the peak memory use, excluding file-backed pages.
};

class Masters {
 public:
  Masters(std::string program, std::string data_directory, int count, std::vector<std::string> options)
      : program_(std::move(program)), data_directory_(std::move(data_directory)), options_(std::move(options)) {
    for (int i = 0; i < count; ++i) {
      clients_.push_back("127.0.0.1:" + std::to_string(FreePort()));
      addresses_.push_back("127.0.0.1:" + std::to_string(FreePort()) + "," + clients_.back());
    }
    Start();
  }
  ~Masters() { End(SIGTERM); }

  void Start() {
    processes_.resize(addresses_.size());
    for (size_t i = 0; i < addresses_.size(); ++i) {
      std::vector<std::string> words = {program_, std::to_string(i + 1), data_directory_ + "/" + std::to_string(i + 1)};
      words.insert(words.end(), options_.begin(), options_.end());
      words.insert(words.end(), addresses_.begin(), addresses_.end());
      std::vector<char*> arguments;
      arguments.reserve(words.size() + 1);
      for (std::string& word : words) arguments.push_back(word.data());
      arguments.push_back(nullptr);
      processes_[i] = fork();
      if (processes_[i] == 0) {
        if (std::freopen("/dev/null", "w", stdout) != nullptr) execv(arguments[0], arguments.data());
        _exit(127);
      }
    }
  }
  void End(int signal) {
    for (const pid_t pid : processes_) kill(pid, signal);
    for (const pid_t pid : processes_) waitpid(pid, nullptr, 0);
    processes_.clear();
  }

  const std::vector<std::string>& clients() const { return clients_; }

  // Returns the combined resource usage of the metadata server processes (master.cc) that the benchmark started. Memory
  // is the maximum, and every other field is the sum.
  Usage usage() const {
    Usage all;
    for (const pid_t pid : processes_) {
      const std::string at = "/proc/" + std::to_string(pid);
      std::ifstream stat(at + "/stat");
      std::string word;
      for (int i = 1; i <= 15 && stat >> word; ++i) {
        if (i >= 14) all.cpu_seconds += std::stod(word) / static_cast<double>(sysconf(_SC_CLK_TCK));
      }
      all.read_bytes += Field(at + "/io", "read_bytes:");
      all.memory_mib = std::max(all.memory_mib, Field(at + "/status", "RssAnon:") >> 10);
    }
    return all;
  }
  uint64_t file_bytes() const {
    uint64_t bytes = 0;
    for (const auto& file : std::filesystem::recursive_directory_iterator(data_directory_ + "/1")) {
      std::error_code gone;
      const uint64_t size = file.is_regular_file(gone) ? file.file_size(gone) : 0;
      if (!gone) bytes += size;
    }
    return bytes;
  }

 private:
  static uint64_t Field(const std::string& path, const std::string& name) {
    std::ifstream file(path);
    for (std::string word; file >> word;) {
      uint64_t value = 0;
      if (word == name && file >> value) return value;
    }
    return 0;
  }

  const std::string program_;
  const std::string data_directory_;
  const std::vector<std::string> options_;
  std::vector<std::string> addresses_;
  std::vector<std::string> clients_;
  std::vector<pid_t> processes_;
};

// ---- Concurrent requests.

struct Request {
  bool is_question = false;
  std::string bytes;
};

class Load {
 public:
  Load(lockstep::Client& client, size_t open) : client_(client), open_max_(open) {}

  // Sends the requests that `next` produces until it returns false or the time is up. `check` returns an error text if
  // a reply is wrong.
  void Run(double seconds, const std::function<bool(Request&)>& next,
           const std::function<std::string(const std::string& reply)>& check) {
    const auto begin = Clock::now();
    millis_.clear();
    for (Request request; SecondsSince(begin) < seconds && next(request);) {
      {
        std::unique_lock lock(mutex_);
        changed_.wait(lock, [this] { return open_ < open_max_; });
        ++open_;
      }
      const auto done = [this, &check, asked = Clock::now()](const lockstep::Answer& answer) {
        const std::string wrong = answer.ok() ? check(answer.reply) : std::string(answer.why.message());
        if (!wrong.empty()) Fail(wrong);
        const std::lock_guard lock(mutex_);
        millis_.push_back(static_cast<float>(SecondsSince(asked) * 1000));
        if (--open_ == 0 || open_ + 1 == open_max_) changed_.notify_one();
      };
      if (request.is_question) {
        client_.Read(std::move(request.bytes), lockstep::ReadLevel::kLease, done);
      } else {
        client_.Propose(std::move(request.bytes), done);
      }
    }
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return open_ == 0; });
    seconds_ = SecondsSince(begin);
    std::sort(millis_.begin(), millis_.end());
  }

  double seconds() const { return seconds_; }
  size_t count() const { return millis_.size(); }
  double Percentile(double part) const {
    return millis_.empty() ? 0 : millis_[static_cast<size_t>(part * static_cast<double>(millis_.size() - 1))];
  }

 private:
  lockstep::Client& client_;
  const size_t open_max_;
  std::mutex mutex_;
  std::condition_variable changed_;
  size_t open_ = 0;            // `mutex_` guards `open_` and `millis_`.
  std::vector<float> millis_;  // Holds the latency of each request. Run sorts them when it ends.
  double seconds_ = 0;
};

// ---- The tree has 1000 files in each directory, and 1000 directories in each top-level directory.

constexpr uint64_t kInEach = 1000;

std::string Padded(char first, uint64_t number) {
  std::string digits = std::to_string(number);
  return first + std::string(3 - std::min<size_t>(3, digits.size()), '0') + digits;
}
std::string DirectoryPath(uint64_t directory) {
  return "/" + Padded('t', directory / kInEach) + "/" + Padded('d', directory % kInEach);
}
// Half of each file name is unique, as with real files. Otherwise the names would compress to almost nothing.
std::string FileName(uint64_t file) {
  std::string name = "part-" + Padded('f', file % kInEach) + "-";
  const auto own = static_cast<uint32_t>(file * 0x9e3779b97f4a7c15 >> 32);
  for (int shift = 28; shift >= 0; shift -= 4) name.push_back("0123456789abcdef"[own >> shift & 15]);
  return name;
}
std::string FilePath(uint64_t file) { return DirectoryPath(file / kInEach) + "/" + FileName(file); }

std::string Wrong(const std::string& reply) { return reply; }

class Bench {
 public:
  Bench(Masters& masters, const std::map<std::string, std::string>& options)
      : masters_(masters),
        files_(std::stoull(options.at("inodes")) / kInEach * kInEach),
        seconds_(std::stod(options.at("seconds"))),
        paths_(std::stoull(options.at("paths"))),
        open_(std::stoull(options.at("open"))) {
    if (files_ == 0 || paths_ == 0 || open_ == 0) Fail("at least 1000 inodes, a path and an open request are required");
    client_options_.window = std::min<size_t>(open_, 1024);
    client_options_.default_timeout = std::chrono::minutes(10);
  }

  void Do(const std::string& verb) {
    if (verb == "restart") return Restart();
    lockstep::Client client(masters_.clients(), client_options_);
    // The "list" benchmark keeps at most 32 requests in flight. A listing of 1000 names takes a master half a
    // millisecond, and Raft messages wait behind all pending listings.
    Load load(client, verb == "list" ? std::min<size_t>(open_, 32) : open_);
    if (const lockstep::Answer ready = client.Read("/"); !ready.ok()) Fail(std::string(ready.why.message()));
    if (verb == "load") return LoadAll(load);
    if (verb == "create") return Create(load);
    if (verb == "lookup") return Lookup(load);
    if (verb == "list") return List(load);
    if (verb == "rename") return Rename(load);
    Fail("unknown verb " + verb);
  }

 private:
  // Runs the load, and prints its rate under the label `what`. Every request counts as `each` operations.
  void Measure(Load& load, const std::string& what, uint64_t each, double seconds,
               const std::function<bool(Request&)>& next, const std::function<std::string(const std::string&)>& check) {
    const Usage before = masters_.usage();
    load.Run(seconds, next, check);
    const Usage after = masters_.usage();
    const double count = static_cast<double>(load.count() * each);
    std::printf(
        "%-42s %9.0f a second; %.1f s, p50 %.2f ms, p99 %.2f ms; masters: %.2f cores, %.2f disk KB each, %lu MiB\n",
        what.c_str(), count / load.seconds(), load.seconds(), load.Percentile(0.5), load.Percentile(0.99),
        (after.cpu_seconds - before.cpu_seconds) / load.seconds(),
        static_cast<double>(after.read_bytes - before.read_bytes) / 1024 / std::max(1.0, count),
        static_cast<unsigned long>(after.memory_mib));
    std::fflush(stdout);
  }

  void LoadAll(Load& load) {
    const uint64_t directories = files_ / kInEach;
    const uint64_t tops = (directories + kInEach - 1) / kInEach;
    std::string command = "createmany /";
    for (uint64_t top = 0; top < tops; ++top) command += "\n" + Padded('t', top) + "/";
    bool is_first = true;
    const auto once = [&](Request& request) {
      request = {false, command};
      return std::exchange(is_first, false);
    };
    load.Run(600, once, Wrong);
    uint64_t next = 0;
    const auto make_directories = [&](Request& request) {
      if (next == tops) return false;
      request = {false, "createmany /" + Padded('t', next)};
      for (uint64_t i = next * kInEach; i < std::min(directories, (next + 1) * kInEach); ++i) {
        request.bytes += "\n" + Padded('d', i % kInEach) + "/";
      }
      ++next;
      return true;
    };
    load.Run(600, make_directories, Wrong);
    next = 0;
    const auto make_files = [&](Request& request) {
      if (next == directories) return false;
      request = {false, "createmany " + DirectoryPath(next)};
      for (uint64_t i = next * kInEach; i < (next + 1) * kInEach; ++i) request.bytes += "\n" + FileName(i);
      ++next;
      return true;
    };
    Measure(load, "load: inodes, 1000 a command", kInEach, 86400, make_files, Wrong);
    std::printf("%-42s %9.0f MB in files of master 1\n", "", static_cast<double>(masters_.file_bytes()) / 1e6);
  }

  void Create(Load& load) {
    // The suffix makes the file names unique, even across several runs of the benchmark.
    const std::string run = "-" + std::to_string(std::chrono::system_clock::now().time_since_epoch().count() / 1000000);
    uint64_t number = 0;
    const auto next = [&](Request& request) {
      request = {false,
                 "create " + DirectoryPath(random_() % (files_ / kInEach)) + "/new-" + std::to_string(++number) + run};
      return true;
    };
    Measure(load, "create: files, 1 a command", 1, seconds_, next, Wrong);
  }

  void Lookup(Load& load) {
    const auto check = [](const std::string& reply) {
      return reply.find("is not there") == std::string::npos ? "" : reply;
    };
    const auto measure = [&](const std::string& what, uint64_t among, double seconds) {
      const auto next = [&](Request& request) {
        request = {true, "stat"};
        for (uint64_t i = 0; i < paths_; ++i) request.bytes += (i == 0 ? " " : "\n") + FilePath(random_() % among);
        return true;
      };
      if (what.empty()) return load.Run(seconds, next, check);
      Measure(load, what, paths_, seconds, next, check);
    };
    const uint64_t few = std::min<uint64_t>(files_, 10'000);
    measure("", few, 2);
    measure("lookup: paths, of " + std::to_string(few) + " files", few, seconds_);
    measure("lookup: paths, of all files", files_, seconds_);
  }

  void List(Load& load) {
    const auto next = [&](Request& request) {
      request = {true, DirectoryPath(random_() % (files_ / kInEach))};
      return true;
    };
    const auto check = [](const std::string& reply) {
      return reply.find("part-f999") != std::string::npos ? "" : reply;
    };
    Measure(load, "list: directories of 1000 files", 1, seconds_, next, check);
  }

  // Moves each directory and moves it back, so that the tree is unchanged afterwards.
  void Rename(Load& load) {
    uint64_t directory = 0;
    bool is_back = false;
    const uint64_t directories = files_ / kInEach;
    const auto next = [&](Request& request) {
      const std::string path = DirectoryPath(directory);
      request = {false, is_back ? "rename " + path + "-moved\n" + path : "rename " + path + "\n" + path + "-moved"};
      if (is_back) directory = (directory + 1) % directories;
      is_back = !is_back;
      return true;
    };
    const auto all = [&](Request& request) { return next(request); };
    Measure(load, "rename: directories of 1000 files", 1, seconds_, all, Wrong);
    if (Request last; is_back && next(last)) {
      is_back = true;
      load.Run(
          60, [&](Request& request) { return request = last, std::exchange(is_back, false); }, Wrong);
    }
  }

  void Restart() {
    for (const int signal : {SIGTERM, SIGKILL}) {
      masters_.End(signal);
      const auto begin = Clock::now();
      masters_.Start();
      lockstep::Client client(masters_.clients(), client_options_);
      const lockstep::Answer answer = client.Read("stat " + FilePath(files_ - 1));
      if (!answer.ok() || !answer.reply.starts_with("file ")) Fail("after a restart: " + answer.reply);
      std::printf("%-42s %9.2f s to the first fresh answer\n",
                  signal == SIGTERM ? "restart: after an orderly end" : "restart: after a kill", SecondsSince(begin));
      std::fflush(stdout);
    }
  }

  Masters& masters_;
  const uint64_t files_;
  const double seconds_;
  const uint64_t paths_;
  const size_t open_;
  lockstep::ClientOptions client_options_;
  std::mt19937_64 random_{1};
};

}  // namespace

int main(int argc, char** argv) {
  std::map<std::string, std::string> options = {
      {"masters", "1"}, {"storage", "disk"}, {"cache-bytes", "536870912"}, {"inodes", "1000000"}, {"seconds", "10"},
      {"open", "256"},  {"paths", "1"}};
  std::vector<std::string> words;
  for (int i = 1; i < argc; ++i) {
    const std::string word = argv[i];
    const size_t is = word.find('=');
    if (!word.starts_with("--")) {
      words.push_back(word);
    } else if (is == std::string::npos || !options.contains(word.substr(2, is - 2))) {
      Fail("unknown option " + word + "; the options are listed at the top of bench.cc");
    } else {
      options[word.substr(2, is - 2)] = word.substr(is + 1);
    }
  }
  if (words.size() < 2) Fail("usage: bench [OPTION ...] DIR load|create|lookup|list|rename|restart ...");
  const std::string program = std::filesystem::canonical("/proc/self/exe").parent_path() / "master";
  Masters masters(program, words[0], std::stoi(options["masters"]),
                  {"--storage=" + options["storage"], "--cache-bytes=" + options["cache-bytes"]});
  Bench bench(masters, options);
  for (size_t i = 1; i < words.size(); ++i) bench.Do(words[i]);
}
