// One wanter before its registrars: how often it asks.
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
      if (std::holds_alternative<WantMessage>(sent->body)) {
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
  std::size_t wants_ = 0;
  ClaimMessage claim_;
};

}  // namespace

TEST_SUITE("transfer/claim_seeker") {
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
