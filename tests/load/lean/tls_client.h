// TlsClient is the client's side of one connection with mutual TLS. It performs no I/O.
#ifndef LOCKSTEP_TESTS_LOAD_LEAN_TLS_CLIENT_H_
#define LOCKSTEP_TESTS_LOAD_LEAN_TLS_CLIENT_H_

#include <openssl/ssl.h>

#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace lockstep::lean_load {

// Reads ca.pem, client.pem and client.key from `directory`, or throws std::runtime_error. A server's certificate must
// come from that authority, but may name any host.
std::shared_ptr<SSL_CTX> LoadCredentials(const std::string& directory);

// The methods throw ConnectionError if TLS fails.
class TlsClient {
 public:
  explicit TlsClient(SSL_CTX& credentials);

  // Returns the bytes for the socket, from which the caller erases what it has sent. Takes the bytes of `plain` if the
  // handshake is complete and all earlier ones have been sent.
  std::string& Encrypt(std::string& plain);
  // Takes bytes from the socket.
  void Receive(std::string_view bytes);
  // Decrypts the next received record into `space`. Returns an empty view if there is none.
  std::string_view Decrypt(std::span<char> space);

 private:
  // Returns the number of bytes that a call of OpenSSL with this result has transferred.
  size_t Transferred(int result) const;

  const std::unique_ptr<SSL, decltype(&SSL_free)> session_;
  std::string output_;
};

}  // namespace lockstep::lean_load

#endif  // LOCKSTEP_TESTS_LOAD_LEAN_TLS_CLIENT_H_
