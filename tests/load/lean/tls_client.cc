#include "tests/load/lean/tls_client.h"

#include <openssl/err.h>

#include <stdexcept>

#include "core/check.h"
#include "tests/load/lean/connection.h"

namespace lockstep::lean_load {

std::shared_ptr<SSL_CTX> LoadCredentials(const std::string& directory) {
  std::shared_ptr<SSL_CTX> credentials(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  SSL_CTX* const context = credentials.get();
  LOCKSTEP_CHECK(context != nullptr);
  if (SSL_CTX_load_verify_file(context, (directory + "/ca.pem").c_str()) != 1 ||
      SSL_CTX_use_certificate_chain_file(context, (directory + "/client.pem").c_str()) != 1 ||
      SSL_CTX_use_PrivateKey_file(context, (directory + "/client.key").c_str(), SSL_FILETYPE_PEM) != 1) {
    throw std::runtime_error("cannot use ca.pem, client.pem and client.key in " + directory);
  }
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  // Go's clients prefer this cipher.
  SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256");
  constexpr unsigned char kHttp2[] = {2, 'h', '2'};
  SSL_CTX_set_alpn_protos(context, kHttp2, sizeof kHttp2);
  return credentials;
}

TlsClient::TlsClient(SSL_CTX& credentials) : session_(SSL_new(&credentials), SSL_free) {
  LOCKSTEP_CHECK(session_ != nullptr);
  SSL_set_bio(session_.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  SSL_set_connect_state(session_.get());
}

std::string& TlsClient::Encrypt(std::string& plain) {
  if (!output_.empty()) return output_;
  if (!plain.empty()) {
    plain.erase(0, Transferred(SSL_write(session_.get(), plain.data(), static_cast<int>(plain.size()))));
  }
  BIO* const records = SSL_get_wbio(session_.get());
  output_.resize(BIO_ctrl_pending(records));
  BIO_read(records, output_.data(), static_cast<int>(output_.size()));
  return output_;
}

void TlsClient::Receive(std::string_view bytes) {
  LOCKSTEP_CHECK(BIO_write(SSL_get_rbio(session_.get()), bytes.data(), static_cast<int>(bytes.size())) > 0);
}

std::string_view TlsClient::Decrypt(std::span<char> space) {
  if (BIO_ctrl_pending(SSL_get_rbio(session_.get())) == 0 && SSL_pending(session_.get()) == 0) return {};
  return {space.data(), Transferred(SSL_read(session_.get(), space.data(), static_cast<int>(space.size())))};
}

size_t TlsClient::Transferred(int result) const {
  if (result > 0) return static_cast<size_t>(result);
  const int error = SSL_get_error(session_.get(), result);
  if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_ZERO_RETURN) return 0;
  const char* const reason = ERR_reason_error_string(ERR_get_error());
  ERR_clear_error();
  throw ConnectionError(std::string("TLS: ") + (reason != nullptr ? reason : "unknown error"));
}

}  // namespace lockstep::lean_load
