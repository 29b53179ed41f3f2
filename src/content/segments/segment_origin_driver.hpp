// Presents a segment of an object to its swarm as a blob at an origin.
#pragma once

#include "content/segments/object_source_driver.hpp"

#include <boost/asio/steady_timer.hpp>

#include <map>

namespace waggle::mirror {

/// Responses that wait for the swarm of their next byte: the one that has told an object's version,
/// and long ones between two segments. It must be owned by a shared_ptr.
class ParkedResponses : public std::enable_shared_from_this<ParkedResponses> {
 public:
  /// A response that no swarm has taken by then is closed.
  static constexpr Duration time_max = std::chrono::seconds(2);

  struct Response {
    std::unique_ptr<UpstreamRequest> request;
    ByteRange unread;  ///< of the object
  };

  explicit ParkedResponses(boost::asio::any_io_executor executor)
      : executor_(std::move(executor)) {}

  void park(const SourcedVersion& object, Response response);
  /// The last byte of the response that goes on at this offset, if there is one.
  [[nodiscard]] std::optional<std::uint64_t> reach(const SourcedVersion& object,
                                                   std::uint64_t offset) const;
  /// The result's request is null unless a response goes on with all of `range`.
  [[nodiscard]] Response take(const SourcedVersion& object, const ByteRange& range);

 private:
  using Key = std::pair<std::string, std::uint64_t>;
  struct Entry {
    Response response;
    boost::asio::steady_timer expiry;
  };

  boost::asio::any_io_executor executor_;
  std::map<Key, Entry> entries_;
};

/// @param reach  if it lies beyond the segment, a request for the segment's end goes on to that
/// byte of the object
[[nodiscard]] std::shared_ptr<const content::Origin> segment_origin(
    SourcedVersion object, std::uint64_t index, std::weak_ptr<ParkedResponses> parked = {},
    std::uint64_t reach = 0);

}  // namespace waggle::mirror
