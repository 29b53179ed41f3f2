// The S3 listener and what stands behind it: the object table, the backing stores and shared reads.
#pragma once

#include "http/server/http_server_driver.hpp"
#include "node/objects/object_table_driver.hpp"
#include "objects/api/object_reads_driver.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <memory>

namespace waggle::ops {
class Metrics;
}
namespace waggle::mirror::s3 {
class BucketJanitor;
class Handler;
}  // namespace waggle::mirror::s3

namespace waggle::node {

class Activity;
struct ConfigResult;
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
    std::size_t workers = 1;  ///< transfer.threads in effect
  };

  /// The server does not listen yet. Throws StartError if the table's journal cannot be used.
  ObjectServer(const boost::asio::any_io_executor& executor, const Deps& deps);
  ~ObjectServer();

  [[nodiscard]] mirror::HttpServer& server() { return *server_; }
  /// False if the certificate cannot be used. That is logged, and the server must not listen.
  [[nodiscard]] bool may_listen() const { return may_listen_; }
  [[nodiscard]] ObjectTableDriver& table() { return table_; }
  [[nodiscard]] const mirror::s3::BackingStores& stores() const { return stores_; }
  [[nodiscard]] mirror::s3::ObjectReads& reads() { return reads_; }
  /// True for a pair of objects.access_keys_file.
  [[nodiscard]] bool is_access_key(const mirror::s3::Credentials& keys);
  /// Changes of the access keys, the certificate and the stores' credentials count from now on.
  void reread_files();

 private:
  ObjectTableDriver table_;
  mirror::s3::BackingStores stores_;
  mirror::s3::ObjectReads reads_;
  std::unique_ptr<mirror::s3::BucketJanitor> janitor_;
  std::unique_ptr<AccessKeyFile> keys_;
  std::unique_ptr<mirror::s3::Handler> handler_;
  std::unique_ptr<mirror::HttpServer> server_;
  bool may_listen_ = true;
};

}  // namespace waggle::node
