// Asks the server which version an object has. If the object is new to the cluster, the first GET
// for its bytes asks that too, which saves a round trip.
#pragma once

#include "content/segments/object_records_driver.hpp"
#include "content/segments/segment_fetches_driver.hpp"
#include "http/error.hpp"

#include <memory>
#include <optional>
#include <string>

namespace waggle::mirror {

/// What the caller is going to read.
struct ReadIntent {
  std::optional<RangeSpec> range;  ///< nullopt: nothing, or it depends on the version
  bool wants_checksums = false;    ///< which S3 sends only with the whole object, or to a HEAD
  bool needs_server = false;       ///< as in VersionQuery
  bool has_fallback = false;       ///< the caller has an answer in case the server fails
  Demand demand{};                 ///< of the client; for a VersionProbe, of its request
};

/// One question, asked once. It must outlive run().
class VersionProbe {
 public:
  /// Both are null if nothing is kept, and otherwise outlive the probe.
  struct Deps {
    SegmentFetches* fetches = nullptr;
    ObjectRecords* records = nullptr;
  };

  /// @param before  the version that was known, or null. It stays the known one if it is current.
  VersionProbe(Deps deps, std::shared_ptr<const ObjectSource> source, const ReadIntent& intent,
               std::shared_ptr<KnownVersion> before);

  /// Retries briefly after 429 and 5xx.
  boost::asio::awaitable<Resolution> run();
  /// When the request that gave the result was sent.
  [[nodiscard]] TimePoint sent_at() const { return sent_at_; }
  /// Destroys the request, because the upstream client is about to go.
  void abandon() {
    request_.reset();
    stream_.reset();
  }

 private:
  /// The bytes that the request asks for.
  struct Opening {
    RangeSpec range;
    bool is_segment = false;
  };

  [[nodiscard]] std::optional<Opening> choose_opening(const ReadIntent& intent) const;
  [[nodiscard]] std::unique_ptr<UpstreamRequest> make_request();
  [[nodiscard]] Resolution read_head(const Result<UpstreamHead>& head) const;
  /// Keeps the body of a response that has told the version.
  boost::asio::awaitable<void> take_body(Resolution* resolution);

  Deps deps_;
  std::shared_ptr<const ObjectSource> source_;
  std::shared_ptr<KnownVersion> before_;
  std::optional<Opening> opening_;
  Demand demand_;
  TimePoint sent_at_{};
  std::unique_ptr<UpstreamRequest> request_;
  std::unique_ptr<RangeStream> stream_;
};

}  // namespace waggle::mirror
