// This header writes the core's messages and configurations as comma-separated numbers, and reads them back.
#ifndef LOCKSTEP_EXAMPLES_ADAPTERS_CORE_CODEC_H_
#define LOCKSTEP_EXAMPLES_ADAPTERS_CORE_CODEC_H_

#include <charconv>
#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "lockstep/core.h"

namespace core_adapter {

// A Codec visits the numbers of a value. It appends them to a text, or replaces them with those of a text.
class Codec {
 public:
  template <typename T>
  static std::string Encode(T value) {
    Codec codec(/*reads=*/false, "");
    codec.Visit(value);
    return codec.written_;
  }
  template <typename T>
  static T Decode(std::string_view text) {
    T value;
    Codec(/*reads=*/true, text).Visit(value);
    return value;
  }

 private:
  Codec(bool reads, std::string_view text) : reads_(reads), unread_(text) {}

  template <typename... Fields>
  void All(Fields&... fields) {
    (Visit(fields), ...);
  }
  template <typename T>
  requires std::integral<T> || std::is_enum_v<T>
  void Visit(T& field) {
    auto number = static_cast<uint64_t>(field);
    if (!reads_) {
      written_.append(std::to_string(number)).push_back(',');
      return;
    }
    const char* const end = std::from_chars(unread_.begin(), unread_.end(), number).ptr;
    unread_.remove_prefix(static_cast<size_t>(end - unread_.begin()) + 1);
    field = static_cast<T>(number);
  }
  template <typename T>
  void Visit(std::vector<T>& list) {
    size_t size = list.size();
    Visit(size);
    list.resize(size);
    for (T& element : list) Visit(element);
  }
  void Visit(lockstep::NodeSet& set) {
    std::vector<lockstep::NodeId> list(set.begin(), set.end());
    Visit(list);
    for (const lockstep::NodeId id : list) set.insert(id);
  }
  template <typename... Kinds>
  void Visit(std::variant<Kinds...>& body) {
    size_t index = body.index();
    Visit(index);
    size_t at = 0;
    if (reads_) ((at++ == index ? static_cast<void>(body = Kinds()) : void()), ...);
    std::visit([this](auto& kind) { Visit(kind); }, body);
  }

  void Visit(lockstep::NodeId& v) { All(v.number); }
  void Visit(lockstep::LogPosition& v) { All(v.index, v.term); }
  void Visit(lockstep::EntryMeta& v) { All(v.term, v.bytes, v.kind); }
  void Visit(lockstep::Configuration& v) {
    All(v.voters, v.outgoing_voters, v.learners, v.learners_next, v.auto_leave);
  }
  void Visit(lockstep::ConfigurationEntry& v) { All(v.index, v.configuration); }
  void Visit(lockstep::Snapshot& v) { All(v.last_included, v.configuration, v.bytes); }
  void Visit(lockstep::Message& v) { All(v.source, v.dest, v.term, v.body); }
  void Visit(lockstep::RequestVote& v) { All(v.election_term, v.last_log, v.pre_vote, v.leader_transfer); }
  void Visit(lockstep::RequestVoteReply& v) { All(v.election_term, v.pre_vote, v.granted); }
  void Visit(lockstep::AppendEntries& v) { All(v.previous, v.commit_index, v.entries, v.configurations); }
  void Visit(lockstep::AppendEntriesReply& v) { All(v.accepted, v.match_index, v.rejected_index, v.hint); }
  void Visit(lockstep::Heartbeat& v) { All(v.commit_index, v.round); }
  void Visit(lockstep::HeartbeatReply& v) { All(v.round, v.promise_micros); }
  void Visit(lockstep::InstallSnapshot& v) { All(v.last_included, v.configuration, v.offset, v.bytes, v.total_bytes); }
  void Visit(lockstep::InstallSnapshotReply& v) { All(v.last_included, v.next_offset, v.installed); }
  void Visit(lockstep::TimeoutNow& /*v*/) {}
  void Visit(lockstep::ReadRequest& v) { All(v.start, v.position); }
  void Visit(lockstep::ReadReply& v) { All(v.start, v.position, v.accepted, v.read_index); }

  const bool reads_;
  std::string_view unread_;
  std::string written_;
};

}  // namespace core_adapter

#endif  // LOCKSTEP_EXAMPLES_ADAPTERS_CORE_CODEC_H_
