// This program runs one master as a real process. The journal is a file that all masters share.
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <string>
#include <utility>

#include "examples/standby/master.h"

namespace {

// The file has lines of one length. The first holds the highest token, and each other one an entry.
class FileJournal final : public standby::Journal {
 public:
  explicit FileJournal(std::string path)
      : path_(std::move(path)), fd_(open(path_.c_str(), O_RDWR | O_CREAT | O_DSYNC | O_CLOEXEC, 0644)) {
    Check(fd_ >= 0);
  }
  ~FileJournal() override { close(fd_); }

  std::optional<size_t> Open(int64_t token) override {
    std::optional<size_t> length;
    IfAdmitted(token, [&] { length = lseek(fd_, 0, SEEK_END) / kLineBytes - 1; });
    return length;
  }

  bool Write(int64_t token, size_t position, const std::string& entry) override {
    return IfAdmitted(token, [&] { WriteLine(static_cast<off_t>(position) + 1, entry); });
  }

 private:
  static constexpr off_t kLineBytes = 64;

  void Check(bool has_succeeded) const {
    if (has_succeeded) return;
    std::perror(path_.c_str());
    std::_Exit(1);
  }

  void WriteLine(off_t line, std::string text) const {
    text.resize(kLineBytes - 1, ' ');
    Check(pwrite(fd_, (text + "\n").data(), kLineBytes, line * kLineBytes) == kLineBytes);
  }

  // The file lock makes the comparison of the token and the operation one step, as a storage server would.
  template <typename Operation>
  bool IfAdmitted(int64_t token, Operation operation) const {
    std::string line(kLineBytes, '\0');
    Check(flock(fd_, LOCK_EX) == 0 && pread(fd_, line.data(), kLineBytes, 0) >= 0);
    const int64_t highest = std::strtoll(line.c_str(), nullptr, 10);
    if (token > highest) WriteLine(0, std::to_string(token));
    if (token >= highest) operation();
    Check(flock(fd_, LOCK_UN) == 0);
    return token >= highest;
  }

  const std::string path_;
  const int fd_;
};

}  // namespace

int main(int argc, char** argv) {
  lockstep::kv::ServerOptions options;
  for (int i = 3; i < argc; ++i) options.initial_cluster["master-" + std::to_string(i - 2)] = argv[i];
  if (argc > 1) options.name = options.data_dir = std::string("master-") + argv[1];
  if (!options.initial_cluster.contains(options.name)) {
    std::fprintf(stderr, "usage: %s NUMBER JOURNAL_FILE PEER_URL...\nNUMBER says which URL is this master's, from 1.\n",
                 argv[0]);
    return 2;
  }
  options.peer_url = options.initial_cluster[options.name];
  FileJournal journal(argv[2]);
  return standby::RunMaster(options, journal, /*is_fenced=*/true);
}
