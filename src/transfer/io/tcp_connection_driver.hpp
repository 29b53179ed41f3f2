// One connection of an open session: a socket and its ciphers, between the session's SendQueue and
// its ReceiveQueue.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/io/descriptor_driver.hpp"
#include "transfer/io/receive_queue_driver.hpp"
#include "transfer/io/send_queue_driver.hpp"
#include "transfer/io/session_inbox_driver.hpp"
#include "transfer/io/session_loop_driver.hpp"
#include "transfer/io/socket_poll_driver.hpp"
#include "transfer/io/unsent_limit.hpp"
#include "transfer/io/upload_turn.hpp"
#include "transfer/io/write_batch.hpp"
#include "transfer/session/frame.hpp"
#include "transfer/session/session_crypt.hpp"
#include "transfer/spares.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

namespace waggle::transfer {

/// What the connections on one thread share.
struct LoopResources {
  boost::asio::any_io_executor executor;
  std::shared_ptr<TcpShared> shared;
  std::shared_ptr<SocketPoll> poll;
  Spares<FrameReader> readers;
  Spares<std::unique_ptr<std::byte[]>> batches;
};

/// Moves frames until it is closed. All calls on the thread of its LoopResources.
class TcpConnection : public PolledSocket, public std::enable_shared_from_this<TcpConnection> {
 public:
  TcpConnection(ConnectionSetup setup, std::shared_ptr<LoopResources> loop);

  void start();
  /// Writes what the queue holds, unless a write is waiting for the socket.
  void wake();
  /// Stops reading and writing, but leaves the socket open.
  void abandon();
  /// Closes the socket without an event.
  void close();

 private:
  /// Payload records that leave in one write.
  struct Batch {
    PayloadRun run;                     ///< its records until they are sealed
    std::vector<SessionEvent> reports;  ///< from then on
    std::unique_ptr<std::byte[]> memory;
    std::size_t size = 0;  ///< sealed
  };
  /// Frames on their way into the socket.
  struct Write {
    Batch batch;
    std::size_t done = 0;  ///< of the control messages and the batch [bytes]
    TimePoint begin;
  };
  void on_readable() override;
  void on_writable() override;
  /// Closes the socket and reports why.
  void fail(boost::system::error_code reason);
  void want_read(bool wanted);
  /// Once the download rate allows it.
  void read_later(TimePoint due);
  /// Resumes reading; may be called on any thread.
  [[nodiscard]] std::function<void()> resumer();
  /// A further connection ends once both sides have sent their last position.
  void end_if_done();
  /// Opens every whole record in the read buffer into received_, up to the first bad one.
  [[nodiscard]] boost::system::result<void> open_records();
  [[nodiscard]] boost::system::result<void> open(const Record& record);
  [[nodiscard]] boost::system::result<void> take_position(const StreamPosition& position);
  /// Part of a record is of no use: the loop wakes up when the rest of it is here.
  void wait_for_whole_record();
  void write();
  /// Makes the next write_. Returns false if there is nothing to write.
  [[nodiscard]] bool begin_write();
  /// Gives the socket what it takes. False while it takes no more.
  [[nodiscard]] bool push(Write& write);
  /// Waits for the queue or the upload rate. Returns false if there is work after all.
  [[nodiscard]] bool rest();
  /// Unless a batch is sealed already: takes frames from the queue and seals them.
  void seal_ahead();
  void seal(Batch& batch);
  [[nodiscard]] std::size_t run_bytes_max() const;
  /// What the kernel has not given to the network yet.
  std::size_t unsent_bytes();

  const SessionId session_;
  const ConnectionId id_;
  const bool is_first_;
  const bool is_wide_;
  std::shared_ptr<LoopResources> loop_;
  TcpShared& shared_;
  std::shared_ptr<SendQueue> queue_;
  std::shared_ptr<ReceiveQueue> receiving_;
  std::shared_ptr<Descriptor> socket_;
  bool closed_ = false;
  bool is_confirmed_;  ///< the peer counts it as part of the session
  bool has_sent_last_ = false;

  SessionOpener opener_;
  std::optional<FrameReader> reader_;  ///< while it holds a part of a record
  ControlJoiner joiner_;
  StreamPosition position_;              ///< of the next payload record
  std::uint64_t read_until_ = 0;         ///< the index after that of the last payload record
  std::vector<Arrival> received_;        ///< of one read
  std::vector<SessionEvent> news_;       ///< about the connection itself
  int low_water_ = 1;                    ///< SO_RCVLOWAT of the socket
  boost::asio::steady_timer read_more_;  // when the download rate allows it

  SessionSealer sealer_;
  boost::asio::steady_timer turn_;  // to write payload
  UploadTurn upload_turn_;
  WriteBatch batch_;
  UnsentLimit unsent_limit_;
  Bytes control_batch_;
  std::optional<Batch> sealed_;
  std::optional<Write> write_;
};

}  // namespace waggle::transfer
