// Origin requests for segments of objects. No swarm makes them, since their digest is unknown, but
// they share the origin's window and the host's permits with the swarms' requests.
#pragma once

#include "transfer/claims/claims.hpp"
#include "transfer/origin/origin_ledger.hpp"
#include "transfer/origin/swarm_routes.hpp"
#include "transfer/output_queue.hpp"

#include <map>
#include <memory>
#include <optional>
#include <string>

namespace waggle::transfer {

/// The functions correspond to those of the Exchange, and ignore ids that are not theirs.
class SegmentRequests {
 public:
  /// What a request holds in memory.
  static constexpr std::uint64_t buffer_bytes = 512 * limits::KiB;

  /// All must outlive the object.
  SegmentRequests(OriginLedger& origins, Claims& claims, SwarmRoutes& routes, OutputQueue& out)
      : origins_(origins), claims_(claims), routes_(routes), out_(out) {}

  [[nodiscard]] FetchId ask(TimePoint now, const content::SegmentRequest& request);
  void answered(TimePoint now, FetchId id, const FetchHead& head);
  void received(TimePoint now, FetchId id, std::uint64_t bytes, bool is_behind);
  void ended(TimePoint now, FetchId id, const FetchEnd& end);
  /// Starts the requests that have room and a permit, and cancels those that do harm.
  void settle(TimePoint now);

  /// How many more requests may be asked for without having to wait for room.
  [[nodiscard]] std::size_t room(TimePoint now, const std::string& origin);

 private:
  enum class State : std::uint8_t { queued, awaits_permit, open, canceled };
  struct Entry {
    content::SegmentRequest request;
    std::shared_ptr<OriginWindow> window;
    State state = State::queued;
    std::uint64_t received = 0;
  };

  [[nodiscard]] static OriginWindow::Request describe(const content::SegmentRequest& request);
  [[nodiscard]] static PermitId permit_of(FetchId id, const content::SegmentRequest& request);
  [[nodiscard]] bool has_room(TimePoint now, const Entry& entry) const;
  void open(TimePoint now, FetchId id, Entry& entry);

  OriginLedger& origins_;
  Claims& claims_;
  SwarmRoutes& routes_;
  OutputQueue& out_;
  std::map<FetchId, Entry> entries_;  ///< oldest first
};

}  // namespace waggle::transfer
