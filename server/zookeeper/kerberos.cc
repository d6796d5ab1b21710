#include "server/zookeeper/kerberos.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace lockstep::zookeeper {
namespace {

// Acceptor holds the server's credentials, which all exchanges share.
struct Acceptor {
  Acceptor(const Gssapi& library, KerberosOptions given) : gss(library), options(std::move(given)) {}
  Acceptor(const Acceptor&) = delete;
  Acceptor& operator=(const Acceptor&) = delete;
  ~Acceptor() {
    Gssapi::Code minor = 0;
    gss.release_cred(&minor, &credentials);
  }

  // Take and TakeName copy a result of the library, and release it.
  std::string Take(Gssapi::Buffer& buffer) const {
    std::string bytes(std::string_view(static_cast<const char*>(buffer.data), buffer.size));
    Gssapi::Code minor = 0;
    gss.release_buffer(&minor, &buffer);
    return bytes;
  }
  std::string TakeName(Gssapi::Handle name) const {
    Gssapi::Code minor = 0;
    Gssapi::Buffer text;
    gss.display_name(&minor, name, &text, nullptr);
    gss.release_name(&minor, &name);
    return Take(text);
  }

  absl::Status ErrorOf(const char* what, Gssapi::Code major, Gssapi::Code minor) const {
    std::string message = absl::StrCat("Kerberos cannot ", what);
    for (const auto& [code, kind] : {std::pair(major, Gssapi::kMajorCode), std::pair(minor, Gssapi::kMinorCode)}) {
      if (code == 0) continue;
      Gssapi::Code unused = 0;
      uint32_t position = 0;
      Gssapi::Buffer text;
      gss.display_status(&unused, code, kind, nullptr, &position, &text);
      absl::StrAppend(&message, ": ", Take(text));
    }
    return absl::UnauthenticatedError(message);
  }

  const Gssapi gss;
  const KerberosOptions options;
  Gssapi::Handle credentials = nullptr;
};

class KerberosExchange final : public SaslExchange {
 public:
  explicit KerberosExchange(std::shared_ptr<const Acceptor> acceptor)
      : acceptor_(std::move(acceptor)), gss_(acceptor_->gss) {}
  KerberosExchange(const KerberosExchange&) = delete;
  KerberosExchange& operator=(const KerberosExchange&) = delete;
  ~KerberosExchange() override { gss_.delete_sec_context(&minor_, &context_, nullptr); }

  absl::StatusOr<SaslStep> Step(std::string_view token) override {
    const Gssapi::Buffer input{token.size(), token.data()};
    if (!is_established_) return Accept(input);
    return has_offered_ ? Finish(input) : Offer();
  }

 private:
  static constexpr char kNoSecurityLayer = 1;

  absl::StatusOr<SaslStep> Accept(const Gssapi::Buffer& input) {
    Gssapi::Buffer output;
    const Gssapi::Code major = gss_.accept_sec_context(&minor_, &context_, acceptor_->credentials, &input, nullptr,
                                                       nullptr, nullptr, &output, nullptr, nullptr, nullptr);
    std::string reply = acceptor_->Take(output);
    is_established_ = major == Gssapi::kComplete;
    if (!is_established_ && major != Gssapi::kContinueNeeded)
      return acceptor_->ErrorOf("accept the client's ticket", major, minor_);
    if (is_established_ && reply.empty()) return Offer();
    return SaslStep{std::move(reply)};
  }

  // The offer is a mask of security layers, and three bytes for the size of their buffer.
  absl::StatusOr<SaslStep> Offer() {
    has_offered_ = true;
    constexpr char kOffer[] = {kNoSecurityLayer, 0, 0, 0};
    const Gssapi::Buffer input{sizeof kOffer, kOffer};
    Gssapi::Buffer output;
    const Gssapi::Code major = gss_.wrap(&minor_, context_, 0, 0, &input, nullptr, &output);
    if (major != Gssapi::kComplete) return acceptor_->ErrorOf("sign the server's offer", major, minor_);
    return SaslStep{acceptor_->Take(output)};
  }

  absl::StatusOr<SaslStep> Finish(const Gssapi::Buffer& input) {
    Gssapi::Buffer output;
    Gssapi::Code major = gss_.unwrap(&minor_, context_, &input, &output, nullptr, nullptr);
    const std::string choice = acceptor_->Take(output);
    if (major != Gssapi::kComplete) return acceptor_->ErrorOf("verify the client's last token", major, minor_);
    if (choice.size() < 4 || choice[0] != kNoSecurityLayer) {
      return absl::UnauthenticatedError("the client asked for a SASL security layer; use TLS instead");
    }
    Gssapi::Handle client = nullptr;
    Gssapi::Handle service = nullptr;
    uint32_t flags = 0;
    major = gss_.inquire_context(&minor_, context_, &client, &service, nullptr, nullptr, &flags, nullptr, nullptr);
    if (major != Gssapi::kComplete) return acceptor_->ErrorOf("name the client", major, minor_);
    const std::string own = acceptor_->TakeName(service);
    auto user = acceptor_->options.identity_of(acceptor_->TakeName(client), own.substr(own.rfind('@') + 1));
    if ((flags & Gssapi::kAnonymousFlag) != 0)
      return absl::UnauthenticatedError("the client's Kerberos ticket is anonymous");
    if (!user.ok()) return user.status();
    // Another service of the keytab could otherwise pass its own clients' logins on (RFC 4752, section 3.2).
    if (!acceptor_->options.names_principal() && own.substr(0, own.find_first_of("/@")) != "zookeeper") {
      return absl::UnauthenticatedError(absl::StrCat("the client's ticket is for ", own,
                                                     "; if that is this server, name it as the JAAS file's principal"));
    }
    return SaslStep{.user = *std::move(user)};
  }

  const std::shared_ptr<const Acceptor> acceptor_;
  const Gssapi& gss_;
  Gssapi::Handle context_ = nullptr;
  Gssapi::Code minor_ = 0;
  bool is_established_ = false;
  bool has_offered_ = false;
};

}  // namespace

absl::StatusOr<std::function<std::shared_ptr<SaslExchange>()>> OpenKerberos(const Gssapi& gss,
                                                                            const KerberosOptions& options) {
  const auto acceptor = std::make_shared<Acceptor>(gss, options);
  Gssapi::Code minor = 0;
  Gssapi::Handle name = nullptr;
  if (options.names_principal()) {
    const Gssapi::Buffer text{options.principal.size(), options.principal.data()};
    const Gssapi::Code major = gss.import_name(&minor, &text, nullptr, &name);
    if (major != Gssapi::kComplete) return acceptor->ErrorOf("parse the principal", major, minor);
  }
  std::vector<Gssapi::StoreEntry> entries;
  if (!options.keytab.empty()) entries.push_back({"keytab", options.keytab.c_str()});
  if (!options.replay_cache.empty()) entries.push_back({"rcache", options.replay_cache.c_str()});
  const Gssapi::Store store{static_cast<uint32_t>(entries.size()), entries.data()};
  const Gssapi::Code major =
      gss.acquire_cred_from(&minor, name, 0, nullptr, Gssapi::kAcceptOnly, entries.empty() ? nullptr : &store,
                            &acceptor->credentials, nullptr, nullptr);
  const absl::Status status = major == Gssapi::kComplete
                                  ? absl::OkStatus()
                                  : acceptor->ErrorOf("use the options keyTab and principal", major, minor);
  gss.release_name(&minor, &name);
  if (!status.ok()) return status;
  return [acceptor] { return std::make_shared<KerberosExchange>(acceptor); };
}

}  // namespace lockstep::zookeeper
