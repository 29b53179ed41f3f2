// nlohmann_json; whatever is missing or odd in one slice leaves the others alone.
#include "k8s/endpoint_slice.hpp"
#include "base/files/json_text.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace waggle::k8s {
namespace {

using nlohmann::json;

const json& member(const json& object, const char* name) {
  static const json nothing;
  const auto found = object.is_object() ? object.find(name) : object.end();
  return object.is_object() && found != object.end() ? *found : nothing;
}

std::uint16_t port_of(const json& slice, std::uint16_t standard) {
  const json& ports = member(slice, "ports");
  std::uint16_t chosen = 0;
  for (const auto& entry : ports) {
    const json& number = member(entry, "port");
    if (!number.is_number_unsigned() || number.get<std::uint64_t>() > 65'535) continue;
    const bool is_ours = member(entry, "name") == "cluster";
    if (is_ours || chosen == 0) chosen = number.get<std::uint16_t>();
    if (is_ours) break;
  }
  return chosen == 0 ? standard : chosen;
}

}  // namespace

Result<ServiceEndpoints> parse_endpoint_slices(std::string_view text, std::uint16_t port) {
  const auto document = parse_json(text);
  const json& items = member(document, "items");
  if (!items.is_array()) return K8sError::malformed;
  ServiceEndpoints found;
  const json& version = member(member(document, "metadata"), "resourceVersion");
  if (version.is_string()) found.version = version.get<std::string>();
  for (const auto& slice : items) {
    const auto number = port_of(slice, port);
    for (const auto& endpoint : member(slice, "endpoints")) {
      for (const auto& address : member(endpoint, "addresses")) {
        if (!address.is_string()) continue;
        const auto parsed = Endpoint::parse_address(address.get<std::string>(), number);
        if (parsed) found.endpoints.push_back(*parsed);
      }
    }
  }
  auto& all = found.endpoints;
  std::sort(all.begin(), all.end());
  all.erase(std::unique(all.begin(), all.end()), all.end());
  return found;
}

std::string endpoint_slices_path(std::string_view namespace_name, std::string_view service) {
  return "/apis/discovery.k8s.io/v1/namespaces/" + std::string(namespace_name) +
         "/endpointslices?labelSelector=kubernetes.io%2Fservice-name%3D" + std::string(service);
}

}  // namespace waggle::k8s
