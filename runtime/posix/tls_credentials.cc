#include "runtime/posix/tls_credentials.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/x509v3.h>

#include <array>
#include <cstring>
#include <fstream>

#include "absl/strings/str_cat.h"
#include "core/check.h"

namespace lockstep::runtime {
namespace {

int VerifyMode(TlsVerify verify) {
  switch (verify) {
    case TlsVerify::kAlways:
      return SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    case TlsVerify::kIfShown:
      return SSL_VERIFY_PEER;
    case TlsVerify::kNever:
      break;
  }
  return SSL_VERIFY_NONE;
}

// Returns true for errors about the revocation list itself, which are tolerated: the list has expired, is not valid
// yet, or is missing for one of several authorities.
bool IsAboutTheList(int error) {
  return error == X509_V_ERR_CRL_HAS_EXPIRED || error == X509_V_ERR_CRL_NOT_YET_VALID ||
         error == X509_V_ERR_UNABLE_TO_GET_CRL || error == X509_V_ERR_KEYUSAGE_NO_CRL_SIGN;
}

// Stores a certificate verification error in the TLS session, which reports it later. OpenSSL calls this for each
// certificate of a chain.
int OnVerified(int ok, X509_STORE_CTX* context) {
  if (ok == 1) return 1;
  const int error = X509_STORE_CTX_get_error(context);
  if (IsAboutTheList(error)) {
    X509_STORE_CTX_set_error(context, X509_V_OK);
    return 1;
  }
  auto* session = static_cast<SSL*>(X509_STORE_CTX_get_ex_data(context, SSL_get_ex_data_X509_STORE_CTX_idx()));
  auto* what = session == nullptr ? nullptr : static_cast<std::string*>(SSL_get_app_data(session));
  const X509* certificate = X509_STORE_CTX_get_current_cert(context);
  if (what != nullptr && what->empty() && certificate != nullptr) {
    *what = absl::StrCat("the certificate of ", DescribeCertificate(certificate), ": ",
                         X509_verify_cert_error_string(error));
  }
  return 0;
}

// Selects HTTP/2, or else HTTP/1, from the client's offer. Fails if the client offers neither. [RFC 7301]
int SelectProtocol(SSL*, const unsigned char** out, unsigned char* out_size, const unsigned char* offered,
                   unsigned int offered_size, void*) {
  static constexpr unsigned char kOurs[] = "\x02h2\x08http/1.1\x08http/1.0";
  unsigned char* chosen = nullptr;
  const int result = SSL_select_next_proto(&chosen, out_size, kOurs, sizeof kOurs - 1, offered, offered_size);
  *out = chosen;
  return result == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

void SetProtocol(SSL_CTX* context, const TlsPolicy& policy) {
  SSL_CTX_set_min_proto_version(context, policy.allows_tls_1_2 ? TLS1_2_VERSION : TLS1_3_VERSION);
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION);
  // SSL_MODE_RELEASE_BUFFERS frees OpenSSL's buffers between TLS records, so an idle connection holds no buffer.
  SSL_CTX_set_mode(context,
                   SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_verify(context, VerifyMode(policy.verify), OnVerified);
  // Clients store their sessions in tickets that only this context can decrypt. When the CA or the revocation list
  // changes, a new context is created, which invalidates the tickets. OpenSSL requires a session id context on a server
  // that requests client certificates.
  static constexpr unsigned char kSessionIdContext[] = "lockstep";
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_session_id_context(context, kSessionIdContext, sizeof kSessionIdContext - 1);
  if (policy.speaks_http) {
    SSL_CTX_set_alpn_select_cb(context, SelectProtocol, nullptr);
  } else {
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
    SSL_CTX_set_num_tickets(context, 0);
  }
  if (policy.is_grpc_client) {
    static constexpr unsigned char kHttp2[] = "\x02h2";
    SSL_CTX_set_alpn_protos(context, kHttp2, sizeof kHttp2 - 1);
  }
  // Reject password-protected keys instead of prompting for a password.
  SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) { return -1; });
}

bool AddAuthority(SSL_CTX* context, const std::string& path) {
  // A client with several certificates chooses one by the authority names that the server sends.
  STACK_OF(X509_NAME)* names = SSL_load_client_CA_file(path.c_str());
  if (names == nullptr) return false;
  SSL_CTX_set_client_CA_list(context, names);
  return SSL_CTX_load_verify_locations(context, path.c_str(), nullptr) == 1;
}

bool AddRevocations(X509_STORE* store, const std::string& path) {
  X509_LOOKUP* lookup = X509_STORE_add_lookup(store, X509_LOOKUP_file());
  if (X509_load_crl_file(lookup, path.c_str(), X509_FILETYPE_PEM) < 1 &&
      X509_load_crl_file(lookup, path.c_str(), X509_FILETYPE_ASN1) < 1) {
    return false;
  }
  ERR_clear_error();
  X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL);
  return true;
}

std::string HostOf(const std::string& address) {
  const std::string host = address.substr(0, address.rfind(':'));
  return host.size() > 2 && host.front() == '[' && host.back() == ']' ? host.substr(1, host.size() - 2) : host;
}

std::string CommonName(const X509* certificate) {
  char name[256] = "";
  X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName, name, sizeof name);
  return name;
}

std::string TextOf(const GENERAL_NAME* name) {
  int kind = 0;
  const auto* value = static_cast<const ASN1_STRING*>(GENERAL_NAME_get0_value(name, &kind));
  if (kind != GEN_DNS && kind != GEN_IPADD) return "";
  const unsigned char* bytes = ASN1_STRING_get0_data(value);
  const auto size = static_cast<size_t>(ASN1_STRING_length(value));
  if (kind == GEN_DNS) return {reinterpret_cast<const char*>(bytes), size};
  char text[INET6_ADDRSTRLEN] = "";
  inet_ntop(size == 4 ? AF_INET : AF_INET6, bytes, text, sizeof text);
  return text;
}

}  // namespace

std::string TlsReasons() {
  std::string text;
  while (const unsigned long code = ERR_get_error()) {
    const char* reason = ERR_reason_error_string(code);
    absl::StrAppend(&text, text.empty() ? "" : "; ", reason != nullptr ? reason : absl::StrCat("error ", code));
  }
  return text;
}

absl::StatusOr<std::shared_ptr<SSL_CTX>> LoadTlsCredentials(const TlsFiles& files, const TlsPolicy& policy) {
  const std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  LOCKSTEP_CHECK(context != nullptr);
  const auto refuse = [](const std::string& path) {
    const std::string reasons = TlsReasons();
    return absl::InvalidArgumentError(absl::StrCat(
        path, " cannot be used for TLS: ", reasons.empty() ? "it has no PEM data of the expected type" : reasons));
  };
  SetProtocol(context.get(), policy);
  ERR_clear_error();
  if (!policy.is_grpc_client || !files.certificate.empty()) {
    if (SSL_CTX_use_certificate_chain_file(context.get(), files.certificate.c_str()) != 1) {
      return refuse(files.certificate);
    }
    if (SSL_CTX_use_PrivateKey_file(context.get(), files.key.c_str(), SSL_FILETYPE_PEM) != 1) return refuse(files.key);
    if (SSL_CTX_check_private_key(context.get()) != 1) return refuse(files.key);
  }
  if (policy.is_grpc_client && files.authority.empty()) SSL_CTX_set_default_verify_paths(context.get());
  if (!files.authority.empty() && !AddAuthority(context.get(), files.authority)) return refuse(files.authority);
  if (!policy.ciphers.empty() && SSL_CTX_set_cipher_list(context.get(), policy.ciphers.c_str()) != 1) {
    return refuse(policy.ciphers);
  }
  X509_STORE* store = SSL_CTX_get_cert_store(context.get());
  if (!files.revoked.empty() && !AddRevocations(store, files.revoked)) return refuse(files.revoked);
  // As in Go and Java, a trusted certificate need not be a root. Only a root's list can revoke an intermediate, though.
  if (files.revoked.empty()) X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  X509_STORE_set_verify_cb(store, OnVerified);
  return context;
}

std::string DescribeCertificate(const X509* certificate) {
  std::string text = absl::StrCat("'", CommonName(certificate), "'");
  auto* names = static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  const char* before = " (for ";
  for (int i = 0; i < sk_GENERAL_NAME_num(names); ++i) {
    const std::string name = TextOf(sk_GENERAL_NAME_value(names, i));
    if (name.empty()) continue;
    absl::StrAppend(&text, before, name);
    before = ", ";
  }
  GENERAL_NAMES_free(names);
  return text.ends_with('\'') ? text : text + ")";
}

std::string HostName(const std::string& address) {
  const std::string host = HostOf(address);
  std::array<unsigned char, sizeof(in6_addr)> number{};
  const bool is_number =
      inet_pton(AF_INET, host.c_str(), number.data()) == 1 || inet_pton(AF_INET6, host.c_str(), number.data()) == 1;
  return is_number ? "" : host;
}

bool IsValidForHost(X509* certificate, const std::string& address) {
  const std::string name = HostName(address);
  if (name.empty()) return X509_check_ip_asc(certificate, HostOf(address).c_str(), 0) == 1;
  return X509_check_host(certificate, name.data(), name.size(), 0, nullptr) == 1;
}

absl::Status VerifyAnew(SSL_CTX* credentials, SSL* session) {
  X509* certificate = SSL_get0_peer_certificate(session);
  if (certificate == nullptr) return absl::OkStatus();
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> context(X509_STORE_CTX_new(),
                                                                                X509_STORE_CTX_free);
  LOCKSTEP_CHECK(context != nullptr);
  LOCKSTEP_CHECK(X509_STORE_CTX_init(context.get(), SSL_CTX_get_cert_store(credentials), certificate,
                                     SSL_get_peer_cert_chain(session)) == 1);
  X509_STORE_CTX_set_default(context.get(), SSL_is_server(session) == 1 ? "ssl_client" : "ssl_server");
  X509_STORE_CTX_set_flags(context.get(), X509_V_FLAG_NO_CHECK_TIME);
  const bool ok = X509_verify_cert(context.get()) == 1;
  ERR_clear_error();
  if (ok) return absl::OkStatus();
  return absl::PermissionDeniedError(
      absl::StrCat("the certificate of ", DescribeCertificate(certificate), ": ",
                   X509_verify_cert_error_string(X509_STORE_CTX_get_error(context.get()))));
}

}  // namespace lockstep::runtime
