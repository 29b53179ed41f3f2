// Requests for objects that no swarm makes: the first one, which tells the version, and those for
// one client alone. They share the origin's window and the host's permits with the swarms'
// requests.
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
  /// Starts the requests that have room and a permit.
  void settle(TimePoint now);
  [[nodiscard]] std::size_t size() const { return entries_.size(); }

 private:
  enum class State : std::uint8_t { queued, awaits_permit, open };
  struct Entry {
    content::SegmentRequest request;
    std::shared_ptr<OriginWindow> window;
    State state = State::queued;
    std::uint64_t received = 0;
  };

  [[nodiscard]] static OriginWindow::Request describe(FetchId id,
                                                      const content::SegmentRequest& request);
  [[nodiscard]] static PermitId permit_of(FetchId id);
  [[nodiscard]] bool has_room(TimePoint now, const Entry& entry) const;
  void open(TimePoint now, FetchId id, Entry& entry);

  OriginLedger& origins_;
  Claims& claims_;
  SwarmRoutes& routes_;
  OutputQueue& out_;
  std::map<FetchId, Entry> entries_;  ///< oldest first
};

}  // namespace waggle::transfer
