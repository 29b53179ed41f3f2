// One open session of TcpDriver: a connected socket, its ciphers, and the two queues in front of
// it.
#pragma once

#include "base/bytes.hpp"
#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/io/descriptor_driver.hpp"
#include "transfer/io/socket_poll_driver.hpp"
#include "transfer/io/tcp_driver.hpp"
#include "transfer/io/write_batch.hpp"
#include "transfer/session/frame.hpp"
#include "transfer/session/session_crypt.hpp"
#include "transfer/spares.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

namespace waggle::transfer {

/// What all sessions of a driver share, and what outlives the driver until their last handlers have
/// run.
struct TcpShared {
  TcpConfig config;
  std::shared_ptr<SocketPoll> poll;
  Spares<FrameReader> readers;
  Spares<std::unique_ptr<std::byte[]>> batches;  ///< limits::session_write_batch_bytes each
  TcpCallbacks callbacks;
  std::uint64_t sent_bytes = 0;
  std::uint64_t received_bytes = 0;
  std::size_t control_bytes = 0;  ///< control messages queued, all sessions
  bool stopped = false;           ///< after it no callback is made
};

/// Moves frames between the socket and the callbacks until it is closed. Everything on the driver's
/// strand.
class TcpSession : public PolledSocket, public std::enable_shared_from_this<TcpSession> {
 public:
  /// Told from the event loop, once, when the session ended by itself or by close().
  using Ended = std::function<void(SessionId, boost::system::error_code)>;

  TcpSession(SessionId id, boost::asio::ip::tcp::socket socket, const SessionSecrets& secrets,
             bool outgoing, const Endpoint& remote, std::shared_ptr<TcpShared> shared, Ended ended);

  void start();
  void send_control(Bytes message);
  void send_payload(const PayloadHeader& header, PayloadSource source);
  std::size_t recall_payload(const SwarmTag& tag, ChunkIndex chunk);
  /// Closes the socket now and reports `reason` later, from the event loop.
  void close(boost::system::error_code reason);
  /// Closes the socket; Ended is not called any more.
  void close_silently();
  /// As close_silently(), but leaves the socket open until that is called: the peer must not see
  /// the end of this session before it has seen the one that takes its place.
  void abandon();

  [[nodiscard]] SessionId id() const { return id_; }
  [[nodiscard]] const NodeId& peer() const { return peer_; }
  [[nodiscard]] const SecretKey& psk() const { return psk_; }
  [[nodiscard]] bool outgoing() const { return outgoing_; }
  /// The endpoint that was dialled, or that the peer came from.
  [[nodiscard]] const Endpoint& remote() const { return remote_; }
  [[nodiscard]] bool closed() const { return closed_; }
  /// Why it was closed. @pre closed()
  [[nodiscard]] boost::system::error_code reason() const { return reason_; }
  [[nodiscard]] std::size_t queued_bytes() const { return queued_bytes_; }

 private:
  struct QueuedPayload {
    PayloadHeader header;
    PayloadSource source;
    boost::system::error_code failed = {};  ///< of the source
  };
  /// Payload frames that leave in one write.
  struct Batch {
    std::vector<QueuedPayload> frames;
    std::unique_ptr<std::byte[]> memory;  ///< limits::session_write_batch_bytes
    std::size_t size = 0;                 ///< sealed
  };
  /// A run of records that a worker opens, with the memory they lie in.
  struct Run {
    std::vector<Record> records;
    std::vector<std::variant<PayloadFrame, Bytes>> opened;  ///< frames and whole messages, in order
    boost::system::error_code error;                        ///< what ended it early
    std::optional<FrameReader> memory;
  };
  /// Frames on their way into the socket.
  struct Write {
    Batch batch;
    std::size_t done = 0;  ///< of the control messages and the batch [bytes]
    TimePoint begin;
  };
  void on_readable() override;
  void on_writable() override;
  [[nodiscard]] FrameReader spare_reader();
  void want_read(bool wanted);
  /// Once the download rate allows it.
  void read_later(TimePoint due);
  /// After what the loop is at: what is queued until then leaves in one write.
  void write_soon();
  void write();
  /// Gives the socket what it takes. False while it takes no more.
  [[nodiscard]] bool push(Write& write);
  /// Payload is not taken from the queue before its time.
  void wait_for_turn();
  /// Opens and hands up every whole record in the read buffer; a long run of them on a worker, and
  /// what comes meanwhile stays in the buffer.
  void deliver();
  void open_on_worker();
  /// Any thread, one at a time.
  void open(Run& run);
  void opened(Run run);
  [[nodiscard]] boost::system::result<void> deliver(const Record& record);
  void hand_up(const PayloadFrame& frame);
  /// Part of a record is of no use: the loop wakes up when the rest of it is here.
  void wait_for_whole_record();
  /// Seals queued control messages up to one write's worth.
  void seal_controls();
  /// Unless a batch is sealed or being sealed: takes frames from the queue and seals them, on a
  /// worker when they are several, else here.
  void seal_ahead();
  /// Any thread, one at a time.
  void seal(Batch& batch);
  void sealed(Batch batch);
  /// What the kernel has not given to the network yet.
  std::size_t unsent_bytes();
  /// The frames of the batch leave for the socket.
  void report_sent(const Batch& batch);
  void enqueue(std::size_t bytes);
  /// A control message left the queue, or all did.
  void uncount_control(std::size_t bytes);

  SessionId id_;
  boost::asio::any_io_executor executor_;
  Descriptor socket_;
  boost::asio::steady_timer turn_;  // to write payload
  TimePoint payload_at_{};          // no payload is taken from the queue before
  bool outgoing_;
  Endpoint remote_;
  NodeId peer_;
  SecretKey psk_;
  std::shared_ptr<TcpShared> shared_;
  Ended ended_;
  SessionSealer sealer_;
  SessionOpener opener_;
  std::optional<FrameReader> reader_;  ///< while it holds a part of a record, or several
  ControlJoiner joiner_;
  int low_water_ = 1;                    ///< SO_RCVLOWAT of the socket
  bool opening_ = false;                 // on a worker
  boost::asio::steady_timer read_more_;  // when the download rate allows it
  PayloadPlace place_;

  std::deque<Bytes> controls_;
  std::deque<QueuedPayload> payloads_;
  std::size_t queued_bytes_ = 0;
  WriteBatch batch_;
  std::size_t control_bytes_ = 0;  // of controls_: they lie in memory, payload does not
  Bytes control_batch_;
  std::optional<Batch> sealed_;
  std::optional<Write> write_;
  bool write_posted_ = false;
  bool sealing_ = false;  // on a worker
  bool closed_ = false;
  boost::system::error_code reason_;
};

}  // namespace waggle::transfer
