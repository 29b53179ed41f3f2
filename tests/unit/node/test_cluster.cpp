// Configuration, threads and shutdown of the in-process daemons.
#include "unit/node/test_cluster.hpp"

#include "base/crypto/keys.hpp"
#include "daemon/daemon_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/system/log_driver.hpp"

#include <doctest/doctest.h>
#include <sodium.h>
#include <boost/asio/post.hpp>

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <future>
#include <thread>
#include <utility>

#include <unistd.h>

namespace waggle::node::test {
namespace {

/// A loopback address that is derived from the process id, so that parallel runs do not collide.
std::string cluster_endpoint(std::size_t node) {
  const auto pid = static_cast<unsigned>(::getpid());
  return fmt::format("127.{}.{}.{}:{}", 128 + (pid >> 16U), (pid >> 8U) & 255U, pid & 255U,
                     17'001 + node);
}

ConfigResult node_config(const std::string& directory, std::size_t node,
                         const Config::Mirror& mirror) {
  ConfigResult result;
  Config& config = result.config;
  config.node.name = "n" + std::to_string(node);
  config.node.data_dir = directory + "/" + config.node.name;
  config.cluster.key_files = {directory + "/key"};
  config.cluster.bind = {cluster_endpoint(node)};
  config.cluster.broadcast = "unicast";
  if (node > 0) config.cluster.join = {cluster_endpoint(0)};
  config.transfer.threads = 1;
  config.upstream.certs_dirs.clear();
  config.mirror = mirror;
  config.mirror.bind.clear();
  config.ops.bind.clear();
  config.ops.socket.clear();
  config.cache.max_bytes = {.bytes = limits::GiB};
  config.cache.min_free = {.bytes = limits::MiB};
  config.cache.containerd_content_store.clear();
  config.kubernetes.events = "off";
  return result;
}

}  // namespace

class TestCluster::Node final : private Daemon {
 public:
  explicit Node(const ConfigResult& config)
      : Daemon(config, [config] { return config; }), thread_([this] { run(); }) {}
  ~Node() override { thread_.join(); }

  void perform(const Work& work) {
    std::promise<void> done;
    boost::asio::post(context(), [&] {
      work(context().get_executor(), content().store());
      done.set_value();
    });
    done.get_future().wait();
  }

  bool has_joined(std::size_t node_count) {
    bool joined = false;
    perform([&](const auto&, content::BlobStore& store) {
      joined = store.ready() && core().distributor().gossip().live().size() == node_count;
    });
    return joined;
  }

  void begin_drain() {
    boost::asio::post(context(), [this] { drain(); });
  }

 private:
  std::thread thread_;
};

TestCluster::TestCluster(std::size_t node_count, const Config::Mirror& mirror)
    : directory_("/tmp/waggle-cluster-XXXXXX") {
  REQUIRE(sodium_init() >= 0);
  REQUIRE(::mkdtemp(directory_.data()) != nullptr);
  std::signal(SIGPIPE, SIG_IGN);
  set_log_levels("warn", {});
  SystemRandomSource random;
  std::ofstream(directory_ + "/key") << ClusterKey::generate(random).to_base64();
  for (std::size_t node = 0; node < node_count; ++node)
    nodes_.push_back(std::make_unique<Node>(node_config(directory_, node, mirror)));
  for (const auto& node : nodes_) CHECK(wait_until([&] { return node->has_joined(node_count); }));
}

TestCluster::~TestCluster() {
  for (const auto& node : nodes_) node->begin_drain();
  nodes_.clear();
  std::filesystem::remove_all(directory_);
}

void TestCluster::run_on(std::size_t node, const Work& work) { nodes_.at(node)->perform(work); }

bool wait_until(const std::function<bool()>& condition) {
  const auto give_up = std::chrono::steady_clock::now() + std::chrono::minutes(1);
  while (!condition()) {
    if (std::chrono::steady_clock::now() > give_up) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  return true;
}

}  // namespace waggle::node::test
