// Requests and grants of the xet store, and the rule for terms that leave before their proof.
#include "mirror/huggingface/xet/early_terms.hpp"
#include "mirror/huggingface/xet/xet_grant.hpp"
#include "mirror/huggingface/xet/xet_protocol.hpp"

#include <doctest/doctest.h>

#include <array>
#include <random>
#include <set>
#include <vector>

using namespace waggle::mirror;

namespace {

/// Clients take the terms of one file in any order, while passes go wrong and the node restarts.
class XetHistory {
 public:
  explicit XetHistory(std::uint64_t seed) : random_(seed) { begin_pass(); }

  void step() {
    now_ += random_() % 5;
    now_ -= random_() % 3;  // the clock may go back
    const auto action = random_() % 20;
    if (action == 0) {
      early_ = EarlyTerms::decode(early_.encode());
      begin_pass();
    } else if (action < 6) {
      read_term();
    } else {
      serve(downloads_.at(random_() % downloads_.size()), random_() % term_count);
    }
  }

  unsigned completed = 0;
  unsigned revoked = 0;

 private:
  static constexpr std::uint64_t term_count = 4;
  struct Download {
    std::uint64_t stamp = 0;
    std::set<std::uint64_t> terms;
    bool is_wrong = false;
  };

  void begin_pass() {
    chain_.clear();
    wrong_term_ = random_() % (3 * term_count);
  }

  void read_term() {
    if (chain_.size() == term_count) return;
    if (chain_.size() + 1 == term_count && wrong_term_ < term_count) {
      early_.settle(now_, "file", {});
      return begin_pass();
    }
    chain_.push_back(chain_.size() < wrong_term_ ? chain_.size() : random_());
    if (chain_.size() == term_count) early_.settle(now_, "file", chain_);
  }

  void serve(Download& download, std::uint64_t term) {
    if (download.stamp == 0) download.stamp = early_.stamp(now_, "file", true);
    if (term >= chain_.size()) return;
    if (term + 1 == term_count) early_.settle(now_, "file", chain_);
    if (early_.is_revoked("file", download.stamp)) {
      ++revoked;
      download = {};
      return;
    }
    if (chain_.size() < term_count &&
        !(early_.may_be_early("file", download.stamp) && early_.mark("file", chain_)))
      return;
    if (download.terms.insert(term).second && term == wrong_term_) download.is_wrong = true;
    if (download.terms.size() < term_count) return;
    REQUIRE_FALSE(download.is_wrong);
    ++completed;
    download = {};
  }

  std::mt19937_64 random_;
  std::uint64_t now_ = 1'000'000;
  EarlyTerms early_;
  std::vector<std::uint64_t> chain_;
  std::uint64_t wrong_term_ = 0;
  std::array<Download, 3> downloads_;
};

}  // namespace

TEST_SUITE("mirror/xet") {
  TEST_CASE("in 500 histories no download completes with a wrong term") {
    unsigned completed = 0;
    unsigned revoked = 0;
    for (std::uint64_t seed = 1; seed <= 500; ++seed) {
      CAPTURE(seed);
      XetHistory history(seed);
      for (int step = 0; step < 400; ++step) history.step();
      completed += history.completed;
      revoked += history.revoked;
    }
    CHECK(completed > 0);
    CHECK(revoked > 0);
  }

  TEST_CASE("only a repository's read token is a request for the store") {
    CHECK(XetRequest::parse("GET", "/api/datasets/o/d/xet-read-token/refs%2Fpr%2F1")
              .value()
              .repository.target() == "/api/datasets/o/d/revision/refs%2Fpr%2F1");
    CHECK(XetRequest::parse("GET", "/api/models/gpt2/xet-read-token/main"));
    for (const char* target :
         {"/api/models/o/m/xet-write-token/main", "/api/buckets/o/b/xet-read-token",
          "/api/buckets/o/b/xet-read-token/main", "/o/m/resolve/main/xet-read-token/a",
          "/api/models/o/m/tree/main/xet-read-token/a",
          "/api/models/o/m/revision/refs/xet-read-token/a"}) {
      CAPTURE(target);
      CHECK_FALSE(XetRequest::parse("GET", target));
    }
  }

  TEST_CASE("a grant expires after an hour, and opens during a key rotation but not after it") {
    waggle::SeededRandomSource random(1);
    const auto old_key = waggle::ClusterKey::generate(random);
    const auto new_key = waggle::ClusterKey::generate(random);
    XetGrant grant;
    grant.route = parse_hub_route("GET", "/o/m/resolve/main/a%20b");
    grant.authorization = "Bearer hf_a";
    grant.issued_ms = 1000;
    const std::string text = grant.seal({old_key}, random);
    CHECK_FALSE(XetGrant::open(text, {new_key}));
    const XetGrant opened = XetGrant::open(text, {new_key, old_key}).value();
    CHECK(opened.authorization == "Bearer hf_a");
    CHECK(opened.route.path == "a%20b");
    CHECK_FALSE(opened.is_expired(3'600'999));
    CHECK(opened.is_expired(3'601'000));
  }
}
