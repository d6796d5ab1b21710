#include "server/lockstepd/jaas_file.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

// The grammar is `SECTION { MODULE FLAG NAME=VALUE ... ; ... };`, with the comments of Java.
class JaasParser {
 public:
  explicit JaasParser(std::string_view text) : text_(text) {}

  absl::StatusOr<JaasServer> Parse() {
    JaasServer server;
    for (SkipBlanks(); error_.empty() && at_ < text_.size(); SkipBlanks()) {
      const bool is_server = Word() == "Server";
      Expect('{');
      while (error_.empty() && !Take('}')) ParseModule(is_server ? &server : nullptr);
      Expect(';');
    }
    if (!error_.empty()) return absl::InvalidArgumentError(error_);
    if (server.passwords.empty() && !server.has_kerberos) {
      return absl::InvalidArgumentError("it needs a section Server with user_NAME options or a Krb5LoginModule");
    }
    return server;
  }

 private:
  void ParseModule(JaasServer* server) {
    const bool is_kerberos = Word().ends_with(".Krb5LoginModule");
    Word();  // ZooKeeper ignores the flag, such as "required", when it checks a client.
    while (error_.empty() && !Take(';')) {
      const std::string name = Word();
      Expect('=');
      const std::string value = Word();
      if (server == nullptr) continue;
      if (value.find("${") != std::string::npos) Fail("replace the Java property ${...} with its value");
      if (name.starts_with("user_")) server->passwords[name.substr(5)] = value;
      if (is_kerberos && name == "keyTab") server->keytab = value;
      if (is_kerberos && name == "principal") server->principal = value;
    }
    if (server != nullptr && is_kerberos) server->has_kerberos = true;
  }

  void SkipBlanks() {
    while (true) {
      at_ = std::min(text_.size(), text_.find_first_not_of(" \t\r\n", at_));
      const std::string_view start = text_.substr(at_, 2);
      if (start != "//" && start != "/*") return;
      const std::string_view closing = start == "//" ? "\n" : "*/";
      const size_t end = text_.find(closing, at_ + 2);
      at_ = end == std::string_view::npos ? text_.size() : end + closing.size();
    }
  }

  bool Take(char c) {
    SkipBlanks();
    if (!text_.substr(at_).starts_with(c)) return false;
    ++at_;
    return true;
  }

  void Expect(char c) {
    if (!Take(c)) Fail(absl::StrCat("a '", std::string(1, c), "' is missing"));
  }

  std::string Word() {
    if (Take('"')) return Quoted('"');
    if (Take('\'')) return Quoted('\'');
    const size_t start = at_;
    at_ = std::min(text_.size(), text_.find_first_of(" \t\r\n{};=\"", at_));
    if (at_ == start) Fail("a name, a value or a ';' is missing");
    return std::string(text_.substr(start, at_ - start));
  }

  std::string Quoted(char quote) {
    std::string value;
    while (at_ < text_.size() && text_[at_] != '\n') {
      char c = text_[at_++];
      if (c == quote) return value;
      if (c == '\\' && at_ < text_.size()) {
        c = text_[at_++];
        if (std::string_view("abfnrtv01234567").find(c) != std::string_view::npos)
          Fail("replace the escape sequence with its character");
      }
      value += c;
    }
    Fail("a closing quote is missing");
    return value;
  }

  void Fail(const std::string& why) {
    if (error_.empty()) error_ = absl::StrCat("line ", 1 + std::ranges::count(text_.substr(0, at_), '\n'), ": ", why);
  }

  const std::string_view text_;
  size_t at_ = 0;
  std::string error_;
};

}  // namespace

absl::StatusOr<JaasServer> ParseJaasFile(std::string_view text) { return JaasParser(text).Parse(); }

}  // namespace lockstep::runtime
