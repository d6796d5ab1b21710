#include "cli/safe_output.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <iostream>
#include <mutex>
#include <new>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "cli/escape.h"

namespace lockstep::cli {
namespace {

bool is_output_filtered = false;

// The byte after this marker is printed as it is. The marker is random, so that no input can contain it.
const std::string& ControlMarker() {
  static const auto* const marker =
      new std::string(absl::StrCat("\xFF", std::random_device()(), std::random_device()()));
  return *marker;
}

// Returns the length of `text` without an unfinished marker or UTF-8 character at its end.
size_t FinishedBytes(std::string_view text) {
  const size_t marker = text.rfind(ControlMarker().front());
  if (marker != std::string_view::npos && ControlMarker().starts_with(text.substr(marker))) return marker;
  for (size_t back = 1; back <= std::min<size_t>(3, text.size()); ++back) {
    const auto byte = static_cast<unsigned char>(text[text.size() - back]);
    if (byte < 0x80) break;
    if (byte >= (back == 1 ? 0xC0 : back == 2 ? 0xE0 : 0xF0)) return text.size() - back;
  }
  return text.size();
}

}  // namespace

// A Stream replaces a standard C stream and its C++ streams, and passes their escaped text to the original.
class SafeOutput::Stream final : public std::streambuf {
 public:
  Stream(std::FILE*& standard, int buffering, const std::vector<std::ostream*>& streams)
      : standard_(standard), original_(standard) {
    cookie_io_functions_t functions{};
    functions.write = [](void* self, const char* data, size_t size) {
      return static_cast<ssize_t>(static_cast<Stream*>(self)->Write({data, size}) ? size : 0);
    };
    std::FILE* const filtered = fopencookie(this, "w", functions);
    if (filtered == nullptr) throw std::bad_alloc();
    filtered->_fileno = fileno(original_);  // This keeps isatty(fileno(stdout)) working.
    std::setvbuf(filtered, nullptr, buffering, 0);
    std::fflush(original_);
    standard_ = filtered;
    for (std::ostream* stream : streams) buffers_.emplace_back(stream, stream->flush().rdbuf(this));
  }
  ~Stream() override {
    for (const auto& [stream, buffer] : buffers_) stream->rdbuf(buffer);
    std::fclose(std::exchange(standard_, original_));
    Put(TerminalText(unfinished_));
  }
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

 private:
  int overflow(int c) override { return c == EOF ? 0 : std::fputc(c, standard_); }
  std::streamsize xsputn(const char* data, std::streamsize size) override {
    return static_cast<std::streamsize>(std::fwrite(data, 1, size, standard_));
  }
  int sync() override { return std::fflush(standard_); }

  bool Put(std::string_view text) {
    return std::fwrite(text.data(), 1, text.size(), original_) == text.size() && std::fflush(original_) == 0;
  }

  bool Write(std::string_view bytes) {
    const auto is_plain = [](char c) { return (c >= ' ' && c <= '~') || c == '\n'; };
    if (unfinished_.empty() && std::ranges::all_of(bytes, is_plain)) return Put(bytes);
    const std::string text = unfinished_ + std::string(bytes);
    const std::string& marker = ControlMarker();
    std::string_view rest = text;
    std::string escaped;
    for (size_t at = 0; (at = rest.find(marker)) != std::string_view::npos && at + marker.size() < rest.size();) {
      escaped += TerminalText(std::string(rest.substr(0, at))) + rest[at + marker.size()];
      rest.remove_prefix(at + marker.size() + 1);
    }
    const size_t finished = FinishedBytes(rest);
    if (unfinished_ != rest.substr(finished)) unfinished_ = rest.substr(finished);
    return Put(escaped + TerminalText(std::string(rest.substr(0, finished))));
  }

  std::FILE*& standard_;
  std::FILE* const original_;
  std::vector<std::pair<std::ostream*, std::streambuf*>> buffers_;
  std::string unfinished_;  // This is never longer than the marker.
};

SafeOutput::SafeOutput()
    : out_(new Stream(stdout, isatty(STDOUT_FILENO) != 0 ? _IOLBF : _IOFBF, {&std::cout})),
      error_(new Stream(stderr, _IONBF, {&std::cerr, &std::clog})) {
  ControlMarker();  // A worker process must not be forked while another thread initializes the marker.
  is_output_filtered = true;
}

SafeOutput::~SafeOutput() { is_output_filtered = false; }

const char* Control(std::string_view sequence) {
  static std::mutex mutex;
  static auto* const texts = new std::set<std::string>();
  std::string text;
  for (const char c : sequence) {
    if (is_output_filtered && c < ' ') text += ControlMarker();
    text += c;
  }
  const std::lock_guard lock(mutex);
  return texts->insert(std::move(text)).first->c_str();
}

}  // namespace lockstep::cli
