// Connects the core to the transfer sockets: TCP sessions and the optional multicast group.
// Executes the core's send commands and feeds received frames back into it.
#pragma once

#include "base/io/shared_rate_limit_driver.hpp"
#include "base/rate_limit.hpp"
#include "node/core/distributor.hpp"
#include "node/system/log_limiter.hpp"
#include "transfer/io/tcp_driver.hpp"
#include "transfer/multicast/early_frames.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

namespace waggle::ops {
class Metrics;
}
namespace waggle::transfer {
class MulticastDriver;
}

namespace waggle::node {

struct Config;
class ContentPath;
class CrecChecker;
class CoreLoop;

/// All calls on the executor's thread. Everything but set_rates() needs a prior listen().
class TransferLinks {
 public:
  /// All must outlive the object.
  struct Deps {
    const Config& config;
    const Identity& identity;
    RandomSource& random;
    CoreLoop& core;
    ContentPath& content;
    ops::Metrics& metrics;
  };

  TransferLinks(boost::asio::any_io_executor executor, const Deps& deps);
  ~TransferLinks();

  /// Listens for sessions on `bound`. Once; TcpDriver::rebind() follows changes.
  /// @return the system's error if an address cannot be bound
  [[nodiscard]] Result<void> listen(const std::vector<Endpoint>& bound, const KeyRing& keys);
  /// Joins the group of transfer.multicast, if one is configured and not joined yet. A failure is
  /// logged, and all data then travels on sessions.
  void join_multicast(const std::vector<Endpoint>& bound, const KeyRing& keys);

  void execute(Dial& dial);
  void execute(transfer::SendControl& send);
  void execute(const transfer::SendBlock& send);
  void execute(const transfer::RecallBlocks& recall);
  void execute(const transfer::CloseSession& close);

  void set_keys(const KeyRing& keys);
  /// Applies transfer.max_upload and transfer.max_download of `config`.
  void set_rates(const Config& config);
  /// Drops buffered multicast frames that no download has claimed in time.
  void expire_early_frames();

  [[nodiscard]] transfer::TcpDriver& tcp() { return *tcp_; }
  /// Fetches from upstream, and content in messages, count against the same limits.
  [[nodiscard]] TransferLimits limits() const { return {upload_, download_}; }

 private:
  /// One check of a chunk of a complete blob, for all requests of a batch in a row.
  struct ChunkCheck {
    Digest digest;
    ChunkIndex chunk{};
    std::optional<bool> is_sound;  ///< once it is over
    std::vector<transfer::SendBlock> waiting;
  };

  [[nodiscard]] transfer::TcpCallbacks session_callbacks();
  void add_payload_callbacks(transfer::TcpCallbacks& callbacks);
  /// Feeds one batch of the sessions' events into the core.
  void run_batch(const std::function<void()>& deliver);
  void send_block(const transfer::SendBlock& send);
  void send_checked_block(const transfer::SendBlock& send, bool is_sound);
  /// Returns false if no download wants the frame.
  bool receive_payload(SessionId session, const transfer::PayloadHeader& header,
                       std::span<transfer::SharedBytes> data);
  bool receive_group_frame(const transfer::PayloadHeader& header, ByteView data);
  void receive_multicast(const NodeId& sender, const transfer::PayloadHeader& header,
                         ByteView data);
  /// Tells the core that a frame left the send queue: handed to the kernel, or dropped.
  void payload_left(SessionId session, const transfer::PayloadHeader& header);

  boost::asio::any_io_executor executor_;
  const Config& config_;
  const Identity& identity_;
  RandomSource& random_;
  CoreLoop& core_;
  ContentPath& content_;
  ops::Metrics& metrics_;
  LogLimiter log_limiter_;
  /// Shared with sessions and fetches, which may outlive this object for a moment.
  std::shared_ptr<SharedRateLimit> upload_ = std::make_shared<SharedRateLimit>();
  std::shared_ptr<RateLimit> download_ = std::make_shared<RateLimit>();
  /// Paces the sessions on their threads. run_batch() charges their bytes to download_ too.
  std::shared_ptr<SharedRateLimit> session_download_ = std::make_shared<SharedRateLimit>();
  std::uint64_t charged_bytes_ = 0;  ///< of TcpDriver::received_bytes()
  // Of the running batch.
  bool is_in_batch_ = false;
  std::shared_ptr<ChunkCheck> last_check_;
  std::vector<SessionId> answering_;           ///< the sessions that brought requested frames
  std::shared_ptr<CrecChecker> crec_checker_;  ///< null unless sockets have threads
  transfer::EarlyFrames early_frames_;
  std::unique_ptr<transfer::MulticastDriver> multicast_;  ///< null unless the group was joined
  std::unique_ptr<transfer::TcpDriver> tcp_;
};

}  // namespace waggle::node
