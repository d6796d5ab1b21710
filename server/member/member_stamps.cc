#include "server/member/member_stamps.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "runtime/remedy.h"
#include "runtime/storage/stamp/node_stamps.h"

namespace lockstep::server {
namespace {

constexpr const char* kTop = "";  // This path names the data directory itself.

std::vector<std::string> OtherParts(bool has_keys) {
  return has_keys ? std::vector<std::string>{"keys", kTop} : std::vector<std::string>{kTop};
}

absl::Status RefuseFiles(const std::string& why) {
  return runtime::WithRemedy(absl::FailedPreconditionError(why), {runtime::Remedy::Action::kRepairFiles});
}

absl::Status UnfinishedCopyError(const std::string& data_dir, const std::string& part) {
  return RefuseFiles(absl::StrCat(
      data_dir, "/", part, " is older than member/, as after a copy that was interrupted. No file has been changed. ",
      part == "keys" ? "If the member has since switched to the memory engine, move keys/ away. Otherwise put" : "Put",
      " one whole copy in place, or replace this member as if it had lost its disk. If you accept the loss of writes, "
      "delete member/former-ties instead"));
}

absl::Status OtherCopyError(const std::string& data_dir, const std::string& part, const runtime::Stamp& stamp) {
  std::string remedy =
      "If no other copy survives and you accept the loss of writes, create that empty file, and move keys/ away if it "
      "is newer";
  if (part == "keys") {
    remedy =
        "If member/ is right, you can also move keys/ away: the start then rebuilds it if the log reaches back "
        "far enough";
  } else if (part == kTop) {
    remedy = absl::StrCat("If member/ is the newest copy, or you accept the loss of writes, delete ", data_dir, "/",
                          stamp.path);
  }
  return RefuseFiles(absl::StrCat(
      data_dir, "/", part, " was last used with another copy of member/, or in another cluster, because ",
      runtime::StampPath("member", stamp),
      " is missing. No file has been changed. Put back all directories of one copy, or replace this member as if it "
      "had lost its disk. ",
      remedy));
}

// `member/` may be deleted as long as the node has not taken part. Only the member file records whether it has.
absl::Status CheckMemberFileKept(MemberEnvironment& env, const std::string& data_dir, const runtime::Stamp& stamp) {
  const auto exists = env.Exists(data_dir + "/member.json");
  if (!exists.ok() || *exists) return exists.status();
  return RefuseFiles(
      absl::StrCat(data_dir, "/", stamp.path,
                   " shows that a member has used this directory, but member.json and member/ are missing. No file has "
                   "been changed. Put them back, or empty the directory to start without any data"));
}

absl::Status TwoCopiesError(const std::string& data_dir, const runtime::Stamps& stamps) {
  return RefuseFiles(absl::StrCat(
      data_dir, "/member has the files of two copies, because it has both ", stamps[0].path, " and ", stamps[1].path,
      ". No file has been changed. Move the data directory away, and put one whole copy in its place, or replace this "
      "member as if it had lost its disk. Only if the newest copy has overwritten every file that both have, you can "
      "delete those two files instead"));
}

}  // namespace

absl::Status CheckMemberStamps(MemberEnvironment& env, const std::string& data_dir) {
  const auto files = env.OpenDirectory(data_dir);
  if (!files.ok()) return files.status();
  const auto mix = runtime::FindMixedCopies(**files, "member", OtherParts(/*has_keys=*/true));
  if (!mix.ok() || !mix->has_value()) return mix.status();
  const auto& [kind, part, stamps] = **mix;
  if (kind == runtime::MixedCopies::Kind::kOlderOnTop) return TwoCopiesError(data_dir, stamps);
  if (kind == runtime::MixedCopies::Kind::kOlderPart) return UnfinishedCopyError(data_dir, part);
  const auto own = runtime::ReadStamps(**files, "member");
  if (!own.ok()) return own.status();
  if (part == kTop && own->empty()) return CheckMemberFileKept(env, data_dir, stamps.front());
  return OtherCopyError(data_dir, part, stamps.front());
}

absl::Status RenewMemberStamps(MemberEnvironment& env, const std::string& data_dir, bool has_keys) {
  const auto files = env.OpenDirectory(data_dir);
  return files.ok() ? runtime::RenewStamps(**files, env.entropy().Draw(), "member", OtherParts(has_keys))
                    : files.status();
}

}  // namespace lockstep::server
