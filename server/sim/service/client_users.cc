// Implements UserClients: an operator grants and revokes a guest's permissions, and guests read and watch keys.
#include "server/sim/service/client_users.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "kvsm/api/auth.pb.h"
#include "server/etcd/service/passwords.h"
#include "server/sim/service/habits.h"

namespace lockstep::sim {
namespace {

constexpr std::array<const char*, 2> kPasswords = {"first", "second"};

// Hashing a password is slow, so all runs share the hashes.
const std::string& HashOfPassword(size_t password) {
  static const std::array<std::string, kPasswords.size()> hashes = {
      server::HashPassword(kPasswords[0], server::kBcryptCostMin, {1, 2}),
      server::HashPassword(kPasswords[1], server::kBcryptCostMin, {3, 4})};
  return hashes[password];
}

}  // namespace

void UserClients::ChangeUsers(uint32_t number) {
  Choices& choices = world_.choices;
  const char* method = "";
  std::string request;
  switch (users_made_) {
    case 0:
    case 1: {
      method = "/etcdserverpb.Auth/UserAdd";
      etcdserverpb::AuthUserAddRequest add;
      add.set_name(users_made_ == 0 ? "root" : kGuestUser);
      add.mutable_options()->set_no_password(users_made_ == 0);
      if (users_made_ == 1) add.set_hashedpassword(absl::Base64Escape(HashOfPassword(password_)));
      request = add.SerializeAsString();
      break;
    }
    case 2: {
      method = "/etcdserverpb.Auth/RoleAdd";
      etcdserverpb::AuthRoleAddRequest add;
      add.set_name(kGuestsRole);
      request = add.SerializeAsString();
      break;
    }
    case 3:
    case 4: {
      method = "/etcdserverpb.Auth/UserGrantRole";
      etcdserverpb::AuthUserGrantRoleRequest grant;
      grant.set_user(users_made_ == 3 ? "root" : kGuestUser);
      grant.set_role(users_made_ == 3 ? "root" : kGuestsRole);
      request = grant.SerializeAsString();
      break;
    }
    case 5:
      method = "/etcdserverpb.Auth/AuthEnable";
      break;
    default: {
      // The key ranges are adjacent, so two permissions together can cover a request that neither covers alone.
      static constexpr std::pair<const char*, const char*> kRanges[] = {
          {"x", "x1"}, {"x1", "y"}, {"x", "y"}, {"p", "q"}};
      const auto& [key, end] = kRanges[choices.Below(4)];
      if (choices.Below(5) == 4) {
        method = "/etcdserverpb.Auth/UserChangePassword";
        password_ = choices.Below(kPasswords.size());
        etcdserverpb::AuthUserChangePasswordRequest change;
        change.set_name(kGuestUser);
        change.set_hashedpassword(absl::Base64Escape(HashOfPassword(password_)));
        request = change.SerializeAsString();
      } else if (choices.Below(2) == 0) {
        method = "/etcdserverpb.Auth/RoleGrantPermission";
        etcdserverpb::AuthRoleGrantPermissionRequest grant;
        grant.set_name(kGuestsRole);
        const uint64_t type = choices.Below(6);
        grant.mutable_perm()->set_permtype(type < 2   ? authpb::Permission::WRITE
                                           : type < 4 ? authpb::Permission::READ
                                                      : authpb::Permission::READWRITE);
        grant.mutable_perm()->set_key(key);
        grant.mutable_perm()->set_range_end(end);
        request = grant.SerializeAsString();
      } else {
        method = "/etcdserverpb.Auth/RoleRevokePermission";
        etcdserverpb::AuthRoleRevokePermissionRequest revoke;
        revoke.set_role(kGuestsRole);
        revoke.set_key(key);
        revoke.set_range_end(end);
        request = revoke.SerializeAsString();
      }
    }
  }
  calls_.Open(number, OperationKind::kWrite, absl::StrCat("users: ", method));
  const uint32_t server = calls_.ChooseServer();
  calls_.Call(number, server, method, request, calls_.TimeoutMicros(),
              [this, number, server, step = users_made_](const CallOutcome& outcome) {
                const bool is_done = outcome.end == CallEnd::kOk || outcome.end == CallEnd::kError;
                if (is_done && step == users_made_ && step < kSetupSteps) ++users_made_;
                if (is_done && step == 5) judge_.Reached(ServiceGoal::kUsersEnabled);
                calls_.Close(number, outcome, server);
              });
}

void UserClients::VisitAsGuest(uint32_t number) {
  Choices& choices = world_.choices;
  if (choices.Below(3) == 0) return WatchAsGuest(number);
  etcdserverpb::RangeRequest range;
  const bool plain_key = choices.Below(3) == 0;
  range.set_key(plain_key ? "p" : choices.Below(2) == 0 ? "x" : "x1");
  if (choices.Below(2) == 0) range.set_range_end(plain_key ? "q" : "y");
  if (choices.Below(4) == 0) range.set_revision(std::max<int64_t>(1, calls_.revision(number) - 3));
  range.set_serializable(choices.Below(2) == 0);
  const bool in_txn = choices.Below(3) == 0;
  etcdserverpb::TxnRequest txn;
  *txn.add_success()->mutable_request_range() = range;
  calls_.Open(number, OperationKind::kRead, absl::StrCat("guest: ", range.ShortDebugString()));
  const uint32_t server = calls_.ChooseServer();
  Asked asked = judge_.Ask(server, (in_txn ? txn.SerializeAsString() : range.SerializeAsString()));
  // Even a serializable read must not be judged by users that are older than its token.
  const Login login = choices.Below(2) == 1 ? logins_[number] : Login();
  if (range.serializable()) asked.told = login.asked_position;
  const auto told = [this, number, server, asked, range, in_txn](const CallOutcome& outcome) {
    if (outcome.end == CallEnd::kOk) {
      // The revision is in the header of either response type.
      const int64_t revision = in_txn ? ReadMessage<etcdserverpb::TxnResponse>(outcome.response).header().revision()
                                      : ReadMessage<etcdserverpb::RangeResponse>(outcome.response).header().revision();
      judge_.ShownTo(kGuestUser, asked, /*fresh=*/true, range.key(), range.range_end(), revision);
      calls_.Saw(number, revision);
    } else if (outcome.error == kvsm::Error::kPermissionDenied) {
      judge_.ClosedTo(kGuestUser, asked, /*fresh=*/true, range.key(), range.range_end());
    }
    calls_.Close(number, outcome, server);
  };
  calls_.Call(number, server, in_txn ? "/etcdserverpb.KV/Txn" : "/etcdserverpb.KV/Range", asked.request,
              calls_.TimeoutMicros(), told,
              /*is_guest=*/true, login.token);
}

void UserClients::LogIn(uint32_t number) {
  const size_t password = (password_ + world_.choices.Below(4) / 3) % kPasswords.size();
  etcdserverpb::AuthenticateRequest request;
  request.set_name(kGuestUser);
  request.set_password(kPasswords[password]);
  calls_.Open(number, OperationKind::kRead, absl::StrCat("guest: log in with ", request.password()));
  const uint32_t server = calls_.ChooseServer();
  const Asked asked = judge_.Ask(server, request.SerializeAsString());
  const auto told = [this, number, server, asked, password, deadline = TokenDeadline(),
                     disturbances = judge_.disturbances()](const CallOutcome& outcome) {
    const bool is_accepted = outcome.end == CallEnd::kOk;
    if (is_accepted) {
      logins_[number] = {ReadMessage<etcdserverpb::AuthenticateResponse>(outcome.response).token(),
                         judge_.ledger().size(), deadline, disturbances, asked.told};
    }
    if (is_accepted || outcome.error == kvsm::Error::kAuthFailed) {
      judge_.LoginAnswered(kGuestUser, asked, HashOfPassword(password), is_accepted);
    }
    calls_.Close(number, outcome, server);
  };
  calls_.Call(number, server, "/etcdserverpb.Auth/Authenticate", asked.request, calls_.TimeoutMicros(), told,
              /*is_guest=*/true);
}

int64_t UserClients::TokenDeadline() const {
  const Scenario& scenario = world_.scenario;
  return world_.now + kTokenTtlMillis * (1'000'000 - scenario.clock_drift_ppm_max) / 1000 -
         2 * scenario.clock_error_max_micros;
}

// Checks the outcome of a call to the leader, which knows every token. A success extends the token to `deadline`.
void UserClients::CheckToken(Login& login, int64_t deadline, const CallOutcome& outcome) {
  const Ledger& ledger = judge_.ledger();
  if (world_.now >= login.valid_until || login.disturbances != judge_.disturbances() ||
      ledger.PasswordsOf(kGuestUser, login.asked_position, ledger.size()).size() > 1) {
    return;
  }
  if (outcome.end == CallEnd::kOk || outcome.error == kvsm::Error::kPermissionDenied) login.valid_until = deadline;
  if (outcome.error == kvsm::Error::kInvalidAuthToken)
    judge_.Fail("LoginProp", "a token has expired while it was in use");
}

void UserClients::WriteAsGuest(uint32_t number) {
  const Login& login = logins_[number];
  if (login.token.empty()) return LogIn(number);
  etcdserverpb::PutRequest put;
  put.set_key(calls_.MixedKey());
  put.set_value(calls_.NewValue());
  calls_.Open(number, OperationKind::kWrite, absl::StrCat("guest: put ", put.ShortDebugString()));
  const uint32_t server = calls_.ChooseServer();
  const Asked asked = judge_.Ask(server, put.SerializeAsString(), /*own=*/true);
  const auto told = [this, number, server, asked, key = put.key(), position = login.position,
                     deadline = TokenDeadline(), leads = calls_.Leads(server, asked.term)](const CallOutcome& outcome) {
    if (outcome.error == kvsm::Error::kUserEmpty) judge_.Fail("LoginProp", "a token has been ignored");
    if (leads) CheckToken(logins_[number], deadline, outcome);
    const bool is_old =
        outcome.error == kvsm::Error::kInvalidAuthToken || outcome.error == kvsm::Error::kAuthOldRevision;
    if (outcome.end == CallEnd::kOk) {
      const auto response = ReadMessage<etcdserverpb::PutResponse>(outcome.response);
      judge_.Wrote(asked, kvsm::CommandKind::kPut, response);
      judge_.PutAnswered(kGuestUser, asked, key, position, /*is_acknowledged=*/true);
      calls_.Saw(number, response.header().revision());
    } else if (is_old || outcome.error == kvsm::Error::kPermissionDenied) {
      judge_.PutAnswered(kGuestUser, asked, key, position, /*is_acknowledged=*/false);
    } else {
      calls_.NotWritten(asked, kvsm::CommandKind::kPut, outcome);
    }
    if (is_old) {
      judge_.Reached(ServiceGoal::kOldTokenRefused);
      logins_.erase(number);
    }
    calls_.Close(number, outcome, server);
  };
  calls_.Call(number, server, "/etcdserverpb.KV/Put", asked.request, calls_.TimeoutMicros(), told, /*is_guest=*/true,
              login.token);
}

void UserClients::WatchAsGuest(uint32_t number) {
  Choices& choices = world_.choices;
  calls_.Open(number, OperationKind::kRead, "guest: watch");
  const uint32_t server = calls_.ChooseServer();
  uint64_t& call = watches_[number];
  if (call != 0 && choices.Below(4) == 0) connections_.Cancel(std::exchange(call, 0));
  if (call == 0) {
    const auto told = [this, number](const std::string& message) { TakeFromGuestsWatch(number, message); };
    const auto ended = [this, number](const server::RpcStatus&) { watches_[number] = 0; };
    call = connections_.Begin(kGuestsFrom + number, server, "/etcdserverpb.Watch/Watch", false, {told, ended},
                              logins_[number].token);
  }
  etcdserverpb::WatchRequest request;
  auto& create = *request.mutable_create_request();
  create.set_key(choices.Below(3) == 0 ? "p" : "x");
  create.set_range_end(create.key() == "p" ? "q" : "y");
  if (choices.Below(2) == 0) create.set_start_revision(std::max<int64_t>(1, calls_.revision(number) - 5));
  connections_.Write(call, request.SerializeAsString());
  calls_.Close(number, Answer::kOk, server);
}

void UserClients::TakeFromGuestsWatch(uint32_t number, const std::string& message) {
  const auto response = ReadMessage<etcdserverpb::WatchResponse>(message);
  calls_.Saw(number, response.header().revision());
  if (response.canceled() && !response.created() && response.compact_revision() == 0) {
    judge_.Reached(ServiceGoal::kGuestWatchEnded);
    if (response.cancel_reason().ends_with(kvsm::InfoOf(kvsm::Error::kInvalidAuthToken).text)) {
      world_.Fail("AccessProp", kNoNode, "an established watch has ended with its token");
    }
  }
}

void UserClients::Stop(uint32_t number) {
  if (watches_[number] != 0) connections_.Cancel(std::exchange(watches_[number], 0));
}

}  // namespace lockstep::sim
