// Finds out which version an object has. One node asks the server for the whole cluster.
#pragma once

#include "content/segments/object_source_driver.hpp"
#include "content/segments/segment_fetches_driver.hpp"
#include "content/shared_lookups.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace waggle::mirror {

/// What the server said about an object.
struct Resolution {
  /// Null if the server refused, or if its answer does not tell the object's size and ETag.
  std::shared_ptr<KnownVersion> known;
  unsigned status = 200;  ///< 0: there was no response
  boost::system::error_code error;
  std::string detail;  ///< the host that was refused, or the start of an error's body
  content::Source source = content::Source::upstream;
};

/// All calls on the executor's thread.
class ObjectVersions {
 public:
  /// Beyond this the oldest entry is dropped, and its object is asked for again.
  static constexpr std::size_t entries_max = 32'768;

  /// @param lookups  must outlive the object
  /// @param fetches  likewise; null if segments are not kept
  ObjectVersions(boost::asio::any_io_executor executor, content::SharedLookups& lookups,
                 SegmentFetches* fetches);
  ~ObjectVersions();
  ObjectVersions(const ObjectVersions&) = delete;
  ObjectVersions& operator=(const ObjectVersions&) = delete;

  /// @param wanted  what the caller will read. If that is new to the cluster, the GET for its first
  ///                segment takes the place of the HEAD.
  boost::asio::awaitable<Resolution> resolve(std::shared_ptr<const ObjectSource> source,
                                             std::optional<RangeSpec> wanted);
  /// The object has changed, so this node's next resolve() asks the server.
  void forget(const ObjectSource& source);
  /// For some minutes resolve() gives no version, so that readers pass the object through.
  void mark_unshareable(const ObjectSource& source);

 private:
  struct Flight;
  struct Entry {
    Resolution resolution;
    TimePoint valid_until{};
    bool must_ask_server = false;
  };

  boost::asio::awaitable<void> run(std::shared_ptr<Flight> flight);
  /// Returns true if another node's answer is enough.
  boost::asio::awaitable<bool> ask_cluster(std::shared_ptr<Flight> flight);
  boost::asio::awaitable<void> ask_server(std::shared_ptr<Flight> flight);
  /// The segment whose GET is to tell the version.
  [[nodiscard]] std::optional<std::uint64_t> opening_segment(const Flight& flight) const;
  /// Keeps the known object if the version is the same, and with it its ReadPattern.
  [[nodiscard]] std::shared_ptr<KnownVersion> intern(const ObjectSource& source,
                                                     ObjectVersion version);
  Entry& entry_of(const ObjectSource& source);

  boost::asio::any_io_executor executor_;
  content::SharedLookups& lookups_;
  SegmentFetches* fetches_;
  // By the hash of the question.
  std::map<Digest, Entry> entries_;
  std::deque<Digest> by_age_;
  std::multimap<Digest, std::shared_ptr<Flight>> flights_;
};

}  // namespace waggle::mirror
