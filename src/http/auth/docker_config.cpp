// Keys of `auths` are hosts, URLs ("https://index.docker.io/v1/") or hosts with a path.
#include "http/auth/docker_config.hpp"

#include "base/bytes.hpp"
#include "http/text.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <tuple>

namespace waggle::mirror {
namespace {

using nlohmann::json;

std::string string_member(const json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : std::string();
}

/// From base64 of "user:password".
std::optional<Credential> decode_user(std::string encoded) {
  std::erase_if(encoded, [](char c) { return c == '\n' || c == '\r'; });  // base64(1) wraps lines
  while (encoded.size() % 4 != 0) encoded += '=';  // some writers leave the padding out
  const auto decoded = from_base64(encoded);
  if (!decoded) return std::nullopt;
  std::string_view pair = as_text(*decoded);
  while (!pair.empty() && pair.back() == '\0') pair.remove_suffix(1);  // docker pads with NULs
  const auto colon = pair.find(':');
  if (colon == std::string_view::npos) return std::nullopt;
  return Credential{
      std::string(pair.substr(0, colon)), std::string(pair.substr(colon + 1)), {}, {}};
}

std::optional<Credential> read_credential(const json& entry) {
  if (!entry.is_object()) return std::nullopt;
  std::optional<Credential> credential =
      Credential{string_member(entry, "username"), string_member(entry, "password"), {}, {}};
  if (const auto auth = string_member(entry, "auth"); !auth.empty()) credential = decode_user(auth);
  if (!credential) return std::nullopt;
  credential->identity_token = string_member(entry, "identitytoken");
  const std::string token = string_member(entry, "registrytoken");
  // The token goes into a header as it is.
  if (std::ranges::all_of(token, [](char c) { return c > ' '; }))
    credential->registry_token = token;
  const bool is_empty = credential->username.empty() && credential->identity_token.empty() &&
                        credential->registry_token.empty();
  return is_empty ? std::nullopt : credential;
}

/// The ports are equal, 443 being the same as none, and each label of the pattern matches the
/// host's: "*.example.com" matches "a.example.com" but not "a.b.example.com".
bool registry_matches(std::string_view pattern, std::string_view registry) {
  for (std::string_view* name : {&pattern, &registry}) {
    if (name->ends_with(":443")) name->remove_suffix(4);
  }
  const auto count = [](std::string_view name, char c) { return std::ranges::count(name, c); };
  return count(pattern, '.') == count(registry, '.') &&
         count(pattern, ':') == count(registry, ':') && glob_matches(pattern, registry);
}

bool ends_at_segment(std::string_view prefix, std::string_view repository) {
  return prefix.empty() || repository.size() == prefix.size() || repository[prefix.size()] == '/';
}

/// "https://index.docker.io/v1/" and "ghcr.io/org" give the registry and what follows it.
RegistryScope split_key(std::string_view name) {
  auto scope = split_registry_scope(name);
  scope.registry = canonical_registry(scope.registry);
  return scope;
}

}  // namespace

Result<Credential> parse_helper_answer(std::string_view text) {
  const auto document = json::parse(text.begin(), text.end(), nullptr, false);
  if (!document.is_object()) return MirrorError::no_credential;
  const std::string username = string_member(document, "Username");
  std::string secret = string_member(document, "Secret");
  if (secret.empty()) return MirrorError::no_credential;
  if (username == "<token>") return Credential{{}, {}, std::move(secret)};
  return Credential{username, std::move(secret), {}};
}

std::string DockerConfig::helper(std::string_view registry) const {
  const auto own = helpers_.find(canonical_registry(registry));
  if (own != helpers_.end()) return own->second;
  const auto store = helpers_.find("");
  return store == helpers_.end() ? std::string() : store->second;
}

Result<DockerConfig> DockerConfig::parse(std::string_view text) {
  const auto document = json::parse(text.begin(), text.end(), nullptr, false);
  if (!document.is_object()) return MirrorError::malformed;
  DockerConfig config;
  if (const auto store = string_member(document, "credsStore"); !store.empty())
    config.helpers_[""] = store;
  if (const auto helpers = document.find("credHelpers");
      helpers != document.end() && helpers->is_object()) {
    for (const auto& [key, value] : helpers->items()) {
      if (value.is_string()) config.helpers_[split_key(key).registry] = value.get<std::string>();
    }
  }
  // The older .dockercfg is the table of `auths` itself.
  const json& auths = document.contains("auths") ? document["auths"] : document;
  if (auths.is_null()) return config;
  if (!auths.is_object()) return MirrorError::malformed;
  for (const auto& [key, value] : auths.items()) {
    auto credential = read_credential(value);
    if (!credential) continue;
    auto [registry, path] = split_key(key);
    config.entries_.push_back({std::move(registry), std::move(path), std::move(*credential)});
  }
  return config;
}

std::vector<Credential> DockerConfig::find_all(std::string_view registry,
                                               std::string_view repository) const {
  const std::string wanted = canonical_registry(registry);
  std::vector<const Entry*> matches;
  for (const auto& entry : entries_) {
    if (registry_matches(entry.registry, wanted) && repository.starts_with(entry.path))
      matches.push_back(&entry);
  }
  std::ranges::stable_sort(matches, std::greater(), [&](const Entry* entry) {
    return std::tuple(ends_at_segment(entry->path, repository),
                      entry->registry.find('*') == std::string::npos, entry->path.size());
  });
  std::vector<Credential> credentials;
  for (const Entry* entry : matches) credentials.push_back(entry->credential);
  return credentials;
}

std::optional<Credential> DockerConfig::find(std::string_view registry,
                                             std::string_view repository) const {
  const auto all = find_all(registry, repository);
  return all.empty() ? std::nullopt : std::optional(all.front());
}

std::optional<Credential> parse_authorization(std::string_view value) {
  const auto space = value.find(' ');
  if (space == std::string_view::npos) return std::nullopt;
  const std::string rest(trim(value.substr(space)));
  if (iequals(value.substr(0, space), "basic")) return decode_user(rest);
  if (!iequals(value.substr(0, space), "bearer") || rest.empty()) return std::nullopt;
  return Credential{{}, {}, {}, rest};
}

}  // namespace waggle::mirror
