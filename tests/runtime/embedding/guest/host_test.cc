#include <dlfcn.h>
#include <google/protobuf/descriptor.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "tests/runtime/embedding/guest/etcd.pb.h"
#include "tests/runtime/embedding/guest/health.pb.h"

extern "C" bool UseLockstep(const char* directory);

namespace {

TEST(HostTest, KeepsItsOwnProtosOfTheSameNames) {
  EXPECT_TRUE(UseLockstep((testing::TempDir() + "linked").c_str()));
  const auto& pool = *google::protobuf::DescriptorPool::generated_pool();
  for (const auto* type :
       {etcdserverpb::PutRequest::descriptor(), grpc::health::v1::HealthCheckRequest::descriptor()}) {
    EXPECT_EQ(type->field(0)->name(), "field_of_the_host");
    EXPECT_EQ(pool.FindMessageTypeByName(type->full_name()), type);
  }
  EXPECT_EQ(pool.FindServiceByName("etcdserverpb.KV"), nullptr);
  EXPECT_EQ(pool.FindFileByName("server/rpc/health.proto"), nullptr);
}

TEST(HostTest, LoadsAndUnloadsPluginsThatEachEmbedLockstep) {
  int count = 0;
  for (const int scope : {RTLD_LOCAL, RTLD_LOCAL, RTLD_LOCAL, RTLD_GLOBAL, RTLD_GLOBAL, RTLD_LOCAL}) {
    const std::string path = testing::TempDir() + "plugin" + std::to_string(++count);
    std::filesystem::copy_file("tests/runtime/embedding/guest/plugin.so", path + ".so");
    void* const plugin = dlopen((path + ".so").c_str(), RTLD_NOW | scope);
    ASSERT_NE(plugin, nullptr) << dlerror();
    EXPECT_TRUE(reinterpret_cast<decltype(&UseLockstep)>(dlsym(plugin, "UseLockstep"))(path.c_str())) << path;
    if (count == 2) dlclose(plugin);
  }
}

}  // namespace
