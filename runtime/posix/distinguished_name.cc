#include "runtime/posix/distinguished_name.h"

#include <openssl/x509.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/check.h"

namespace lockstep::runtime {
namespace {

// Returns null if RFC 2253 has no keyword for the attribute.
const char* AttributeKeyword(const ASN1_OBJECT* attribute) {
  switch (OBJ_obj2nid(attribute)) {
    case NID_commonName:
      return "CN";
    case NID_localityName:
      return "L";
    case NID_stateOrProvinceName:
      return "ST";
    case NID_organizationName:
      return "O";
    case NID_organizationalUnitName:
      return "OU";
    case NID_countryName:
      return "C";
    case NID_streetAddress:
      return "STREET";
    case NID_domainComponent:
      return "DC";
    case NID_userId:
      return "UID";
    default:
      return nullptr;
  }
}

std::string DottedOid(const ASN1_OBJECT* attribute) {
  const int size = std::max(OBJ_obj2txt(nullptr, 0, attribute, /*no_name=*/1), 0);
  std::string text(static_cast<size_t>(size), '\0');
  OBJ_obj2txt(text.data(), size + 1, attribute, /*no_name=*/1);
  return text;
}

// Copies and frees a buffer that OpenSSL has allocated.
std::string TakeOpenSslBuffer(unsigned char* bytes, int size) {
  std::string text(bytes, bytes + size);
  OPENSSL_free(bytes);
  return text;
}

// Returns nullopt if `value` has no string type that Java prints as text.
std::optional<std::string> AttributeText(const ASN1_STRING* value) {
  constexpr unsigned long kTextTypes =
      B_ASN1_PRINTABLESTRING | B_ASN1_T61STRING | B_ASN1_IA5STRING | B_ASN1_BMPSTRING | B_ASN1_UTF8STRING;
  if ((ASN1_tag2bit(ASN1_STRING_type(value)) & kTextTypes) == 0) return std::nullopt;
  unsigned char* bytes = nullptr;
  const int size = ASN1_STRING_to_UTF8(&bytes, value);
  if (size < 0) return std::nullopt;
  return TakeOpenSslBuffer(bytes, size);
}

std::string AttributeHex(const ASN1_STRING* value) {
  unsigned char* bytes = nullptr;
  const int size = i2d_ASN1_PRINTABLE(value, &bytes);
  LOCKSTEP_CHECK(size > 0);
  return "#" + absl::BytesToHexString(TakeOpenSslBuffer(bytes, size));
}

std::string EscapeAttributeText(std::string_view text) {
  constexpr std::string_view kSpecial = ",=+<>#;\"\\";
  // Whitespace is escaped only before `first` and after `last`. Both are npos if the text is all whitespace.
  const size_t first = text.find_first_not_of(" \r");
  const size_t last = text.find_last_not_of(" \r");
  std::string escaped;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\0') {
      escaped += "\\00";
      continue;
    }
    if (i < first || i > last || kSpecial.contains(text[i])) escaped += '\\';
    escaped += text[i];
  }
  return escaped;
}

std::string FormatAttribute(const X509_NAME_ENTRY* entry) {
  const ASN1_OBJECT* attribute = X509_NAME_ENTRY_get_object(entry);
  const ASN1_STRING* value = X509_NAME_ENTRY_get_data(entry);
  const char* keyword = AttributeKeyword(attribute);
  if (keyword == nullptr) return absl::StrCat(DottedOid(attribute), "=", AttributeHex(value));
  const std::optional<std::string> text = AttributeText(value);
  return absl::StrCat(keyword, "=", text.has_value() ? EscapeAttributeText(*text) : AttributeHex(value));
}

}  // namespace

std::string FormatDistinguishedName(const X509_NAME* name) {
  // The components (RDNs) are printed in reverse order, but the attributes within one component keep their order.
  std::vector<std::string> components;
  int previous_component = -1;
  for (int i = 0; i < X509_NAME_entry_count(name); ++i) {
    const X509_NAME_ENTRY* entry = X509_NAME_get_entry(name, i);
    if (X509_NAME_ENTRY_set(entry) == previous_component) {
      absl::StrAppend(&components.back(), "+", FormatAttribute(entry));
    } else {
      components.push_back(FormatAttribute(entry));
    }
    previous_component = X509_NAME_ENTRY_set(entry);
  }
  return absl::StrJoin(components.rbegin(), components.rend(), ",");
}

}  // namespace lockstep::runtime
