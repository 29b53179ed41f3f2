// The mirror's HTTP server with its two protocols, OCI and overlaybd. They reach the node only
// through the interfaces of src/content.
#pragma once

#include "base/crypto/identity.hpp"
#include "config/config.hpp"
#include "content/blob_store.hpp"
#include "content/name_service.hpp"
#include "http/client/upstream_driver.hpp"
#include "http/server/http_server_driver.hpp"
#include "mirror/access_driver.hpp"
#include "mirror/oci/oci_driver.hpp"
#include "mirror/oci/registry_client_driver.hpp"
#include "mirror/overlaybd/blobs_driver.hpp"
#include "ops/metrics.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <memory>

namespace waggle::node {

class Activity;

/// All calls on the executor's thread.
class MirrorServer {
 public:
  /// All must outlive the object.
  struct Deps {
    content::BlobStore& store;
    content::NameService& names;
    content::SharedLookups& lookups;
    mirror::UpstreamDriver& upstream;
    mirror::AccessDriver& access;
    const mirror::StorageNames& storage;
    ops::Metrics& metrics;
    Activity& activity;
    const Identity& identity;
    std::size_t workers = 1;                  ///< transfer.threads in effect
    mirror::SharedObjects* shared = nullptr;  ///< see mirror::BlobsConfig
    std::optional<SecretKey> token_secret{};  ///< see mirror::OciConfig
  };

  /// The server does not listen yet. @param livez  answers /livez
  MirrorServer(const boost::asio::any_io_executor& executor, const Config::Mirror& config,
               const Deps& deps, mirror::HttpHandler livez);

  [[nodiscard]] mirror::HttpServer& server() { return server_; }
  [[nodiscard]] mirror::RegistryClient& registries() { return registries_; }

 private:
  mirror::RegistryClient registries_;
  mirror::AccessDriver* access_;  ///< null unless mirror.access is "challenge"
  mirror::OciHandler oci_;
  mirror::BlobsHandler blobs_;
  mirror::HttpServer server_;
};

}  // namespace waggle::node
