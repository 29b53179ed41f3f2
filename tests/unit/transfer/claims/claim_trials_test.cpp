// One more connection to upstream, beside the one that fetches a blob: what becomes of it.
#include "base/limits.hpp"
#include "transfer/claims/claim_table.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

namespace {

constexpr std::uint64_t half_extent = limits::extent_bytes / 2;

/// One registrar's table of a blob that three nodes want, and what they fetch by its grants.
class Pull {
 public:
  /// @param rate_each  of one connection  @param rate_all  of all together [bytes/s]
  Pull(std::uint64_t rate_each, std::uint64_t rate_all, std::uint64_t extents = 40)
      : size_(extents * limits::extent_bytes), rate_each_(rate_each), rate_all_(rate_all) {}

  void run_for(Duration duration) {
    for (const TimePoint end = now_ + duration; now_ < end; now_ += 250ms) {
      for (const NodeId& node : nodes_) tell(node);
      take(table_.assign(now_));
      busiest_ = std::max(busiest_, fetching());
    }
  }
  /// Connections of all but the first node get no more [bytes/s].
  void starve_others(std::uint64_t rate) { others_rate_ = rate; }
  /// Logins take up the requests that there are to spare. So many nodes, the first, have made one.
  void make_private(std::ptrdiff_t count = 3) {
    logged_in_ = {nodes_.begin(), nodes_.begin() + count};
  }
  /// So many of the nodes, the last ones, say from now on that their links are full.
  void fill_links(std::size_t count) {
    full_ = {nodes_.end() - static_cast<std::ptrdiff_t>(count), nodes_.end()};
    asks_.clear();
  }
  /// The last node takes so much of another blob from the same host.
  void fetch_another(std::uint64_t bytes) { other_bytes_[nodes_.back()] += bytes; }
  /// One more node wants the blob from now on, and has nothing of it.
  void join(const NodeId& node) {
    nodes_.push_back(node);
    latecomers_.insert(node);
  }
  [[nodiscard]] bool fetches(const NodeId& node) const { return !work_.at(node).empty(); }
  /// Extents that each node has ended, ascending; those that ended none are left out.
  [[nodiscard]] std::vector<std::size_t> shares() const {
    std::vector<std::size_t> shares;
    for (const auto& [node, count] : ended_) shares.push_back(count);
    std::ranges::sort(shares);
    return shares;
  }
  [[nodiscard]] bool is_done(std::uint32_t extent) const { return done_.test(ExtentIndex{extent}); }
  /// Nodes that fetch something.
  [[nodiscard]] std::size_t fetching() const {
    return std::ranges::count_if(work_, [](const auto& entry) { return !entry.second.empty(); });
  }
  /// Most of them at one time, since the begin.
  [[nodiscard]] std::size_t busiest() const { return busiest_; }
  /// Extents that a second node went on with.
  [[nodiscard]] std::size_t taken_over() const { return taken_over_; }

 private:
  struct Part {
    ExtentClaim claim;
    std::uint64_t bytes = 0;
  };

  void tell(const NodeId& node) {
    std::vector<ExtentClaim> denied;
    const DoneWindow done = latecomers_.contains(node) ? DoneWindow{} : done_;
    table_.want(now_, node, {1, 1, other_bytes_[node], size_, done, {}}, denied);
    std::vector<Part>& parts = work_[node];
    if (!parts.empty()) {
      std::uint64_t more = std::min(rate_each_, rate_all_ / fetching()) / 4;
      if (node != nodes_.front()) more = std::min(more, others_rate_ / 4);
      for (Part& part : parts) {  // the next one on the same connection
        const std::uint64_t taken = std::min(more, limits::extent_bytes - part.bytes);
        part.bytes += taken;
        more -= taken;
      }
      ProgressMessage progress{1, {}, false, {}};
      for (const Part& part : parts) progress.items.push_back({part.claim, part.bytes});
      table_.progress(now_, node, progress, denied);
      while (!parts.empty() && parts.front().bytes == limits::extent_bytes) {
        const ExtentIndex extent = parts.front().claim.extent;
        done_.set(extent);
        ++ended_[node];
        table_.release(now_, node, {1, {extent}, ReleaseMessage::Reason::done});
        parts.erase(parts.begin());
      }
    }
    const bool wants =
        parts.empty() || (parts.size() == 1 && 2 * parts.front().bytes >= limits::extent_bytes);
    if (!wants || asks_[node]) return;
    std::vector<ClaimTable::Granted> granted;
    asks_[node] = true;
    (void)table_.claim(
        now_, node, {++request_, 1, 0, 1, false, logged_in_.contains(node), full_.contains(node)},
        granted);
    take(granted);
  }
  void take(const std::vector<ClaimTable::Granted>& granted) {
    for (const auto& grant : granted) {
      asks_[grant.to] = false;
      for (const ExtentClaim& claim : grant.grants) {
        for (auto& [node, parts] : work_) {
          taken_over_ += std::erase_if(
              parts, [&](const Part& part) { return part.claim.extent == claim.extent; });
        }
        work_[grant.to].push_back({claim});
      }
    }
  }

  std::uint64_t size_, rate_each_, rate_all_;
  std::uint64_t others_rate_ = UINT64_MAX;
  TimePoint now_{1000s};
  std::vector<NodeId> nodes_{{{std::byte{1}}}, {{std::byte{2}}}, {{std::byte{3}}}};
  std::set<NodeId> latecomers_, full_, logged_in_;
  ClaimTable table_{now_, nodes_.front(), 1};
  std::map<NodeId, std::vector<Part>> work_;
  std::map<NodeId, bool> asks_;
  std::map<NodeId, std::size_t> ended_;
  std::map<NodeId, std::uint64_t> other_bytes_;
  DoneWindow done_;
  std::uint64_t request_ = 0;
  std::size_t busiest_ = 0, taken_over_ = 0;
};

}  // namespace

TEST_SUITE("transfer/claim_trials") {
  TEST_CASE("who begins alone is joined after two seconds, however little it brings") {
    for (const std::uint64_t rate : {300'000, 3'000'000}) {
      CAPTURE(rate);
      ClaimPace pace(1);
      for (std::uint64_t quarter = 1; quarter <= 9; ++quarter) {
        CHECK(pace.limit() == 1);
        pace.update(TimePoint{quarter * 250ms}, 1 + quarter * rate / 4, true);
      }
      CHECK(pace.limit() == 2);
    }
  }

  TEST_CASE(
      "a further connection that brings nothing ends soon, and the first goes on with its extent") {
    Pull pull(10'000'000, 10'000'000);
    pull.run_for(2s);
    CHECK(pull.busiest() == 1);
    pull.run_for(3s);
    CHECK(pull.busiest() == 2);
    pull.run_for(2s);
    CHECK(pull.fetching() == 1);
    CHECK(pull.taken_over() == 1);
    pull.run_for(10s);
    CHECK(pull.fetching() == 1);
    CHECK(pull.busiest() == 2);
  }

  TEST_CASE("of a blob with few extents it goes on: one more request would be half as many again") {
    Pull pull(2'000'000, 2'000'000, 2);
    pull.run_for(30s);
    CHECK(pull.busiest() == 2);
    CHECK(pull.taken_over() == 0);
  }

  TEST_CASE("but not if readers starve at its extent while the first runs ahead") {
    // Seen on links of 40 Mb/s: a connection had a fiftieth of the rate for 35 s.
    Pull pull(5'000'000, 10'000'000, 8);
    pull.make_private();
    pull.starve_others(100'000);
    pull.run_for(11s);  // three extents' time
    CHECK(pull.busiest() == 2);
    CHECK(pull.taken_over() == 1);
    CHECK(pull.is_done(1));
  }

  TEST_CASE("it is not made by a node that has to catch up") {
    const NodeId latecomer{{std::byte{0}, std::byte{1}}};  // first by id
    Pull pull(10'000'000, 20'000'000);
    pull.run_for(1s);
    pull.join(latecomer);
    pull.run_for(3s);
    REQUIRE(pull.fetching() >= 2);
    CHECK_FALSE(pull.fetches(latecomer));
  }

  TEST_CASE("two that bring little are joined by a third one within a minute") {
    constexpr std::uint64_t rate = 300'000;
    ClaimPace pace(1);
    std::uint32_t most = 0;
    for (std::uint64_t second = 1; second <= 60; ++second) {
      // The second one brings nothing, and its extent goes on all the same.
      pace.update(TimePoint{second * 1s}, 1 + second * rate, true, pace.trials() == 0 ? 1 : 2);
      most = std::max(most, pace.limit());
      if (second == 40) CHECK(most == 2);
    }
    CHECK(most == 3);
  }

  TEST_CASE("a further connection that brings more stays") {
    Pull pull(10'000'000, 20'000'000);
    pull.run_for(8s);
    CHECK(pull.fetching() >= 2);
    CHECK(pull.taken_over() == 0);
  }

  TEST_CASE("none is made while most links are full, and one as soon as they have room") {
    Pull pull(2'000'000, 4'000'000);
    pull.fill_links(2);
    pull.run_for(5s);
    CHECK(pull.busiest() == 1);
    pull.fill_links(1);
    pull.run_for(1500ms);
    CHECK(pull.fetching() == 2);
  }

  TEST_CASE("other traffic may be what fills them: it is put off for half a minute, no longer") {
    Pull pull(10'000'000, 20'000'000);
    pull.fill_links(3);
    pull.run_for(30s);
    CHECK(pull.busiest() == 1);
    pull.run_for(10s);
    CHECK(pull.fetching() >= 2);
  }

  TEST_CASE("one that has begun is judged, and ends, when the links fill meanwhile") {
    Pull pull(10'000'000, 10'000'000);
    pull.run_for(3s);
    REQUIRE(pull.fetching() == 2);
    pull.fill_links(3);
    pull.run_for(4s);
    CHECK(pull.fetching() == 1);
  }

  TEST_CASE("who goes on is relieved after three extents, or an eighth of a large blob") {
    for (const std::size_t extents : {16U, 40U}) {
      CAPTURE(extents);
      const std::size_t turn = extents == 16 ? 3 : 5;
      Pull pull(half_extent, half_extent, extents);
      pull.fill_links(3);  // no trial
      pull.run_for(1s);
      pull.fetch_another(limits::MiB);
      pull.run_for(2s * (turn + 2));
      CHECK(pull.shares() == std::vector<std::size_t>{2, turn});
    }
  }

  TEST_CASE("a blob that comes alone: relieved where links have room, not where they are full") {
    for (const std::size_t full : {0U, 3U}) {
      CAPTURE(full);
      Pull pull(half_extent, half_extent, 16);
      pull.fetch_another(limits::MiB);  // before this one
      pull.fill_links(full);
      pull.run_for(13s);
      CHECK(pull.shares().back() == (full == 0 ? 3 : 6));
    }
  }

  TEST_CASE("nobody logs in to relieve another") {
    Pull pull(half_extent, half_extent, 16);
    pull.make_private(1);
    pull.fill_links(3);
    pull.run_for(1s);
    pull.fetch_another(limits::MiB);
    pull.run_for(10s);
    CHECK(pull.shares() == std::vector<std::size_t>{5});
  }

  TEST_CASE("where an extent takes a moment two are under way at once") {
    Pull pull(100'000'000, 1'000'000'000);
    pull.run_for(1750ms);  // before a trial
    CHECK(pull.busiest() == 2);
  }

  TEST_CASE("but not for a small blob of a private registry: the second one would have to log in") {
    for (const std::uint64_t extents : {8U, 40U}) {
      CAPTURE(extents);
      Pull pull(100'000'000, 1'000'000'000, extents);
      pull.make_private();
      pull.run_for(1750ms);
      CHECK(pull.busiest() == (extents == 8 ? 1 : 2));
    }
  }

  TEST_CASE("another registrar makes none for one that strays to it, but when most have come") {
    for (const std::size_t askers : {1U, 8U}) {
      CAPTURE(askers);
      TimePoint now{1000s};
      const auto node = [](std::size_t number) { return NodeId{{static_cast<std::byte>(number)}}; };
      ClaimTable table(now, node(0), 1);
      std::vector<ExtentClaim> denied;
      std::vector<ClaimTable::Granted> granted;
      bool has_granted = false;
      for (std::uint64_t step = 1; step <= 12; ++step, now += 250ms) {
        for (std::size_t i = 0; i < 10; ++i)
          table.want(now, node(i), {1, 1, 0, 8 * limits::extent_bytes, {}, {}}, denied);
        const ExtentClaim claim{ExtentIndex{0}, 1};  // granted by the first
        table.progress(now, node(0), {1, {}, false, {{claim, step * 500'000}}}, denied);
        for (std::size_t i = 1; i <= askers; ++i) {
          (void)table.claim(now, node(i), {1, 1, 0, 1, false}, granted);
          has_granted = has_granted || !granted.empty();
        }
      }
      CHECK(has_granted == (askers == 8));
    }
  }

  TEST_CASE("of two that end an extent at one time and may not both go on, one does") {
    const TimePoint now{1000s};
    const NodeId first{{std::byte{1}}}, second{{std::byte{2}}};
    ClaimTable table(now, first, 1);
    std::vector<ExtentClaim> denied;
    std::vector<ClaimTable::Granted> granted;
    std::uint32_t extent = 0;
    for (const NodeId& node : {first, second}) {  // granted by another registrar
      table.want(now, node, {1, 1, 0, 8 * limits::extent_bytes, {}, {}}, denied);
      const ExtentClaim claim{ExtentIndex{extent++}, 1};
      table.progress(now, node, {1, {}, false, {{claim, limits::extent_bytes - limits::MiB}}},
                     denied);
    }
    for (const NodeId& node : {first, second})
      (void)table.claim(now, node, {1, 1, 0, 1, false}, granted);
    CHECK(granted.empty());
    CHECK(table.assign(now + 10ms).size() == 1);
    CHECK(denied.empty());
  }
}
