// What the kernel knows about a TCP connection.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace waggle {

/// Linux's tcp_info. glibc's ends before the later fields, and <linux/tcp.h> cannot be included
/// beside Asio. Fields that the kernel lacks keep their values.
struct KernelTcpInfo {
  std::uint8_t state, ca_state, retransmits, probes, backoff;
  std::array<std::uint32_t, 2> unused_1;
  std::uint32_t snd_mss, rcv_mss, unacked;
  std::array<std::uint32_t, 6> unused_2;
  std::uint32_t last_data_recv_ms, last_ack_recv_ms;
  std::array<std::uint32_t, 2> unused_3;
  std::uint32_t rtt_us;
  std::array<std::uint32_t, 7> unused_4;
  std::uint32_t total_retrans;
  std::uint64_t pacing_rate, max_pacing_rate;
  std::uint64_t bytes_acked;
  std::array<std::uint32_t, 5> unused_5;
  std::uint32_t min_rtt_us;
  std::array<std::uint64_t, 2> unused_6;
  std::uint64_t busy_time_us, rwnd_limited_us;  ///< since Linux 4.10
  std::array<std::uint32_t, 11> unused_7;
  std::uint32_t snd_wnd = UINT32_MAX;  ///< since Linux 5.4
};
static_assert(offsetof(KernelTcpInfo, bytes_acked) == 120 &&
              offsetof(KernelTcpInfo, min_rtt_us) == 148 &&
              offsetof(KernelTcpInfo, busy_time_us) == 168 &&
              offsetof(KernelTcpInfo, snd_wnd) == 228);

inline KernelTcpInfo tcp_info_of(int socket) {
  KernelTcpInfo info{};
  socklen_t size = sizeof(info);
  static_cast<void>(::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size));
  return info;
}

}  // namespace waggle
