// waggle objects status: the buckets, and the replication of local ones.
#include "base/files/json_text.hpp"
#include "base/user_text.hpp"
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
            dump_json(bucket.at("objects")),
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
  const auto number = [&](const char* name) { return table.value(name, std::uint64_t{0}); };
  const std::string listeners = format_strings(reply.at("listeners"));
  return format_table(
      {{"listens on", listeners.empty() ? "nothing; set objects.bind" : listeners},
       {"table",
        fmt::format("{} of {} entries, {} tombstones, {} of {} of memory{}", number("entries"),
                    number("entries_max"), number("tombstones"),
                    format_bytes(number("memory_bytes")), format_bytes(number("memory_bytes_max")),
                    table.value("synced", false) ? "" : "; not synchronized yet")},
       {"replicas",
        fmt::format(
            "{} wanted; {} objects have fewer, {} have no live holder; {} lost, {} misplaced",
            number("replicas"), number("under_replicated"), number("without_live_holder"),
            table.value("lost", number("without_live_holder")), number("misplaced"))},
       {"held here",
        fmt::format("{} objects, {}{}", number("replicas_here"), format_bytes(number("bytes_here")),
                    number("damaged_here") == 0
                        ? ""
                        : fmt::format("; {} blobs damaged or missing", number("damaged_here")))}});
}

std::string lost_objects_text(const nlohmann::ordered_json& reply) {
  const auto lost = reply.value("lost_objects", nlohmann::ordered_json::array());
  if (lost.empty()) return "";
  std::string text = "\nLOST: no live node has a good copy\n";
  for (const auto& object : lost)
    text += fmt::format("{}/{}\n", object.value("bucket", ""), object.value("key", ""));
  const auto count = reply.at("table").at("lost").get<std::uint64_t>();
  return count > lost.size() ? fmt::format("{}and {} more\n", text, count - lost.size()) : text;
}

std::string hidden_buckets_text(const nlohmann::ordered_json& reply) {
  std::string names;
  for (const auto& bucket : reply.at("buckets")) {
    if (bucket.value("hidden", false)) names += bucket.value("name", "") + "\n";
  }
  if (names.empty()) return "";
  return "\nHIDDEN: local buckets with the name of a backed one; see `waggle doctor`\n" + names;
}

}  // namespace

int run_objects_status(const Options& options) {
  const auto answer = fetch(options, "/api/v1/objects");
  return show_reply(options, answer, [](const nlohmann::ordered_json& reply) {
    std::vector<std::vector<std::string>> rows{
        {"BUCKET", "KIND", "OBJECTS", "SIZE", "STORE", "REVALIDATE"}};
    for (const auto& bucket : reply.at("buckets")) rows.push_back(bucket_cells(bucket));
    fmt::print("{}\n{}{}{}", object_table_text(reply),
               rows.size() > 1 ? format_table(rows) : "no buckets\n", hidden_buckets_text(reply),
               lost_objects_text(reply));
  });
}

}  // namespace waggle::cli
