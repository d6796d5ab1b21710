// The clients of a run: whom they ask, and how patiently.
//
// Each client has one operation open at a time; what they are, and whether the answers can be, is a Conversation's.
// It asks a leader if it knows one (a deposed one as well), tries again elsewhere under the same session number when it
// is refused or waits too long, and gives up after some attempts without knowing what happened.
// Clients never back off. Their writes pass through one AdmissionQueue for each server, as those of a NodeThread do.
#ifndef LOCKSTEP_SIM_CLIENT_H_
#define LOCKSTEP_SIM_CLIENT_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "runtime/limits/admission_queue.h"
#include "runtime/memory/memory_clock.h"
#include "sim/conversation.h"
#include "sim/links.h"
#include "sim/observer.h"
#include "sim/server.h"
#include "sim/workload.h"
#include "sim/world.h"

namespace lockstep::sim {

class Clients : public Workload {
 public:
  // `conversation` outlives this object; null: about registers.
  Clients(World& world, Servers& servers, Conversation* conversation = nullptr);

  void Begin() override;
  void WriteTo(ServerSet servers) override {
    write_to_ = servers;
    write_to_since_ = world_.now;
  }
  void Stop() override { stopped_ = true; }
  std::string Waits() const override {
    if (open_ != 0) return "a client still waits";
    return also_awaited_ == nullptr ? "" : also_awaited_(write_to_);
  }
  // The run does not settle while `missing` returns a text. Its argument is the set of healthy servers.
  void AlsoAwait(std::function<std::string(ServerSet)> missing) { also_awaited_ = std::move(missing); }

  void Invoke(uint32_t client) override;
  void TakeReply(uint32_t slot) override;
  void TimeOut(uint32_t client, uint64_t attempt) override;
  void ReadNow(uint32_t server) override;
  void Probe(uint32_t client, uint32_t server, std::function<void(Answer)> done) override;

  std::optional<int64_t> first_write_at() const override { return first_write_at_; }
  void Finish() override { conversation_.Finish(); }
  Verdict verdict() const override { return conversation_.verdict(); }

 protected:
  using Asked = Conversation::Asked;

  // What a client asks now.
  const Asked& AskedBy(uint32_t client) const { return clients_[client].asked; }
  // Begins to ask `server`, or whoever it is to be: Complete must follow.
  virtual void Try(uint32_t client, uint32_t server);
  void Complete(uint32_t client, Answer answer, uint64_t result, NodeId node);

 private:
  struct Client {
    uint64_t sequence = 0;
    bool open = false;
    bool maybe = false;    // An attempt may have taken effect.
    bool refused = false;  // The last one was: this is the pause after it.
    uint32_t attempts = 0;
    uint32_t attempt = 0;  // The number of the last one.
    uint32_t server = 0;   // Whom it asked.
    Asked asked;
    uint64_t session = 0;  // With whole nodes.
    int64_t invoked = 0;
    uint32_t hint = 0;  // Whom it was told to ask.
    runtime::AdmissionQueue::Turn turn;  // The turn is set while a write is in flight.
    std::function<void(Answer)> probed;
  };

  void Open(uint32_t number, Conversation::Wish wish);
  uint32_t ChooseServer(const Client& client);
  void Send(uint32_t number);
  void EndAttempt(Client& client, bool is_answered);
  void RunAdmission() { admission_clock_.Advance(std::max<int64_t>(0, world_.now - admission_clock_.now_micros())); }
  void TryAgain(uint32_t number);
  // Whether what it asks now is a session.
  bool OpensSession(const Client& client) const {
    return world_.scenario.has_whole_nodes() && !client.asked.reads && client.session == 0;
  }

  World& world_;
  Servers& servers_;
  std::vector<Client> clients_;
  runtime::MemoryClock admission_clock_;  // This clock catches up with the world's whenever a queue is used.
  std::deque<runtime::AdmissionQueue> admission_;
  const std::unique_ptr<Conversation> registers_;  // Null: about something else.
  Conversation& conversation_;
  uint32_t next_attempt_ = 1;
  uint32_t open_ = 0;
  bool stopped_ = false;
  ServerSet write_to_ = 0;  // 0: no such wish.
  int64_t write_to_since_ = 0;
  std::optional<int64_t> first_write_at_;
  std::function<std::string(ServerSet)> also_awaited_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_CLIENT_H_
