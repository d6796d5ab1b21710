#include "server/sim/member/clients/typed_leases.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "server/kv/contender.h"
#include "server/kv/lease_keeper.h"
#include "server/kv/operations.h"

namespace lockstep::sim::member {
namespace {

using kv::Empty;
using kv::Result;
using kv::internal::Ownership;

constexpr int64_t kTtlSeconds = 1;
constexpr int64_t kPatienceMicros = 10'000'000;

int64_t TrueTimeOf(const TypedContext& client, int64_t micros) {
  return dynamic_cast<const TaskList&>(client.caller().scheduler()).TrueTimeOf(micros);
}

// Returns callbacks that keep `expiry` at the true time until which the client relies on the lease. `lease` is its
// id if it has been granted already, and otherwise 0.
kv::internal::LeaseEvents TrackExpiry(const TypedContext& client, const std::shared_ptr<int64_t>& expiry,
                                      kv::LeaseId lease = 0) {
  const auto renewed = [&client, expiry, lease, granted = client.context.world.now](int64_t micros) {
    *expiry = TrueTimeOf(client, micros);
    Context& context = client.context;
    const int64_t last = lease == 0 ? context.last_renewal_micros : std::max(granted, context.renewal_micros[lease]);
    client.Require(*expiry <= last + kTtlSeconds * 1'000'000, "LeaseKept",
                   "it relies on a lease for longer than a TTL after the last renewal");
  };
  return {.renewed = renewed, .lost = [expiry](const absl::Status&) { *expiry = 0; }};
}

void Unlock(const TypedContext& client, const Ownership& ownership) {
  const auto contender = ownership.contender.lock();
  if (contender == nullptr) return client.context.Reach(Goal::kTypedLockLost);
  const auto write_late = [&client, ownership](const Result<Empty>& released) {
    if (!released.ok()) return;
    const int64_t deadline = client.DrawDeadline();
    kv::internal::Proclaim(client.caller(), ownership, "late", deadline,
                           client.Track<Empty>("Proclaim", deadline, [&client](const Result<Empty>& written) {
                             client.Require(!written.ok(), "LockExclusive",
                                            "a former holder has written under the lock");
                           }));
  };
  const int64_t deadline = client.DrawDeadline();
  contender->Release(deadline, client.Track<Empty>("Unlock", deadline, write_late));
}

void OnLocked(const TypedContext& client, const Ownership& ownership, const std::shared_ptr<int64_t>& expiry) {
  TypedLedger& ledger = client.ledger;
  const std::shared_ptr<const int64_t> other = std::exchange(ledger.lock_expiry, expiry).lock();
  client.Require(other == nullptr || *other <= client.context.world.now, "LockExclusive",
                 absl::StrCat("the lock is acquired with token ", ownership.token, " while the holder of token ",
                              ledger.last_token, " relies on it"));
  client.Require(ownership.token > ledger.last_token, "LockExclusive",
                 absl::StrCat("the fencing token ", ownership.token, " follows ", ledger.last_token));
  if (std::exchange(ledger.last_token, ownership.token) != 0) client.context.Reach(Goal::kTypedLockPassedOn);
  const int64_t deadline = client.DrawDeadline();
  kv::internal::Proclaim(client.caller(), ownership, "leading", deadline, client.Track<Empty>("Proclaim", deadline));
  const int64_t hold_micros = client.context.Pick<int64_t>({10'000, 300'000, 2'500'000});
  client.RunAfter(hold_micros,
                  [&client, ownership, expiry, due = TrueTimeOf(client, client.caller().now() + hold_micros)] {
                    // The second timer lets a notice come first that has become due while the process was paused.
                    client.RunAfter(2, [&client, ownership, expiry, due] {
                      client.Require(*expiry == 0 || *expiry >= due || ownership.contender.expired(), "LockExclusive",
                                     "a holder is not told that its lease has run out");
                      Unlock(client, ownership);
                    });
                  });
}

void InspectAndRevoke(const TypedContext& client, kv::LeaseId lease, const std::shared_ptr<int64_t>& expiry,
                      const std::weak_ptr<kv::internal::Activity>& keeper) {
  const auto inspected = [&client, lease, expiry, keeper](const Result<kv::LeaseInfo>& info) {
    const bool is_relied_on = client.context.world.now < *expiry;
    client.Require(!is_relied_on || !absl::IsNotFound(info.status()), "LeaseKept",
                   absl::StrCat("lease ", lease, " has expired while its keeper relies on it"));
    if (is_relied_on && info.ok()) client.context.Reach(Goal::kTypedLeaseKept);
    if (const auto alive = keeper.lock()) alive->Abort(absl::CancelledError("done"));
    const int64_t deadline = client.DrawDeadline();
    kv::internal::RevokeLease(client.caller(), lease, deadline, client.Track<Empty>("RevokeLease", deadline));
  };
  const int64_t deadline = client.DrawDeadline();
  kv::internal::InspectLease(client.caller(), lease, deadline,
                             client.Track<kv::LeaseInfo>("InspectLease", deadline, inspected));
}

}  // namespace

void UseLock(const TypedContext& client, kv::LeaseId shared_lease) {
  const auto expiry = std::make_shared<int64_t>(0);
  const int64_t deadline = client.DrawDeadline();
  const kv::internal::LockRequest request{client.Key("lock"), "waiting", kTtlSeconds, client.choices().Below(4) != 3,
                                          shared_lease};
  client.caller().Spawn<kv::internal::Contender>(
      request, TrackExpiry(client, expiry), deadline,
      client.Track<Ownership>("Lock", deadline, [&client, expiry](const Result<Ownership>& ownership) {
        if (ownership.ok()) OnLocked(client, *ownership, expiry);
      }));
}

void TakeTurns(const TypedContext& client, int rounds, const std::function<void()>& done) {
  if (rounds == 0) return done();
  const auto soon = [&client](std::function<void()> task) {
    const int64_t delays = client.choices().Between(0, 12);
    client.RunAfter(delays * client.context.world.NetworkDelay(), std::move(task));
  };
  const auto locked = [=, &client](const Result<Ownership>& ownership) {
    client.Require(!absl::IsDeadlineExceeded(ownership.status()) || !client.context.world.checks.liveness,
                   "OutcomeKnown",
                   absl::StrCat("without faults, the lock ", client.Key("turns"), " is not granted in ",
                                kPatienceMicros / 1000, " ms, although every holder releases it"));
    if (!ownership.ok()) return done();
    soon([=, &client, weak = ownership->contender] {
      const auto contender = weak.lock();
      if (contender == nullptr) return done();
      contender->Release(client.caller().now() + kPatienceMicros,
                         [=, &client](const Result<Empty>&) { TakeTurns(client, rounds - 1, done); });
    });
  };
  soon([&client, locked] {
    const int64_t deadline = client.caller().now() + kPatienceMicros;
    client.caller().Spawn<kv::internal::Contender>(
        kv::internal::LockRequest{client.Key("turns"), "", kTtlSeconds, true, 0},
        TrackExpiry(client, std::make_shared<int64_t>(0)), deadline, client.Track<Ownership>("Lock", deadline, locked));
  });
}

void AbandonTurns(const TypedContext& client, const std::function<void()>& done) {
  constexpr int kAttempts = 8;
  const int64_t deadline = client.caller().now() + kPatienceMicros;
  const kv::internal::LeaseEvents ignored{.renewed = [](int64_t) {}, .lost = [](const absl::Status&) {}};
  const auto ended = [done, open = std::make_shared<int>(kAttempts)](const Result<Ownership>& ownership) {
    const auto contender = ownership.ok() ? ownership->contender.lock() : nullptr;
    if (contender != nullptr) contender->Abort(absl::CancelledError("done"));
    if (--*open == 0) done();
  };
  kv::internal::GrantLease(client.caller(), 3600, deadline, [=, &client](const Result<kv::LeaseInfo>& lease) {
    if (!lease.ok()) return done();
    kv::internal::KeepAlive(client.caller(), lease->id, ignored, deadline, [=, &client, id = lease->id](const auto&) {
      for (int i = 0; i < kAttempts; ++i) {
        const int64_t patience = client.choices().Between(0, 200'000 >> client.choices().Below(6));
        client.caller().Spawn<kv::internal::Contender>(
            kv::internal::LockRequest{client.Key("turns"), "", kTtlSeconds, true, id}, ignored,
            client.caller().now() + patience, ended);
      }
    });
  });
}

void ObserveElection(const TypedContext& client) {
  const int64_t deadline = client.DrawDeadline();
  const int64_t earlier_token = client.ledger.last_token;
  client.caller().Spawn<kv::internal::LeaderWaiter>(
      client.Key("lock"), 0, deadline,
      client.Track<kv::Record>("WaitForLeader", deadline, [&client, earlier_token](const Result<kv::Record>& leader) {
        client.Require(!leader.ok() || leader->create_revision >= earlier_token, "LockExclusive",
                       absl::StrCat("an observer sees a leader older than the one with token ", earlier_token));
      }));
}

void UseLease(const TypedContext& client) {
  const auto granted = [&client](const Result<kv::LeaseInfo>& lease) {
    if (!lease.ok()) return;
    const auto expiry = std::make_shared<int64_t>(0);
    const auto kept = [&client, id = lease->id, expiry](const Result<std::weak_ptr<kv::internal::Activity>>& keeper) {
      if (!keeper.ok()) return;
      if (client.choices().Below(2) == 1) {
        for (int i = 0; i < 2; ++i) client.MaybeCancel([&] { UseLock(client, id); });
      }
      client.RunAfter(client.choices().Between(0, 3'000'000),
                      [&client, id, expiry, weak = *keeper] { InspectAndRevoke(client, id, expiry, weak); });
    };
    const int64_t deadline = client.DrawDeadline();
    kv::internal::KeepAlive(client.caller(), lease->id, TrackExpiry(client, expiry, lease->id), deadline,
                            client.Track<std::weak_ptr<kv::internal::Activity>>("KeepAlive", deadline, kept));
  };
  const int64_t deadline = client.DrawDeadline();
  kv::internal::GrantLease(client.caller(), kTtlSeconds, deadline,
                           client.Track<kv::LeaseInfo>("GrantLease", deadline, granted));
}

}  // namespace lockstep::sim::member
