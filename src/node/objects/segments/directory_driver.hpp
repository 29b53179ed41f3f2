// Runs this node's part of the segment directory over the transfer sessions.
#pragma once

#include "base/rate_limit.hpp"
#include "node/objects/segments/directory_node.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>

namespace waggle::node {

class CoreLoop;

/// The functions are those of DirectoryNode. All calls on the executor's thread.
class Directory {
 public:
  using ReadHandler = std::function<void(DirectoryNode::Read)>;

  /// @param core  must outlive the object
  Directory(const boost::asio::any_io_executor& executor, CoreLoop& core,
            std::shared_ptr<RateLimit> download_limit, DirectoryNode::Holdings holdings,
            ReadHandler on_read);
  ~Directory();
  Directory(const Directory&) = delete;
  Directory& operator=(const Directory&) = delete;

  /// Call it once, when the holdings are loaded and before any call().
  void start();
  /// Errors: MirrorError::timeout.
  boost::asio::awaitable<Result<DirectoryMessage>> call(std::optional<NodeId> to,
                                                        DirectoryMessage request);
  boost::asio::awaitable<Result<DirectoryMessage>> ask_home(DirectoryKey key);
  void send(const NodeId& to, const DirectoryMessage& message);
  void publish(DirectoryKey key);
  void confirm(std::span<const content::Confirmation> confirmations, TimePoint at);

  [[nodiscard]] DirectoryNode& node() { return node_; }

 private:
  void drain();
  boost::asio::awaitable<void> maintain();

  boost::asio::any_io_executor executor_;
  CoreLoop& core_;
  std::shared_ptr<RateLimit> download_limit_;
  ReadHandler on_read_;
  DirectoryNode node_;
  std::map<DirectoryNode::CallId, std::function<void(Result<DirectoryMessage>)>> waiting_;
};

}  // namespace waggle::node
