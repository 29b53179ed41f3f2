// waggle objects status: the buckets, and the replication of local ones.
#include "cli/objects/object_verbs.hpp"
#include "cli/table.hpp"
#include "cli/terminal/terminal_driver.hpp"

#include <fmt/format.h>

#include <vector>

namespace waggle::cli {
namespace {

std::vector<std::string> bucket_cells(const nlohmann::ordered_json& bucket) {
  if (bucket.at("kind") == "local") {
    return {bucket.value("name", ""),
            "local",
            bucket.at("objects").dump(),
            format_bytes(bucket.at("bytes").get<std::uint64_t>()),
            "-",
            "-"};
  }
  std::string store = bucket.value("endpoint", "");
  if (!store.ends_with('/')) store += '/';
  const auto& seconds = bucket.at("revalidate_seconds");
  return {bucket.value("name", ""),
          "backed",
          "-",
          "-",
          store + bucket.value("bucket", ""),
          seconds.is_null() ? "never" : fmt::format("{:g}s", seconds.get<double>())};
}

std::string object_table_text(const nlohmann::ordered_json& reply) {
  const auto& table = reply.at("table");
  const auto number = [&](const char* name) { return table.at(name).get<std::uint64_t>(); };
  std::string listeners;
  for (const auto& listener : reply.at("listeners"))
    listeners += (listeners.empty() ? "" : ", ") + listener.get<std::string>();
  return format_table(
      {{"listens on", listeners.empty() ? "nothing; set objects.bind" : listeners},
       {"table",
        fmt::format("{} of {} entries, {} tombstones, {} of {} of memory{}", number("entries"),
                    number("entries_max"), number("tombstones"),
                    format_bytes(number("memory_bytes")), format_bytes(number("memory_bytes_max")),
                    table.value("synced", false) ? "" : "; not synchronized yet")},
       {"replicas",
        fmt::format("{} wanted; {} objects have fewer, {} have no live holder", number("replicas"),
                    number("under_replicated"), number("without_live_holder"))},
       {"held here", fmt::format("{} objects, {}", number("replicas_here"),
                                 format_bytes(number("bytes_here")))}});
}

}  // namespace

int run_objects_status(const Options& options) {
  const auto reply = fetch(options, "/api/v1/objects");
  if (!reply) return exit_failed;
  if (options.json) {
    print_json(*reply);
    return exit_ok;
  }
  std::vector<std::vector<std::string>> rows{
      {"BUCKET", "KIND", "OBJECTS", "SIZE", "STORE", "REVALIDATE"}};
  for (const auto& bucket : reply->at("buckets")) rows.push_back(bucket_cells(bucket));
  fmt::print("{}\n{}", object_table_text(*reply),
             rows.size() > 1 ? format_table(rows) : "no buckets\n");
  return exit_ok;
}

}  // namespace waggle::cli
