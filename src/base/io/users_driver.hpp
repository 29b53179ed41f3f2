// The machine's user database. Both calls may block, as on LDAP.
#pragma once

#include <pwd.h>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace waggle {

inline constexpr std::size_t user_entry_bytes_max = 16'384;

[[nodiscard]] inline std::optional<std::uint32_t> uid_of(const std::string& name) {
  std::vector<char> buffer(user_entry_bytes_max);
  passwd entry{};
  passwd* found = nullptr;
  if (!name.empty()) ::getpwnam_r(name.c_str(), &entry, buffer.data(), buffer.size(), &found);
  return found == nullptr ? std::nullopt : std::optional(entry.pw_uid);
}

/// The number itself if the user has no name.
[[nodiscard]] inline std::string user_name_of(std::uint32_t uid) {
  std::vector<char> buffer(user_entry_bytes_max);
  passwd entry{};
  passwd* found = nullptr;
  ::getpwuid_r(uid, &entry, buffer.data(), buffer.size(), &found);
  return found == nullptr ? std::to_string(uid) : entry.pw_name;
}

}  // namespace waggle
