#include "sim/careless/operator.h"

#include <algorithm>
#include <deque>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "sim/process/damage.h"
#include "sim/process/directories.h"
#include "sim/process/process_nemesis.h"
#include "sim/process/run_result.h"

namespace lockstep::sim::careless {
namespace {

constexpr uint32_t kWriters = 2;
constexpr uint32_t kClients = kWriters + 1;
constexpr int kAdviceRounds = 8;
constexpr int kCalmActions = 6;
// These times are in election timeouts. The operator looks for advice, or starts a server, after the shorter one.
constexpr int64_t kShortWait = 12;
constexpr int64_t kLongWait = 100;

class Operator final : private ProcessNemesis {
 public:
  explicit Operator(Site& site) : ProcessNemesis(site.context()), site_(site) {}

  HistoryVerdict Run() {
    const auto stream = world_.DrawAs(StreamKind::kOperator);
    site_.Found();
    for (uint32_t client = 0; client < kClients; ++client) Think(client);
    MaybeAimAtMoments();
    Start();
    // Repairs often leave a single member, but some refusals need a whole cluster.
    const bool provokes_at_once = world_.scenario.founders >= 3 && world_.choices.Below(5) == 4;
    if (!provokes_at_once) ActCarelessly();
    if (world_.failed() || !world_.checks.heals) return HistoryVerdict::kNotChecked;
    Heal();
    site_.Sleep(calm_micros() - world_.now);
    if (!Repair()) return HistoryVerdict::kNotChecked;
    ReadOwedWrites();
    site_.ledger().OnRepaired();
    for (int action = 0; action < kCalmActions && !provokes_at_once && !world_.failed(); ++action) ActCalmly();
    ReadOwedWrites();
    if (!world_.failed() && (provokes_at_once || world_.choices.Below(3) == 2)) {
      context_.assumes_raft = false;
      site_.ProvokeRefusals([this] {
        const uint64_t write = Probe(kLongWait);
        return write != 0 ? KeyOf(write) : "";
      });
    }
    return HistoryVerdict::kNotChecked;
  }

 private:
  using Action = void (Operator::*)(SiteHost&);
  struct Copy {
    uint32_t server;
    runtime::MemoryDisk disk;
    DiskNote note;
  };

  void InjectOwnFaults() override {}
  void Say(const SiteHost& host, const std::string& action) const {
    context_.Log(host.number(), "operator: " + action);
  }

  // ---- Clients.

  void Think(uint32_t client) {
    const auto stream = world_.DrawAs(StreamKind::kClient, client);
    const bool is_busy = world_.faults_on || !site_.ledger().is_repaired();
    const int64_t micros = (is_busy ? 1 : 4) * context_.pace_micros();
    context_.tasks.RunAfter(world_.choices.Between(1, micros), [this, client] {
      const auto think = [this, client](const absl::Status&) { Think(client); };
      client < kWriters ? static_cast<void>(Write(think)) : ReadNewest(think);
    });
  }

  // Each key is written once, so a read is linearizable if it finds a write that was acknowledged before it began.
  void ReadNewest(const runtime::Completion& done) {
    const Writes owed = site_.ledger().Owed();
    if (owed.empty() || !world_.checks.history) return done(absl::OkStatus());
    const uint64_t write = *owed.rbegin();
    site_.Read(KeyOf(write), [&world = world_, this, write, done](const absl::Status& status) {
      if (world.over) return;
      if (absl::IsNotFound(status) && site_.ledger().wanted().contains(write))
        world.Fail("WritesKept", kNoNode,
                   KeyOf(write) + " was acknowledged, and a read misses it: " + status.ToString());
      done(status);
    });
  }

  uint64_t Write(const runtime::Completion& done) {
    const uint64_t write = site_.ledger().BeginWrite();
    ++world_.counters.operations_invoked;
    site_.Write(KeyOf(write), [&world = world_, this, write, done](const absl::Status& status) {
      if (world.over) return;
      ++(status.ok() ? world.counters.operations_ok : world.counters.operations_unknown);
      context_.Log(0, absl::StrCat("the write of ", KeyOf(write), " ends: ", status.ToString()));
      site_.ledger().EndWrite(write, status.ok());
      done(status);
    });
    return write;
  }

  // Returns the number of a write that was acknowledged within about `timeouts`, or 0.
  uint64_t Probe(int64_t timeouts) {
    const int64_t deadline = world_.now + timeouts * context_.pace_micros();
    for (uint64_t write = 0; world_.now < deadline && !world_.failed(); site_.Sleep(context_.pace_micros() / 2)) {
      last_error_ = site_.Await([&](const runtime::Completion& done) { write = Write(done); });
      if (last_error_.ok()) return write;
    }
    return 0;
  }

  void ReadOwedWrites() {
    for (const uint64_t write : site_.ledger().Owed()) {
      if (!world_.checks.history || !read_.insert(write).second) continue;
      absl::Status status;
      const auto read = [&] {
        status = site_.Await([&](const runtime::Completion& done) { site_.Read(KeyOf(write), done); });
        return status.ok() || absl::IsNotFound(status);
      };
      if (site_.RunUntil(read, kShortWait) && status.ok()) continue;
      return world_.Fail("WritesKept", kNoNode, KeyOf(write) + " was acknowledged, and now: " + status.ToString());
    }
  }

  // ---- Actions.

  // Each run leaves some kinds of action out, so that the others can have their effects.
  void ActCarelessly() {
    std::vector<Action> actions = {&Operator::StartServer, &Operator::Administer};
    for (const Action action :
         {&Operator::StopServer, &Operator::StopOtherServers, &Operator::Administer, &Operator::Administer,
          &Operator::Reinstall, &Operator::WipeServer, &Operator::DeletePart}) {
      if (world_.choices.Below(2) != 0) actions.push_back(action);
    }
    if (world_.choices.Below(2) != 0) actions.insert(actions.end(), {&Operator::TakeCopy, &Operator::PutCopyBack});
    const int64_t end = world_.now + 2 * world_.scenario.safety_micros;
    site_.Sleep(world_.choices.Between(0, 8 * context_.pace_micros()));
    while (world_.now < end && !world_.failed()) {
      site_.Sleep(4 * context_.pace_micros() >> world_.choices.Below(5));
      if (!world_.Strikes(Fault::kCarelessOperator)) continue;
      SiteHost& host = *context_.Pick(site_.hosts());
      world_.Inject(Fault::kCarelessOperator, FaultPhase::kOnce, {host.number(), 0});
      (this->*context_.Pick(actions))(host);
    }
  }

  void StartServer(SiteHost& host) {
    if (host.process() == nullptr && host.is_used()) Say(host, "starts the server");
    host.Resume();
  }

  void StopServer(SiteHost& host) {
    Say(host, "stops the server");
    host.Halt();
  }

  void StopOtherServers(SiteHost& host) {
    for (SiteHost* const any : site_.hosts()) any == &host ? StartServer(host) : StopServer(*any);
  }

  void Administer(SiteHost& /*host*/) {
    ++open_commands_;
    site_.Administer([&world = world_, this](const absl::Status&) {
      if (!world.over) --open_commands_;
    });
  }

  void Reinstall(SiteHost& host) {
    host.Halt();
    site_.Reinstall(host);
    host.Resume();
  }

  void WipeServer(SiteHost& host) {
    Say(host, "empties the disk");
    host.Halt();
    site_.Wipe(host);
    host.Resume();
  }

  void DeletePart(SiteHost& host) {
    host.Halt();
    if (host.disk().Paths().empty()) return host.Resume();
    const std::string path = DrawPath(context_, host.disk().Paths(), 1);
    Say(host, "deletes " + path);
    const auto is_pack = [](const std::string& each) { return each.ends_with(".pack"); };
    const auto packs = std::ranges::count_if(host.disk().Paths(), is_pack);
    Erase(host.disk(), path);
    host.note().is_mixed = true;
    // A forced restart goes on without the objects in deleted packs, and may not even know their keys.
    if (std::ranges::count_if(host.disk().Paths(), is_pack) < packs) host.note().held.clear();
    OnFilesChanged(host);
  }

  void TakeCopy(SiteHost& host) {
    if (host.disk().Paths().empty()) return;
    Say(host, absl::StrCat("takes copy ", copies_.size()));
    copies_.push_back({host.number(), host.disk().Clone(), host.note()});
    SyncAll(copies_.back().disk);
  }

  void PutCopyBack(SiteHost& any) {
    if (copies_.empty()) return TakeCopy(any);
    const size_t number = world_.choices.Below(copies_.size());
    const Copy& copy = copies_[number];
    SiteHost& host = world_.choices.Below(6) == 5 ? any : *site_.hosts()[copy.server - 1];
    host.Halt();
    if (world_.choices.Below(3) != 2) {
      Say(host, absl::StrCat("puts copy ", number, " back"));
      host.disk() = copy.disk.Clone();
      host.note() = copy.note;
    } else {
      const std::string path = DrawPath(context_, copy.disk.Paths(), 0);
      Say(host, absl::StrCat("takes ", path, " from copy ", number));
      Damage::CopyFrom(context_, Fault::kOlderCopy, path, host.disk(), copy.disk);
      std::erase_if(host.note().held, [&copy](uint64_t write) { return !copy.note.held.contains(write); });
      host.note().is_mixed = true;
    }
    OnFilesChanged(host);
  }

  void OnFilesChanged(SiteHost& host) {
    site_.ledger().OnFilesChanged(host.note(), site_.Surviving());
    host.Resume();
  }

  // ---- After the faults.

  // Returns what keeps the servers from being one healthy cluster, or an empty string.
  std::string FindTrouble() {
    const uint64_t write = Probe(kShortWait);
    if (write == 0) return "no write succeeds: " + last_error_.ToString();
    for (SiteHost* const host : site_.hosts()) {
      const auto has_it = [&] { return host->state() != nullptr && host->Has(KeyOf(write)); };
      if (!host->is_used() || (host->refusal().ok() && site_.RunUntil(has_it, kShortWait))) continue;
      return absl::StrCat("server ", host->number(), " does not apply new writes. ", host->refusal().message());
    }
    return "";
  }

  bool Repair() {
    for (SiteHost* const host : site_.hosts()) StartServer(*host);
    site_.RunUntil([this] { return open_commands_ == 0; }, kLongWait);
    // MemberAdd may return before its change takes effect (docs/limits.md).
    site_.Sleep(2 * context_.pace_micros());
    for (int round = 0; !world_.failed(); ++round) {
      const std::string trouble = FindTrouble();
      if (trouble.empty()) return true;
      site_.Say("sees that " + trouble);
      if (round == kAdviceRounds) {
        if (world_.checks.liveness) world_.Fail("RemedyWorks", kNoNode, "after all advice, " + trouble);
        break;
      }
      site_.FollowAdvice(round);
    }
    return false;
  }

  // Requires: the cluster serves.
  void ActCalmly() {
    if (world_.choices.Below(3) == 2) {
      SiteHost& host = *context_.Pick(site_.hosts());
      StopServer(host);
      site_.Sleep(2 * context_.pace_micros());
      if (Probe(kShortWait) != 0) return;
      StartServer(host);
    } else {
      site_.Await([this](const runtime::Completion& done) { site_.Administer(done); }).IgnoreError();
      site_.Sleep(2 * context_.pace_micros());
    }
    if (Probe(kLongWait) == 0 && world_.checks.liveness)
      world_.Fail("QuorumKept", kNoNode, "after the operator's last action, writes fail: " + last_error_.ToString());
  }

  Site& site_;
  StackContext& context_ = site_.context();
  std::deque<Copy> copies_;
  Writes read_;
  absl::Status last_error_;
  int open_commands_ = 0;
};

}  // namespace

RunResult Operate(Site& site) {
  Operator person(site);
  RunResult result = RunToResult(site.context().world, [&person] { return person.Run(); });
  for (SiteHost* const host : site.hosts()) host->Halt();
  return result;
}

}  // namespace lockstep::sim::careless
