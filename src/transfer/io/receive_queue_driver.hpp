// ReceiveQueue: puts the records that a session's connections receive back into the order in which
// they were queued, joins them into frames, and passes them to the inbox.
#pragma once

#include "base/error.hpp"
#include "base/ids.hpp"
#include "transfer/io/send_queue_driver.hpp"
#include "transfer/io/session_inbox_driver.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <variant>
#include <vector>

namespace waggle::transfer {

struct ArrivedRecord {
  std::uint64_t index = 0;     ///< among the session's payload records
  std::uint64_t controls = 0;  ///< so many control messages come before it
  PayloadHeader header;
  SharedBytes data;
};
using Arrival = std::variant<ControlReceived, ArrivedRecord>;

/// All calls on any thread.
class ReceiveQueue {
 public:
  ReceiveQueue(SessionId session, std::shared_ptr<TcpShared> shared)
      : session_(session), shared_(std::move(shared)) {}
  ~ReceiveQueue() { shared_->early_bytes -= early_bytes_; }
  ReceiveQueue(const ReceiveQueue&) = delete;
  ReceiveQueue& operator=(const ReceiveQueue&) = delete;

  /// Takes all of `arrivals`, which came on one connection.
  /// Error: bad_payload, for an index that was used before or records that make no frame.
  /// @param caller  as for SessionInbox::add
  [[nodiscard]] Result<void> add(std::vector<Arrival>& arrivals,
                                 const boost::asio::any_io_executor& caller);
  /// True if too much waits for its turn, in all sessions together.
  [[nodiscard]] bool is_full() const {
    return shared_->early_bytes >= shared_->config.tuning.early_bytes_max;
  }
  /// Returns true if the record before `index` is not through yet. Then `resume` is called once it
  /// is, on any thread.
  [[nodiscard]] bool pauses(std::uint64_t index, const std::function<void()>& resume);

 private:
  // All need mutex_.
  [[nodiscard]] Result<void> add(ArrivedRecord record);
  [[nodiscard]] Result<void> release_due();
  [[nodiscard]] Result<void> join(ArrivedRecord record);

  const SessionId session_;
  const std::shared_ptr<TcpShared> shared_;
  std::mutex mutex_;  ///< guards all below, and keeps the order in which events reach the inbox
  std::uint64_t controls_ = 0;
  std::uint64_t next_index_ = 0;
  std::map<std::uint64_t, ArrivedRecord> early_;
  std::size_t early_bytes_ = 0;
  std::multimap<std::uint64_t, std::function<void()>> paused_;
  std::optional<PayloadReceived> frame_;  ///< whose last record has not come
  std::vector<SessionEvent> events_;
};

}  // namespace waggle::transfer
