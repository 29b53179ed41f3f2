// Which of the kernel's congestion controls a TCP socket uses.
#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <array>
#include <string_view>

namespace waggle {

/// Takes cubic where the host's default is BBR; what else the host prefers is left alone. Advice: a
/// kernel that refuses still carries the connection.
inline void avoid_bbr(int socket) {
  constexpr std::string_view instead = "cubic";
  std::array<char, 16> name{};  // TCP_CA_NAME_MAX
  socklen_t size = name.size();
  if (::getsockopt(socket, IPPROTO_TCP, TCP_CONGESTION, name.data(), &size) != 0) return;
  if (std::string_view(name.data()) != "bbr") return;
  static_cast<void>(
      ::setsockopt(socket, IPPROTO_TCP, TCP_CONGESTION, instead.data(), instead.size()));
}

}  // namespace waggle
