#include "tests/mutants/header.h"

#include <optional>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace lockstep::mutants {
namespace {

absl::StatusOr<Expectation> ParseExpectation(const std::string& text) {
  const std::vector<std::string> parts = absl::StrSplit(text, ", ");
  Expectation expectation;
  if (parts.size() != 3 || parts[1].empty() || !absl::SimpleAtoi(parts[2], &expectation.budget) ||
      expectation.budget == 0) {
    return absl::InvalidArgumentError(absl::StrCat("'", text, "': expected LAYER, PROPERTY|PROPERTY, BUDGET"));
  }
  const std::optional<Layer> layer = LayerNamed(parts[0]);
  if (!layer.has_value()) return absl::InvalidArgumentError(absl::StrCat("no layer '", parts[0], "'"));
  expectation.layer = *layer;
  expectation.properties = absl::StrSplit(parts[1], '|');
  return expectation;
}

// The last row that matches a patched file names the layer that runs it.
constexpr std::pair<const char*, Layer> kLayersOfDirectories[] = {{"core/", Layer::kSimulation},
                                                                  {"kvsm/", Layer::kService},
                                                                  {"kvsm/znodes/", Layer::kMember},
                                                                  {"server/", Layer::kMember},
                                                                  {"server/common/", Layer::kService},
                                                                  {"server/store/", Layer::kService},
                                                                  {"server/etcd/service/", Layer::kService},
                                                                  {"runtime/storage/stamp/", Layer::kMember},
                                                                  {"extras/groups/host/", Layer::kMulti},
                                                                  {"extras/groups/objects/", Layer::kMulti},
                                                                  {"extras/groups/packs/", Layer::kMulti},
                                                                  {"extras/groups/shared_log/", Layer::kMulti}};

absl::Status ParseLine(absl::string_view line, Header& header, std::optional<Layer>& stack) {
  if (absl::ConsumePrefix(&line, "id: ")) {
    header.id = std::string(line);
  } else if (absl::ConsumePrefix(&line, "plants: ")) {
    header.plants = std::string(line);
  } else if (absl::ConsumePrefix(&line, "missed: ")) {
    header.missed = std::string(line);
  } else if (absl::ConsumePrefix(&line, "stack: ")) {
    stack = LayerNamed(std::string(line));
    if (!stack.has_value() || !HasOwnMachines(*stack)) {
      return absl::InvalidArgumentError(absl::StrCat("no stack '", line, "': expected service, member or multi"));
    }
  } else if (absl::ConsumePrefix(&line, "played by: ")) {
    header.scenarios.emplace_back(line);
  } else if (absl::ConsumePrefix(&line, "caught by: ")) {
    absl::StatusOr<Expectation> expectation = ParseExpectation(std::string(line));
    if (!expectation.ok()) return expectation.status();
    header.expectations.push_back(*std::move(expectation));
  } else {
    return absl::InvalidArgumentError(
        absl::StrCat("'", std::string(line), "': expected id, plants, caught by, played by, missed or stack"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Header> ParseHeader(const std::string& patch) {
  Header header;
  std::optional<Layer> stack;
  bool in_head = true;
  for (absl::string_view line : absl::StrSplit(patch, '\n')) {
    if (absl::StartsWith(line, "--- ")) in_head = false;
    for (const auto& [directory, layer] : kLayersOfDirectories) {
      if (absl::StartsWith(line, absl::StrCat("+++ b/", directory))) header.runs = layer;
    }
    if (absl::StartsWith(line, "+++ b/kvsm/disk/")) header.disk_engine = true;
    if (!in_head) continue;
    if (const absl::Status status = ParseLine(line, header, stack); !status.ok()) return status;
  }
  if (header.id.empty() || header.plants.empty()) {
    return absl::InvalidArgumentError("a patch begins with the lines 'id: ' and 'plants: '");
  }
  if (header.expectations.empty() == header.missed.empty()) {
    return absl::InvalidArgumentError("a patch says what catches it, or why nothing does");
  }
  header.runs = stack.value_or(header.runs);
  for (const Expectation& expectation : header.expectations) {
    if (HasOwnMachines(expectation.layer) && header.runs != Layer::kSimulation) header.runs = expectation.layer;
  }
  return header;
}

}  // namespace lockstep::mutants
