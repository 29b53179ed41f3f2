// waggle ls: the blobs of this node, complete and partial.
#include "base/user_text.hpp"
#include "cli/table.hpp"
#include "cli/verb.hpp"

#include <fmt/format.h>

namespace waggle::cli {

namespace {

using Json = nlohmann::ordered_json;

/// The names in containerd, else the name under which it was downloaded, else the repository.
std::string source_of(const Json& blob) {
  if (auto names = format_strings(blob.value("names", Json::array())); !names.empty()) return names;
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
  return show_reply(options, fetch(options, "/api/v1/blobs"), [](const Json& reply) {
    std::vector<std::vector<std::string>> rows = {
        {"DIGEST", "SIZE", "STATE", "HOLDERS", "STORE", "LAST USE", "SOURCE"}};
    for (const auto& blob : reply.at("blobs")) {
      const auto size = blob.at("size").is_null() ? 0 : blob.at("size").get<std::uint64_t>();
      const auto have = blob.value("have_bytes", std::uint64_t{0});
      // The field `pinned` covers all that cannot be evicted.
      const bool is_only_mounted = blob.value("mounted", false) && blob.at("pinned_by").empty();
      rows.push_back({blob.value("digest", ""), format_bytes(size),
                      is_only_mounted               ? "mounted"
                      : blob.value("pinned", false) ? "pinned"
                      : blob.value("complete", false)
                          ? "complete"
                          : fmt::format("{} %", size == 0 ? 0 : have * 100 / size),
                      std::to_string(blob.at("holders").size()),
                      format_strings(blob.value("stores", Json::array())), last_use_of(blob),
                      source_of(blob)});
    }
    fmt::print("{}", format_table(rows));
  });
}

}  // namespace waggle::cli
