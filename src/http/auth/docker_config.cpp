// Keys of `auths` are hosts, URLs ("https://index.docker.io/v1/") or hosts with a path.
#include "http/auth/docker_config.hpp"

#include "base/bytes.hpp"
#include "base/files/json_document.hpp"
#include "base/files/json_text.hpp"
#include "base/text.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <tuple>

namespace waggle::mirror {
namespace {

using nlohmann::json;

/// The key of the member `name`, which may be spelled in another case; `name` if there is none.
std::string key_of(const json& object, const std::string& name) {
  if (object.contains(name)) return name;
  for (auto it = object.begin(); it != object.end(); ++it) {
    if (iequals(it.key(), name)) return it.key();
  }
  return name;
}

/// Null if there is none.
const json& member_of(const json& object, std::string_view name) {
  static const json absent;
  const auto found = object.find(key_of(object, std::string(name)));
  return found == object.end() ? absent : *found;
}

std::string string_member(const json& object, const std::string& name) {
  const json& value = member_of(object, name);
  return value.is_string() ? value.get<std::string>() : std::string();
}

using KeyPath = std::vector<std::string>;

KeyPath below(KeyPath path, const std::string& key) {
  path.push_back(key);
  return path;
}

/// Describes the first member that cannot be used, and counts the others.
class MemberProblems {
 public:
  explicit MemberProblems(std::string_view text) : text_(text) {}

  void note(const KeyPath& path, const std::string& cause) {
    if (++count_ > 1) return;
    first_ = "line " + std::to_string(json_line_of(text_, path)) + ": ";
    for (const std::string& key : path) {
      // A key that is a URL may hold a password.
      const std::string shown = key.substr(key.rfind('@') + 1, key_bytes_shown);
      first_ += (&key == path.data() ? "" : ".") + json_quoted(shown);
    }
    first_ += " " + cause;
  }

  /// False, with a note, if the member `name` of the object at `path` is set to another type.
  bool has_type(const json& object, const KeyPath& path, const std::string& name,
                json::value_t type) {
    const json& value = member_of(object, name);
    if (value.is_null() || value.type() == type) return true;
    note(below(path, key_of(object, name)),
         type == json::value_t::string ? "is not a string in quotes" : "is not an object in { }");
    return false;
  }

  [[nodiscard]] std::string text() const {
    return count_ > 1 ? first_ + " (and " + std::to_string(count_ - 1) + " more)" : first_;
  }

 private:
  static constexpr std::size_t key_bytes_shown = 100;
  std::string_view text_;
  std::string first_;
  std::size_t count_ = 0;
};

/// From base64 of "user:password".
std::optional<Credential> decode_user(std::string encoded) {
  // base64(1) wraps lines, and a shell may turn the line ends into spaces.
  std::erase_if(encoded, [](char c) { return c == '\n' || c == '\r' || c == ' ' || c == '\t'; });
  std::ranges::replace(encoded, '-', '+');  // the URL-safe alphabet
  std::ranges::replace(encoded, '_', '/');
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

/// @param path  of the entry, for `problems`
std::optional<Credential> read_credential(const json& entry, const KeyPath& path,
                                          MemberProblems& problems) {
  const auto text_of = [&](const char* name) {
    problems.has_type(entry, path, name, json::value_t::string);
    return string_member(entry, name);
  };
  Credential credential{text_of("username"), text_of("password"), {}, {}};
  if (const auto auth = text_of("auth"); !auth.empty()) {
    if (const auto user = decode_user(auth)) {
      credential = *user;
    } else {
      problems.note(below(path, key_of(entry, "auth")), "is not the base64 of USER:PASSWORD");
    }
  }
  // `echo USER:PASSWORD | base64` encodes a line end too.
  credential.password.erase(credential.password.find_last_not_of("\r\n") + 1);
  credential.identity_token = trim_pasted(text_of("identitytoken"));
  const std::string token(trim_pasted(text_of("registrytoken")));
  // The token goes into a header as it is.
  if (std::ranges::all_of(token, [](char c) { return c > ' '; })) {
    credential.registry_token = token;
  } else {
    problems.note(below(path, key_of(entry, "registrytoken")),
                  "contains a character that is not valid in a token");
  }
  if (!credential.identity_token.empty() || !credential.registry_token.empty()) return credential;
  if (credential.username.empty() && !credential.password.empty())
    problems.note(path, "has a password but no user name");
  // Registries lock an account after too many wrong passwords.
  const json& password = member_of(entry, "password");
  const bool lost_password =
      credential.password.empty() && !password.is_null() && !password.is_string();
  if (credential.username.empty() || lost_password) return std::nullopt;
  return credential;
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

/// By canonical registry; "" stands for all others.
std::map<std::string, std::string> read_helpers(const json& document, MemberProblems& problems) {
  std::map<std::string, std::string> helpers;
  problems.has_type(document, {}, "credsStore", json::value_t::string);
  if (const auto store = string_member(document, "credsStore"); !store.empty()) helpers[""] = store;
  if (!problems.has_type(document, {}, "credHelpers", json::value_t::object)) return helpers;
  const KeyPath path{key_of(document, "credHelpers")};
  const json& table = member_of(document, "credHelpers");
  for (const auto& [key, value] : table.items()) {
    if (problems.has_type(table, path, key, json::value_t::string) && value.is_string())
      helpers[split_key(key).registry] = value.get<std::string>();
  }
  return helpers;
}

}  // namespace

Result<Credential> parse_helper_answer(std::string_view text) {
  const auto document = parse_json(text);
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

Result<DockerConfig> DockerConfig::parse(std::string_view text, std::string* problem) {
  const JsonDocument document = parse_json_object(text);
  const json& root = document.root;
  MemberProblems problems(text);
  if (!document.problem.empty() || !problems.has_type(root, {}, "auths", json::value_t::object)) {
    if (problem != nullptr) *problem = document.problem + problems.text();
    return MirrorError::malformed;
  }
  DockerConfig config;
  config.helpers_ = read_helpers(root, problems);
  // The older .dockercfg is the table of `auths` itself.
  const std::string auths_key = key_of(root, "auths");
  const bool has_auths = root.contains(auths_key);
  const KeyPath path = has_auths ? KeyPath{auths_key} : KeyPath{};
  const json& auths = has_auths ? root[auths_key] : root;
  for (const auto& [key, value] : auths.items()) {
    if (has_auths) problems.has_type(auths, path, key, json::value_t::object);
    if (!value.is_object()) continue;
    auto credential = read_credential(value, below(path, key), problems);
    if (!credential) continue;
    auto scope = split_key(key);
    config.entries_.push_back(
        {std::move(scope.registry), std::move(scope.path), std::move(*credential)});
  }
  if (problem != nullptr) *problem = problems.text();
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

bool matches_image(std::string_view pattern, std::string_view registry,
                   std::string_view repository) {
  const std::string host = canonical_registry(take_until(pattern, '/'));
  return registry_matches(host, canonical_registry(registry)) && repository.starts_with(pattern);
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
