// Chunk leases of one node: it asks for them before it fetches for lazy readers, and it keeps the
// table for the blobs whose first registrar it is. Protocol: docs/internals/origin-fetch.md.
#pragma once

#include "base/digest.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/permits/lease_table.hpp"
#include "transfer/permits/lease_wire.hpp"
#include "transfer/permits/permits_tuning.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace waggle::transfer {

/// Leases only save upstream bytes, so a node waits for a silent registrar once, for
/// LeaseTuning::answer_timeout, and then fetches without waiting until that registrar answers
/// again.
class Leases {
 public:
  static constexpr Duration renew_period = LeaseTable::lease_time / 3;
  static constexpr Duration kept_for = std::chrono::seconds(8);  ///< see keep()

  using RegistrarOf = std::function<NodeId(const Digest&)>;
  using Send = std::function<void(const NodeId& to, Bytes payload)>;
  /// A blob as one swarm fetches it.
  struct Blob {
    SwarmTag tag;
    Digest digest;
    std::uint64_t scope = 0;  ///< only nodes with the same scope exclude each other

    /// The tag in messages.
    [[nodiscard]] SwarmTag scoped_tag() const;
  };

  Leases(const NodeId& self, RegistrarOf registrar_of, Send send, const LeaseTuning& tuning = {});

  /// Returns the leading chunks of `run` that this node may fetch now; the caller must fetch them.
  /// Returns nullopt while the answer is pending or the first chunk is denied: call again after the
  /// next input. @pre `run` has 1..lease_chunks_max chunks
  [[nodiscard]] std::optional<ChunkRun> acquire(TimePoint now, const Blob& blob, ChunkRun run,
                                                bool is_patient = false);
  /// Due every renew_period while `run` is being fetched. An empty run is ignored.
  void renew(TimePoint now, const Blob& blob, ChunkRun run);
  /// The fetch of `run` ended early. An empty run is ignored.
  void release(TimePoint now, const Blob& blob, ChunkRun run);
  /// Renews the leases of fetched chunks for `kept_for`, because their HAVEs can wait for seconds
  /// on full links.
  void keep(TimePoint now, const Blob& blob, ChunkRun run);
  /// Due when the swarm ends. If this node is a holder then, others need the leases to take the
  /// chunks from it.
  void release_all(TimePoint now, const Blob& blob);
  /// True if another node held the chunk's lease a moment ago.
  [[nodiscard]] bool is_denied(const SwarmTag& tag, std::uint32_t chunk) const;
  [[nodiscard]] bool is_registrar_silent(const Digest& digest) const;
  /// The blobs of which this node has leased chunks.
  [[nodiscard]] std::size_t held_count() const { return held_.size(); }

  void handle_message(TimePoint now, const NodeId& from, const LeaseMessage& message);
  void member_gone(const NodeId& node) { silent_.erase(node); }
  void handle_timeout(TimePoint now);
  [[nodiscard]] std::optional<TimePoint> poll_timeout() const;

 private:
  enum class State : std::uint8_t { asked, granted, denied };
  struct Request {
    State state = State::asked;
    NodeId registrar;
    TimePoint until{};
    std::uint32_t end = 0;      ///< of the run that was asked for
    std::uint32_t repeats = 0;  ///< left
  };
  struct Held {
    Blob blob;
    ChunkRun run;
    TimePoint renewed, kept_until;
  };
  static constexpr std::size_t held_runs_max = 64;  ///< of one blob; older ones just expire

  Held& note_held(TimePoint now, const Blob& blob, ChunkRun run);
  void renew_kept(TimePoint now);
  void tell(TimePoint now, const NodeId& to, const LeaseMessage& message);
  [[nodiscard]] bool is_in(State state, const SwarmTag& tag, std::uint32_t chunk) const;

  LeaseTuning tuning_;
  NodeId self_;
  RegistrarOf registrar_of_;
  Send send_;
  LeaseTable table_;
  std::map<std::pair<SwarmTag, std::uint32_t>, Request> requests_;  ///< by chunk
  std::set<NodeId> silent_;
  std::map<SwarmTag, std::vector<Held>> held_;
  std::optional<TimePoint> renewal_at_;
};

}  // namespace waggle::transfer
