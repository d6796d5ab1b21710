#include "server/sim/member/clients/stalled_client.h"

#include <algorithm>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/sim/member/command_line.h"
#include "server/sim/member/process.h"

namespace lockstep::sim::member {
namespace {

constexpr std::string_view kRequest = "GET /metrics HTTP/1.1\r\nHost: member\r\n\r\n";
constexpr size_t kBytesPerRound = 32 << 10;
constexpr int64_t kRoundMicros = 2'000;
constexpr int kPausedRoundsMax = 20;

// Pipe holds the state that the client and the member's end of the connection share.
struct Pipe {
  runtime::ConnectionHandler* handler = nullptr;  // The handler is null once the member has closed the connection.
  bool is_paused = false;
  int paused_rounds = 0;
  size_t request_bytes = 0;
  size_t responses = 0;
  size_t response_bytes = 0;
  size_t read_bytes = 0;    // The client reads only in AwaitRefusal.
  bool is_refused = false;  // A response has announced the end of the connection.
};

class StalledConnection final : public runtime::Connection {
 public:
  explicit StalledConnection(std::shared_ptr<Pipe> pipe) : pipe_(std::move(pipe)) {}
  ~StalledConnection() override { pipe_->handler = nullptr; }

  void SetHandler(runtime::ConnectionHandler& handler) override { pipe_->handler = &handler; }
  void Write(std::vector<runtime::SharedBytes> parts) override {
    for (const runtime::SharedBytes& part : parts) {
      pipe_->response_bytes += part.size();
      const std::string_view bytes = part.view();
      pipe_->is_refused = pipe_->is_refused || bytes.contains("Connection: close");
      for (size_t at = bytes.find(kStatusLine); at != std::string_view::npos; at = bytes.find(kStatusLine, at + 1)) {
        ++pipe_->responses;
      }
    }
  }
  size_t unsent_bytes() const override { return pipe_->response_bytes - pipe_->read_bytes; }
  void SetReadPaused(bool paused) override { pipe_->is_paused = paused; }
  std::string peer_name() const override { return ""; }

 private:
  static constexpr std::string_view kStatusLine = "HTTP/1.1 ";

  const std::shared_ptr<Pipe> pipe_;
};

void Send(Pipe& pipe) {
  const std::span<char> space = pipe.handler->SpaceForBytes();
  const size_t count = std::min(space.size(), kBytesPerRound);
  for (size_t i = 0; i < count; ++i) space[i] = kRequest[(pipe.request_bytes + i) % kRequest.size()];
  pipe.request_bytes += count;
  pipe.handler->OnBytes(count);
}

// The member has taken more than its budget. It must have discarded that after a refusal, which the client sees only if
// it reads. At most one other response may precede the refusal.
void AwaitRefusal(Context& context, Process& process, NodeId node, const std::shared_ptr<Pipe>& pipe,
                  size_t responses_max, int rounds_left) {
  if (pipe->responses > responses_max || pipe->response_bytes > kClientBufferBytes || rounds_left == 0) {
    return context.world.Fail("BuffersBounded", node,
                              absl::StrCat("the member holds more than its budget of ", kClientBufferBytes,
                                           " bytes for one client that does not read"));
  }
  if (pipe->handler == nullptr) return;
  if (pipe->is_refused) return pipe->handler->OnClosed(absl::UnavailableError("the client has gone"));
  pipe->read_bytes = pipe->response_bytes;
  pipe->handler->OnProgress();
  process.tasks().RunAfter(kRoundMicros, [&context, &process, node, pipe, responses_max, rounds_left] {
    AwaitRefusal(context, process, node, pipe, responses_max, rounds_left - 1);
  });
}

void RunRound(Context& context, Process& process, NodeId node, const std::shared_ptr<Pipe>& pipe) {
  if (pipe->handler == nullptr) return;
  const size_t unanswered_bytes = pipe->request_bytes - pipe->responses * kRequest.size();
  if (pipe->response_bytes + unanswered_bytes > kClientBufferBytes) {
    return AwaitRefusal(context, process, node, pipe, pipe->responses + 2, kPausedRoundsMax);
  }
  if (!pipe->is_paused) {
    Send(*pipe);
  } else if (++pipe->paused_rounds == kPausedRoundsMax) {
    context.Reach(Goal::kStalledClientPaused);
    return pipe->handler->OnClosed(absl::UnavailableError("the client has gone"));
  }
  process.tasks().RunAfter(kRoundMicros, [&context, &process, node, pipe] { RunRound(context, process, node, pipe); });
}

}  // namespace

void StartStalledClient(Context& context, const Host& host) {
  Process& process = *host.process();
  const auto pipe = std::make_shared<Pipe>();
  process.network().Inject(ClientAddress(host.number(), *host.cluster()), std::make_unique<StalledConnection>(pipe));
  process.tasks().RunAfter(
      0, [&context, &process, node = NodeId{host.number(), 0}, pipe] { RunRound(context, process, node, pipe); });
}

}  // namespace lockstep::sim::member
