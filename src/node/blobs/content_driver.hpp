// What the mirror asks of this node: readers on local blobs and on swarms, tags, and requests
// passed on to upstream.
#pragma once

#include "cache/io/store_driver.hpp"
#include "content/content_source.hpp"
#include "http/client/upstream_driver.hpp"
#include "http/error.hpp"
#include "node/blobs/fetch_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/blobs/payload_driver.hpp"
#include "node/config/config.hpp"
#include "node/distributor.hpp"
#include "node/names/image_names_driver.hpp"
#include "node/names/tag_resolver_driver.hpp"
#include "ops/metrics.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace waggle::node {

/// Of the client that asks.
[[nodiscard]] ops::Protocol protocol_of(const mirror::BlobRequest& request);
/// For logs.
[[nodiscard]] const char* to_text(transfer::SwarmError error);

class LocalReader;
class SwarmReader;
class ContentDriver;

/// A client that is being given a blob: counted as long as it lives.
class Reading {
 public:
  Reading(ContentDriver& content, const Digest& digest);
  ~Reading();
  Reading(const Reading&) = delete;
  Reading& operator=(const Reading&) = delete;

 private:
  ContentDriver& content_;
  Digest digest_;
};

/// Everything the content side needs from the node; all outlive it.
struct ContentDeps {
  Distributor& distributor;
  PayloadDriver& payload;
  LocalBlobs& local;
  FetchDriver& fetches;
  mirror::UpstreamDriver& upstream;
  ops::Metrics& metrics;
  CoreInput input;
  std::function<TimePoint()> now;
  std::function<std::uint64_t()> wall_ms;
};

/// All calls on the strand.
class ContentDriver final : public mirror::ContentSource {
 public:
  ContentDriver(boost::asio::any_io_executor strand, const Config::Mirror& config,
                const std::string& cluster_name, ContentDeps deps);
  ~ContentDriver() override;

  // mirror::ContentSource
  [[nodiscard]] bool ready() const override;
  [[nodiscard]] bool still_serves(const Digest& digest) const override;
  [[nodiscard]] bool draining() const override { return draining_; }
  /// Clients that are being given a blob.
  [[nodiscard]] std::size_t open_readers() const { return open_readers_; }
  [[nodiscard]] std::optional<mirror::BlobInfo> known(const Digest& digest) const override;
  [[nodiscard]] std::unique_ptr<mirror::BlobReader> open(const mirror::BlobRequest& request,
                                                         const mirror::RangeSpec* range) override;
  [[nodiscard]] std::unique_ptr<mirror::BlobReader> open_url(
      const mirror::UrlSource& source, const mirror::RangeSpec* range) override;
  void async_resolve_tag(const mirror::TagRequest& request,
                         mirror::Callback<mirror::ResolvedTag> done) override {
    tags_.async_resolve(request, std::move(done));
  }
  void async_forward(const mirror::ForwardRequest& request,
                     mirror::Callback<mirror::ForwardResponse> done) override;

  // Events of the core.
  void swarm_size(SwarmId swarm, std::uint64_t size);
  void chunk_ready(SwarmId swarm, ChunkIndex chunk, transfer::ChunkSource source);
  /// The blob's first bytes, signed by the node that fetches them; the chunk is not whole yet.
  void head_ready(SwarmId swarm, Bytes head);
  void swarm_proven(SwarmId swarm);
  /// From now on nothing of it is given out before its proof.
  void swarm_tainted(SwarmId swarm);
  void swarm_failed(SwarmId swarm, transfer::SwarmError error);
  /// `discard`: its bytes were worthless; readers that gave some of them out are cut, the others
  /// wait on.
  void swarm_closed(SwarmId swarm, bool discard);
  void set_draining() { draining_ = true; }
  /// What containerd calls its images: known tags from now on, also to the cluster, while upstream
  /// is down.
  void set_image_names(const std::vector<NamedImage>& images) { tags_.set_image_names(images); }
  /// Tags that clients or containerd have for manifests and indexes, as "registry/repository:tag".
  [[nodiscard]] std::map<Digest, std::set<std::string>> names() const { return tags_.names(); }
  /// "registry/repository" that a client named last for this content; empty: none since the start.
  [[nodiscard]] std::string place_of(const Digest& digest) const;

 private:
  friend class Reading;
  friend class SizeReader;
  friend class SwarmReader;
  friend class LocalReader;
  friend class UrlReader;
  /// What readers need to know of an open swarm.
  struct Swarm {
    std::optional<BlobLayout> layout;
    std::vector<transfer::ChunkSource> sources;
    Bitfield present;
    bool proven = false;
    bool tainted = false;  ///< only proven bytes may be given out
    Bytes
        head;  ///< its first bytes, which may come before its layout, until the first chunk is here
    bool closed = false;  ///< the core is done with it; its last reader's leaving forgets it
    ops::Protocol protocol = ops::Protocol::oci;  ///< of the client that opened it
    std::set<ReaderId> readers;
  };

  /// Runs `work` on the strand and hands its result over, unless this object is gone by then.
  template <typename T>
  void answer(boost::asio::awaitable<Result<T>> work, mirror::Callback<T> done);
  /// HEAD of the blob upstream.
  void async_size(const mirror::BlobRequest& request, mirror::Callback<mirror::BlobInfo> done);
  boost::asio::awaitable<Result<mirror::BlobInfo>> ask_size(mirror::BlobRequest request);
  [[nodiscard]] std::optional<SwarmId> open_swarm(const mirror::BlobRequest& request,
                                                  const std::string& origin);
  [[nodiscard]] std::unique_ptr<mirror::BlobReader> open_once(const mirror::BlobRequest& request,
                                                              const mirror::RangeSpec* range);
  [[nodiscard]] std::unique_ptr<mirror::BlobReader> open_unshared(
      const mirror::BlobRequest& request, const mirror::RangeSpec* range);
  [[nodiscard]] FetchTarget fetch_target(const mirror::BlobRequest& request) const;
  void sweep(const transfer::Exchange& exchange);
  void wake(SwarmId swarm);
  void wake(ReaderId reader);
  /// Bytes from `offset` on that lie in no file yet: for readers that wait for their first.
  void give_first(SwarmId swarm, std::uint64_t offset, ByteView bytes, mirror::Source source);
  void forget_if_done(SwarmId swarm);
  boost::asio::awaitable<Result<mirror::ForwardResponse>> forward(mirror::ForwardRequest request);

  boost::asio::any_io_executor strand_;
  const Config::Mirror& config_;
  ContentDeps deps_;
  TagResolver tags_;
  std::map<SwarmId, Swarm> swarms_;
  std::map<ReaderId, SwarmReader*> readers_;
  std::map<Digest, std::string> places_;
  std::uint64_t next_reader_ = 1;
  struct ReadBlob {
    std::size_t readers = 0;
    TimePoint last;  ///< when one of them left
  };
  std::map<Digest, ReadBlob> read_blobs_;  ///< now or lately
  std::size_t open_readers_ = 0;
  std::size_t swept_at_ = 0;
  bool draining_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace waggle::node
