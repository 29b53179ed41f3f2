// Keeps the rate of this node's link: decides when to test it, and whether the node is slow.
// Reasons: docs/internals/links.md.
#pragma once

#include "base/prng.hpp"
#include "base/timer_table.hpp"
#include "transfer/links/link_test.hpp"
#include "transfer/links/status_board.hpp"

namespace waggle::transfer {

class LinkJudge {
 public:
  /// All references must outlive the object.
  LinkJudge(const LocalNode& node, const StatusBoard& board, LinkTest& test, OutputQueue& out)
      : node_(node),
        board_(board),
        test_(test),
        out_(out),
        prng_(mix_seed(node.config().seed + 1)),
        rate_(node.config().link_rate) {}

  /// The lower of transfer.max_upload and max_download [bytes/s].
  void set_limit(std::uint64_t limit);
  /// This node has fetched for others at this rate for a while [bytes/s].
  void fetches_at(TimePoint now, std::uint64_t flow);
  /// Plans a test, for example because another node has slowed and may share this one's link.
  void doubt_rate(TimePoint now);
  /// The link has been seen to carry this rate [bytes/s]. Returns true if rate() has risen.
  bool link_carries(std::uint64_t flow);
  /// The uplink carries only this rate [bytes/s]. That is believed until the next check is due.
  void uplink_collapsed(TimePoint now, std::uint64_t flow);
  void downloads_ended(TimePoint now);
  /// Payload has been sent or received, so the node is not idle.
  void link_used(TimePoint now) { used_at_ = now; }
  /// Due after any of the above, after a change of members or statuses, and at deadline().
  /// @param may_test  false while a test would disturb
  /// @param is_downloading  the first test then does not wait for its turn
  void advance(TimePoint now, bool may_test, bool is_downloading);

  [[nodiscard]] std::optional<TimePoint> deadline() const;
  /// In bytes per second; 0: unknown. A lossy link counts half: TCP fills it only while it is idle
  /// and round trips are short.
  [[nodiscard]] std::uint64_t rate() const {
    return std::min({is_lossy_ ? rate_ / 2 : rate_, limit_, collapsed_rate_});
  }
  [[nodiscard]] bool is_slow() const;
  /// True if the partners of the last test may have been its limit, no other member is left to test
  /// with, and an origin could be faster.
  [[nodiscard]] bool is_rate_open() const;

 private:
  enum class Purpose : std::uint8_t {
    measure,  ///< the result replaces the rate
    confirm,  ///< with faster nodes only, since slow or busy partners give a low result too
    check,    ///< whether the link or the origin limits a fetch
    loss,     ///< whether packets are lost even when no queue is full
  };

  void plan(TimePoint now, Purpose purpose, Duration delay);
  [[nodiscard]] bool is_busy() const { return test_at_ || test_.deadline(); }
  /// When the first test may begin, after those of the members with lower ids.
  [[nodiscard]] TimePoint first_turn(TimePoint now);
  [[nodiscard]] bool is_slow_by_test() const;
  void plan_retest(TimePoint now);
  void start_test(TimePoint now);
  void apply(TimePoint now, std::uint64_t result);
  [[nodiscard]] std::vector<NodeId> choose_partners();
  [[nodiscard]] std::size_t faster_count() const;

  const LocalNode& node_;
  const StatusBoard& board_;
  LinkTest& test_;
  OutputQueue& out_;
  Prng prng_;
  std::uint64_t rate_;
  std::uint64_t limit_ = UINT64_MAX;
  std::uint64_t collapsed_rate_ = UINT64_MAX;
  std::optional<TimePoint> collapsed_until_;
  std::uint64_t checked_flow_ = 0;
  bool is_confirmed_ = false, is_lossy_ = false;
  std::uint32_t attempts_ = 0;  ///< tests in a row that have settled nothing
  Purpose purpose_ = Purpose::measure;
  std::optional<TimePoint> test_at_;
  std::optional<TimePoint> turn_at_;    ///< while the planned test waits for it
  std::size_t turns_ahead_ = SIZE_MAX;  ///< at the last look
  TimePoint turns_fell_at_{};
  std::optional<TimePoint> retest_at_;
  std::size_t retest_count_ = 0;  ///< since another node became faster
  std::vector<NodeId> partners_;  ///< being dialled
  std::vector<NodeId> tested_with_;
  TimePoint tested_at_{}, recheck_from_{}, used_at_{};
};

}  // namespace waggle::transfer
