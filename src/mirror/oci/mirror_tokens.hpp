// The tokens of the mirror's own token endpoint. A token is the client's Authorization value,
// encrypted, so the node keeps no password between requests, and a token outlasts a restart.
#pragma once

#include "base/crypto/keys.hpp"

#include <chrono>
#include <span>
#include <string>
#include <string_view>

namespace waggle::mirror {

class MirrorTokens {
 public:
  /// enroot never renews its token, so one must last for the longest pull.
  static constexpr std::chrono::seconds lifetime = std::chrono::hours(24);

  explicit MirrorTokens(const SecretKey& key) : key_(key) {}

  /// A token for the named things, in characters that need no escaping in a URL.
  /// @param authorization  may be empty @pre no name has a blank or a line end
  [[nodiscard]] std::string seal(std::chrono::sys_seconds now, std::string_view authorization,
                                 std::span<const std::string> names, RandomSource& random) const;
  /// The Authorization value in a token. Empty if the token has expired, has another key, or is
  /// not for `name`.
  [[nodiscard]] std::string open(std::chrono::sys_seconds now, std::string_view token,
                                 std::string_view name) const;
  /// The token in an Authorization value; empty if that has none of any node.
  [[nodiscard]] static std::string_view token_in(std::string_view authorization);

 private:
  SecretKey key_;
};

}  // namespace waggle::mirror
