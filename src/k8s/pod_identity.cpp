// The middle part of a JWT is JSON in base64url.
#include "k8s/pod_identity.hpp"

#include "base/bytes.hpp"
#include "base/files/json_text.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace waggle::k8s {
namespace {

using nlohmann::json;

std::string text_at(const json& document, const char* pointer) {
  const json::json_pointer place(pointer);
  if (!document.contains(place) || !document[place].is_string()) return {};
  return document[place].get<std::string>();
}

}  // namespace

std::optional<PodIdentity> identity_of_token(std::string_view token) {
  const auto first = token.find('.');
  const auto second = first == std::string_view::npos ? first : token.find('.', first + 1);
  if (second == std::string_view::npos) return std::nullopt;
  std::string encoded(token.substr(first + 1, second - first - 1));
  std::replace(encoded.begin(), encoded.end(), '-', '+');
  std::replace(encoded.begin(), encoded.end(), '_', '/');
  while (encoded.size() % 4 != 0) encoded += '=';
  const auto decoded = from_base64(encoded);
  if (!decoded) return std::nullopt;
  const auto text = as_text(*decoded);
  const auto claims = parse_json(text);
  if (!claims.is_object()) return std::nullopt;
  PodIdentity identity{
      text_at(claims, "/kubernetes.io/namespace"), text_at(claims, "/kubernetes.io/pod/name"),
      text_at(claims, "/kubernetes.io/pod/uid"), text_at(claims, "/kubernetes.io/node/name"),
      text_at(claims, "/kubernetes.io/serviceaccount/name")};
  if (identity.namespace_name.empty()) return std::nullopt;
  return identity;
}

}  // namespace waggle::k8s
