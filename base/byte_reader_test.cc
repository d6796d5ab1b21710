#include "base/byte_reader.h"

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

namespace lockstep {
namespace {

TEST(ByteReaderTest, ReadsWhatWasWrittenAndRefusesEveryPrefix) {
  std::string bytes;
  AppendBig<uint16_t>(bytes, 0x0102);
  AppendBig<int32_t>(bytes, -2);
  AppendBig<uint64_t>(bytes, 0x8102'0304'0506'0708);
  AppendVarint(bytes, 300);
  bytes += "\2hi";
  ASSERT_EQ(bytes, "\1\2\xff\xff\xff\xfe\x81\2\3\4\5\6\7\x08\xac\2\2hi");
  for (size_t size = 0; size <= bytes.size(); ++size) {
    ByteReader in(std::string_view(bytes).substr(0, size));
    EXPECT_EQ(in.Big<uint16_t>(), size >= 2 ? 0x0102 : 0);
    EXPECT_EQ(in.Big<int32_t>(), size >= 6 ? -2 : 0);
    EXPECT_EQ(in.Big<uint64_t>(), size >= 14 ? 0x8102'0304'0506'0708 : 0);
    EXPECT_EQ(in.Varint(300), size >= 16 ? 300U : 0U);
    EXPECT_EQ(in.Sized(), size == bytes.size() ? "hi" : "");
    EXPECT_EQ(in.done(), size == bytes.size());
  }
}

TEST(ByteReaderTest, RefusesAVarintAboveItsLimit) {
  ByteReader in("\5\1");
  EXPECT_EQ(in.Varint(4), 0U);
  EXPECT_FALSE(in.ok());
}

// Takes a field of the kind that `choice` selects, and returns true if it is zero or empty.
bool TakesNothing(ByteReader& in, uint64_t choice) {
  switch (choice % 5) {
    case 0:
      return in.Varint() == 0;
    case 1:
      return std::string(in.Sized()).empty();
    case 2:
      return in.Big<uint32_t>() == 0;
    case 3:
      return in.Array<3>() == std::array<char, 3>{};
    default:
      return std::string(in.Bytes(choice % 8 - 1)).empty();
  }
}

TEST(ByteReaderTest, StaysWithinRandomInputAndNeverRecovers) {
  for (uint32_t seed = 1; seed <= 100'000; ++seed) {
    std::minstd_rand draw(seed);
    std::vector<char> bytes(draw() % 40);
    for (char& byte : bytes) byte = static_cast<char>(draw() % 8 - seed % 8);
    ByteReader in({bytes.data(), bytes.size()});
    for (int field = 0; field < 12; ++field) {
      const ByteReader before = in;
      const bool is_nothing = TakesNothing(in, draw());
      ASSERT_TRUE(before.rest().ends_with(in.rest())) << seed;
      ASSERT_TRUE(in.ok() ? before.ok() : is_nothing && in.rest().empty()) << seed;
    }
  }
}

}  // namespace
}  // namespace lockstep
