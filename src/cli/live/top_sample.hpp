// What `waggle top` knows about a node at one moment, from the answers of the ops API.
#pragma once

#include <nlohmann/json.hpp>

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace waggle::cli {

/// The members of `bytes` in the status, and of each sample of the history.
inline constexpr std::array<const char*, 4> traffic_kinds = {"local", "peer", "upstream",
                                                             "uploaded"};

/// An object has no members where an older daemon lacks the route.
struct TopSample {
  using Json = nlohmann::ordered_json;

  double time = 0;      ///< Unix seconds
  std::string problem;  ///< if not empty, waggled did not answer and the rest is empty
  Json status = Json::object();
  Json history = Json::object();
  Json members = Json::array();
  Json transfers = Json::array();  ///< see active_transfers()
  Json events = Json::array();
  Json rates = Json::object();  ///< see traffic_rates()
};

/// A count that may be absent or null; then 0.
[[nodiscard]] std::uint64_t count_in(const nlohmann::ordered_json& object, const char* name);

/// Bytes per second for each of traffic_kinds, since the earlier status. If there is none, or the
/// daemon has restarted, the last interval of the history counts. Empty for an older daemon.
[[nodiscard]] nlohmann::ordered_json traffic_rates(const TopSample& now,
                                                   const nlohmann::ordered_json& earlier_status);

/// The unfinished downloads, oldest first, from the answer of /api/v1/swarms. Each has name,
/// digest, size, have_bytes, bytes_per_second, seconds, peers and chunks; what is unknown is null.
[[nodiscard]] nlohmann::ordered_json active_transfers(const nlohmann::ordered_json& reply);

/// One line of `waggle top --json`.
[[nodiscard]] nlohmann::ordered_json to_json(const TopSample& sample);

}  // namespace waggle::cli
