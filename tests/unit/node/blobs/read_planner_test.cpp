// The read planner: examples, and its rules for every combination of request and facts.
#include "node/blobs/read_planner.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

using namespace waggle;
using content::ReadClient;
using content::ReadKind;
using node::Grant;
using node::ReadFacts;
using node::ReadFailure;
using node::ReadProof;
using node::ReadRequest;
using node::ReadSource;
using node::ReadStep;

namespace {

std::string sources_of(const ReadRequest& request, const ReadFacts& facts) {
  std::string text;
  for (const ReadStep& step : node::plan_read(request, facts))
    text.append(text.empty() ? "" : " ").append(node::code_of(step.source));
  return text;
}

/// Reads a number as the digits of a combination.
struct Combination {
  std::size_t rest = 0;

  template <typename T>
  T take(T last) {
    const std::size_t count = static_cast<std::size_t>(last) + 1;
    const auto value = static_cast<T>(rest % count);
    rest /= count;
    return value;
  }
};

std::vector<ReadFacts> all_facts() {
  std::vector<ReadFacts> all;
  for (std::size_t number = 0;; ++number) {
    Combination digits{number};
    const ReadFacts facts{digits.take(Grant::approved),
                          digits.take(ReadFacts::Copy::here),
                          digits.take(ReadFacts::Holders::spare_the_disk),
                          digits.take(ReadFacts::Origin::forbidden),
                          digits.take(ReadFacts::Trust::none),
                          digits.take(ReadFacts::Records::without_room),
                          digits.take(true),
                          digits.take(true),
                          digits.take(true),
                          digits.take(true),
                          digits.take(true),
                          digits.take(true),
                          digits.take(true)};
    if (digits.rest > 0) return all;
    all.push_back(facts);
  }
}

std::vector<ReadRequest> all_requests(ReadKind kind) {
  std::vector<ReadRequest> all;
  for (std::size_t number = 0;; ++number) {
    Combination digits{number};
    const ReadRequest request{kind, digits.take(ReadClient::one_token),
                              digits.take(ReadRequest::Extent::long_range),
                              digits.take(ReadRequest::Subject::piece)};
    if (digits.rest > 0) return all;
    all.push_back(request);
  }
}

/// The promise that the step breaks, or null.
const char* broken_promise(const ReadRequest& request, const ReadFacts& facts,
                           const ReadStep& step) {
  const ReadSource source = step.source;
  const bool is_served = request.subject == ReadRequest::Subject::served;
  const bool is_of_holders = source == ReadSource::stream || source == ReadSource::one_holder;
  const bool is_of_cluster = is_of_holders || source == ReadSource::swarm ||
                             source == ReadSource::records ||
                             source == ReadSource::origin_beside_swarm;
  const bool is_copy = is_of_holders || source == ReadSource::index ||
                       source == ReadSource::cache || source == ReadSource::write_buffer;
  const bool has_bytes = step.proof != ReadProof::no_bytes;
  if (source == ReadSource::none) return nullptr;
  if (facts.grant == Grant::refused) return "a refused caller gets nothing";
  if (facts.grant == Grant::isolated && is_copy) return "an isolated caller gets no copy";
  if (node::keeps_bytes(source) && (step.proof == ReadProof::none || !has_bytes))
    return "kept bytes can be proven or expire";
  if (request.kind == ReadKind::size && (has_bytes || is_of_cluster))
    return "a size costs no bytes";
  if (request.kind == ReadKind::whole && request.extent == ReadRequest::Extent::all &&
      step.proof != ReadProof::digest && step.proof != ReadProof::digest_at_end)
    return "a whole blob does not complete before its proof";
  if (facts.is_paused && is_served && is_of_cluster) return "a paused node avoids its peers";
  if (facts.is_tainted && (source == ReadSource::stream || source == ReadSource::records))
    return "a tainted blob needs a swarm's proof";
  if (!facts.is_disk_writable && source == ReadSource::swarm) return "a sick disk gets nothing";
  if (!facts.is_shareable && is_of_cluster) return "other digests are not shared";
  if (facts.origin == ReadFacts::Origin::forbidden && !is_copy)
    return "a forbidden host is left alone";
  if (facts.trust != ReadFacts::Trust::all && !content::can_fall_back(request.client) &&
      content::is_lazy(request.kind) && step.proof == ReadProof::digest_later &&
      source == ReadSource::swarm)
    return "a lazy reader gets no unproven bytes of peers that it does not trust";
  return nullptr;
}

const char* broken_promise(const ReadRequest& request, const ReadFacts& facts) {
  const node::ReadSteps steps = node::plan_read(request, facts);
  for (const ReadStep& step : steps) {
    if (const char* promise = broken_promise(request, facts, step)) return promise;
    if (step.source == ReadSource::none && &step != &steps.back()) return "a failure is the end";
  }
  const ReadSource first = steps.front().source;
  if (facts.copy == ReadFacts::Copy::here && facts.grant >= Grant::open &&
      first != ReadSource::cache && first != ReadSource::index)
    return "a copy on this node comes first";
  const ReadSource last = steps.back().source;
  if (facts.grant != Grant::refused && facts.origin == ReadFacts::Origin::usable &&
      !content::can_fall_back(request.client) && last == ReadSource::none)
    return "a client without a fallback is left with the origin";
  return nullptr;
}

void check_all_plans(ReadKind kind) {
  static const std::vector<ReadFacts> combinations = all_facts();
  REQUIRE(combinations.size() == 4 * 81 * 4 * 128);
  std::string broken;
  for (const ReadRequest& request : all_requests(kind)) {
    for (const ReadFacts& facts : combinations) {
      const char* promise = broken_promise(request, facts);
      if (promise != nullptr && broken.empty())
        broken = promise + (": " + sources_of(request, facts));
    }
  }
  CHECK(broken == "");
}

/// The most steps that any series of failures leads to.
std::size_t longest_trail(const ReadRequest& request, const ReadFacts& facts,
                          const node::ReadTrail& trail = {}, std::size_t depth = 0) {
  if (trail.is_exhausted() || depth > node::ReadTrail::steps_max) return depth;
  const ReadStep step = trail.next(request, facts);
  std::size_t longest = depth;
  for (const auto failure : {ReadFailure::declined, ReadFailure::no_memory, ReadFailure::damaged,
                             ReadFailure::no_room, ReadFailure::other}) {
    node::ReadTrail later = trail;
    later.note(step, failure);
    longest = std::max(longest, longest_trail(request, facts, later, depth + 1));
    if (longest > node::ReadTrail::steps_max) break;
  }
  return longest;
}

}  // namespace

TEST_SUITE("node/blobs/read_planner") {
  TEST_CASE(
      "a pull turns from the cache to the swarm, and without room to holders and the origin") {
    const ReadRequest pull{.client = ReadClient::falls_back};
    CHECK(sources_of(pull, {}) == "swarm origin");
    CHECK(sources_of(pull, {.copy = ReadFacts::Copy::here, .holders = ReadFacts::Holders::some}) ==
          "cache swarm stream origin");
    CHECK(sources_of(pull, {.holders = ReadFacts::Holders::some, .is_disk_writable = false}) ==
          "stream origin");
    CHECK(sources_of(pull, {.fetches_on_miss = false}) == "none");
    CHECK(sources_of({}, {.fetches_on_miss = false}) == "origin");
    CHECK(sources_of({.client = ReadClient::containerd},
                     {.holders = ReadFacts::Holders::spare_the_disk}) ==
          "stream swarm stream origin");
  }

  TEST_CASE("a container's miss takes range records unless a node holds the layer") {
    const ReadRequest miss{ReadKind::container, ReadClient::dependent,
                           ReadRequest::Extent::short_range};
    using Records = ReadFacts::Records;
    CHECK(sources_of(miss, {.records = Records::suited}) == "records swarm origin");
    CHECK(sources_of(miss, {.records = Records::without_room}) == "records origin");
    CHECK(sources_of(miss, {.records = Records::needs_size}) == "size_probe swarm origin");
    CHECK(sources_of(miss, {.holders = ReadFacts::Holders::some, .records = Records::suited}) ==
          "swarm stream origin");
    CHECK(sources_of(miss, {.trust = ReadFacts::Trust::no_ranges, .records = Records::suited}) ==
          "origin_beside_swarm origin");
  }

  TEST_CASE("every read ends, however its sources fail") {
    const ReadFacts facts{.copy = ReadFacts::Copy::here,
                          .holders = ReadFacts::Holders::spare_the_disk,
                          .is_small = true};
    for (const ReadRequest& request : all_requests(ReadKind::whole))
      CHECK(longest_trail(request, facts) <= node::ReadTrail::steps_max);
  }

  TEST_CASE("every combination of kind and facts keeps the promises") {
    for (auto kind = static_cast<unsigned>(ReadKind::size);
         kind <= static_cast<unsigned>(ReadKind::window); ++kind) {
      CAPTURE(kind);
      check_all_plans(static_cast<ReadKind>(kind));
    }
  }
}
