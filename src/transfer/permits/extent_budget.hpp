// Shares one node's upstream requests to an origin among its swarms: which of them may ask the
// registrars for extents, and for how many. A part of the exchange.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/permits/permits_tuning.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace waggle::transfer {

/// The swarm whose reader waits at the lowest offset asks first. While nothing is granted, further
/// swarms join it one by one. A blob whose reader waits for the first byte may exceed the budget.
class ExtentBudget {
 public:
  /// Extents per origin that the node fetches at once.
  struct Limits {
    std::uint32_t normal = 1;  ///< 0: the node fetches nothing
    std::uint32_t ahead = 1;   ///< if the node is alone or a reader is lazy
  };
  /// A swarm as it is before a round of sharing.
  struct Claimant {
    SwarmId swarm{};
    std::uint32_t busy_extents = 0;   ///< being fetched or waiting for a host permit
    std::uint32_t appetite = 0;       ///< extents that it would start now
    std::uint64_t lowest_reader = 0;  ///< the lowest offset at which a reader waits [bytes]
    std::uint64_t tie_break = 0;      ///< differs between nodes, so they start different blobs
    bool reads_lazily = false;
    bool has_nothing = false;  ///< no byte of the blob is here or on its way
    bool is_asking = false;    ///< its demand is above zero
  };
  using ByOrigin = std::map<std::string, std::vector<Claimant>>;
  /// Whether one of the swarm's claims waits for a host permit. It is read during the round,
  /// because setting one swarm's demand can release another's permit.
  using AwaitsPermit = std::function<bool(SwarmId)>;
  using SetDemand = std::function<void(SwarmId, std::uint32_t extents)>;

  ExtentBudget(const ExtentBudgetTuning& tuning, Limits in_flight)
      : tuning_(tuning), in_flight_(in_flight) {}

  /// Calls `set_demand` once for every claimant, per origin in order of priority.
  /// @param claimants  all swarms of the node; origins that are not listed are forgotten
  /// @param is_alone   no other node could fetch
  void share(TimePoint now, ByOrigin claimants, bool is_alone, const AwaitsPermit& awaits_permit,
             const SetDemand& set_demand);
  /// An extent of the origin was granted, so a single swarm asks again.
  void extent_granted(const std::string& origin) { origins_[origin].width = 1; }

 private:
  struct Origin {
    std::size_t width = 1;  ///< how many swarms may ask within the budget
    TimePoint widen_at{};
    TimePoint first_byte_at{};  ///< when the next blob may start beyond the budget
  };

  [[nodiscard]] std::uint32_t limit_for(const std::vector<Claimant>& claimants,
                                        bool is_alone) const;
  void update_width(TimePoint now, Origin& origin, bool has_room) const;
  /// Whether a swarm that waits for its first byte may ask beyond the budget.
  [[nodiscard]] bool admit_first_byte(TimePoint now, Origin& origin, const Claimant& claimant,
                                      bool is_alone) const;

  ExtentBudgetTuning tuning_;
  Limits in_flight_;
  std::map<std::string, Origin> origins_;
};

}  // namespace waggle::transfer
