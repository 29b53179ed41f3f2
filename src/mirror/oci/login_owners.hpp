// Which registry a client's login belongs to. A client keeps one login for the mirror's host and
// offers it for every image, so the mirror must keep it from the other registries.
#pragma once

#include "base/crypto/keys.hpp"
#include "content/shared_lookups.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace waggle::mirror {

struct ClientLogin {
  /// What the user has given the login for.
  enum class Purpose : std::uint8_t {
    request,  ///< this request's registry
    mirror,   ///< the mirror's host
    script,   ///< either of them: `curl -u` and `curl --netrc` look alike
  };
  std::string authorization{};  ///< as the registry gets it; empty: none
  std::string registry{};       ///< from a user name of the form REGISTRY/USER
  Purpose purpose = Purpose::request;

  /// A login that was given to the mirror's host, with the registry taken off the user name.
  [[nodiscard]] static ClientLogin parse(std::string authorization, Purpose purpose);
};

/// True for every name and port of Docker Hub.
[[nodiscard]] bool is_docker_hub(std::string_view registry);

enum class LoginUse : std::uint8_t {
  send,
  if_refused,  ///< only after the registry has refused the request without it
  withhold,
};

/// Keeps a keyed hash of each accepted login on this node's disk. Other nodes get none, because
/// they could test guesses of the password against it.
class LoginOwners {
 public:
  /// @param kept  must outlive the object
  /// @param sole_owner  not empty: the registry of all plain logins that have no owner yet
  LoginOwners(content::SharedLookups& kept, const SecretKey& key, std::string sole_owner = "")
      : kept_(kept), key_(key), sole_owner_(std::move(sole_owner)) {}

  /// @param is_guess  the name may mean another registry
  [[nodiscard]] LoginUse use_at(const ClientLogin& login, const std::string& registry,
                                bool is_guess) const;
  /// Completes "your login was not sent, because". @pre use_at() withholds it, without a guess
  [[nodiscard]] std::string_view why_withheld(const ClientLogin& login) const;
  /// The registry has refused a request without the login, and granted it with the login.
  void note_accepted(const ClientLogin& login, const std::string& registry);

 private:
  [[nodiscard]] std::string name_of(const ClientLogin& login) const;

  content::SharedLookups& kept_;
  SecretKey key_;
  std::string sole_owner_;
};

}  // namespace waggle::mirror
