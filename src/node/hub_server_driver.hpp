// The Hugging Face mirror: its HTTP server, its handler and the cluster's client of the Hub.
#pragma once

#include "config/config.hpp"
#include "http/server/http_server_driver.hpp"
#include "mirror/huggingface/hub_client_driver.hpp"
#include "mirror/huggingface/hub_handler_driver.hpp"
#include "mirror/huggingface/xet/xet_store_driver.hpp"
#include "ops/metrics.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <optional>
#include <string>

namespace waggle::node {

class Activity;

/// All calls on the executor's thread.
class HubServer {
 public:
  /// All must outlive the object.
  struct Deps {
    content::BlobStore& store;
    content::SharedLookups& lookups;
    mirror::UpstreamDriver& upstream;
    ops::Metrics& metrics;
    Activity& activity;
    std::size_t workers = 1;                  ///< transfer.threads in effect
    mirror::SharedObjects* shared = nullptr;  ///< null: content without a digest is not shared
    const KeyRing& keys;
    boost::asio::any_io_executor readers;  ///< threads that may wait for a file
    std::string data_dir;
    bool awaits_proof = false;      ///< transfer.early_bytes is `own`
    bool is_load_balanced = false;  ///< node.load_balanced
  };

  /// The server does not listen yet.
  HubServer(const boost::asio::any_io_executor& executor, const Config::HuggingFace& config,
            const Deps& deps);

  [[nodiscard]] mirror::HubHandler& handler() { return handler_; }
  [[nodiscard]] mirror::HttpServer& server() { return server_; }
  /// False if the certificate cannot be used. That is logged, and the server must not listen.
  [[nodiscard]] bool may_listen() const { return may_listen_; }
  [[nodiscard]] mirror::HubClient& client() { return client_; }
  /// The node with its own token, if it has one. A changed token file counts within a second.
  [[nodiscard]] mirror::HubCaller node_caller();
  /// Changes of the token and the certificate count from now on.
  void reread_files();

 private:
  bool may_listen_ = true;
  std::string token_file_;
  std::string authorization_;
  std::string token_problem_;  ///< the last one that was logged
  std::optional<TimePoint> token_read_at_;
  mirror::HubEndpoint endpoint_;
  mirror::HubClient client_;
  mirror::UnhashedFiles unhashed_;
  mirror::XetStore xet_;
  mirror::HubHandler handler_;
  mirror::HttpServer server_;
};

}  // namespace waggle::node
