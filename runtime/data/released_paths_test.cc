// Checks that the headers and labels of the first release still provide their classes.
#include <gtest/gtest.h>

#include <type_traits>

#include "runtime/data/data_log.h"
#include "runtime/data/file_data_store.h"

namespace lockstep::runtime {
namespace {

TEST(ReleasedPathsTest, ProvideTheStoreAndTheLog) {
  EXPECT_TRUE((std::is_base_of_v<DataStore, FileDataStore>));
  EXPECT_TRUE((std::is_base_of_v<LogStore, DataLog>));
}

}  // namespace
}  // namespace lockstep::runtime
