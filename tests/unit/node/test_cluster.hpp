// Real daemons inside the test's process, each on its own thread, joined over loopback.
#pragma once

#include "base/endpoint.hpp"
#include "config/config.hpp"
#include "content/blob_store.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace waggle::node::test {

class TestCluster {
 public:
  using Work = std::function<void(const boost::asio::any_io_executor&, content::BlobStore&)>;

  /// Returns when every node is ready and knows all the others. The nodes have no HTTP listeners.
  explicit TestCluster(std::size_t node_count, const Config::Mirror& mirror = {});
  /// Drains all nodes.
  ~TestCluster();

  /// Runs `work` on the node's thread and waits for it.
  void run_on(std::size_t node, const Work& work);

 private:
  class Node;
  std::string directory_;
  std::vector<std::unique_ptr<Node>> nodes_;
};

/// Polls until `condition` holds. @return false after a minute
[[nodiscard]] bool wait_until(const std::function<bool()>& condition);

}  // namespace waggle::node::test
