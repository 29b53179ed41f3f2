// waggle ls: the blobs of this node, complete and partial.
#include "base/user_text.hpp"
#include "cli/table.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "cli/verb.hpp"

#include <fmt/format.h>

namespace waggle::cli {

namespace {

using Json = nlohmann::ordered_json;

std::string joined(const Json& blob, const char* member) {
  std::string text;
  for (const auto& part : blob.value(member, Json::array()))
    text += (text.empty() ? "" : ", ") + part.get<std::string>();
  return text;
}

/// The names in containerd, else the name under which it was downloaded, else the repository.
std::string source_of(const Json& blob) {
  if (auto names = joined(blob, "names"); !names.empty()) return names;
  for (const char* member : {"name", "source"}) {
    const auto found = blob.find(member);
    if (found != blob.end() && found->is_string()) return found->get<std::string>();
  }
  return "-";
}

std::string last_use_of(const Json& blob) {
  const auto idle = blob.find("idle_seconds");
  if (idle == blob.end() || !idle->is_number()) return "-";
  return format_seconds(idle->get<double>()) + " ago";
}

}  // namespace

int run_ls(const Options& options) {
  const auto reply = fetch(options, "/api/v1/blobs");
  if (!reply) return exit_failed;
  if (options.json) {
    print_json(*reply);
    return exit_ok;
  }
  std::vector<std::vector<std::string>> rows = {
      {"DIGEST", "SIZE", "STATE", "HOLDERS", "STORE", "LAST USE", "SOURCE"}};
  for (const auto& blob : reply->at("blobs")) {
    const auto size = blob.at("size").is_null() ? 0 : blob.at("size").get<std::uint64_t>();
    const auto have = blob.value("have_bytes", std::uint64_t{0});
    rows.push_back({blob.value("digest", ""), format_bytes(size),
                    blob.value("pinned", false) ? "pinned"
                    : blob.value("complete", false)
                        ? "complete"
                        : fmt::format("{} %", size == 0 ? 0 : have * 100 / size),
                    std::to_string(blob.at("holders").size()), joined(blob, "stores"),
                    last_use_of(blob), source_of(blob)});
  }
  fmt::print("{}", format_table(rows));
  return exit_ok;
}

}  // namespace waggle::cli
