// This file compares the production znodes::State with the reference model.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SIM_TREE_COMPARISON_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SIM_TREE_COMPARISON_H_

#include <optional>
#include <string>

#include "kvsm/znodes/model/model.h"
#include "kvsm/znodes/state.h"

namespace lockstep::sim::zk {

inline constexpr const char* kConfigPath = "/zookeeper/config";

// Returns the data of a node, or nothing if the data is null or the node is missing.
std::optional<std::string> DataOf(const znodes::State& state, std::string_view path);

// Describes the first difference in the nodes or in the set of sessions. Returns an empty string if there is none.
std::string FindDifference(const znodes::State& state, const znodes::model::Model& model);

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SIM_TREE_COMPARISON_H_
