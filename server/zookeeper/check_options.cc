// This file implements CheckOptions (server.h).
#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "server/zookeeper/credentials.h"
#include "server/zookeeper/four_letter_words.h"
#include "server/zookeeper/hashes.h"
#include "server/zookeeper/server.h"

namespace lockstep::zookeeper {

absl::Status CheckOptions(const Options& options) {
  if (options.session_timeout_millis_min < 1 ||
      options.session_timeout_millis_max < options.session_timeout_millis_min) {
    return absl::InvalidArgumentError("the minimum session timeout must be positive and at most the maximum");
  }
  if (options.lease_millis < 8 || options.cut_off_millis < 0) {
    return absl::InvalidArgumentError("the lease must last at least 8 ms, and the cut-off time must not be negative");
  }
  if (options.request_bytes_max < 1024 || options.request_bytes_max > INT32_MAX / 2 ||
      options.response_bytes_max > INT32_MAX / 2) {
    return absl::InvalidArgumentError(
        "the request size limit must be at least 1 KiB, and both size limits below 1 GiB");
  }
  if (options.requests_in_flight_max == 0) return absl::InvalidArgumentError("the limit of requests in flight is 0");
  for (const std::string& word : options.four_letter_words) {
    if (word != "*" && !IsFourLetterWord(word)) {
      return absl::InvalidArgumentError(absl::StrCat("the whitelist has the unknown four-letter word '", word, "'"));
    }
  }
  for (const std::string& scheme : options.required_schemes) {
    if (scheme != "sasl" && scheme != "x509" && scheme != "digest" && scheme != "ip") {
      return absl::InvalidArgumentError(absl::StrCat("the scheme '", scheme, "' is not sasl, x509, digest or ip"));
    }
  }
  if (HashOf(options.digest_algorithm, "").empty()) {
    return absl::InvalidArgumentError(absl::StrCat("the digest algorithm '", options.digest_algorithm,
                                                   "' is unknown; use a name such as SHA1, SHA-256 or SHA3-256"));
  }
  const size_t colon = options.super_digest.find(':');
  if (!options.super_digest.empty() &&
      (colon == std::string::npos ||
       options.super_digest.size() - colon != DigestOf("", options.digest_algorithm).size())) {
    return absl::InvalidArgumentError("the super digest must have the form user:base64(hash(user:password))");
  }
  return absl::OkStatus();
}

}  // namespace lockstep::zookeeper
