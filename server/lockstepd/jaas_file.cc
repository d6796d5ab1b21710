#include "server/lockstepd/jaas_file.h"

#include <utf8.h>

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace lockstep::server {
namespace {

// The grammar is `SECTION { MODULE FLAG NAME=VALUE ... ; ... };`, with the comments of Java.
class JaasParser {
 public:
  JaasParser(std::string_view text, const JavaProperties& properties) : text_(text), properties_(properties) {}

  absl::StatusOr<JaasServer> Parse(const std::string& section) {
    JaasServer server;
    for (SkipBlanks(); error_.empty() && at_ < text_.size(); SkipBlanks()) {
      const bool is_server = Word() == section;
      Expect('{');
      while (error_.empty() && !Take('}')) ParseModule(is_server ? &server : nullptr);
      Expect(';');
    }
    if (!error_.empty()) return absl::InvalidArgumentError(error_);
    if (server.passwords.empty() && !server.has_kerberos) {
      return absl::InvalidArgumentError(
          "it needs a section " + section +
          " with user_NAME options or a Krb5LoginModule; --zookeeper-jaas-section selects another");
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
      const std::string written = Word();
      if (server == nullptr) continue;
      const std::string value = Expand(written);
      if (name.starts_with("user_")) server->passwords[name.substr(5)] = value;
      if (is_kerberos && name == "keyTab")
        server->keytab = value.substr(absl::StartsWithIgnoreCase(value, "file:") ? 5 : 0);
      if (is_kerberos && name == "principal") server->principal = value;
    }
    if (server != nullptr && is_kerberos) server->has_kerberos = true;
  }

  // As in Java, "${{...}}" and a "${" without an end stay as they are.
  std::string Expand(std::string value) {
    for (size_t start = 0; (start = value.find("${", start)) != std::string::npos;) {
      const bool is_literal = value[start + 2] == '{';
      const size_t end = value.find(is_literal ? "}}" : "}", start);
      if (is_literal || end == std::string::npos) {
        start = end;
        continue;
      }
      const std::string name = value.substr(start + 2, end - start - 2);
      const auto found = properties_.find(name);
      if (found == properties_.end() && name != "/")
        Fail("define its Java property in --zookeeper-jaas-properties-file");
      const std::string replacement = found == properties_.end() ? "/" : found->second;
      value.replace(start, end + 1 - start, replacement);
      start += replacement.size();
    }
    return value;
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
      const char c = text_[at_++];
      if (c == quote) return value;
      value += c == '\\' && at_ < text_.size() ? Escaped() : std::string(1, c);
    }
    Fail("a closing quote is missing");
    return value;
  }

  // Reads what follows a backslash, and returns its character in UTF-8.
  std::string Escaped() {
    const size_t start = at_;
    const size_t end =
        std::min({text_.size(), text_.find_first_not_of("01234567", at_), at_ + (text_[at_] <= '3' ? 3 : 2)});
    int code = 0;
    while (at_ < end) code = code * 8 + (text_[at_++] - '0');
    if (at_ > start) return utf8::utf32to8(std::u32string(1, static_cast<char32_t>(code)));
    const size_t control = std::string_view("abfnrtv").find(text_[at_++]);
    return {control == std::string_view::npos ? text_[start] : "\a\b\f\n\r\t\v"[control]};
  }

  void Fail(const std::string& why) {
    if (error_.empty()) error_ = absl::StrCat("line ", 1 + std::ranges::count(text_.substr(0, at_), '\n'), ": ", why);
  }

  const std::string_view text_;
  const JavaProperties& properties_;
  size_t at_ = 0;
  std::string error_;
};

}  // namespace

absl::StatusOr<JaasServer> ParseJaasFile(std::string_view text, const std::string& section,
                                         const JavaProperties& properties) {
  return JaasParser(text, properties).Parse(section);
}

}  // namespace lockstep::server
