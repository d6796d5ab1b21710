#include "server/zookeeper/digest_md5.h"

#include <openssl/crypto.h>
#include <utf8.h>

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "server/zookeeper/hashes.h"

namespace lockstep::zookeeper {
namespace {

// ZooKeeper's clients use this name as both the realm and the server's host.
constexpr const char* kRealm = "zk-sasl-md5";
constexpr size_t kDigestResponseBytesMax = 4096;

using Directives = std::map<std::string, std::string>;

// Parses a list such as `a="x, y",b=2`. Returns nullopt if it is malformed or repeats a name.
std::optional<Directives> ParseDirectives(std::string_view text) {
  Directives directives;
  while (true) {
    text.remove_prefix(std::min(text.size(), text.find_first_not_of(", \t\r\n")));
    if (text.empty()) return directives;
    const size_t equals = text.find('=');
    if (equals == std::string_view::npos) return std::nullopt;
    const std::string name = absl::AsciiStrToLower(absl::StripAsciiWhitespace(std::string(text.substr(0, equals))));
    std::string value;
    bool is_quoted = false;
    for (text.remove_prefix(equals + 1); !text.empty() && (is_quoted || text[0] != ','); text.remove_prefix(1)) {
      if (text[0] == '"') {
        is_quoted = !is_quoted;
      } else if (is_quoted || !absl::ascii_isspace(static_cast<unsigned char>(text[0]))) {
        if (text[0] == '\\' && text.size() > 1) text.remove_prefix(1);
        value += text[0];
      }
    }
    if (is_quoted || !directives.emplace(name, std::move(value)).second) return std::nullopt;
  }
}

// Converts UTF-8 to ISO 8859-1. Returns `text` if it has a character that cannot be converted.
std::string ToLatin1(const std::string& text) {
  if (!utf8::is_valid(text)) return text;
  const std::u32string codes = utf8::utf8to32(text);
  if (std::ranges::any_of(codes, [](char32_t code) { return code > 0xff; })) return text;
  return {codes.begin(), codes.end()};
}

std::string HexMd5(const std::string& bytes) { return absl::BytesToHexString(HashOf("MD5", bytes)); }

// Returns the value that proves knowledge of `secret`, which is "user:realm:password".
std::string ProofOf(const std::string& secret, Directives& fields, const char* method) {
  std::string key = absl::StrCat(HashOf("MD5", secret), ":", fields["nonce"], ":", fields["cnonce"]);
  if (fields.contains("authzid")) absl::StrAppend(&key, ":", fields["authzid"]);
  return HexMd5(absl::StrCat(HexMd5(key), ":", fields["nonce"], ":", fields["nc"], ":", fields["cnonce"],
                             ":auth:", HexMd5(absl::StrCat(method, ":", fields["digest-uri"]))));
}

class DigestMd5 final : public SaslExchange {
 public:
  DigestMd5(const std::map<std::string, std::string>& passwords, std::string nonce)
      : passwords_(passwords), nonce_(std::move(nonce)) {}

  absl::StatusOr<SaslStep> Step(std::string_view token) override {
    if (!std::exchange(has_challenged_, true)) {
      return SaslStep{
          absl::StrCat("realm=\"", kRealm, "\",nonce=\"", nonce_, R"(",qop="auth",charset=utf-8,algorithm=md5-sess)")};
    }
    std::optional<Directives> fields = token.size() > kDigestResponseBytesMax ? std::nullopt : ParseDirectives(token);
    if (fields.has_value() && AnswersChallenge(*fields)) return Verify(*fields);
    return absl::UnauthenticatedError("the client's DIGEST-MD5 response is malformed, or answers another challenge");
  }

 private:
  bool AnswersChallenge(Directives& fields) const {
    return fields["nonce"] == nonce_ && fields["nc"] == "00000001" && !fields["cnonce"].empty() &&
           !fields["response"].empty() && (!fields.contains("qop") || fields["qop"] == "auth") &&
           fields["digest-uri"].ends_with(absl::StrCat("/", kRealm));
  }

  // As in ZooKeeper, the identity is the user who has logged in, whatever authorization id the client asks for.
  absl::StatusOr<SaslStep> Verify(Directives& fields) const {
    const std::string& user = fields["username"];
    const auto known = passwords_.find(user);
    const std::string password = known == passwords_.end() ? "" : known->second;
    const std::string& given = fields["response"];
    // The RFC hashes ISO 8859-1 where possible, but some clients always hash UTF-8.
    for (const std::string& secret : {absl::StrCat(ToLatin1(user), ":", fields["realm"], ":", ToLatin1(password)),
                                      absl::StrCat(user, ":", fields["realm"], ":", password)}) {
      const std::string proof = ProofOf(secret, fields, "AUTHENTICATE");
      if (given.size() == proof.size() && CRYPTO_memcmp(given.data(), proof.data(), proof.size()) == 0 &&
          known != passwords_.end()) {
        return SaslStep{"rspauth=" + ProofOf(secret, fields, ""), user};
      }
    }
    return absl::UnauthenticatedError(
        "the client's SASL user or password is wrong; compare it with --zookeeper-jaas-file");
  }

  const std::map<std::string, std::string>& passwords_;
  const std::string nonce_;
  bool has_challenged_ = false;
};

}  // namespace

std::unique_ptr<SaslExchange> StartDigestMd5(const std::map<std::string, std::string>& passwords,
                                             runtime::Entropy& entropy) {
  std::string nonce;
  for (int i = 0; i < 3; ++i) absl::StrAppend(&nonce, absl::Hex(entropy.Draw(), absl::kZeroPad16));
  return std::make_unique<DigestMd5>(passwords, std::move(nonce));
}

}  // namespace lockstep::zookeeper
