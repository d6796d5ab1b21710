#include "extras/groups/host/admin/admin_protocol.h"

#include <type_traits>
#include <utility>

#include "base/byte_reader.h"
#include "base/varint.h"
#include "runtime/codec/hello.h"

namespace lockstep::runtime {
namespace {

constexpr uint64_t kRequestVersion = 1;
constexpr uint64_t kListItemsMax = 4096;

// The Visit functions list the fields of a type, for both an Encoder and a Decoder.
void Visit(auto& fields, NodeId& id) { fields(id.number, id.incarnation); }

template <typename First, typename Second>
void Visit(auto& fields, std::pair<First, Second>& pair) {
  fields(pair.first, pair.second);
}

void Visit(auto& fields, AdminRequest& r) {
  fields(r.verb, r.group, r.process, r.kind, r.replica, r.peers, r.voters, r.name, r.source, r.is_stale);
}

void Visit(auto& fields, ReplicaReport& r) {
  fields(r.group, r.id, r.kind, r.trouble, r.is_working, r.is_changing, r.leads, r.is_confirmed, r.is_moving,
         r.was_forced, r.has_addresses, r.term, r.last_term, r.last_index, r.applied_index, r.configuration_index,
         r.voters, r.learners, r.copied_bytes, r.lost_keys, r.metrics, r.needed_bytes, r.incoming_voters,
         r.outgoing_voters, r.identity, r.is_restoring, r.is_founding);
}

void Visit(auto& fields, ProcessReport& r) {
  fields(r.id, r.peer_address, r.has_destroyed, r.replicas, r.free_bytes, r.has_removed, r.known_groups,
         r.destroyed_groups, r.known_processes);
}

struct Encoder {
  void operator()(auto&... fields) { (Put(fields), ...); }

  template <typename Field>
  void Put(Field& field) {
    if constexpr (std::is_scalar_v<Field>) {
      AppendVarint(bytes, static_cast<uint64_t>(field));
    } else if constexpr (std::is_same_v<Field, std::string>) {
      AppendVarint(bytes, field.size());
      bytes += field;
    } else if constexpr (requires { field.size(); }) {
      AppendVarint(bytes, field.size());
      for (auto& item : field) Put(item);
    } else {
      Visit(*this, field);
    }
  }

  std::string bytes;
};

struct Decoder {
  void operator()(auto&... fields) { (Take(fields), ...); }

  template <typename Field>
  void Take(Field& field) {
    if constexpr (std::is_scalar_v<Field>) {
      field = static_cast<Field>(reader.Varint(UINT64_MAX >> (64 - 8 * sizeof(Field))));
    } else if constexpr (std::is_same_v<Field, std::string>) {
      field = reader.Sized();
    } else if constexpr (requires { field.size(); }) {
      for (uint64_t left = reader.Varint(kListItemsMax); left > 0 && reader.ok(); --left) Take(field.emplace_back());
    } else {
      Visit(*this, field);
    }
  }

  ByteReader reader;
};

std::string Encode(auto& message, uint64_t version) {
  Encoder encoder;
  encoder(version, message);
  return std::move(encoder.bytes);
}

template <typename Message>
absl::StatusOr<Message> Decode(std::string_view bytes, uint64_t expected_version) {
  Decoder decoder{ByteReader(bytes)};
  Message message;
  uint64_t version = 0;
  decoder(version, message);
  if (version == expected_version && decoder.reader.done()) return message;
  return absl::InvalidArgumentError("an administrative message is malformed, or of a later version");
}

}  // namespace

std::string EncodeAdminRequest(AdminRequest request) { return Encode(request, kRequestVersion); }
std::string EncodeProcessReport(ProcessReport report) { return Encode(report, kReportVersion); }
absl::StatusOr<AdminRequest> DecodeAdminRequest(std::string_view bytes) {
  return Decode<AdminRequest>(bytes, kRequestVersion);
}
absl::StatusOr<ProcessReport> DecodeProcessReport(std::string_view bytes) {
  if (!bytes.empty() && static_cast<uint8_t>(bytes.front()) < kReportVersion) {
    return absl::FailedPreconditionError(DescribeUnsupportedRelease("the process"));
  }
  return Decode<ProcessReport>(bytes, kReportVersion);
}

}  // namespace lockstep::runtime
