// The user name says where a login belongs, or else the first registry that accepts it.
#include "mirror/oci/login_owners.hpp"

#include "base/assert.hpp"
#include "base/crypto/sha256.hpp"
#include "http/auth/auth_challenge.hpp"
#include "http/auth/docker_config.hpp"
#include "http/auth/registry_name.hpp"

#include <array>
#include <utility>

namespace waggle::mirror {
namespace {

/// @source Docker's documentation of personal and organization access tokens
bool has_docker_hub_token(const ClientLogin& login) {
  const auto credential = parse_authorization(login.authorization);
  return credential && (credential->password.starts_with("dckr_pat_") ||
                        credential->password.starts_with("dckr_oat_"));
}

}  // namespace

bool is_docker_hub(std::string_view registry) {
  std::string host = "." + canonical_registry(registry.substr(0, registry.find(':')));
  if (host.ends_with('.')) host.pop_back();
  return host.ends_with(".docker.io") || host.ends_with(".docker.com");
}

ClientLogin ClientLogin::parse(std::string authorization, Purpose purpose) {
  const auto credential = parse_authorization(authorization);
  if (!credential || *credential == Credential()) return {};
  const std::string_view user = credential->username;
  const std::size_t slash = user.find('/');
  const std::string registry =
      slash == std::string_view::npos ? "" : registry_of_segment(user.substr(0, slash));
  if (registry.empty()) return {std::move(authorization), "", purpose};
  return {basic_authorization(user.substr(slash + 1), credential->password),
          canonical_registry(registry), purpose};
}

LoginUse LoginOwners::use_at(const ClientLogin& login, const std::string& registry,
                             bool is_guess) const {
  if (login.authorization.empty()) return LoginUse::send;
  const std::string asked = canonical_registry(registry);
  if (!login.registry.empty()) return login.registry == asked ? LoginUse::send : LoginUse::withhold;
  if (login.purpose == ClientLogin::Purpose::request)
    return is_guess ? LoginUse::withhold : LoginUse::send;
  if (const auto owner = kept_.last(name_of(login)))
    return owner->digest == sha256_of(as_bytes(asked)) ? LoginUse::send : LoginUse::withhold;
  if (!sole_owner_.empty()) {
    const bool is_foreign = has_docker_hub_token(login) && !is_docker_hub(asked);
    return asked == canonical_registry(sole_owner_) && !is_foreign ? LoginUse::send
                                                                   : LoginUse::withhold;
  }
  // A name without its registry means Docker Hub, which refuses unknown names like private ones.
  // It therefore gets only its own tokens, and those go nowhere else.
  const bool is_misplaced = is_docker_hub(asked) != has_docker_hub_token(login);
  if (is_guess || is_misplaced) return LoginUse::withhold;
  if (login.purpose == ClientLogin::Purpose::script) return LoginUse::send;
  return kept_.has_room_for_logins() ? LoginUse::if_refused : LoginUse::withhold;
}

std::string_view LoginOwners::why_withheld(const ClientLogin& login) const {
  if (!login.registry.empty() || kept_.last(name_of(login)))
    return "it belongs to another registry";
  if (!sole_owner_.empty() && !has_docker_hub_token(login))
    return "a plain user name is only for mirror.login_registry";
  if (!kept_.has_room_for_logins())
    return "this node has reached its limit of logins that name no registry";
  if (has_docker_hub_token(login)) return "it is an access token of Docker Hub";
  return "it is no access token of Docker Hub. If the image's name is right, use such a token, or "
         "else";
}

void LoginOwners::note_accepted(const ClientLogin& login, const std::string& registry) {
  WAGGLE_ASSERT(login.purpose == ClientLogin::Purpose::mirror && login.registry.empty());
  const std::string name = name_of(login);
  if (kept_.last(name)) return;
  kept_.keep(name, {sha256_of(as_bytes(canonical_registry(registry))), 0, ""},
             content::SharedLookups::Reach::node);
}

std::string LoginOwners::name_of(const ClientLogin& login) const {
  std::array<std::byte, 16> hash{};
  blake2b(hash, as_bytes(login.authorization), key_.view());
  return std::string(content::SharedLookups::login_prefix) + to_hex(hash);
}

}  // namespace waggle::mirror
