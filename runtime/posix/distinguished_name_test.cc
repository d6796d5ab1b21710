#include "runtime/posix/distinguished_name.h"

#include <gtest/gtest.h>
#include <openssl/x509.h>

#include <memory>
#include <string>
#include <vector>

namespace lockstep::runtime {
namespace {

struct NameAttribute {
  const char* field;
  std::string value;
  int type = V_ASN1_UTF8STRING;
  bool joins_previous = false;
};

// Formats the name that has `attributes` in the certificate's order.
std::string Formatted(const std::vector<NameAttribute>& attributes) {
  const std::unique_ptr<X509_NAME, decltype(&X509_NAME_free)> name(X509_NAME_new(), X509_NAME_free);
  for (const NameAttribute& attribute : attributes) {
    const auto* bytes = reinterpret_cast<const unsigned char*>(attribute.value.data());
    EXPECT_EQ(
        X509_NAME_add_entry_by_txt(name.get(), attribute.field, attribute.type, bytes,
                                   static_cast<int>(attribute.value.size()), -1, attribute.joins_previous ? -1 : 0),
        1);
  }
  return FormatDistinguishedName(name.get());
}

// Unless a comment says otherwise, the expected text is the result of X500Principal.getName() in OpenJDK 17.

TEST(DistinguishedNameTest, ComponentsAreReversed) {
  EXPECT_EQ(Formatted({}), "");
  EXPECT_EQ(
      Formatted(
          {{"C", "US", V_ASN1_PRINTABLESTRING}, {"ST", "a"}, {"L", "b"}, {"street", "c"}, {"O", "d"}, {"OU", "e"}}),
      "OU=e,O=d,STREET=c,L=b,ST=a,C=US");
  EXPECT_EQ(Formatted({{"DC", "org", V_ASN1_IA5STRING}, {"CN", "a"}, {"UID", "b", V_ASN1_UTF8STRING, true}}),
            "CN=a+UID=b,DC=org");
}

TEST(DistinguishedNameTest, AValueCannotImitateAnotherName) {
  EXPECT_EQ(Formatted({{"CN", "a,O=b+c<d>#;\"\\"}}), R"(CN=a\,O\=b\+c\<d\>\#\;\"\\)");
  EXPECT_EQ(Formatted({{"CN", "  a b "}}), R"(CN=\ \ a b\ )");
  EXPECT_EQ(Formatted({{"CN", std::string("a\0b", 3)}}), R"(CN=a\00b)");
}

TEST(DistinguishedNameTest, TextIsUtf8) {
  EXPECT_EQ(Formatted({{"L", "Z\xc3\xbcrich"}}), "L=Z\xc3\xbcrich");
  // This result differs from OpenJDK 17, which misreads a BMPString as UTF-8 and so prints distinct names as the same
  // text.
  EXPECT_EQ(Formatted({{"L", std::string("\0Z\0\xfc", 4), V_ASN1_BMPSTRING}}), "L=Z\xc3\xbc");
}

TEST(DistinguishedNameTest, OtherAttributesAndTypesAreHexadecimal) {
  EXPECT_EQ(Formatted({{"CN", "a"}, {"emailAddress", "a@b.c", V_ASN1_IA5STRING}}),
            "1.2.840.113549.1.9.1=#16056140622e63,CN=a");
  EXPECT_EQ(Formatted({{"CN", "12", V_ASN1_NUMERICSTRING}}), "CN=#12023132");
}

}  // namespace
}  // namespace lockstep::runtime
