// Members refuse a zone with control characters, so the value is checked here.
#include "k8s/node_zone.hpp"

#include "base/bytes.hpp"
#include "base/digest.hpp"
#include "base/files/json_text.hpp"
#include "base/limits.hpp"
#include "k8s/error.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace waggle::k8s {

Result<std::string> zone_of_node(std::string_view node, const std::string& label) {
  constexpr std::size_t hash_digits = 8;
  const auto document = parse_json(node);
  if (!document.contains("metadata")) return K8sError::malformed;
  const auto& metadata = document.at("metadata");
  if (!metadata.contains("labels") || !metadata.at("labels").contains(label)) return std::string();
  const auto& value = metadata.at("labels").at(label);
  if (!value.is_string()) return K8sError::malformed;
  auto zone = value.get<std::string>();
  if (!std::ranges::all_of(zone, [](char c) { return c > ' ' && c <= '~'; }))
    return K8sError::malformed;
  if (zone.size() <= limits::zone_bytes_max) return zone;
  return zone.substr(0, limits::zone_bytes_max - hash_digits - 1) + "-" +
         to_hex(sha256_of(as_bytes(zone)).bytes()).substr(0, hash_digits);
}

}  // namespace waggle::k8s
