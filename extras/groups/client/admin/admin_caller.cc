#include "extras/groups/client/admin/admin_caller.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "extras/groups/client/admin/decisions.h"

namespace lockstep::client {
namespace {

constexpr size_t kRememberedActivitiesMax = 64;
constexpr size_t kReportedReasonsMax = 16;

// Fails if a process other than `lost` is silent, because a group may be known only there.
absl::Status CheckListsAllGroups(const Survey& listing, uint32_t lost) {
  const auto silent = std::ranges::count_if(listing.processes, [](const auto& each) { return !each.status.ok(); });
  if (silent <= (lost != 0 && listing.FindProcess(lost) == nullptr ? 1 : 0)) return absl::OkStatus();
  return absl::UnavailableError(
      absl::StrCat("work may be left on the processes that do not respond: repeat the call when they are back. If one "
                   "is gone for good, recover the groups without a majority that `list` shows, `replace` and `forget` "
                   "it, and leave its address out",
                   listing.DescribeSilence()));
}

// Fails if a group other than those in `moves` may have a member on `from` that no replica can report.
absl::Status CheckListsAllMembers(const Survey& listing, uint32_t from, const std::vector<Assignment>& moves) {
  const std::map<uint64_t, Survey> groups = listing.SplitByGroup();
  for (const runtime::ReplicaReport* replica : listing.ListReplicas()) {
    if (!CannotStart(*replica) || !groups.at(replica->group).LacksMajority()) continue;
    if (std::ranges::count(moves, replica->group, &Assignment::group) != 0) continue;
    return runtime::WithRemedy(
        absl::UnavailableError(absl::StrCat("group ", replica->group, " may have a member on process ", from,
                                            ", but too few of its replicas run to tell: recover that group, or "
                                            "`destroy` it if it is lost, and repeat the call; process ",
                                            replica->id.number, " reports: ", replica->trouble)),
        {runtime::Remedy::Action::kInspect, replica->id.number});
  }
  return absl::OkStatus();
}

// Fails if a group other than those in `additions` has enough voters only because lost ones count.
absl::Status CheckVotersWork(const Survey& listing, const std::vector<Assignment>& additions) {
  const std::map<uint64_t, Survey> groups = listing.SplitByGroup();
  for (const runtime::ReplicaReport* replica : listing.ListReplicas()) {
    if (!groups.at(replica->group).LacksMajority()) continue;
    if (std::ranges::count(additions, replica->group, &Assignment::group) != 0) continue;
    return runtime::WithRemedy(
        absl::UnavailableError(absl::StrCat(
            "a majority of the voters of group ", replica->group,
            " do not work: recover each such group that `list` shows, and repeat the call", listing.DescribeSilence())),
        {runtime::Remedy::Action::kInspect, replica->id.number});
  }
  return absl::OkStatus();
}

// Fails if a whole group is gone.
absl::Status CheckNoGroupIsMissing(const Survey& listing) {
  const std::vector<uint64_t> missing = listing.FindMissingGroups();
  if (missing.empty()) return absl::OkStatus();
  const std::string more = absl::StrCat(". `list` shows ", missing.size() - 1, " more such groups");
  return runtime::WithRemedy(
      absl::NotFoundError(absl::StrCat("no process that responds has a replica of group ", missing.front(), ": ",
                                       listing.AdviseOnMissingGroups(), missing.size() > 1 ? more : "")),
      {runtime::Remedy::Action::kRestore});
}

// Fails if nothing shows that the cluster has ever had `number`.
absl::Status CheckIsKnown(const Survey& listing, uint32_t number) {
  const auto knows = [number](const runtime::ProcessReport& process) {
    return process.status.ok() && std::ranges::binary_search(process.known_processes, number);
  };
  if (std::ranges::any_of(listing.processes, knows) || !ChooseReplacements(listing, number, number).empty())
    return absl::OkStatus();
  return runtime::WithRemedy(absl::NotFoundError(absl::StrCat("no process that responds has ever heard of process ",
                                                              number, ": check the number", listing.DescribeSilence())),
                             {runtime::Remedy::Action::kChangeRequest});
}

// Fails if `moves` leave a replica on `from`. If `only_stopped`, one that works may stay.
absl::Status CheckLeavesNoReplica(const Survey& listing, uint32_t from, const std::vector<Assignment>& moves,
                                  bool only_stopped) {
  for (const runtime::ReplicaReport* replica : listing.ListReplicas()) {
    if (replica->id.number != from || replica->is_changing || (only_stopped && replica->is_working)) continue;
    if (std::ranges::count(moves, replica->group, &Assignment::group) != 0) continue;
    return runtime::WithRemedy(
        absl::FailedPreconditionError(absl::StrCat(
            "process ", from, " keeps a replica of group ", replica->group,
            " that no working replica lists as a member. If it has just been moved, repeat the call. "
            "Otherwise it may have writes that the group lacks: repair it, or save those and `remove ",
            replica->group, " ", from, "`", replica->trouble.empty() ? "" : "; it reports: ", replica->trouble)),
        {runtime::Remedy::Action::kRemoveReplica, from});
  }
  return absl::OkStatus();
}

// An operator discards a drained process, so no replica may stay there unnoticed.
absl::Status CheckMovesEverything(const Survey& listing, uint32_t from, const std::vector<Assignment>& moves) {
  if (listing.FindProcess(from) != nullptr) return CheckLeavesNoReplica(listing, from, moves, /*only_stopped=*/false);
  return absl::UnavailableError(absl::StrCat("process ", from,
                                             " does not respond, and may have the only copy of a group: repeat the "
                                             "call when it is back, or `replace` it if it is gone for good",
                                             listing.DescribeSilence()));
}

// Returns the plan for a group that no process can take a replica of. Unless `from` is 0, its member should have moved.
Plan PlanWithoutDestination(uint32_t from) {
  return [from, remove = PlanRemove(from, 0)](const Survey& survey) {
    if (survey.LacksMajority()) return planning::AwaitLeader(survey);
    const runtime::ReplicaReport* const newest = survey.FindNewest();
    const std::set<uint32_t> voters = newest != nullptr ? planning::ProcessesOf(newest->voters) : std::set<uint32_t>();
    // A move whose destination has died leaves a learner there, which nothing needs to replace.
    if (from != 0 && survey.FindProcess(from) == nullptr && !voters.contains(from)) return remove(survey);
    std::string why =
        "every process that responds has a voter or a stopped replica of it: start another one, or "
        "`remove` such a replica";
    if (voters.contains(from) && voters.size() > 1)
      absl::StrAppend(&why, ". To do with fewer voters, `remove GROUP ", from, " --voters=", voters.size() - 1, "`");
    return Decision{absl::FailedPreconditionError(why)};
  };
}

// Returns a refusal if the replica on `process` runs, but cannot serve all requests. Only a stopped one is rebuilt.
std::optional<Decision> RefuseIfTroubled(const Survey& survey, uint32_t process) {
  const runtime::ReplicaReport* const replica = survey.FindReplica(process);
  if (replica == nullptr || replica->trouble.empty()) return std::nullopt;
  return Decision{absl::UnavailableError(
      absl::StrCat("its replica on process ", process, " runs, and has not been rebuilt. If that process's disk is at ",
                   "fault, `drain` it, or stop it and repeat the call. The replica reports: ", replica->trouble))};
}

// Appends `page` to the earlier pages in `report`. Returns the id after which the next page begins, or 0 at the end.
uint64_t AppendPage(runtime::ProcessReport& report, runtime::ProcessReport page) {
  uint64_t last = UINT64_MAX;
  if (page.replicas.size() == runtime::kReplicasPerPage) last = page.replicas.back().group;
  if (page.known_groups.size() == runtime::kReplicasPerPage) last = std::min(last, page.known_groups.back());
  std::erase_if(page.replicas, [last](const runtime::ReplicaReport& replica) { return replica.group > last; });
  std::ranges::move(page.replicas, std::back_inserter(report.replicas));
  page.replicas = std::move(report.replicas);
  for (const auto list : {&runtime::ProcessReport::known_groups, &runtime::ProcessReport::destroyed_groups}) {
    std::ranges::copy_if(page.*list, std::back_inserter(report.*list), [last](uint64_t id) { return id <= last; });
    page.*list = std::move(report.*list);
  }
  report = std::move(page);
  return last == UINT64_MAX ? 0 : last;
}

}  // namespace

// ---- Surveys -------------------------------------------------------------------------------------------

struct AdminCaller::Looking {
  absl::StatusOr<Survey> Result() {
    Survey survey;
    for (auto& [address, report] : reports) {
      if (!report.status.ok() && !absl::IsUnavailable(report.status)) {
        return absl::Status(report.status.code(), absl::StrCat(address, ": ", report.status.message()));
      }
      report.client_address = address;
      // A process may be known under several addresses.
      const runtime::ProcessReport* const twin = survey.FindProcess(report.id.number);
      if (twin != nullptr && twin->id != report.id) {
        return absl::FailedPreconditionError(absl::StrCat("the processes at ", twin->client_address, " and ", address,
                                                          " both have the number ", report.id.number,
                                                          ": stop the older one"));
      }
      if (twin == nullptr) survey.processes.push_back(std::move(report));
    }
    std::ranges::stable_sort(survey.processes, {},
                             [](const auto& each) { return std::pair(!each.status.ok(), each.id.number); });
    if (!survey.processes.empty() && survey.processes.front().status.ok()) return survey;
    return absl::UnavailableError("no process responds" + survey.DescribeSilence());
  }

  uint64_t group = 0;
  SurveyDone done;
  std::map<std::string, runtime::ProcessReport> reports;
  size_t pending = 0;
};

void AdminCaller::Look(uint64_t group, SurveyDone done) {
  AskOthers(std::make_shared<Looking>(Looking{group, std::move(done)}));
}

// Each process that answers may have made further ones known.
void AdminCaller::AskOthers(const std::shared_ptr<Looking>& looking) {
  for (const std::string& address : caller_.processes()) {
    if (looking->reports.try_emplace(address).second) Ask(looking, address, 0);
  }
  if (looking->pending == 0) looking->done(looking->Result());
}

void AdminCaller::Ask(const std::shared_ptr<Looking>& looking, const std::string& address, uint64_t after) {
  const auto answered = [this, looking, address](const absl::StatusOr<std::string>& reply) {
    --looking->pending;
    runtime::ProcessReport& report = looking->reports[address];
    auto page = reply.ok() ? runtime::DecodeProcessReport(*reply) : reply.status();
    if (!page.ok()) {
      report = {.status = page.status()};
    } else if (const uint64_t last = AppendPage(report, *std::move(page)); last != 0) {
      Ask(looking, address, last);
    }
    AskOthers(looking);
  };
  ++looking->pending;
  const bool lists = looking->group == 0;
  const runtime::AdminRequest request{.verb = lists ? runtime::AdminVerb::kList : runtime::AdminVerb::kDescribe,
                                      .group = lists ? after : looking->group,
                                      .source = runtime::kReportVersion};
  caller_.CallProcess(address, EncodeAdminRequest(request), lifetime_.Guard(answered));
}

// ---- Following a plan ----------------------------------------------------------------------------------

void AdminCaller::Run(uint64_t group, Plan plan, Done done) {
  running_ = {group, std::move(plan), std::move(done), now_micros()};
  timer_.Set(0, [this] { Poll(); });
}

void AdminCaller::Poll() {
  if (running_.group == 0) return Finish(absl::InvalidArgumentError("group ids begin at 1"));
  // A survey that overlaps a step may not show the step's effect, so no further step follows from it.
  Look(running_.group, [this, may_step = !running_.has_pending_step](const absl::StatusOr<Survey>& survey) {
    survey.ok() ? Decide(*survey, may_step) : Finish(survey.status());
  });
}

void AdminCaller::Decide(const Survey& survey, bool may_step) {
  Decision decision = running_.plan(survey);
  if (decision.result.has_value()) {
    if (!decision.activity.empty()) Report(absl::StrCat("group ", running_.group, ": ", decision.activity));
    return Finish(*decision.result);
  }
  if (!std::ranges::contains(running_.activities, decision.activity)) {
    if (running_.activities.size() == kRememberedActivitiesMax) running_.activities.pop_front();
    running_.activities.push_back(decision.activity);
    running_.progress_micros = now_micros();
    Report(absl::StrCat("group ", running_.group, ": ", decision.activity));
  } else if (now_micros() - running_.progress_micros > options_.timeout_micros) {
    return Finish(WithRemedy(absl::DeadlineExceededError(absl::StrCat(
                                 "the call makes no progress (", decision.activity, "), and can be repeated",
                                 running_.last_error.ok() ? "" : "; last error: ", running_.last_error.message())),
                             decision.remedy));
  }
  timer_.Set(options_.poll_micros, [this] { Poll(); });
  if (!decision.step.has_value() || !may_step) return;
  decision.step->group = running_.group;
  running_.has_pending_step = true;
  caller_.CallProcess(survey.FindProcess(decision.step->process.number)->client_address,
                      EncodeAdminRequest(*decision.step),
                      lifetime_.Guard([this, is_last = decision.is_last,
                                       remedy = decision.remedy](const absl::StatusOr<std::string>& reply) {
                        const bool has_remedy = remedy.action != runtime::Remedy::Action::kRepeat;
                        OnStep(has_remedy ? WithRemedy(reply.status(), remedy) : reply.status(), is_last);
                      }));
}

void AdminCaller::OnStep(const absl::Status& status, bool is_last) {
  running_.has_pending_step = false;
  running_.last_error = status;
  if (status.ok() ? is_last : !absl::IsUnavailable(status)) return Finish(status);
  if (status.ok() && timer_.is_set()) timer_.Set(0, [this] { Poll(); });
}

void AdminCaller::Finish(const absl::Status& status) {
  lifetime_.Renew();
  timer_.Stop();
  const Running ended = std::exchange(running_, {});
  ended.done(WithRemedy({status.code(), absl::StrCat("group ", ended.group, ": ", status.message())},
                        runtime::RemedyOf(status)));
}

void AdminCaller::Report(const std::string& line) const {
  if (options_.progress != nullptr) options_.progress(line);
}

// ---- Calls that concern all groups ---------------------------------------------------------------------

struct AdminCaller::Choice {
  std::vector<Assignment> assignments;
  absl::Status omission;  // Holds an error if the assignments may not be all that the call needs.
};

struct AdminCaller::Moving {
  // Adds the error of a change in `group`. Groups that fail for the same reason share it.
  void AddFailure(uint64_t group, const absl::Status& error) {
    ++failures;
    first_error.Update(error);
    const std::string reason(absl::StripPrefix(error.message(), absl::StrCat("group ", group, ": ")));
    auto known = std::ranges::find(reasons, reason, &Reason::first);
    if (known == reasons.end() && reasons.size() < kReportedReasonsMax) known = reasons.insert(known, {reason, {}});
    if (known != reasons.end()) known->second.insert(group);
  }

  absl::Status Result() const {
    if (first_error.ok()) return without_failures;
    std::string text = absl::StrCat(failures, " of ", begun, " changes have failed");
    for (const auto& [reason, groups] : reasons)
      absl::StrAppend(&text, groups.size() == 1 ? "; group " : "; groups ", absl::StrJoin(groups, ","), ": ", reason);
    return WithRemedy({first_error.code(), text}, runtime::RemedyOf(first_error));
  }

  using Reason = std::pair<std::string, std::set<uint64_t>>;

  uint32_t from = 0;  // If this is 0, the call adds members.
  uint32_t voters = 0;
  Done done;
  std::vector<Assignment> assignments;
  absl::Status without_failures;  // This is the result if no group fails.
  size_t begun = 0;
  size_t failures = 0;
  absl::Status first_error;
  std::vector<Reason> reasons;
};

void AdminCaller::Replace(uint32_t from, uint32_t to, uint32_t voters, Done done) {
  const auto choose = [from, to](const Survey& listing) {
    const auto moves = ChooseReplacements(listing, from, to == 0 && listing.FindProcess(from) != nullptr ? from : to);
    Choice choice{moves, CheckIsKnown(listing, from)};
    choice.omission.Update(CheckListsAllMembers(listing, from, moves));
    choice.omission.Update(CheckLeavesNoReplica(listing, from, moves, /*only_stopped=*/true));
    choice.omission.Update(CheckNoGroupIsMissing(listing));
    return choice;
  };
  MoveAll(from, voters, choose, std::move(done));
}

void AdminCaller::Drain(uint32_t from, uint32_t voters, Done done) {
  const auto choose = [from](const Survey& listing) {
    const std::vector<Assignment> moves = ChooseReplacements(listing, from, 0);
    Choice choice{moves, CheckIsKnown(listing, from)};
    choice.omission.Update(CheckMovesEverything(listing, from, moves));
    return choice;
  };
  MoveAll(from, voters, choose, std::move(done));
}

void AdminCaller::Replicate(uint32_t voters, Done done) {
  const auto choose = [voters](const Survey& listing) {
    const std::vector<Assignment> additions = ChooseAdditions(listing, voters);
    Choice choice{additions, CheckVotersWork(listing, additions)};
    choice.omission.Update(CheckNoGroupIsMissing(listing));
    return choice;
  };
  MoveAll(0, 0, choose, std::move(done));
}

void AdminCaller::MoveAll(uint32_t from, uint32_t voters, std::function<Choice(const Survey&)> choose, Done done) {
  Look(0, [this, from, voters, choose = std::move(choose),
           done = std::move(done)](const absl::StatusOr<Survey>& listing) {
    if (!listing.ok()) return done(listing.status());
    const Choice choice = choose(*listing);
    const auto moving =
        std::make_shared<Moving>(Moving{from, voters, done, choice.assignments, CheckListsAllGroups(*listing, from)});
    moving->without_failures.Update(choice.omission);
    if (moving->assignments.empty() && moving->without_failures.ok())
      Report(from == 0 ? "every group has enough voters"
                       : absl::StrCat("no working replica knows of a member on process ", from));
    MoveNext(moving);
  });
}

void AdminCaller::MoveNext(const std::shared_ptr<Moving>& moving) {
  if (moving->begun == moving->assignments.size()) return moving->done(moving->Result());
  const Assignment next = moving->assignments[moving->begun++];
  const Plan move =
      next.to != 0 ? PlanMove(moving->from, next.to, moving->voters) : PlanWithoutDestination(moving->from);
  // A replica that is rebuilt on its own process stays as it is if it works.
  const auto is_unchanged = std::make_shared<bool>(next.to == moving->from);
  const Plan watched = [move, is_unchanged, from = moving->from](const Survey& survey) {
    Decision decision = move(survey);
    if (decision.step.has_value()) *is_unchanged = false;
    const bool is_passed_over = *is_unchanged && decision.result == absl::OkStatus();
    return is_passed_over ? RefuseIfTroubled(survey, from).value_or(decision) : decision;
  };
  Run(next.group, watched, [this, moving, is_unchanged, next](const absl::Status& status) {
    if (!status.ok()) moving->AddFailure(next.group, status);
    const char* const outcome =
        *is_unchanged ? ": unchanged, because its replica works; `drain` moves it away" : ": done";
    Report(absl::StrCat("group ", next.group, status.ok() ? outcome : ": failed", " (", moving->begun, " of ",
                        moving->assignments.size(), ")"));
    MoveNext(moving);
  });
}

void AdminCaller::Forget(uint32_t process, Done done) {
  Look(0, [this, process, done = std::move(done)](const absl::StatusOr<Survey>& listing) {
    if (!listing.ok()) return done(listing.status());
    if (listing->FindProcess(process) != nullptr) {
      return done(
          absl::FailedPreconditionError(absl::StrCat("process ", process, " is running: `drain` it, and stop it")));
    }
    if (const std::vector<Assignment> left = ChooseReplacements(*listing, process, 0); !left.empty()) {
      return done(absl::FailedPreconditionError(absl::StrCat("group ", left.front().group, " has a member on process ",
                                                             process, ": first `replace` that process")));
    }
    if (const absl::Status status = CheckIsKnown(*listing, process); !status.ok()) return done(status);
    if (!CheckListsAllGroups(*listing, process).ok())
      Report("other processes do not respond either: repeat the call if they return");
    if (const absl::Status doubt = CheckListsAllMembers(*listing, process, {}); !doubt.ok())
      Report(std::string(doubt.message()));
    if (const absl::Status loss = CheckNoGroupIsMissing(*listing); !loss.ok()) Report(std::string(loss.message()));
    const auto result = std::make_shared<absl::Status>();
    const auto pending = std::make_shared<size_t>(0);
    for (const runtime::ProcessReport& other : listing->processes) {
      if (!other.status.ok()) continue;
      ++*pending;
      const runtime::AdminRequest request{
          .verb = runtime::AdminVerb::kForget, .process = other.id, .replica = {process, 0}};
      const auto answered = [result, pending, done](const absl::StatusOr<std::string>& reply) {
        if (!reply.ok()) *result = reply.status();
        if (--*pending == 0) done(*result);
      };
      caller_.CallProcess(other.client_address, EncodeAdminRequest(request), lifetime_.Guard(answered));
    }
  });
}

}  // namespace lockstep::client
