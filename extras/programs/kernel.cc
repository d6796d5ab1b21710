#include "extras/programs/kernel.h"

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/programs/fiber_loop.h"
#include "runtime/lifetime.h"
#include "server/member/settings.h"

namespace lockstep::sim::app {

namespace {

using runtime::threading::kWaitMax;

// The tasks of a SimulatedLoop run none of the user's code, and are those of its process, so its thread only waits for
// Stop.
class SimulatedLoop final : public kv::internal::Loop {
 public:
  SimulatedLoop(FiberThreads& threads, member::Process& process) : threads_(threads), process_(process) {}

  runtime::Clock& clock() override { return process_.tasks(); }
  runtime::Scheduler& scheduler() override { return process_.tasks(); }
  std::unique_ptr<runtime::Network> OpenNetwork(std::shared_ptr<runtime::TlsContext> /*tls*/) override {
    return process_.network().Open();
  }
  runtime::EventLoop* real() override { return nullptr; }
  void Post(runtime::Task task) override { process_.tasks().RunAfter(0, lifetime_.Guard(std::move(task))); }
  void Run() override {
    process_.EndStartup();
    while (!lifetime_.has_ended() && !process_.is_dead()) threads_.Park(this, kWaitMax);
  }
  void Stop() override {
    lifetime_.End();
    threads_.Unpark(this);
  }

 private:
  FiberThreads& threads_;
  member::Process& process_;
  runtime::Lifetime lifetime_;
};

std::atomic<uint64_t> runs_started = 0;

}  // namespace

Kernel::Kernel(member::Context& context)
    : FiberThreads(context.world), context_(context), run_number_(++runs_started), lanes_(context.world) {}

std::unique_ptr<kv::internal::Loop> Kernel::MakeLoop() {
  BecomeLoop();
  return std::make_unique<SimulatedLoop>(*this, *actor().process);
}

std::unique_ptr<runtime::ProgramLoop> Kernel::MakeProgramLoop(const runtime::EventLoop& owner) {
  RequireThread();
  return std::make_unique<FiberLoop>(context_, *this, owner);
}

void Kernel::AtProcessEnd(const void* key, std::function<void()> end) {
  endings_.push_back({key, &actor(), std::move(end)});
}

void Kernel::CancelAtProcessEnd(const void* key) {
  std::erase_if(endings_, [key](const Ending& ending) { return ending.key == key; });
}

void Kernel::EndProcess(Actor& actor) {
  Abandon(actor);
  for (const Ending& ending : endings_) {
    if (ending.actor == &actor) ending.end();
  }
  std::erase_if(endings_, [&actor](const Ending& ending) { return ending.actor == &actor; });
}

absl::Status Kernel::RefuseFeature(std::string_view feature, std::string_view remedy) {
  const std::string why =
      absl::StrCat("Lockstep's simulator lacks ", std::string(feature), ", which ", actor().lane.name,
                   " uses. This is a limit of the simulator, and no fault of your program. ", std::string(remedy));
  world_.Fail("NotSimulated", {actor().lane.server, 0}, why);
  if (is_in_user_thread()) Park(nullptr, kWaitMax);
  return absl::UnimplementedError(why);
}

uint64_t Kernel::DrawEntropy() { return actor().process == nullptr ? Random(UINT64_MAX) : actor().process->Draw(); }

void Kernel::AdaptSettings(const std::string& data_dir, server::Settings& settings) {
  settings.data_dir = (std::filesystem::path("/") / data_dir / "store").lexically_normal().relative_path();
  const server::Settings defaults;
  settings.memory_bytes = defaults.memory_bytes;
  settings.read_memory_bytes = nullptr;
  settings.client_connections_max = defaults.client_connections_max;
  settings.client_buffer_bytes_max = defaults.client_buffer_bytes_max;
  settings.watch_bytes_max = defaults.watch_bytes_max;
  settings.response_bytes_max = defaults.response_bytes_max;
  settings.bcrypt_cost = 4;
  settings.segment_bytes = world_.scenario.segment_bytes;
  settings.snapshot_entries = world_.scenario.options.snapshot_interval_entries;
}

server::MemberEnvironment& Kernel::PrepareMember() {
  member::Process& process = *actor().process;
  process.BeginStartup();
  process.DrawStartupFaults(/*rewrites_directory=*/false);
  return process;
}

uint64_t Kernel::Random(uint64_t bound) {
  const auto stream = world_.DrawAs(StreamKind::kClient, actor().lane.server);
  return world_.over ? 0 : world_.choices.Below(bound);
}

// The number of faults grows only with the logarithm of the number of calls, so a rare call gets its share.
uint32_t Kernel::RarityOf(std::string_view label) {
  return 4 + actor().moments[std::string(label.substr(0, label.find_first_of(" 0123456789")))]++;
}

bool Kernel::Strikes(Fault fault, uint32_t rarity) {
  if (!world_.faults_on || actor().process == nullptr ||
      !world_.Strikes(fault, world_.scenario.fault_ppm[fault] / rarity))
    return false;
  world_.Inject(fault, FaultPhase::kOnce, {actor().lane.server, 0});
  return true;
}

int64_t Kernel::ExtendFaults(int64_t micros) {
  calm_micros_ = std::max(calm_micros_, world_.now + micros);
  return world_.now + micros;
}

int64_t Kernel::DrawLongDelay() { return ExtendFaults(world_.choices.Between(1, 3 * time_scale_micros_)) - world_.now; }

int64_t Kernel::DrawJumpMillis() {
  const int64_t millis = world_.choices.Between(1000, 2000);
  return millis * context_.Pick<int64_t>({2, -2, 15, -15, 300, -300, 7200, -7200});
}

void Kernel::JumpClock(Actor& actor, int64_t millis) {
  actor.wall_offset_millis += millis;
  lanes_.ShowFault(actor.lane, absl::StrCat("the wall clock jumps ", millis < 0 ? "back" : "forward", " by ",
                                            static_cast<double>(std::abs(millis)) / 1000, " s"));
}

std::chrono::milliseconds Kernel::WallTime() {
  if (Strikes(Fault::kClockJump, RarityOf("WallTime"))) JumpClock(actor(), DrawJumpMillis());
  return std::chrono::milliseconds(clock().ReadWallMillis() + actor().wall_offset_millis);
}

std::string Kernel::ChooseAddress(const std::string& address) {
  const size_t colon = address.rfind(':');
  const std::string host = address.substr(0, colon), port = address.substr(colon + 1);
  return absl::StrCat(host.empty() || host == "0.0.0.0" || host == "[::]" ? actor().lane.name : host, ":",
                      port == "0" ? absl::StrCat(++last_port_) : port);
}

int64_t Kernel::DrawRequestDelay() {
  return world_.faults_on && !world_.over && world_.choices.Below(4) == 3 ? world_.choices.Between(1, 5000) : 0;
}

int64_t Kernel::DrawMessageDelay() { return Strikes(Fault::kDelay, RarityOf("Arrive")) ? DrawLongDelay() : 0; }

void Kernel::MaybePauseOrCrash(std::string_view label) {
  const uint32_t rarity = RarityOf(label);
  int& aimed_calls = aimed_calls_[&actor()];
  const bool is_aimed = aimed_calls > 0;
  if (is_aimed) --aimed_calls;
  if (Strikes(Fault::kPause, is_aimed ? 1 : rarity)) {
    actor().process->tasks().PauseUntil(world_.now + DrawLongDelay());
  } else if (Strikes(Fault::kCrash, 2 * rarity)) {
    actor().process->Kill();
  }
  Yield();
}

SpanId Kernel::BeginSpan(std::string_view label, uint64_t owner) {
  if (actor().is_hidden) return 0;
  if (is_in_user_thread()) {
    if (owner != ProcessId()) {
      ReportMisuse(
          "uses a messenger or a client of another process, or of one that has ended. Create it in main, and not in a "
          "static variable");
    }
    MaybePauseOrCrash(label);
  }
  ++world_.counters.operations_invoked;
  return lanes_.Begin(actor().lane, Kind::kCall, label);
}

SpanId Kernel::BeginCall(std::string_view label, uint64_t owner) {
  const SpanId call = BeginSpan(label, owner);
  if (call == 0 || actor().is_check) return call;
  calls_.was_tried = true;
  open_calls_.insert(call);
  return call;
}

SpanId Kernel::BeginMessage(std::string_view label, uint64_t owner) {
  messages_.was_tried = messages_.was_tried || !label.starts_with("Connect");
  return BeginSpan(label, owner);
}

void Kernel::OnMessageReceived(std::string_view bytes) {
  messages_.has_succeeded = true;
  Log("receives " + std::string(bytes.substr(0, 400)));
  MaybePauseOrCrash("Receive");
}

void Kernel::EndCall(SpanId call, kv::Outcome outcome, std::string_view result) {
  if (open_calls_.erase(call) != 0 && outcome == kv::Outcome::kOk) calls_.has_succeeded = true;
  if (!lanes_.End(call, result)) return;
  Counters& counters = world_.counters;
  ++(outcome == kv::Outcome::kOk        ? counters.operations_ok
     : outcome == kv::Outcome::kRefused ? counters.operations_failed
                                        : counters.operations_unknown);
  if (Strikes(Fault::kPause, 2 * RarityOf(""))) actor().process->tasks().PauseUntil(world_.now + DrawLongDelay());
}

SpanId Kernel::BeginLock(std::string_view name, int64_t token) {
  return lanes_.Begin(actor().lane, Kind::kLock, absl::StrCat("holds ", std::string(name), " with token ", token));
}

}  // namespace lockstep::sim::app
