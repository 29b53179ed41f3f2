// Which user is at the other end of a unix socket, and a directory that only one user may enter.
#pragma once

#include "base/bytes.hpp"
#include "base/io/read_file_driver.hpp"

#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <sys/socket.h>
#include <sys/xattr.h>

#include <cstdint>
#include <optional>
#include <string>

namespace waggle {

/// nullopt for a user whom this process's user namespace does not map. All those have the same id.
[[nodiscard]] inline std::optional<std::uint32_t> peer_uid_of(int socket) {
  static const std::string unmapped = [] {
    const auto map = read_file("/proc/self/uid_map", 65536);
    if (map && map->find("4294967295") != std::string::npos) return std::string();
    const auto overflow = read_file("/proc/sys/kernel/overflowuid", 64);
    return overflow ? *overflow : "65534\n";
  }();
  ucred peer{};
  socklen_t size = sizeof(peer);
  if (::getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0 ||
      std::to_string(peer.uid) + "\n" == unmapped)
    return std::nullopt;
  return peer.uid;
}

/// nullopt for a process outside this one's PID namespace.
[[nodiscard]] inline std::optional<int> peer_pid_of(int socket) {
  ucred peer{};
  socklen_t size = sizeof(peer);
  if (::getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0 || peer.pid <= 0)
    return std::nullopt;
  return peer.pid;
}

/// An ACL that admits only the owner and this user.
[[nodiscard]] inline Bytes acl_admitting(std::uint32_t uid) {
  Bytes acl;
  append_le<std::uint32_t>(acl, POSIX_ACL_XATTR_VERSION);
  const auto add = [&acl, uid](std::uint16_t tag, std::uint16_t rights) {
    append_le(acl, tag);
    append_le(acl, rights);
    append_le(acl, tag == ACL_USER ? uid : UINT32_MAX);
  };
  add(ACL_USER_OBJ, ACL_READ | ACL_WRITE | ACL_EXECUTE);
  add(ACL_USER, ACL_READ | ACL_EXECUTE);
  add(ACL_GROUP_OBJ, 0);
  add(ACL_MASK, ACL_READ | ACL_EXECUTE);
  add(ACL_OTHER, 0);
  return acl;
}

/// Sets that ACL. The mode's group bits are then the user's. @return false, with errno set
[[nodiscard]] inline bool admit_only(const std::string& path, std::uint32_t uid) {
  const Bytes acl = acl_admitting(uid);
  return ::setxattr(path.c_str(), "system.posix_acl_access", acl.data(), acl.size(), 0) == 0;
}

[[nodiscard]] inline bool admits_only(int directory, std::uint32_t uid) {
  const Bytes wanted = acl_admitting(uid);
  Bytes acl(wanted.size());
  return ::fgetxattr(directory, "system.posix_acl_access", acl.data(), acl.size()) > 0 &&
         acl == wanted;
}

}  // namespace waggle
