// The cluster's multicast group for fresh chunks: one datagram reaches all members that listen.
// What is lost stays lost: peers offer it on sessions. Page: docs/internals/wire-transfer.md,
// "Multicast"; decision D-178.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/keys.hpp"
#include "base/crypto/random_source.hpp"
#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/io/shared_rate_limit_driver.hpp"
#include "base/io/udp_socket_driver.hpp"
#include "transfer/io/tcp_driver.hpp"
#include "transfer/multicast/link_pace.hpp"
#include "transfer/multicast/multicast_seal.hpp"
#include "transfer/session/frame.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <variant>

namespace waggle::transfer {

struct MulticastConfig {
  Endpoint group;
  MulticastInterface interface;  ///< of the group's family
  std::string cluster_name = "waggle";
  /// As TcpConfig::upload.
  std::shared_ptr<SharedRateLimit> upload = std::make_shared<SharedRateLimit>();
};

/// Called on the executor, from the event loop. Views are valid during the call only.
struct MulticastCallbacks {
  std::function<void(const NodeId& sender, ByteView message)> on_control;
  std::function<void(const NodeId& sender, const PayloadHeader&, ByteView data)> on_payload;
  /// It left for the socket, or was dropped because its bytes could not be read.
  std::function<void(const PayloadHeader&)> on_payload_sent;
};

struct MulticastStats {
  std::uint64_t sent_bytes = 0, received_bytes = 0;  ///< datagrams with their seals
  std::uint64_t refused = 0;                         ///< datagrams that did not open
};

/// All calls on one strand. Messages and frames leave in the order they were given in, a message in
/// one datagram with the frame behind it. The socket's queue is short: a full link makes senders
/// wait, loses nothing here, and has some room left for others.
class MulticastDriver {
 public:
  /// `random` must outlive the driver.
  MulticastDriver(boost::asio::any_io_executor executor, MulticastConfig config,
                  const KeyRing& keys, const NodeId& self, RandomSource& random,
                  MulticastCallbacks callbacks);
  ~MulticastDriver();
  MulticastDriver(const MulticastDriver&) = delete;
  MulticastDriver& operator=(const MulticastDriver&) = delete;

  /// Joins the group; the system's error when that fails.
  [[nodiscard]] Result<void> start();
  void stop();
  void set_keys(const KeyRing& keys);

  /// @pre message.size() + 4 <= multicast_control_bytes_max
  void send_control(Bytes message);
  /// @pre header.length <= limits::cell_bytes
  void send_payload(const PayloadHeader& header, PayloadSource source);

  [[nodiscard]] const MulticastStats& stats() const { return stats_; }

 private:
  struct Frame {
    PayloadHeader header;
    PayloadSource source;
  };
  using Item = std::variant<Bytes, Frame>;

  void write_soon();
  void write();
  void write_at(TimePoint due);
  /// The next datagram, taken off the queue.
  [[nodiscard]] Bytes next_datagram();
  void receive(MutableByteView datagram);
  void renew_sealer(const KeyRing& keys);

  boost::asio::any_io_executor executor_;
  MulticastConfig config_;
  NodeId self_;
  RandomSource& random_;
  MulticastCallbacks callbacks_;
  std::optional<GroupSealer> sealer_;
  GroupOpener opener_;
  std::shared_ptr<UdpSocket> socket_;
  boost::asio::steady_timer turn_;  ///< when the upload rate allows more
  std::deque<Item> queue_;          ///< bounded by MulticastGroup::has_room
  Bytes waiting_;                   ///< sealed, and the socket takes nothing
  bool is_writing_ = false;         ///< a write is due, or waits
  LinkPace pace_;
  MulticastStats stats_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace waggle::transfer
