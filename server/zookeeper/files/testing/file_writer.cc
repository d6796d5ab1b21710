#include "server/zookeeper/files/testing/file_writer.h"

#include <snappy.h>
#include <zlib.h>

#include "core/check.h"
#include "kvsm/znodes/jute.h"

namespace lockstep::zookeeper::files {
namespace {

using znodes::JuteWriter;

const Bytef* BytesOf(std::string_view text) { return reinterpret_cast<const Bytef*>(text.data()); }

int64_t ChecksumOf(std::string_view bytes) { return static_cast<int64_t>(adler32_z(1, BytesOf(bytes), bytes.size())); }

}  // namespace

std::string FileHeader(std::string_view magic) {
  std::string header(magic);
  JuteWriter(header).Int(2).Long(0);
  return header;
}

std::string TransactionHeader(znodes::SessionId session, znodes::Zxid zxid, int32_t type, int64_t time) {
  std::string header;
  JuteWriter(header).Long(session).Int(1).Long(zxid).Long(time).Int(type);
  return header;
}

std::string LogRecord(std::string_view transaction) {
  std::string record;
  JuteWriter(record).Long(ChecksumOf(transaction)).String(transaction);
  return record + "B";
}

void AppendSnapshotNode(std::string& snapshot, std::string_view path, std::optional<std::string_view> data,
                        int64_t acl_number, const znodes::Stat& stat) {
  JuteWriter out(snapshot);
  out.String(path == "/" ? "" : path).Buffer(data).Long(acl_number);
  out.Long(stat.czxid).Long(stat.mzxid).Long(stat.ctime).Long(stat.mtime);
  out.Int(stat.version).Int(stat.cversion).Int(stat.aversion).Long(stat.ephemeral_owner).Long(stat.pzxid);
}

void AppendSeal(std::string& snapshot) { JuteWriter(snapshot).Long(ChecksumOf(snapshot)).String("/"); }

uint64_t NodeDigest(std::string_view path, std::string_view data, const znodes::Stat& stat) {
  if (path.starts_with("/zookeeper/")) return 0;
  std::string bytes = std::string(path == "/" ? "" : path).append(data);
  JuteWriter out(bytes);
  out.Long(stat.czxid).Long(stat.mzxid).Long(stat.pzxid).Long(stat.ctime).Long(stat.mtime);
  out.Int(stat.version).Int(stat.cversion).Int(stat.aversion).Long(stat.ephemeral_owner);
  return crc32_z(0, BytesOf(bytes), bytes.size());
}

std::string CompressWithGzip(std::string_view bytes) {
  constexpr int kWriteGzipHeader = 16;
  z_stream zlib{};
  LOCKSTEP_CHECK(deflateInit2(&zlib, 1, Z_DEFLATED, MAX_WBITS + kWriteGzipHeader, 1, Z_DEFAULT_STRATEGY) == Z_OK);
  std::string file(deflateBound(&zlib, bytes.size()), '\0');
  zlib.next_in = const_cast<Bytef*>(BytesOf(bytes));  // zlib does not write to its input.
  zlib.avail_in = static_cast<uInt>(bytes.size());
  zlib.next_out = reinterpret_cast<Bytef*>(file.data());
  zlib.avail_out = static_cast<uInt>(file.size());
  LOCKSTEP_CHECK(deflate(&zlib, Z_FINISH) == Z_STREAM_END);
  file.resize(zlib.total_out);
  deflateEnd(&zlib);
  return file;
}

std::string CompressWithSnappy(std::string_view bytes, size_t block_bytes) {
  std::string file("\x82SNAPPY\0", 8);
  JuteWriter out(file);
  out.Int(1).Int(1);
  for (size_t offset = 0; offset < bytes.size(); offset += block_bytes) {
    const std::string_view piece = bytes.substr(offset, block_bytes);
    std::string block;
    snappy::Compress(piece.data(), piece.size(), &block);
    out.String(block);
  }
  return file;
}

}  // namespace lockstep::zookeeper::files
