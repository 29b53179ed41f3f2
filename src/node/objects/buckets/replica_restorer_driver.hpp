// Makes a good replica out of what this node has already: verifies a stored copy, repairs a damaged
// one chunk by chunk, or copies containerd's. It also lends the bytes of this node's files, good or
// not, to other nodes that repair theirs.
#pragma once

#include "base/digest.hpp"
#include "base/ids.hpp"
#include "content/blob_writer.hpp"
#include "node/objects/buckets/peer_calls_driver.hpp"

#include <boost/asio/awaitable.hpp>

#include <cstddef>
#include <memory>
#include <set>
#include <vector>

namespace waggle::node {

class CoreLoop;
class LocalBlobs;
class PayloadDriver;

/// All calls on the executor's thread.
class ReplicaRestorer {
 public:
  /// All must outlive the object.
  struct Deps {
    CoreLoop& core;
    PayloadDriver& payload;
    LocalBlobs& local;
    PeerCalls& calls;
  };
  explicit ReplicaRestorer(const Deps& deps) : deps_(deps) {}

  /// True if waggle's own store lists the piece.
  [[nodiscard]] bool is_stored(const content::Piece& piece) const;
  /// True if, besides, all its chunks were checked lately.
  [[nodiscard]] bool is_verified(const content::Piece& piece) const;
  /// True if this node has a file that salvage() can work with.
  [[nodiscard]] bool has_material(const Digest& digest) const;
  /// True if the store has a good copy afterwards. @pre the blob is held
  /// @param sources  the nodes to ask first
  boost::asio::awaitable<bool> salvage(content::Piece piece, std::vector<NodeId> sources);

  /// Takes read_block and read_midstates.
  void serve(const NodeId& from, const objects::Message& request);

 private:
  struct Job;

  boost::asio::awaitable<bool> verify(Digest digest);
  boost::asio::awaitable<bool> restore(std::shared_ptr<Job> job);
  boost::asio::awaitable<bool> find_midstates(std::shared_ptr<Job> job);
  boost::asio::awaitable<bool> replace_chunk(std::shared_ptr<Job> job, ChunkIndex chunk);
  /// Reads the chunk into the job. A node that is silent or has no such file leaves its sources.
  boost::asio::awaitable<bool> fetch_chunk(std::shared_ptr<Job> job, NodeId source,
                                           ChunkIndex chunk);
  boost::asio::awaitable<bool> import(content::Piece piece);
  void add_to_catalog(const content::Piece& piece);

  Deps deps_;
  std::set<Digest> in_progress_;
  std::size_t serving_count_ = 0;
};

}  // namespace waggle::node
