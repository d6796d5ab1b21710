#include "server/member/posix/certificates.h"

#include <fcntl.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <cstdio>
#include <filesystem>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/posix/system_calls.h"

namespace lockstep::server {
namespace {

constexpr int kDaysOfYear = 365;
constexpr auto kOwnerOnly = std::filesystem::perms::owner_read | std::filesystem::perms::owner_write;

template <auto Free>
struct Freeing {
  template <typename T>
  void operator()(T* object) const {
    Free(object);
  }
};
using Key = std::unique_ptr<EVP_PKEY, Freeing<EVP_PKEY_free>>;
using Certificate = std::unique_ptr<X509, Freeing<X509_free>>;
using Stream = std::unique_ptr<FILE, Freeing<fclose>>;

bool AddExtension(X509* certificate, int kind, const std::string& value) {
  X509_EXTENSION* extension = X509V3_EXT_conf_nid(nullptr, nullptr, kind, value.c_str());
  if (extension == nullptr) return false;
  const bool added = X509_add_ext(certificate, extension, -1) == 1;
  X509_EXTENSION_free(extension);
  return added;
}

bool Fill(X509* certificate, EVP_PKEY* key, const std::string& host, int years_valid) {
  const bool is_number = host.find_first_not_of("0123456789.:[]") == std::string::npos;
  X509_NAME* name = X509_get_subject_name(certificate);
  return X509_set_version(certificate, 2) == 1 && ASN1_INTEGER_set(X509_get_serialNumber(certificate), 1) == 1 &&
         X509_gmtime_adj(X509_getm_notBefore(certificate), -60) != nullptr &&
         X509_time_adj_ex(X509_getm_notAfter(certificate), kDaysOfYear * years_valid, 0, nullptr) != nullptr &&
         X509_set_pubkey(certificate, key) == 1 &&
         X509_NAME_add_entry_by_txt(name, "O", MBSTRING_ASC, reinterpret_cast<const unsigned char*>("lockstep"), -1, -1,
                                    0) == 1 &&
         X509_set_issuer_name(certificate, name) == 1 &&
         AddExtension(certificate, NID_subject_alt_name, (is_number ? "IP:" : "DNS:") + host) &&
         AddExtension(certificate, NID_ext_key_usage, "serverAuth,clientAuth") &&
         X509_sign(certificate, key, EVP_sha256()) > 0;
}

// Replaces a file atomically. The file is never readable by other users.
template <typename Write>
bool WriteWhole(const std::string& path, const Write& write) {
  const std::string fresh = path + ".new";
  std::remove(fresh.c_str());
  const int fd = runtime::SystemCalls::Kernel().Open(fresh.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  Stream file(fd < 0 ? nullptr : fdopen(fd, "w"));
  const bool written = file != nullptr && write(file.get()) && std::fflush(file.get()) == 0;
  return written && std::rename(fresh.c_str(), path.c_str()) == 0;
}

}  // namespace

absl::StatusOr<runtime::TlsFiles> MakeCertificate(const std::string& folder, const std::string& host, int years_valid) {
  runtime::TlsFiles files{.certificate = folder + "/cert.pem", .key = folder + "/key.pem"};
  std::error_code error;
  const bool is_made = std::filesystem::exists(files.certificate, error) && std::filesystem::exists(files.key, error);
  if (error) return absl::UnavailableError(absl::StrCat(folder, ": cannot be examined: ", error.message()));
  if (is_made) {
    std::filesystem::permissions(files.key, kOwnerOnly, error);
    return files;
  }
  std::filesystem::create_directories(folder, error);
  const Key key(EVP_EC_gen("P-256"));
  const Certificate certificate(X509_new());
  if (key == nullptr || certificate == nullptr || !Fill(certificate.get(), key.get(), host, years_valid)) {
    return absl::InternalError(absl::StrCat("cannot generate a certificate for ", host));
  }
  // The certificate is written last and atomically, so an interrupted run leaves no pair that would be reused.
  const auto write_key = [&key](FILE* file) {
    return PEM_write_PrivateKey(file, key.get(), nullptr, nullptr, 0, nullptr, nullptr) == 1;
  };
  const auto write_certificate = [&certificate](FILE* file) { return PEM_write_X509(file, certificate.get()) == 1; };
  if (!WriteWhole(files.key, write_key) || !WriteWhole(files.certificate, write_certificate)) {
    return absl::UnavailableError(absl::StrCat(folder, ": a certificate cannot be written there"));
  }
  return files;
}

}  // namespace lockstep::server
