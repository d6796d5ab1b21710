#include "spec/linearizability/format/source.h"

#include <zlib.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "gtest/gtest.h"

namespace lockstep::linearizability::format {
namespace {

TEST(SourceTest, CountsLinesAndColumnsFromOne) {
  const Source source = Source::FromText("a.edn", "ab\ncd\n");
  const auto place = [&](size_t offset) {
    const Source::Place at = source.PlaceOf(offset);
    return std::make_pair(at.line, at.column);
  };
  EXPECT_EQ(place(0), std::make_pair(1u, 1u));
  EXPECT_EQ(place(2), std::make_pair(1u, 3u));
  EXPECT_EQ(place(3), std::make_pair(2u, 1u));
  EXPECT_EQ(place(6), std::make_pair(3u, 1u));
  EXPECT_EQ(place(99), std::make_pair(3u, 1u));
}

TEST(SourceTest, ErrorsNamePlaceExpectationAndFinding) {
  const Source source = Source::FromText("a.edn", "[1\n 2}");
  EXPECT_EQ(source.Expected(5, "']'").message(), "a.edn:2:3: expected ']', found '}'");
  EXPECT_EQ(source.Expected(6, "']'").message(), "a.edn:2:4: expected ']', found the end of the file");
  EXPECT_EQ(source.Expected(2, "a value").message(), "a.edn:1:3: expected a value, found the end of the line");
  const Source lengthy = Source::FromText("b", std::string(100, 'x'));
  EXPECT_EQ(lengthy.Expected(0, "y").message(), "b:1:1: expected y, found '" + std::string(24, 'x') + "...'");
}

TEST(SourceTest, ErrorsInBinaryNameTheByte) {
  const Source source = Source::FromText("a.pb", std::string("\n\x10", 2) + "lockstep-history");
  EXPECT_EQ(source.ErrorAt(7, "expected more").message(), "a.pb: byte 7: expected more");
}

TEST(SourceTest, OpensFilesOnly) {
  const std::string folder = testing::TempDir();
  EXPECT_EQ(Source::Open(folder).status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(Source::Open(folder + "/there-is-none").status().code(), absl::StatusCode::kNotFound);
  const std::string name = folder + "/source_test.edn";
  std::ofstream(name) << "{:a 1}";
  const auto source = Source::Open(name);
  ASSERT_TRUE(source.ok()) << source.status();
  EXPECT_EQ(source->text(), "{:a 1}");
  std::ofstream(name, std::ios::trunc) << "";
  const auto empty = Source::Open(name);
  ASSERT_TRUE(empty.ok()) << empty.status();
  EXPECT_EQ(empty->text(), "");
}

TEST(SourceTest, UnpacksGzipAndUtf16) {
  const std::string text = "{:a \"\xC3\xA4\xF0\x9F\x98\x80\"}";
  const auto open = [](const std::string& bytes) {
    const std::string name = testing::TempDir() + "/packed";
    std::ofstream(name, std::ios::binary | std::ios::trunc) << bytes;
    const auto source = Source::Open(name);
    return source.ok() ? std::string(source->text()) : std::string(source.status().message());
  };
  const std::u16string wide = u"{:a \"\u00E4\U0001F600\"}";
  std::string little;
  std::string big;
  for (const char16_t unit : wide) {
    little += {static_cast<char>(unit & 0xFF), static_cast<char>(unit >> 8)};
    big += {static_cast<char>(unit >> 8), static_cast<char>(unit & 0xFF)};
  }
  EXPECT_EQ(open("\xFF\xFE" + little), text);
  EXPECT_EQ(open("\xFE\xFF" + big), text);
  EXPECT_EQ(open(little), text);
  EXPECT_EQ(open(little + "x"), testing::TempDir() + "/packed: this UTF-16 text is truncated within a character");
  EXPECT_EQ(open(little + std::string("\n\0\x3D\xD8", 4)),
            testing::TempDir() + "/packed: line 2 of this UTF-16 text has half of a surrogate pair; remove it");
  EXPECT_EQ(open(std::string("\xFF\xFE\0\0{\0\0\0", 8)),
            testing::TempDir() + "/packed: this text is in UTF-32; save it as UTF-8");

  std::string packed(1000, '\0');
  z_stream stream = {};
  ASSERT_EQ(deflateInit2(&stream, 9, Z_DEFLATED, 15 + 16, 8, Z_DEFAULT_STRATEGY), Z_OK);
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(text.data()));
  stream.avail_in = static_cast<uInt>(text.size());
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_out = static_cast<uInt>(packed.size());
  ASSERT_EQ(deflate(&stream, Z_FINISH), Z_STREAM_END);
  packed.resize(stream.total_out);
  deflateEnd(&stream);
  EXPECT_EQ(open(packed), text);
  EXPECT_EQ(open(packed + packed), text + text);
  EXPECT_EQ(open(packed.substr(0, packed.size() - 9)),
            testing::TempDir() + "/packed: this gzip file is truncated or corrupt");
}

TEST(LineCounterTest, AgreesWithPlaces) {
  const std::string text = "\n\nab\ncd\n\n";
  const Source source = Source::FromText("a", text);
  LineCounter lines(source.text());
  for (size_t offset = 0; offset < text.size() + 3; ++offset) {
    EXPECT_EQ(lines.LineOf(offset), source.PlaceOf(offset).line) << offset;
  }
}

}  // namespace
}  // namespace lockstep::linearizability::format
