// The names that log.level and log.modules accept.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace waggle::node {

/// The keys of log.modules.
enum class LogModule : std::uint8_t {
  node,
  config,
  gossip,
  transfer,
  upstream,
  mirror,
  huggingface,
  objects,
  cache,
  commands,
  kubernetes,
};

/// Indexed by LogModule.
inline constexpr auto log_module_names =
    std::to_array<std::string_view>({"node", "config", "gossip", "transfer", "upstream", "mirror",
                                     "huggingface", "objects", "cache", "commands", "kubernetes"});
static_assert(log_module_names.size() == static_cast<std::size_t>(LogModule::kubernetes) + 1);

inline constexpr auto log_level_names =
    std::to_array<std::string_view>({"trace", "debug", "info", "warn", "error", "critical", "off"});

}  // namespace waggle::node
