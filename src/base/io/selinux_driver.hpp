// The SELinux label that lets every container read a file, as `podman -v DIR:DIR:z` sets it.
#pragma once

#include <sys/xattr.h>

#include <array>
#include <string>
#include <string_view>

namespace waggle {

inline constexpr std::string_view container_label = "system_u:object_r:container_file_t:s0";

/// Empty without SELinux.
[[nodiscard]] inline std::string selinux_label_of(const std::string& path) {
  std::array<char, 256> label{};
  ::getxattr(path.c_str(), "security.selinux", label.data(), label.size() - 1);
  return label.data();
}

/// @return false, with errno set
inline bool set_container_label(const std::string& path) {
  const std::string label(container_label);
  return ::lsetxattr(path.c_str(), "security.selinux", label.c_str(), label.size() + 1, 0) == 0;
}

}  // namespace waggle
