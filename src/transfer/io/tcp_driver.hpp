// TcpDriver: the sockets of the transfer spoke. It listens, dials, shakes hands, and moves frames;
// what they mean is the core's business. Handshakes and callbacks run on one strand, open
// sessions on that or on threads of their own. Page:
// docs/internals/wire-transfer.md.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/identity.hpp"
#include "base/crypto/keys.hpp"
#include "base/crypto/random_source.hpp"
#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/io/shared_rate_limit_driver.hpp"
#include "base/limits.hpp"
#include "transfer/error.hpp"
#include "transfer/io/send_sample.hpp"
#include "transfer/io/shared_bytes.hpp"
#include "transfer/io/tcp_tuning.hpp"
#include "transfer/session/frame.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace waggle::transfer {

struct TcpConfig {
  std::vector<Endpoint> bind;  ///< listening sockets; port 0 picks one; "[::]" takes IPv4 too,
                               ///< and nothing else on a host without IPv6
  std::string cluster_name = "waggle";
  std::size_t sessions_max = limits::sessions_max;
  std::size_t connections_per_peer = 1;  ///< the most; they are added while they raise the rate
  bool has_offers = true;                ///< see capability::offers
  std::size_t half_open_max = limits::half_open_handshakes_max;
  std::size_t half_open_per_address_max = limits::half_open_per_address_max;
  std::size_t send_queue_bytes_max = limits::session_send_queue_bytes_max;
  std::size_t control_queue_bytes_max = limits::session_control_queue_bytes_max;
  std::size_t control_queues_bytes_max = limits::control_queues_bytes_max;  ///< all sessions
  Duration handshake_timeout = limits::handshake_timeout;
  Duration dial_timeout = limits::dial_timeout;
  Duration move_window = limits::session_move_window;
  /// Threads that share the open sessions' sockets and ciphers. 0: the strand runs them.
  std::size_t socket_threads = 0;
  /// Payload sent; control messages do not wait.
  std::shared_ptr<SharedRateLimit> upload = std::make_shared<SharedRateLimit>();
  /// All that is read: the peer's TCP is slowed by a window that stays full.
  std::shared_ptr<SharedRateLimit> download = std::make_shared<SharedRateLimit>();
  std::uint8_t dscp = 0;  ///< RFC 2474 code point of every session's packets, 0 to 63
  bool allow_aes = true;  ///< offer AEGIS-128L and AES-256-GCM for payload where this CPU has AES
  /// Runs for each control message on its socket's thread. on_control gets the result.
  std::function<bool(ByteView message)> check_control;
  TcpTuning tuning{};
};

/// Answers out.size() bytes of the frame's data from `offset` on, when their turn has come; so a
/// queued frame costs no memory. They lie in `out`, or where they stay as they are while the source
/// lives. Called once for each record, or never when the session ends first; it is called, also
/// concurrently, and destroyed on any thread. It may block for a file read. On an error the frame
/// is dropped and on_payload_unavailable told.
using PayloadSource =
    std::function<boost::system::result<ByteView>(std::size_t offset, MutableByteView out)>;

/// A source whose data lie in `bytes` from `begin` on; keeps `bytes` alive until sent. Nothing
/// ties it to the local store: bytes of a chunk that is not proven yet can be passed on.
/// @pre begin + the frame's length <= bytes->size()
[[nodiscard]] PayloadSource payload_of(std::shared_ptr<const Bytes> bytes, std::size_t begin = 0);

/// All are called on the driver's strand, from the event loop: never from inside a call to the
/// driver, never after stop(). Each may call the driver. Unset ones are skipped.
struct TcpCallbacks {
  /// The peer has proven that it holds the cluster key and is `peer`. One session per peer is open
  /// at a time; one that takes the place of another is told of before the other's end, so that work
  /// goes over to it.
  std::function<void(SessionId, const NodeId& peer, bool outgoing, const Endpoint& remote)>
      on_session_open;
  /// A dial ended without a session with that peer. A zero id: a dial of "whoever answers".
  std::function<void(const NodeId&, boost::system::error_code)> on_dial_failed;
  /// Once per on_session_open, also after close(). What was queued or under way on it is lost.
  std::function<void(SessionId, const NodeId& peer, boost::system::error_code)> on_session_closed;
  std::function<void(SessionId, Bytes message, bool is_checked)> on_control;
  /// `data` has one part for each limits::payload_bytes_max, which the callee may keep.
  std::function<void(SessionId, const PayloadHeader&, std::span<SharedBytes> data)> on_payload;
  /// It is sealed and leaves for the socket. This comes before any answer of the peer to it; for a
  /// frame that is no piece, up to InboxTuning::delay_max late.
  std::function<void(SessionId, const PayloadHeader&)> on_payload_sent;
  std::function<void(SessionId, const PayloadHeader&, boost::system::error_code)>
      on_payload_unavailable;
  /// Encloses each batch of on_control and on_payload* calls, which it makes by calling `deliver`.
  std::function<void(const std::function<void()>& deliver)> on_batch;
  /// What the peer advertises now, the preferred address first. It must not call the driver.
  std::function<std::vector<Endpoint>(const NodeId& peer)> addresses_of;
  /// For handshakes_total{result}; `outgoing` tells who dialled.
  std::function<void(boost::system::error_code, bool outgoing)> on_handshake_failed;
};

/// The transfer spoke's sockets. All calls on one strand (an io_context run by one thread).
///
/// One session per pair of nodes. The dialler gives up before its last handshake message when a
/// session with the peer is open by then. Of two simultaneous dials the one by the smaller node id
/// survives, on both sides. Any later session replaces the open one: its dialler has restarted, or
/// moves to another key or path. A session whose path fails is dialled again (SessionPath) and ends
/// as timed_out; one that returns to a better path ends as session_moved. Sends: control messages
/// overtake queued payload frames; both kinds keep their own order, also if the session has several
/// connections.
///
/// Floods: of incoming connections that have shown no key the oldest makes room for a newcomer, so
/// strangers cost a bounded number of descriptors and lock nobody out (docs/reference/maxima.md).
class TcpDriver {
 public:
  /// `identity` and `random` must outlive the driver. Throws boost::system::system_error when the
  /// process may open no further descriptor. @pre sodium_init() was called; 1 <= keys.size() <= 2
  TcpDriver(boost::asio::any_io_executor executor, TcpConfig config, KeyRing keys,
            const Identity& identity, RandomSource& random, TcpCallbacks callbacks);
  /// Stops, and joins the socket threads.
  ~TcpDriver();
  TcpDriver(const TcpDriver&) = delete;
  TcpDriver& operator=(const TcpDriver&) = delete;

  /// Opens the listening sockets; the system's error when one cannot be bound (then none is open).
  [[nodiscard]] boost::system::result<void> start();
  /// Listens on `bind` from now on. Sessions stay open; those whose local address is not among
  /// `own` are dialled again. @return the system's error if an endpoint cannot be bound; the others
  /// are open, and the call may be repeated
  [[nodiscard]] boost::system::result<void> rebind(const std::vector<Endpoint>& bind,
                                                   const std::vector<Endpoint>& own);
  /// Closes everything; no callback comes after it. Idempotent.
  void stop();
  /// Where it listens, in the order of TcpConfig::bind, ports resolved.
  [[nodiscard]] std::vector<Endpoint> local_endpoints() const;

  /// Tries the endpoints in order, each with a head start over the next, until one answers as
  /// `expected` (zero: whoever answers). Nothing
  /// happens when a session with `expected` is open or being dialled. Ends in on_session_open or
  /// on_dial_failed; in neither when the peer's own dial won meanwhile. Beyond limits::dials_max:
  /// on_dial_failed.
  void dial(const NodeId& expected, std::vector<Endpoint> endpoints);
  /// Queues a control message; unknown sessions are ignored (their on_session_closed is on its
  /// way). A queue beyond send_queue_bytes_max, or control messages beyond their own bounds, close
  /// the session (queue_full). @pre message.size() <= control_frame_bytes_max
  void send_control(SessionId session, Bytes message);
  /// True if the session takes frames of up to limits::wide_frame_bytes_max.
  [[nodiscard]] bool is_wide(SessionId session) const;
  /// See capability::offers.
  [[nodiscard]] bool has_offers(SessionId session) const;
  /// Queues a payload frame. @pre header.length <= limits::payload_bytes_max, unless is_wide()
  /// @param link_time  not zero: a piece, which takes so long on the uplink. It waits until the
  /// pieces before it, of all sessions, have nearly left the host (PieceGate)
  void send_payload(SessionId session, const PayloadHeader& header, PayloadSource source,
                    Duration link_time = {});
  /// Takes back the queued payload frames of a chunk that are no pieces. O(queue).
  /// @return how many; those sealed already leave
  std::size_t recall_payload(SessionId session, const SwarmTag& tag, ChunkIndex chunk);
  /// So many requested payload frames are still to come from the session. Up to half of them may
  /// then wait for each other, to be reported in one batch. Until this call, none waits.
  void expect_payload(SessionId session, std::size_t frames);
  void close(SessionId session);
  /// Bytes queued and not yet sealed; 0 for unknown sessions.
  [[nodiscard]] std::size_t queued_bytes(SessionId session) const;
  /// Replaces the ring. Sessions opened with a key that is gone are closed (key_retired). Those
  /// that this side dialled under a key that is no longer the first move: they are dialled again
  /// under the first, in random order within about limits::session_move_window, and end as
  /// session_moved once the new one is open; until it is, they go on. @pre 1 <= keys.size() <= 2
  void set_keys(KeyRing keys);
  /// Open sessions by the key they were opened with, in the order of the ring.
  [[nodiscard]] std::vector<std::size_t> sessions_by_key() const;

  /// The sum of what was measured while payload went to the peer on the present session.
  [[nodiscard]] SendSample sent_to(const NodeId& peer) const;
  [[nodiscard]] PacketCounts packet_counts(SessionId id) const;
  /// True if bytes of the session wait in the kernel for the network.
  [[nodiscard]] bool is_link_busy(SessionId id) const;
  /// The other end of the session with the peer, if there is one.
  [[nodiscard]] std::optional<Endpoint> remote_of(const NodeId& peer) const;
  [[nodiscard]] std::size_t session_count() const;
  /// Of all sessions.
  [[nodiscard]] std::size_t connection_count() const;
  /// Incoming connections whose handshake is not over.
  [[nodiscard]] std::size_t half_open_count() const;
  /// Bytes on all sessions since start, as the sockets saw them.
  [[nodiscard]] std::uint64_t sent_bytes() const;
  [[nodiscard]] std::uint64_t received_bytes() const;

 private:
  class Core;
  struct Threads;
  std::unique_ptr<Threads> threads_;
  std::shared_ptr<Core> core_;
};

}  // namespace waggle::transfer
