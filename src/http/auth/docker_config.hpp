// Credentials from a docker config.json: the `auths` table, as docker, podman and kubelet's secrets
// write it, and the names of helpers that know others.
#pragma once

#include "http/auth/registry_name.hpp"
#include "http/error.hpp"

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::mirror {

struct Credential {
  std::string username;
  std::string password;
  std::string identity_token;  ///< an OAuth2 refresh token; username and password are then unused
  std::string registry_token;  ///< a bearer token that is sent as it is
  bool operator==(const Credential&) const = default;
};

class DockerConfig {
 public:
  /// MirrorError::malformed when `json` is no object, or `auths` none; single entries that cannot
  /// be read are left out. As in Go, the names of members match in any letter case.
  /// @param problem  gets the line, key and cause of the error or of the first entry that was left
  ///                 out, without any secret; else ""
  [[nodiscard]] static Result<DockerConfig> parse(std::string_view json,
                                                  std::string* problem = nullptr);

  /// The credentials that the kubelet would try for a repository, the most specific first. A key's
  /// host may have `*` within its labels. `registry` is host[:port]; docker.io, index.docker.io and
  /// registry-1.docker.io are one.
  [[nodiscard]] std::vector<Credential> find_all(std::string_view registry,
                                                 std::string_view repository) const;
  /// The first of find_all().
  [[nodiscard]] std::optional<Credential> find(std::string_view registry,
                                               std::string_view repository) const;
  /// The credential helper for a registry (`credHelpers`, else `credsStore`); empty: none.
  [[nodiscard]] std::string helper(std::string_view registry) const;
  [[nodiscard]] std::size_t size() const { return entries_.size(); }
  /// The registries that have an entry, as written, with repeats.
  [[nodiscard]] std::vector<std::string> registries() const {
    std::vector<std::string> names;
    names.reserve(entries_.size());
    for (const Entry& entry : entries_) names.push_back(entry.registry);
    return names;
  }

 private:
  struct Entry {
    std::string registry;
    std::string path;  ///< "" or "team/app"
    Credential credential;
  };
  std::vector<Entry> entries_;
  std::map<std::string, std::string> helpers_;  ///< by canonical registry; "": for all others
};

/// By the rule of DockerConfig::find_all(). @param pattern  HOST[:PORT][/PATH]
[[nodiscard]] bool matches_image(std::string_view pattern, std::string_view registry,
                                 std::string_view repository);

/// What a credential helper prints. MirrorError::no_credential for anything but Username and
/// Secret.
[[nodiscard]] Result<Credential> parse_helper_answer(std::string_view json);

/// The credential in a client's Basic or Bearer Authorization value; nullopt for anything else.
[[nodiscard]] std::optional<Credential> parse_authorization(std::string_view value);

}  // namespace waggle::mirror
