// What the operator's API shows of the core's state.
#include "control/reports/status_views.hpp"
#include "base/blob_layout.hpp"
#include "unit/node/lone_node.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <set>
#include <string>
#include <vector>

using namespace waggle;
using namespace waggle::node;
using namespace std::chrono_literals;
using testing::digest_named;
using testing::LoneNode;

namespace {

using Texts = std::vector<std::string>;

const Digest layer = digest_named("layer");
constexpr TimePoint now{60s};

}  // namespace

TEST_SUITE("control/status_views") {
  TEST_CASE("a member is shown with its state, version range and the keys that it holds") {
    gossip::Member member;
    member.state = gossip::MemberState::suspect;
    member.version_min = 1;
    member.version_max = 2;
    member.keys = {0x00ab, 0};
    member.endpoints = {*Endpoint::parse("10.0.0.1:7947")};
    const ops::MemberInfo info = member_view(member);
    CHECK(info.state == "suspect");
    CHECK(info.version == "1-2");
    CHECK(info.keys == Texts{"00ab"});
    CHECK(info.addresses == Texts{"10.0.0.1:7947"});
  }

  TEST_CASE("a blob that is only elsewhere has the index's size; unknown holders go by their id") {
    const LoneNode node;
    const NodeId other = testing::identity_of(9).node_id();
    const auto info = blob_view(now, node.distributor, layer, {500, {other}}, "n1");
    CHECK(info.size == 500);
    CHECK(info.size_known);
    CHECK(info.stores.empty());
    CHECK(info.holders == Texts{other.to_string()});
    CHECK_FALSE(blob_view(now, node.distributor, layer, {}, "n1").size_known);
    CHECK(member_name(node.distributor.gossip(), node.identity.node_id()) == "n1");
  }

  TEST_CASE("of several partial copies the fullest counts, and this node is no holder") {
    LoneNode node;
    constexpr std::uint64_t size = 8 * limits::MiB;
    const BlobLayout layout(size);
    Bitfield held(layout.chunk_count());
    held.set(0);
    node.distributor.inventory().partial_found(layer, "https://b:443", size, held, TimePoint{});
    held.set(1);
    node.distributor.inventory().partial_found(layer, "https://a:443", size, held, TimePoint{});
    const auto info = blob_view(now, node.distributor, layer, {}, "n1");
    CHECK(info.size == size);
    CHECK(info.have_bytes == 2 * layout.chunk_size(ChunkIndex{0}));
    CHECK_FALSE(info.complete);
    CHECK(info.stores == Texts{"waggle"});
    CHECK(info.holders.empty());
  }

  TEST_CASE("idle time is shown only for a blob that was used since the start") {
    LoneNode node;
    const Digest recovered = digest_named("recovered");
    node.distributor.inventory().content_found(now, recovered, 10, TimePoint{7ns});
    node.distributor.inventory().content_found(now, layer, 10, TimePoint{45s});
    CHECK_FALSE(blob_view(now, node.distributor, recovered, {}, "n1").idle_seconds.has_value());
    CHECK(blob_view(now, node.distributor, layer, {}, "n1").idle_seconds.value_or(0) == 15.0);
  }

  TEST_CASE("containerd's blobs are listed as complete, but do not count as cache") {
    LoneNode node;
    const Digest own = digest_named("own");
    node.distributor.inventory().content_found(now, own, 300, now);
    node.distributor.inventory().other_store_found(now, layer, 4000);
    CHECK(local_digests(node.distributor) == std::set{own, layer});
    const auto info = blob_view(now, node.distributor, layer, {}, "n1");
    CHECK(info.complete);
    CHECK(info.stores == Texts{"containerd"});
    CHECK(info.holders == Texts{"n1"});

    const ops::CoreLevels levels = core_levels(now, node.distributor);
    CHECK(levels.cache_bytes == 300);
    CHECK(levels.other_store_bytes == 4000);
    const ops::StatusInfo status = status_view(now, node.distributor, node.identity.node_id());
    CHECK(status.cache_bytes == 300);
    CHECK(status.cache_max_bytes == testing::lone_node_config().inventory.quota_bytes);
    CHECK(status.members_alive == 1);
    CHECK(status.uptime_seconds == 60.0);
  }
}
