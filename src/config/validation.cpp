// Ranges of names, counts, sizes and durations.
#include "config/validation.hpp"

#include "base/text.hpp"
#include "config/disk_entries.hpp"
#include "config/log_modules.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace waggle::node {
namespace {

/// At a lower rate one 64 KiB block takes over a second, and peers would treat the node as stalled.
constexpr std::uint64_t rate_min = 64 * limits::KiB;
/// No registry answers reliably in less.
constexpr Duration timeout_min = std::chrono::milliseconds(10);
constexpr Duration timeout_usual_max = std::chrono::hours(1);
/// The last steps of a shutdown need this long.
constexpr Duration stop_timeout_min = std::chrono::seconds(10);
/// Below, the scrub would keep a processor busy.
constexpr Duration scrub_period_min = std::chrono::seconds(1);
/// A smaller quota has most likely lost its unit.
constexpr std::uint64_t quota_usual_min = limits::MiB;

/// The API's JSON shows these names, and JSON must be UTF-8.
void validate_encoding(ConfigResult& result, const char* key, std::string& name) {
  if (valid_utf8(name) == name) return;
  name = valid_utf8(name);
  result.warn(key, "is not UTF-8, using " + in_quotes(name) + "; save the file as UTF-8");
}

void validate_names(ConfigResult& result) {
  Config& config = result.config;
  validate_encoding(result, "node.name", config.node.name);
  validate_encoding(result, "node.zone", config.node.zone);
  if (config.cluster.key_files.empty() || config.cluster.key_files.size() > 2)
    result.fail("cluster.key_files", "needs 1 or 2 files (make one with `waggle keygen`)");
  const std::string& name = config.cluster.name;
  if (name.empty() || name.size() > 64) {
    result.fail("cluster.name", "needs 1 to 64 characters");
  } else if (valid_utf8(name) != name) {
    result.warn("cluster.name", "is not UTF-8; save the file as UTF-8 on all members");
  } else if (unwrapped(name) != name) {
    // Removing them would separate this node from members that keep them.
    result.warn("cluster.name", "the spaces or quotes in " + in_quotes(name) +
                                    " are part of the name; all members need the same ones");
  }
  if (config.node.data_dir.empty()) result.fail("node.data_dir", "must not be empty");
  if (config.node.name.size() > limits::node_name_bytes_max)
    result.fail("node.name", "is longer than 64 bytes");
  if (config.node.zone.size() > limits::zone_bytes_max)
    result.fail("node.zone", "is longer than 32 bytes");
}

void validate_numbers(ConfigResult& result) {
  const Config& config = result.config;
  if (config.cluster.packet_bytes < 576 ||
      config.cluster.packet_bytes > limits::datagram_bytes_max) {
    result.fail("cluster.packet_bytes",
                "must be between 576 and " + std::to_string(limits::datagram_bytes_max));
  }
  if (config.transfer.threads > 256) result.fail("transfer.threads", "must be at most 256");
  const std::uint64_t memory = config.transfer.max_memory;
  if (memory != 0 && (memory < limits::transfer_memory_bytes_min || memory > 64 * limits::GiB))
    result.fail("transfer.max_memory", "must be 0 (automatic), or 384MiB to 64GiB");
  const std::uint64_t connections = config.transfer.connections_per_peer;
  if (connections == 0 || connections > limits::connections_per_peer_max)
    result.fail("transfer.connections_per_peer", "must be 1 to 32");
  for (const auto& [key, rate] :
       {std::pair("transfer.max_upload", config.transfer.max_upload),
        std::pair("transfer.max_download", config.transfer.max_download)}) {
    if (rate != 0 && rate < rate_min)
      result.fail(key, "must be 0 (no limit) or at least 64KiB per second");
  }
  if (config.transfer.link_rate != 0 && config.transfer.link_rate < rate_min)
    result.fail("transfer.link_rate", "must be 0 (measured) or at least 64KiB per second");
  if (config.transfer.dscp > 63) result.fail("transfer.dscp", "must be a DSCP value from 0 to 63");
  if (config.transfer.mesh_members > limits::sessions_max / 2)
    result.fail("transfer.mesh_members", "must be 0 to 128: a node has 256 sessions at most");
  const auto in_flight = config.upstream.in_flight_per_host;
  if (in_flight == 0 || in_flight > limits::host_entries_max)
    result.fail("upstream.in_flight_per_host", "must be 1 to 4096");
  if (config.mirror.prefetch_chunk == 0) result.fail("mirror.prefetch.chunk", "must be above 0");
}

void validate_timeout(ConfigResult& result, const char* key, Duration& timeout, Duration usual) {
  if (timeout < timeout_min) {
    timeout = usual;
    result.warn(key, "a timeout below 10ms would fail every pull; using the default, " +
                         std::to_string(usual / std::chrono::seconds(1)) + "s");
  } else if (timeout > timeout_usual_max) {
    result.warn(key, "is over 1h: a stalled registry can hold a client that long");
  }
}

void validate_timeouts(ConfigResult& result) {
  Config& config = result.config;
  const Config defaults;
  if (config.mirror.first_byte <= Duration{0}) {
    result.fail("mirror.first_byte", "must be longer than 0");
  } else {
    validate_timeout(result, "mirror.first_byte", config.mirror.first_byte,
                     defaults.mirror.first_byte);
  }
  validate_timeout(result, "upstream.connect_timeout", config.upstream.connect_timeout,
                   defaults.upstream.connect_timeout);
  validate_timeout(result, "upstream.idle_timeout", config.upstream.idle_timeout,
                   defaults.upstream.idle_timeout);
  if (config.node.stop_timeout != Duration{0} && config.node.stop_timeout < stop_timeout_min)
    result.fail("node.stop_timeout", "must be 0 (unknown) or at least 10s");
}

void validate_signature_parameters(ConfigResult& result) {
  const auto is_word_without = [](std::string_view text, std::string_view forbidden) {
    return !text.empty() && text.find_first_of(forbidden) == std::string_view::npos &&
           std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
  };
  for (std::string& entry : result.config.mirror.signature_parameters) {
    const std::size_t colon = entry.rfind(':');
    const bool has_host = colon != std::string::npos;
    const std::string host = has_host ? mirror::to_lower(entry.substr(0, colon)) : "*";
    const std::string name = has_host ? entry.substr(colon + 1) : entry;
    if (!is_word_without(host, "/@#&=") || !is_word_without(name, "/?#&=*")) {
      result.fail("mirror.signature_parameters",
                  in_quotes(entry) + " is not NAME or HOST:NAME, such as *.cdn.example:token");
    } else if (has_host) {
      entry.replace(0, colon, host);
    }
  }
}

void validate_cache(ConfigResult& result) {
  Config::Cache& cache = result.config.cache;
  if (cache.scrub > Duration{0} && cache.scrub < scrub_period_min) {
    cache.scrub = Config::Cache().scrub;
    result.warn("cache.scrub", "a period below 1s would keep the node busy; using the default, 7d");
  }
  for (std::string& disk : cache.disks) disk = normal_path(disk);
  const std::string problem =
      disk_entries_problem(cache.disks, cache.disks, normal_path(result.config.node.data_dir));
  if (!problem.empty()) result.fail("cache.disks", problem);
  const SizeOrPercent& quota = cache.max_bytes;
  if (quota.is_percent ? quota.percent == 0 : quota.bytes < quota_usual_min) {
    result.warn("cache.max_bytes",
                "is below 1MiB, so no layer is cached or shared; 0 does not mean unlimited, and a "
                "number without a unit is bytes");
  }
  if (cache.min_free.is_percent && cache.min_free.percent == 100)
    result.warn("cache.min_free", "is the whole file system, so nothing is cached or shared");
}

void validate_commands(ConfigResult& result) {
  const Config& config = result.config;
  for (const std::string& verb : config.cluster.accept) {
    if (verb != "warm" && verb != "rm" && verb != "unpin" && verb != "pause")
      result.warn("cluster.accept",
                  in_quotes(verb) + " is not a command; use warm, rm, unpin or pause");
  }
  for (const std::string& directory : config.cluster.warm_directories) {
    if (!directory.starts_with('/'))
      result.fail("cluster.warm_directories", in_quotes(directory) + " is not an absolute path");
  }
  for (const auto& [key, value] : config.node.labels) {
    if (key.find_first_of(",=") != std::string::npos || value.find(',') != std::string::npos)
      result.warn("node.labels", "--nodes cannot select " + in_quotes(key) +
                                     "; remove commas from the label, and = from its key");
  }
}

/// Release 0.1 accepts any map here, so a wrong entry is only a warning.
void validate_log_modules(ConfigResult& result) {
  const std::vector<std::string> modules(log_module_names.begin(), log_module_names.end());
  const std::vector<std::string> levels(log_level_names.begin(), log_level_names.end());
  for (const auto& [name, value] : std::exchange(result.config.log.modules, {})) {
    const auto module_name = parse_choice(unwrapped(name), modules);
    const auto level = parse_choice(unwrapped(value), levels);
    if (!module_name) {
      result.warn("log.modules", "module " + in_quotes(name) + " " + module_name.error().reason +
                                     "; the entry is ignored");
    } else if (!level) {
      result.warn("log.modules", "level " + in_quotes(value) + " of module " + *module_name + " " +
                                     level.error().reason + "; the entry is ignored");
    } else {
      result.config.log.modules[*module_name] = *level;
    }
  }
}

}  // namespace

void validate_config(ConfigResult& result) {
  validate_names(result);
  validate_numbers(result);
  validate_timeouts(result);
  validate_signature_parameters(result);
  validate_cache(result);
  validate_commands(result);
  validate_log_modules(result);
  validate_addresses(result);
  validate_registries(result);
  validate_objects(result);
}

}  // namespace waggle::node
