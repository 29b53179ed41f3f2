// The S3 listener and what stands behind it: the object table, the backing stores and shared reads.
#pragma once

#include "config/config.hpp"
#include "http/server/http_server_driver.hpp"
#include "node/objects/buckets/backed_names.hpp"
#include "node/objects/buckets/object_table_driver.hpp"
#include "objects/api/object_reads_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/steady_timer.hpp>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace waggle::ops {
class Metrics;
}
namespace waggle::mirror::s3 {
class BucketJanitor;
class Grant;
class Handler;
}  // namespace waggle::mirror::s3

namespace waggle::node {

class Activity;
class AccessKeyFile;

/// All calls on the executor's thread.
class ObjectServer {
 public:
  /// All must outlive the object.
  struct Deps {
    const ConfigResult& config;
    ObjectTableDriver::Deps table;
    mirror::SharedObjects& shared;
    mirror::UpstreamDriver& upstream;
    ops::Metrics& metrics;
    Activity& activity;
    content::NameService& names;
    std::size_t workers = 1;  ///< transfer.threads in effect
  };

  /// The server does not listen yet. Throws StartError if the table's journal cannot be used.
  ObjectServer(const boost::asio::any_io_executor& executor, const Deps& deps);
  ~ObjectServer();

  [[nodiscard]] mirror::HttpServer& server() { return *server_; }
  /// False if the certificate cannot be used. That is logged, and the server must not listen.
  [[nodiscard]] bool may_listen() const { return may_listen_; }
  [[nodiscard]] ObjectTableDriver& table() { return table_; }
  /// A reload changes the map, but every entry that it has had lives as long as this object.
  [[nodiscard]] const mirror::s3::BackingStores& stores() const { return stores_; }
  [[nodiscard]] mirror::s3::ObjectReads& reads() { return reads_; }
  /// True for a pair of objects.access_keys_file.
  [[nodiscard]] bool is_access_key(const mirror::s3::Credentials& keys);
  /// Changes of the access keys, the certificate and the stores' credentials count from now on.
  void reread_files();
  /// Applies objects.buckets and objects.grants. Requests under way keep their store and grant.
  void reconfigure(const Config& config);
  /// Null if objects.grants does not list the key.
  [[nodiscard]] std::shared_ptr<const mirror::s3::Grant> grant_of(
      std::string_view access_key) const;
  /// The local buckets that have the name of one of this node's backed buckets.
  [[nodiscard]] std::vector<std::string> hidden_buckets() const;

 private:
  /// The only function that changes stores_.
  void set_stores(const Config& config);
  /// The name of a live member that backs the bucket; this node comes first. Cost O(members).
  [[nodiscard]] std::optional<std::string> backer_of(std::string_view bucket) const;
  /// Publishes the backed names and logs hidden buckets, after `delay` and then periodically.
  void watch_names_after(Duration delay);

  Deps deps_;
  ObjectTableDriver table_;
  mirror::s3::BackingStores stores_;
  std::map<std::string, BucketConfig> buckets_;  ///< the settings of stores_
  /// Requests and cached versions may still refer to these. One for each distinct setting that a
  /// reload has replaced; it is used again if that setting returns.
  std::vector<std::pair<BucketConfig, mirror::s3::BackingStores::node_type>> retired_stores_;
  std::map<std::string, std::shared_ptr<const mirror::s3::Grant>, std::less<>> grants_;
  BackedNames backed_names_;
  std::vector<std::string> logged_hidden_;
  boost::asio::steady_timer names_timer_;
  mirror::s3::ObjectReads reads_;
  std::unique_ptr<mirror::s3::BucketJanitor> janitor_;
  std::unique_ptr<AccessKeyFile> keys_;
  std::unique_ptr<mirror::s3::Handler> handler_;
  std::unique_ptr<mirror::HttpServer> server_;
  bool may_listen_ = true;
};

}  // namespace waggle::node
