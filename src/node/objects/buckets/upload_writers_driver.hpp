// The writers of uploads to local buckets. A body goes into this node's store or, from the moment
// that has no room, to a spool on another node.
#pragma once

#include "base/digest.hpp"
#include "base/ids.hpp"
#include "content/blob_writer.hpp"
#include "node/objects/buckets/peer_calls_driver.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

namespace waggle::node {

class CacheWriters;

/// Its writers have no descriptor. All calls on the executor's thread.
class UploadWriters final : public content::BlobWriters {
 public:
  /// @param local, calls  must outlive the object
  UploadWriters(CacheWriters& local, PeerCalls& calls, boost::asio::any_io_executor workers,
                boost::asio::any_io_executor readers)
      : local_(local), calls_(calls), workers_(std::move(workers)), readers_(std::move(readers)) {}

  [[nodiscard]] std::unique_ptr<content::BlobWriter> create(Observer observer) override;
  /// The node on which a live writer has committed this blob, unless that is this node.
  [[nodiscard]] std::optional<NodeId> spool_of(const Digest& digest) const;
  /// True if a running upload has written this node's file of the blob.
  [[nodiscard]] bool has_stored(const Digest& digest) const { return stored_.contains(digest); }

 private:
  class Writer;
  class Remote;

  CacheWriters& local_;
  PeerCalls& calls_;
  boost::asio::any_io_executor workers_;  ///< touch no disk
  boost::asio::any_io_executor readers_;
  std::multiset<Digest> stored_;
  std::multimap<Digest, NodeId> spooled_;
};

}  // namespace waggle::node
