#include "server/etcd/history/response_summary.h"

#include <openssl/sha.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <set>
#include <string>

#include "kvsm/api/kv.pb.h"
#include "kvsm/parse.h"

namespace lockstep::server {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::DeleteRangeRequest;
using etcdserverpb::DeleteRangeResponse;
using etcdserverpb::PutRequest;
using etcdserverpb::PutResponse;
using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;
using traces::proto::KeyFact;
using traces::proto::Told;

// These constants limit the number of keys, ranges and prefixes that are recorded for one response. They keep the
// recorded history small, but leave enough to detect consistency violations.
constexpr int kFactsMax = 64;

constexpr int kRangesMax = 4;
constexpr int kPrefixesMax = 8;

// Returns true if the first `length` bytes of `key` look like a prefix that clients would query: they are empty, or end
// at a separator or where a number begins.
bool IsUsualPrefix(std::string_view key, size_t length) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const auto is_letter = [](char c) { return (c | 0x20) >= 'a' && (c | 0x20) <= 'z'; };
  const auto is_separator = [](char c) { return std::string_view("/:-_.").find(c) != std::string_view::npos; };
  return length == 0 || is_separator(key[length - 1]) || key[length] == '/' ||
         (is_letter(key[length - 1]) && is_digit(key[length]));
}

// Returns the text that is hashed to identify the range. For a prefix range, this is the prefix.
std::string RangeName(const RangeRequest& request) {
  const std::string zero(1, '\0');
  if (request.key() == zero && request.range_end() == zero) return "";
  std::string end = request.key();
  if (!end.empty() && end.back() != '\xff') ++end.back();
  return end != request.key() && end == request.range_end() ? request.key()
                                                            : request.key() + zero + "to" + zero + request.range_end();
}

// Collects what a response reveals about the store: which keys exist, and at which revisions. It first records
// every such fact in the response. Finish then drops the facts that may result from the request's own writes.
class FactCollector {
 public:
  FactCollector(const SaltedHash& hash, Told& summary) : hash_(hash), summary_(summary) {}

  void Collect(const RangeRequest& request, const RangeResponse& response) {
    // Skip a read at a past revision. Its keys do not show the state at the revision in the response header, and the
    // revision that it read may have been compacted.
    if (request.revision() > 0) return;
    for (const auto& pair : response.kvs()) {
      Add(pair.key(), pair.mod_revision(), request.keys_only() ? 0 : hash_.OfValue(pair.value()));
    }
    const bool leaves_out = request.min_mod_revision() != 0 || request.max_mod_revision() != 0 ||
                            request.min_create_revision() != 0 || request.max_create_revision() != 0;
    if (request.range_end().empty() && response.count() == 0 && !leaves_out) Add(request.key(), 0, 0);
    if (request.range_end().empty() || leaves_out || summary_.ranges_size() >= kRangesMax) return;
    traces::proto::RangeFact& range = *summary_.add_ranges();
    range.set_range(hash_.OfKey(RangeName(request)));
    const bool claims_all = !request.count_only() && !response.more();
    range.set_count(static_cast<uint64_t>(claims_all ? response.kvs_size() : response.count()));
    for (int i = 0; i < std::min(response.kvs_size(), kFactsMax); ++i)
      range.add_keys(hash_.OfKey(response.kvs(i).key()));
  }

  void Collect(const PutRequest& request, int64_t revision) {
    if (summary_.facts_size() < kFactsMax) puts_[request.key()] = summary_.facts_size();
    Change(request.key(), revision, request.ignore_value() ? 0 : hash_.OfValue(request.value()));
  }

  void Collect(const DeleteRangeRequest& request, const DeleteRangeResponse& response) {
    // As in etcd, some transactions may delete a key that they have put.
    const std::string end = request.range_end().empty() ? request.key() + '\0' : request.range_end();
    for (const auto& [key, index] : puts_) {
      if (key < request.key() || (key >= end && end != std::string(1, '\0'))) continue;
      KeyFact& fact = *summary_.mutable_facts(index);
      fact.clear_mod_revision();
      fact.clear_value();
      fact.clear_prefixes();
    }
    if (!request.range_end().empty()) {
      if (response.deleted() == 0) return;
      summary_.set_changes(true);
      summary_.set_changes_more(true);
    } else if (response.deleted() == 0) {
      Add(request.key(), 0, 0);
    } else {
      Change(request.key(), 0, 0);
    }
  }

  void Collect(const TxnRequest& request, const TxnResponse& response, int64_t revision) {
    if (response.succeeded()) {
      for (const Compare& compare : request.compare()) Collect(compare);
    }
    const auto& operations = response.succeeded() ? request.success() : request.failure();
    for (int i = 0; i < operations.size() && i < response.responses_size(); ++i) {
      const auto& asked = operations[i];
      const auto& answered = response.responses(i);
      if (asked.has_request_range()) Collect(asked.request_range(), answered.response_range());
      if (asked.has_request_put()) Collect(asked.request_put(), revision);
      if (asked.has_request_delete_range()) Collect(asked.request_delete_range(), answered.response_delete_range());
      if (asked.has_request_txn()) Collect(asked.request_txn(), answered.response_txn(), revision);
    }
  }

  // If the request wrote anything, drops the recorded reads that may have observed the request's own writes.
  void Finish(int64_t revision) {
    if (!summary_.changes()) return;
    summary_.clear_ranges();
    auto& facts = *summary_.mutable_facts();
    for (int i = facts.size(); i-- > 0;) {
      const KeyFact& fact = facts[i];
      const bool is_from_before =
          fact.mod_revision() != 0 ? fact.mod_revision() < revision : absent_before_.contains(i);
      if (!fact.changed() && !is_from_before) facts.DeleteSubrange(i, 1);
    }
  }

 private:
  void Collect(const Compare& compare) {
    if (compare.result() != Compare::EQUAL || !compare.range_end().empty()) return;
    const bool is_gone = (compare.target() == Compare::VERSION && compare.version() == 0) ||
                         (compare.target() == Compare::CREATE && compare.create_revision() == 0) ||
                         (compare.target() == Compare::MOD && compare.mod_revision() == 0);
    if (is_gone) absent_before_.insert(summary_.facts_size());
    if (is_gone || compare.target() == Compare::MOD) Add(compare.key(), is_gone ? 0 : compare.mod_revision(), 0);
  }

  KeyFact* Add(const std::string& key, int64_t mod_revision, uint32_t value) {
    if (summary_.facts_size() >= kFactsMax) return nullptr;
    KeyFact* fact = summary_.add_facts();
    fact->set_key(hash_.OfKey(key));
    fact->set_mod_revision(mod_revision);
    fact->set_value(value);
    return fact;
  }

  void Change(const std::string& key, int64_t mod_revision, uint32_t value) {
    summary_.set_changes(true);
    if (KeyFact* fact = Add(key, mod_revision, value)) {
      fact->set_changed(true);
      for (size_t length = 0; mod_revision != 0 && length < key.size() && fact->prefixes_size() < kPrefixesMax;
           ++length) {
        if (IsUsualPrefix(key, length)) fact->add_prefixes(hash_.OfKey(std::string_view(key).substr(0, length)));
      }
    } else {
      summary_.set_changes_more(true);
    }
  }

  const SaltedHash& hash_;
  Told& summary_;
  std::set<int> absent_before_;  // Holds the indexes in `summary_.facts()` of keys that were absent before the request.
  std::map<std::string, int> puts_;  // Maps each key that the request has put to its index there.
};

bool IsSerializable(const TxnRequest& request) {
  const auto is = [](const auto& operation) { return operation.request_range().serializable(); };
  return std::all_of(request.success().begin(), request.success().end(), is) &&
         std::all_of(request.failure().begin(), request.failure().end(), is);
}

template <typename Request, typename Response, typename Read>
bool ReadAs(std::string_view request, std::string_view response, const SaltedHash& hash, Told& summary,
            const Read& read) {
  Request asked;
  Response answered;
  if (!kvsm::Parse(request, asked) || !kvsm::Parse(response, answered)) {
    return false;
  }
  const int64_t revision = answered.header().revision();
  summary.set_revision(revision);
  FactCollector collector(hash, summary);
  read(collector, asked, answered, revision);
  collector.Finish(revision);
  return revision > 0;
}

}  // namespace

std::string AnswersSalt(uint64_t cluster, std::string_view word) {
  return std::to_string(cluster) + " " + std::string(word);
}

SaltedHash::SaltedHash(std::string_view salt) {
  SHA256(reinterpret_cast<const unsigned char*>(salt.data()), salt.size(), salt_.data());
}

uint64_t SaltedHash::Of(char kind, std::string_view text) const {
  std::string bytes(salt_.begin(), salt_.end());
  bytes += kind;
  bytes += text;
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest;
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), digest.data());
  uint64_t hash = 0;
  std::memcpy(&hash, digest.data(), sizeof hash);
  return hash;
}

uint64_t SaltedHash::OfKey(std::string_view key) const { return Of('k', key); }

uint32_t SaltedHash::OfValue(std::string_view value) const {
  const auto hash = static_cast<uint32_t>(Of('v', value));
  return hash == 0 ? 1 : hash;
}

bool ReadAnswer(traces::proto::RequestKind kind, std::string_view request, std::string_view response,
                const SaltedHash& hash, Told& summary) {
  summary.set_kind(kind);
  switch (kind) {
    case traces::proto::REQUEST_KIND_GET:
      return ReadAs<RangeRequest, RangeResponse>(
          request, response, hash, summary,
          [&summary](FactCollector& collector, const auto& asked, const auto& answered, int64_t) {
            summary.set_may_be_old(asked.serializable());
            collector.Collect(asked, answered);
          });
    case traces::proto::REQUEST_KIND_PUT:
      return ReadAs<PutRequest, PutResponse>(request, response, hash, summary,
                                             [](FactCollector& collector, const auto& asked, const auto&,
                                                int64_t revision) { collector.Collect(asked, revision); });
    case traces::proto::REQUEST_KIND_DELETE:
      return ReadAs<DeleteRangeRequest, DeleteRangeResponse>(
          request, response, hash, summary,
          [](FactCollector& collector, const auto& asked, const auto& answered, int64_t) {
            collector.Collect(asked, answered);
          });
    case traces::proto::REQUEST_KIND_TRANSACTION:
      return ReadAs<TxnRequest, TxnResponse>(
          request, response, hash, summary,
          [&summary](FactCollector& collector, const auto& asked, const auto& answered, int64_t revision) {
            summary.set_may_be_old(IsSerializable(asked));
            collector.Collect(asked, answered, revision);
          });
    default:
      return false;
  }
}

}  // namespace lockstep::server
