// The forecast of `waggle explain` for the states of a node that are hard to hold in a real daemon.
#include "control/explain/explanation.hpp"

#include <doctest/doctest.h>

#include <string>
#include <string_view>

using namespace waggle;
using namespace waggle::node;

namespace {

/// @param places  a letter for each part of 100 bytes: h is here, p at the peer n2, - nowhere
Explanation explained(Explanation::Kind kind, std::string_view places) {
  NodeId peer;
  peer.bytes[0] = std::byte{2};
  Explanation explanation{.kind = kind, .what = "r.test/app:v1", .has_all_parts = true};
  explanation.upstream = "r.test";
  explanation.members = {{NodeId(), "n1", true}, {peer, "n2", false}};
  for (const char place : places) {
    ExplainedPart part{"part", std::nullopt, 100, place == 'h', place == 'h' ? 100U : 0U};
    if (place == 'p') part.peers.push_back(peer);
    explanation.parts.push_back(part);
  }
  return explanation;
}

std::string forecast_of(const Explanation& explanation) {
  const RequestForecast request = forecast_request(explanation);
  return std::string(request.action) + " " + request.reason;
}

}  // namespace

TEST_SUITE("control/explain/explanation") {
  using Kind = Explanation::Kind;

  TEST_CASE("a node that is starting or draining serves only its own blobs, by digest") {
    Explanation image = explained(Kind::image, "hh");
    image.is_index_ready = false;
    CHECK(forecast_of(image) == "bypass not_ready");
    image.is_draining = true;
    CHECK(forecast_of(image) == "bypass draining");
    image.what = "r.test/app@sha256:0";
    CHECK(forecast_of(image) == "local cached");
    Explanation url = explained(Kind::url, "h");
    url.is_draining = true;
    CHECK(forecast_of(url) == "fail draining");
  }

  TEST_CASE("upstream's trouble matters only for parts that no node holds") {
    const auto with_outage = [](Kind kind, std::string_view places) {
      Explanation explanation = explained(kind, places);
      explanation.fetch_obstacle = UpstreamObstacle{"upstream_paused", "text"};
      return forecast_of(explanation);
    };
    CHECK(with_outage(Kind::image, "hp") == "peers held_by_peers");
    CHECK(with_outage(Kind::image, "hp-") == "bypass upstream_paused");
    CHECK(with_outage(Kind::model, "hp-") == "fail upstream_paused");
  }

  TEST_CASE("on_miss: not_found turns away runtimes, and passes other clients through") {
    Explanation image = explained(Kind::image, "p-");
    Explanation model = explained(Kind::model, "p-");
    image.fetches_on_miss = model.fetches_on_miss = false;
    CHECK(forecast_of(image) == "bypass on_miss");
    CHECK(forecast_of(model) == "upstream on_miss");
  }

  TEST_CASE("a pause does not apply to local buckets, which fail without a holder") {
    Explanation object = explained(Kind::object, "p");
    object.is_paused = true;
    CHECK(forecast_of(object) == "upstream paused");
    object.upstream.clear();
    CHECK(forecast_of(object) == "peers held_by_peers");
    object.parts.front().peers.clear();
    CHECK(forecast_of(object) == "fail no_holder");
  }

  TEST_CASE("content whose parts are not all known is not called cached") {
    Explanation image = explained(Kind::image, "h");
    image.has_all_parts = false;
    CHECK(forecast_of(image) == "unknown parts_unknown");
    CHECK(explanation_json(image).find(R"("size":null)") != std::string::npos);
  }
}
