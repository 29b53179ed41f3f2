// The origin's responses that several fetches of one swarm read in turn. Their chunks arrive
// without a further request, so no request quota can hold them up (docs/internals/origin-fetch.md).
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/output_queue.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace waggle::transfer {

/// The *lead* runs towards the blob's end. The others bring *tails*, which are taken off the end
/// of its way. There is at most one response for each request that a blob may have.
class LongResponses {
 public:
  struct Response {
    FetchId fetch{};                  ///< the latest one that reads it
    std::uint32_t next = 0, end = 0;  ///< the chunks after that fetch; 0 while the size is unknown
    bool is_lead = false;
    std::optional<TimePoint> idle_since{};  ///< that fetch has read all its bytes
    bool is_dropped = false;                ///< it is closed as soon as it is idle
  };

  explicit LongResponses(OutputQueue& out) : out_(out) {}

  /// @pre a lead is added only while there is none
  void add(const Response& response);
  /// `fetch` goes on with the idle response of `earlier`, up to the chunk `next`.
  void resume(FetchId earlier, FetchId fetch, std::uint32_t next);

  // These ignore a fetch that is not the latest of a response.
  /// The header has shown the blob's size.
  void set_chunks(FetchId fetch, std::uint32_t next, std::uint32_t end);
  /// @param is_behind  more bytes were already waiting in the socket
  void received(TimePoint now, FetchId fetch, std::uint64_t bytes, bool is_behind);
  void fetch_read(TimePoint now, FetchId fetch);
  /// The response of an incomplete fetch is lost.
  void fetch_ended(FetchId fetch, bool is_complete);
  /// Closes the response once the fetch has read its bytes.
  void drop(FetchId fetch);

  /// Those that are not dropped.
  [[nodiscard]] std::vector<Response> open() const;
  /// nullptr if there is none.
  [[nodiscard]] const Response* lead() const;
  /// True if a later fetch of a tail is to bring the chunk.
  [[nodiscard]] bool is_in_tail(std::uint32_t chunk) const;
  /// How far this node has lately been behind the lead [bytes]. Closing it would waste that much.
  [[nodiscard]] std::uint64_t lead_backlog() const { return backlog_; }

 private:
  /// A backlog is forgotten if not even half of it has recurred for this long.
  static constexpr Duration backlog_memory = std::chrono::milliseconds(300);

  [[nodiscard]] Response* find(FetchId fetch);
  void close_dropped();

  OutputQueue& out_;
  std::vector<Response> responses_;
  std::uint64_t since_drained_ = 0;  ///< bytes of the lead since its socket was last empty
  std::uint64_t backlog_ = 0;        ///< the decaying maximum of that
  TimePoint behind_at_{};
};

}  // namespace waggle::transfer
