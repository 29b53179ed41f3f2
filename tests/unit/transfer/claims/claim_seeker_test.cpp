// One wanter before its registrars: what it makes of their answers' times, and how often it asks.
#include "transfer/claims/claim_seeker.hpp"

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <variant>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

namespace {

/// A seeker that has asked for an extent. The first registrar tells it to wait, each time.
class Seeking {
 public:
  explicit Seeking(std::size_t registrars = 3, bool is_brisk = true)
      : seeker_(SwarmTag{}, 1, 1, is_brisk) {
    for (std::size_t i = 1; i <= registrars; ++i)
      registrars_.push_back({{static_cast<std::byte>(i)}});
    seeker_.set_registrars(now_, registrars_);
    seeker_.want(now_, {.demand = 1});
    drain();
  }

  /// The next WANT is answered after these times, ascending, one for each registrar: in two parts.
  void answer_in(const std::vector<Duration>& times) {
    for (const std::size_t before = wants_; wants_ == before;) run_until(*seeker_.poll_timeout());
    const TimePoint asked = now_;
    for (std::size_t i = 0; i < registrars_.size(); ++i) {
      run_until(asked + times.at(i));
      for (int part = 0; part < 2; ++part)
        seeker_.handle(now_, registrars_[i], NewsMessage{want_, {}, {}, {}, 0});
      drain();
    }
  }
  /// As the registrar was told last.
  [[nodiscard]] bool says_full() const { return claim_.link_full; }
  void grant_first_extent() {
    const ExtentClaim claim{ExtentIndex{0}, 1};
    seeker_.handle(now_, registrars_[0], GrantMessage{claim_.request, {claim}});
    seeker_.handle(now_, registrars_[1], VoteMessage{claim_.request, {{claim, true}}});
    drain();
  }
  /// @return the WANTs that one registrar got meanwhile
  std::size_t run_for(Duration duration) {
    const std::size_t before = wants_;
    run_until(now_ + duration);
    return wants_ - before;
  }

 private:
  void run_until(TimePoint end) {
    while (*seeker_.poll_timeout() <= end) {
      seeker_.handle_timeout(now_ = *seeker_.poll_timeout());
      drain();
    }
    now_ = end;
  }
  void drain() {
    while (auto output = seeker_.poll_output()) {
      const auto* sent = std::get_if<ClaimSeeker::Send>(&*output);
      if (sent == nullptr || sent->to != registrars_[0]) continue;
      if (const auto* want = std::get_if<WantMessage>(&sent->body)) {
        want_ = want->request;
        ++wants_;
      } else if (const auto* claim = std::get_if<ClaimMessage>(&sent->body)) {
        claim_ = *claim;
        seeker_.handle(now_, sent->to, GrantMessage{claim->request, {}});
      }
    }
  }

  TimePoint now_{1000s};
  ClaimSeeker seeker_;
  std::vector<NodeId> registrars_;
  std::uint64_t want_ = 0;  ///< the last one's request
  std::size_t wants_ = 0;
  ClaimMessage claim_;
};

}  // namespace

TEST_SUITE("transfer/claim_seeker") {
  TEST_CASE(
      "answers that take longer than they did tell of a full link, at once and while they do") {
    Seeking seeking;
    seeking.answer_in({1ms, 1ms, 1ms});
    seeking.answer_in({5ms, 8ms, 9ms});
    CHECK_FALSE(seeking.says_full());
    seeking.answer_in({0ms, 40ms, 41ms});  // the first is its own
    CHECK(seeking.says_full());
    seeking.answer_in({1ms, 2ms, 2ms});
    seeking.run_for(500ms);
    CHECK_FALSE(seeking.says_full());
  }

  TEST_CASE("a long way to the registrars is no full link") {
    Seeking seeking;
    for (int round = 0; round < 3; ++round) seeking.answer_in({30ms, 31ms, 32ms});
    CHECK_FALSE(seeking.says_full());
  }

  TEST_CASE("nor is one registrar's full link, which may be the narrow one of who fetches") {
    for (const std::size_t registrars : {2U, 3U}) {
      CAPTURE(registrars);
      Seeking seeking(registrars);
      seeking.answer_in({0ms, 1ms, 1ms});
      seeking.answer_in({0ms, registrars == 2 ? 90ms : 1ms, 90ms});
      CHECK_FALSE(seeking.says_full());
    }
  }

  TEST_CASE("who fetches a blob's begin asks for newcomers often in the first second only") {
    for (const bool is_brisk : {true, false}) {
      CAPTURE(is_brisk);
      Seeking seeking(3, is_brisk);
      seeking.grant_first_extent();
      CHECK(seeking.run_for(1s) >= 18);  // each 50 to 55 ms
      CHECK(seeking.run_for(2s) <= 10);  // each 200 to 220 ms
    }
  }
}
