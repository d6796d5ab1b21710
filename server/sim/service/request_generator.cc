#include "server/sim/service/request_generator.h"

#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "core/check.h"
#include "kvsm/api/auth.pb.h"
#include "kvsm/api/cluster.pb.h"
#include "kvsm/api/election.pb.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/api/lock.pb.h"
#include "kvsm/api/maintenance.pb.h"
#include "kvsm/api/watch.pb.h"

namespace lockstep::sim {
namespace {

using google::protobuf::FieldDescriptor;

class FieldDrawer {
 public:
  FieldDrawer(Choices& choices, const Vocabulary& vocabulary) : choices_(choices), vocabulary_(vocabulary) {}

  void Fill(google::protobuf::Message& message, int depth) {
    const google::protobuf::Descriptor& type = *message.GetDescriptor();
    // A message with many options is seldom valid, so most have few.
    const uint64_t odds = type.field_count() <= 3 ? 2 : option_odds_;
    for (int i = 0; i < type.field_count(); ++i) {
      const FieldDescriptor& field = *type.field(i);
      if (field.message_type() != nullptr && depth == kDepthMax) continue;
      if (const auto* const choice = field.containing_oneof()) {
        if (field.index_in_oneof() == 0 && !OneIn(mistake_odds_))
          Set(message, *choice->field(Below(choice->field_count())), depth);
      } else if (field.is_repeated()) {
        for (int count = Below(depth == 0 && OneIn(2) ? 6 : 3); count > 0; --count) Set(message, field, depth);
      } else if (IsEssential(field) ? !OneIn(mistake_odds_) : OneIn(IsCommon(field) ? 2 : odds)) {
        Set(message, field, depth);
      }
    }
  }

 private:
  static constexpr int kDepthMax = 4;

  static bool IsEssential(const FieldDescriptor& field) {
    return field.index() == 0 || field.name() == "key" || field.name() == "ID" || field.message_type() != nullptr;
  }

  static bool IsCommon(const FieldDescriptor& field) {
    return field.name() == "value" || field.name() == "range_end" || field.name() == "start_revision";
  }

  int Below(int bound) { return static_cast<int>(choices_.Below(bound)); }
  bool OneIn(uint64_t odds) { return choices_.Below(odds) == odds - 1; }
  template <typename T>
  T OneOf(const std::vector<T>& values) {
    return values[choices_.Below(values.size())];
  }

  std::string DrawText(const FieldDescriptor& field) {
    if (field.type() == FieldDescriptor::TYPE_STRING) return OneOf(vocabulary_.names);
    if (field.name() == "range_end") return OneOf(vocabulary_.range_ends);
    if (field.name() == "value") {
      const char byte = OneOf<char>({'v', '\0', '\xff'});
      return std::string(OneOf<size_t>({1, 2, 300}), byte);
    }
    return OneOf(vocabulary_.keys);
  }

  int64_t DrawNumber(const FieldDescriptor& field) {
    if (OneIn(12)) return OneOf<int64_t>({-1, INT64_MAX, INT64_MIN});
    if (absl::StrContains(field.name(), "rev"))
      return OneIn(4) ? vocabulary_.compact_revision + choices_.Between(-1, 1)
                      : vocabulary_.revision + choices_.Between(-6, 3);
    if (field.name() == "lease" || absl::EndsWith(field.name(), "ID")) return OneOf(vocabulary_.ids);
    return field.name() == "watch_id" ? choices_.Between(0, 2) : choices_.Between(1, 3);
  }

  void Set(google::protobuf::Message& message, const FieldDescriptor& field, int depth) {
    const google::protobuf::Reflection& access = *message.GetReflection();
    const bool adds = field.is_repeated();
    switch (field.cpp_type()) {
      case FieldDescriptor::CPPTYPE_MESSAGE:
        return Fill(adds ? *access.AddMessage(&message, &field) : *access.MutableMessage(&message, &field), depth + 1);
      case FieldDescriptor::CPPTYPE_STRING:
        return adds ? access.AddString(&message, &field, DrawText(field))
                    : access.SetString(&message, &field, DrawText(field));
      case FieldDescriptor::CPPTYPE_ENUM: {
        const int known = field.enum_type()->value_count();
        const int value = OneIn(mistake_odds_) ? known : Below(known);
        return adds ? access.AddEnumValue(&message, &field, value) : access.SetEnumValue(&message, &field, value);
      }
      case FieldDescriptor::CPPTYPE_BOOL:
        return access.SetBool(&message, &field, true);
      case FieldDescriptor::CPPTYPE_UINT64:
        return access.SetUInt64(&message, &field, DrawNumber(field));
      default:
        LOCKSTEP_CHECK(field.cpp_type() == FieldDescriptor::CPPTYPE_INT64);
        return access.SetInt64(&message, &field, DrawNumber(field));
    }
  }

  Choices& choices_;
  const Vocabulary& vocabulary_;
  const uint64_t option_odds_ = OneOf<uint64_t>({64, 8, 3, 2});
  const uint64_t mistake_odds_ = OneOf<uint64_t>({256, 16});
};

}  // namespace

const google::protobuf::MethodDescriptor& DrawMethod(Choices& choices) {
  // Each type stands for the service in its file. The KV service, which has the most options, is drawn most often.
  static const std::vector<const google::protobuf::Descriptor*> kTypes = {
      etcdserverpb::RangeRequest::descriptor(),      etcdserverpb::PutRequest::descriptor(),
      etcdserverpb::TxnRequest::descriptor(),        etcdserverpb::DeleteRangeRequest::descriptor(),
      etcdserverpb::LeaseGrantRequest::descriptor(), etcdserverpb::WatchRequest::descriptor(),
      etcdserverpb::AuthEnableRequest::descriptor(), etcdserverpb::MemberAddRequest::descriptor(),
      etcdserverpb::AlarmRequest::descriptor(),      v3lockpb::LockRequest::descriptor(),
      v3electionpb::CampaignRequest::descriptor()};
  const google::protobuf::ServiceDescriptor& service = *kTypes[choices.Below(kTypes.size())]->file()->service(0);
  return *service.method(static_cast<int>(choices.Below(service.method_count())));
}

std::unique_ptr<google::protobuf::Message> NewMessage(const google::protobuf::Descriptor& type) {
  return std::unique_ptr<google::protobuf::Message>(
      google::protobuf::MessageFactory::generated_factory()->GetPrototype(&type)->New());
}

std::unique_ptr<google::protobuf::Message> DrawMessage(Choices& choices, const google::protobuf::Descriptor& type,
                                                       const Vocabulary& vocabulary) {
  std::unique_ptr<google::protobuf::Message> message = NewMessage(type);
  FieldDrawer(choices, vocabulary).Fill(*message, 0);
  return message;
}

}  // namespace lockstep::sim
