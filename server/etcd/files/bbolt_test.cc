#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>

#include <map>
#include <string>

#include "base/little_endian.h"
#include "server/etcd/files/bbolt_reader.h"
#include "server/etcd/files/bbolt_writer.h"

namespace lockstep::server {
namespace {

using Entries = std::map<std::string, std::string>;
using Buckets = std::map<std::string, Entries>;

std::string WriteFile(const Buckets& buckets) {
  std::map<std::string, BboltTree> trees;
  uint64_t next = kBboltFirstPage + 1;
  for (const auto& [name, entries] : buckets) {
    BboltTree& tree = trees.try_emplace(name).first->second;
    for (const auto& [key, value] : entries) tree.Plan(key, value.size());
    next = tree.Place(next);
  }
  BboltTree root(/*of_buckets=*/true);
  for (const auto& [name, tree] : trees) root.Plan(name, BboltBucket(tree.root()).size());
  EXPECT_LE(root.Place(kBboltFirstPage), kBboltFirstPage + 1);
  std::string file = BboltHeaders(root.root(), next);
  for (const auto& [name, tree] : trees) root.Write(name, BboltBucket(tree.root()), file);
  while (root.Finish(file)) {
  }
  for (const auto& [name, entries] : buckets) {
    BboltTree& tree = trees.at(name);
    for (const auto& [key, value] : entries) tree.Write(key, value, file);
    while (tree.Finish(file)) {
    }
  }
  EXPECT_EQ(file.size(), next * kBboltPageBytes);
  return file;
}

absl::Status Read(BboltReader::Cursor cursor, Entries& entries) {
  while (cursor.Next()) entries.emplace(cursor.key(), cursor.value());
  return cursor.status();
}

// Returns the error message from reading the file, or an empty string if there is no error.
std::string DamageOf(const std::string& file) {
  const auto reader = BboltReader::Open(file);
  if (!reader.ok()) return std::string(reader.status().message());
  Entries buckets;
  absl::Status status = Read(reader->Buckets(), buckets);
  for (const auto& [name, value] : buckets) {
    Entries entries;
    if (status.ok()) status = Read(reader->Bucket(name), entries);
  }
  return std::string(status.message());
}

Buckets DrawBuckets() {
  Buckets buckets;
  const int count = *rc::gen::inRange(1, 4);
  for (int i = 0; i < count; ++i) {
    Entries& entries = buckets["bucket" + std::to_string(i)];
    // There are enough entries for several levels of branches, and some entries are larger than a page.
    const int size = *rc::gen::element(0, 1, 3, 100, 2000);
    const size_t key_bytes = *rc::gen::element<size_t>(1, 20, 900);
    const size_t value_bytes = size > 100 ? 50 : *rc::gen::element<size_t>(0, 30, 5000);
    for (int k = 0; k < size; ++k) {
      const std::string key = std::to_string(k * 7919 % 10007) + std::string(key_bytes, 'k');
      entries[key] = std::string((value_bytes + static_cast<size_t>(k)) % 5000, static_cast<char>('a' + k % 26));
    }
  }
  return buckets;
}

RC_GTEST_PROP(Bbolt, WhatIsWrittenIsRead, ()) {
  const Buckets buckets = DrawBuckets();
  const std::string file = WriteFile(buckets);
  RC_ASSERT(BboltReader::IsOne(file));
  const auto reader = BboltReader::Open(file);
  RC_ASSERT(reader.ok());
  for (const auto& [name, entries] : buckets) {
    Entries read;
    RC_ASSERT(Read(reader->Bucket(name), read).ok());
    RC_ASSERT(read == entries);
  }
  Entries none;
  RC_ASSERT(Read(reader->Bucket("another"), none).ok() && none.empty());
}

// For any damage to the file, the reader terminates and stays within bounds, and its error gives the page number.
RC_GTEST_PROP(Bbolt, DamageIsReportedWithItsPage, ()) {
  std::string file = WriteFile(DrawBuckets());
  const int hits = *rc::gen::inRange(1, 8);
  for (int i = 0; i < hits; ++i) {
    // Damage the start of a page, because that is where most of the file's structure is stored.
    const size_t page = *rc::gen::inRange<size_t>(0, file.size() / kBboltPageBytes);
    const size_t at = page * kBboltPageBytes + *rc::gen::inRange<size_t>(0, 64);
    file[at] = *rc::gen::arbitrary<char>();
  }
  if (*rc::gen::inRange(0, 4) == 0) file.resize(*rc::gen::inRange<size_t>(0, file.size()));
  const std::string damage = DamageOf(file);
  RC_ASSERT(damage.empty() || damage.starts_with("page"));
}

TEST(BboltTest, EachKindOfDamageIsReported) {
  Entries entries;
  for (int i = 1000; i < 3000; ++i) entries[std::to_string(i)] = std::string(20, 'v');
  const std::string whole = WriteFile({{"a", entries}});
  EXPECT_EQ(DamageOf(whole), "");
  const auto page = [](uint64_t number) { return number * kBboltPageBytes; };
  const uint64_t leaf = kBboltFirstPage + 1;

  std::string file = whole;
  file[page(0) + 20] ^= 1;
  EXPECT_EQ(DamageOf(file), "") << "the other header will do";
  file[page(1) + 20] ^= 1;
  EXPECT_EQ(DamageOf(file), "pages 0 and 1: no valid header of a bbolt file");
  EXPECT_EQ(DamageOf(whole.substr(0, page(8))),
            "page 8: the file ends here, of " + std::to_string(whole.size() / kBboltPageBytes) + " pages");
  file = whole;
  StoreLittle<uint64_t>(&file[page(leaf)], leaf + 1);
  EXPECT_EQ(DamageOf(file), "page 4: the page header has the wrong page number");
  file = whole;
  StoreLittle<uint16_t>(&file[page(leaf) + 8], 16);
  EXPECT_EQ(DamageOf(file), "page 4: neither a leaf nor a branch");
  file = whole;
  StoreLittle<uint16_t>(&file[page(leaf) + 10], 9999);
  EXPECT_EQ(DamageOf(file), "page 4: the entry count exceeds the size of the page");
  file = whole;
  StoreLittle<uint32_t>(&file[page(leaf) + 12], 9999);
  EXPECT_EQ(DamageOf(file), "page 4: the node extends past the end of the file");
  file = whole;
  StoreLittle<uint32_t>(&file[page(leaf) + 16 + 12], 9999);
  EXPECT_EQ(DamageOf(file), "page 4: entry 0 extends past the end of the page");
  file = whole;
  file[page(leaf) + 16 + LoadLittle<uint32_t>(&whole[page(leaf) + 16 + 4])] = '9';
  EXPECT_EQ(DamageOf(file), "page 4: entry 1 is out of order");

  // The file's last page is the root of the B+tree, a branch page. Make it its own child, which creates a cycle.
  const uint64_t branch = whole.size() / kBboltPageBytes - 1;
  file = whole;
  StoreLittle<uint64_t>(&file[page(branch) + 16 + 8], branch);
  EXPECT_EQ(DamageOf(file), "page " + std::to_string(branch) + ": the tree has a cycle");
  StoreLittle<uint64_t>(&file[page(branch) + 16 + 8], 1 << 20);
  EXPECT_EQ(DamageOf(file), "page 1048576: the page is referenced but does not exist");
}

}  // namespace
}  // namespace lockstep::server
