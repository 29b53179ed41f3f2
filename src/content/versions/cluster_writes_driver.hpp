// The writes to backed buckets through any node, as this node knows them. The node implements it.
#pragma once

#include "content/versions/freshness.hpp"

#include <boost/asio/awaitable.hpp>

#include <functional>
#include <vector>

namespace waggle::content {

/// All calls on the node's thread.
class ClusterWrites {
 public:
  virtual ~ClusterWrites() = default;

  /// This node has a backed bucket, and follows the cluster's writes from now on.
  virtual void activate() = 0;
  [[nodiscard]] virtual Freshness& freshness() = 0;
  /// Logs the write at once. The result ends when no member serves an older answer, and need not be
  /// awaited. @pre `ids` is not empty
  virtual boost::asio::awaitable<void> announce(std::vector<SubjectId> ids) = 0;
  /// Names who is told each entry that is_notice(), of any node, in a posted task. It may be empty.
  virtual void on_notice(std::function<void(SubjectId)> listener) = 0;
};

}  // namespace waggle::content
