// Runs this node's part of the segment directory over the transfer sessions, and keeps the homes
// informed of what the node holds.
#pragma once

#include "base/rate_limit.hpp"
#include "content/segments/record.hpp"
#include "node/segments/directory_homes.hpp"
#include "node/segments/directory_table.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <functional>
#include <map>
#include <memory>
#include <span>
#include <utility>
#include <vector>

namespace waggle::node {

class CoreLoop;

/// All calls on the executor's thread.
class Directory {
 public:
  /// A node that leaves a request unanswered for this long is passed over for `silent_for`.
  static constexpr Duration reply_time_max = std::chrono::seconds(1);
  static constexpr Duration silent_for = std::chrono::seconds(5);
  /// While transfer.max_download keeps this node from reading, the reply may take this long.
  static constexpr Duration queued_reply_time_max = std::chrono::seconds(3);

  /// What the node holds.
  struct Holdings {
    DirectoryHomes::KeySource keys;
    std::function<bool(DirectoryKey)> has;
    /// Is given each `read` and `read_blob`.
    std::function<void(const NodeId& from, const DirectoryMessage&)> handle;
  };

  /// @param core  must outlive the object
  Directory(const boost::asio::any_io_executor& executor, CoreLoop& core,
            std::shared_ptr<RateLimit> download_limit, Holdings holdings);
  ~Directory();
  Directory(const Directory&) = delete;
  Directory& operator=(const Directory&) = delete;

  /// Sends an `ask` or a `claim` to the key's home. Errors: MirrorError::timeout.
  boost::asio::awaitable<Result<DirectoryMessage>> ask_home(DirectoryMessage request);
  /// Errors: MirrorError::timeout.
  boost::asio::awaitable<Result<DirectoryMessage>> call(NodeId to, DirectoryMessage request);
  void send(const NodeId& to, const DirectoryMessage& message);
  /// This node has begun to hold the key without a claim.
  void publish(DirectoryKey key);
  void confirm(std::span<const content::Confirmation> confirmations, TimePoint at);

  [[nodiscard]] bool do_all_members_take_part();

 private:
  /// A request without a reply yet.
  struct Call {
    DirectoryMessage request;
    TimePoint sent{};
    std::function<void(Result<DirectoryMessage>)> done;  ///< empty if nobody waits
  };
  using CallKey = std::pair<NodeId, std::uint64_t>;

  CallKey begin_call(const NodeId& to, DirectoryMessage request,
                     std::function<void(Result<DirectoryMessage>)> done = {});
  void repeat_calls(const NodeId& to);
  void receive(const NodeId& from, DirectoryMessage message);
  [[nodiscard]] DirectoryMessage answer(const NodeId& from, const DirectoryMessage& request);
  void refresh_members();
  [[nodiscard]] bool is_silent(const NodeId& node) const;
  [[nodiscard]] bool is_live(const NodeId& node) const;
  [[nodiscard]] NodeId home_of(DirectoryKey key);
  boost::asio::awaitable<void> maintain();
  /// Returns false if some home is left to be told.
  boost::asio::awaitable<bool> publish_all();
  void forget_foreign_partitions();

  boost::asio::any_io_executor executor_;
  CoreLoop& core_;
  std::shared_ptr<RateLimit> download_limit_;
  Holdings holdings_;
  NodeId self_;
  DirectoryHomes homes_;
  DirectoryTable table_;
  std::optional<TimePoint> refreshed_at_;
  TimePoint changed_at_{};  ///< of the members
  bool do_all_take_part_ = true;
  bool is_publishing_due_ = true;
  std::uint64_t last_id_;
  std::map<CallKey, Call> calls_;
  std::map<NodeId, TimePoint> silent_until_;
};

}  // namespace waggle::node
