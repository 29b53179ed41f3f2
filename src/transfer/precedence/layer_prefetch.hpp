// Decides when the rest of a layer is downloaded for a container that reads ranges of it.
#pragma once

#include "transfer/origin/upstream_status.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/precedence/origin_link.hpp"
#include "transfer/swarm/reader_set.hpp"

#include <map>

namespace waggle::transfer {

class LayerPrefetch {
 public:
  enum class State : std::uint8_t {
    off,
    waiting,     ///< for a pause of the containers
    background,  ///< it runs, and gives way to other readers
    scan,        ///< it runs for a client that reads the layer in order
  };

  /// All must outlive the object. @param complete  the blobs that this node has
  LayerPrefetch(const LocalNode& node, const BlobState& blob, const ReaderSet& readers,
                const CandidateSet& candidates, const UpstreamStatus& upstream,
                const std::map<Digest, std::uint64_t>& complete, OriginLink& link)
      : node_(node),
        blob_(blob),
        readers_(readers),
        candidates_(candidates),
        upstream_(upstream),
        complete_(complete),
        link_(link) {}

  /// The reader is now in the ReaderSet.
  void reader_added(TimePoint now, ReaderId id);
  void reader_removed(TimePoint now, ReaderId id);
  /// Due after each input, and at every tick unless the result is `off`.
  [[nodiscard]] State update(TimePoint now);

  /// In the state `background`.
  [[nodiscard]] std::size_t requests_max(TimePoint now) const {
    return link_.misses().requests_max(now);
  }

 private:
  [[nodiscard]] bool uses_origin() const { return !candidates_.has_holders(); }

  const LocalNode& node_;
  const BlobState& blob_;
  const ReaderSet& readers_;
  const CandidateSet& candidates_;
  const UpstreamStatus& upstream_;
  const std::map<Digest, std::uint64_t>& complete_;
  OriginLink& link_;
  std::map<ReaderId, TimePoint> misses_;  ///< with the time at which they began
  std::uint64_t read_count_ = 0;
  TimePoint last_read_{};
};

}  // namespace waggle::transfer
