#include "server/sim/service/request_generator.h"

#include <google/protobuf/descriptor_database.h>
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

namespace lockstep::sim {
namespace {

using Names = std::set<std::string>;

// Adds the fields of `type` and of the types within it, and the enumerations' values other than their defaults.
void AddDefined(const google::protobuf::Descriptor& type, Names& names) {
  for (int i = 0; i < type.field_count(); ++i) {
    const auto& field = *type.field(i);
    if (!names.emplace(field.full_name()).second) continue;
    if (field.message_type() != nullptr) AddDefined(*field.message_type(), names);
    for (int value = 1; field.enum_type() != nullptr && value < field.enum_type()->value_count(); ++value) {
      names.emplace(field.enum_type()->value(value)->full_name());
    }
  }
}

void EraseDrawn(const google::protobuf::Message& message, Names& names) {
  const auto& access = *message.GetReflection();
  std::vector<const google::protobuf::FieldDescriptor*> fields;
  access.ListFields(message, &fields);
  for (const auto* field : fields) {
    names.erase(std::string(field->full_name()));
    const bool is_list = field->is_repeated();
    if (field->message_type() != nullptr) {
      EraseDrawn(is_list ? access.GetRepeatedMessage(message, field, 0) : access.GetMessage(message, field), names);
    } else if (field->enum_type() != nullptr) {
      const auto* value = is_list ? access.GetRepeatedEnum(message, field, 0) : access.GetEnum(message, field);
      names.erase(std::string(value->full_name()));
    }
  }
}

TEST(RequestGeneratorTest, DrawsEveryCallFieldAndOptionOfTheApi) {
  using google::protobuf::DescriptorPool;
  std::vector<std::string> files;
  ASSERT_TRUE(DescriptorPool::internal_generated_database()->FindAllFileNames(&files));
  Names missing;
  for (const std::string& name : files) {
    if (name.find("/kvsm/api/") == std::string::npos) continue;
    const auto& file = *DescriptorPool::generated_pool()->FindFileByName(name);
    for (int service = 0; service < file.service_count(); ++service) {
      for (int i = 0; i < file.service(service)->method_count(); ++i) {
        missing.emplace(file.service(service)->method(i)->full_name());
        AddDefined(*file.service(service)->method(i)->input_type(), missing);
      }
    }
  }
  ASSERT_GT(missing.size(), 150U);
  Choices choices = Choices::Seeded(1);
  for (int i = 0; i < 5000; ++i) {
    const auto& method = DrawMethod(choices);
    missing.erase(std::string(method.full_name()));
    EraseDrawn(*DrawMessage(choices, *method.input_type(), {.revision = 10}), missing);
  }
  EXPECT_EQ(missing, Names());
}

}  // namespace
}  // namespace lockstep::sim
