// Measures this node's link with one chunk from the origin, where tests with peers cannot.
#pragma once

#include "transfer/links/link_keeper.hpp"
#include "transfer/origin/origin_requests.hpp"
#include "transfer/swarm/reader_set.hpp"

namespace waggle::transfer {

/// A test between two nodes shows only the lower of their rates. Without a third party the faster
/// one would wait for the slower one, and never learn that it need not.
class LinkProbe {
 public:
  /// All must outlive the object.
  LinkProbe(const BlobState& blob, const ReaderSet& readers, const FetchTable& fetches,
            const ArrivingChunks& arriving, const UpstreamStatus& upstream,
            const ChunkSources& sources, OriginRequests& requests, LinkKeeper& keeper)
      : blob_(blob),
        readers_(readers),
        fetches_(fetches),
        arriving_(arriving),
        upstream_(upstream),
        sources_(sources),
        requests_(requests),
        keeper_(keeper) {}

  void advance(TimePoint now);

 private:
  const BlobState& blob_;
  const ReaderSet& readers_;
  const FetchTable& fetches_;
  const ArrivingChunks& arriving_;
  const UpstreamStatus& upstream_;
  const ChunkSources& sources_;
  OriginRequests& requests_;
  LinkKeeper& keeper_;
  bool has_probed_ = false;
};

}  // namespace waggle::transfer
