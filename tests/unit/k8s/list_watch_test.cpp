// Lists in pages, watches, and label selectors, by the examples of Kubernetes' documentation.
#include "k8s/list_watch.hpp"

#include "k8s/error.hpp"
#include "k8s/json_fields.hpp"
#include "k8s/label_selector.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::k8s;
using namespace std::chrono_literals;

namespace {

struct WatchedNodes {
  /// Of the next request.
  std::string target() {
    return watch.poll_request(now += 1min).value_or(ListWatch::Request()).target;
  }
  void page(const std::string& name, const std::string& next) {
    watch.handle_page(now, R"({"metadata":{"resourceVersion":"10","continue":")" + next +
                               R"("},"items":[{"metadata":{"name":")" + name + R"("}}]})");
  }
  bool event(const std::string& type, const std::string& name, const std::string& version) {
    return watch.handle_event(R"({"type":")" + type + R"(","object":{"metadata":{"name":")" + name +
                              R"(","resourceVersion":")" + version + R"("}}})");
  }
  [[nodiscard]] std::string names() const {
    std::string all;
    for (const auto& [name, labels] : objects.values()) all += name;
    return all;
  }

  ObjectMap<Labels> objects{[](const nlohmann::json& node) {
    return std::pair(metadata_in(node, "name"), labels_of(node));
  }};
  ListWatch watch{"/nodes", objects};
  TimePoint now;
};

}  // namespace

TEST_SUITE("k8s/list_watch") {
  TEST_CASE("a list counts only when its last page is there, and the watch continues from it") {
    WatchedNodes nodes;
    CHECK(nodes.target() == "/nodes?limit=100");
    CHECK(nodes.target().empty());
    nodes.page("a", "x/y");
    CHECK_FALSE(nodes.objects.take_news());
    CHECK(nodes.target() == "/nodes?limit=100&continue=x%2Fy");
    nodes.page("b", "");
    CHECK(nodes.objects.take_news());
    CHECK(nodes.target() == "/nodes?allowWatchBookmarks=true&resourceVersion=10");
    CHECK(nodes.event("MODIFIED", "a", "11"));
    CHECK(nodes.event("BOOKMARK", "", "12"));
    CHECK_FALSE(nodes.objects.take_news());
    CHECK(nodes.event("DELETED", "a", "13"));
    CHECK(nodes.event("ADDED", "c", "14"));
    CHECK(nodes.names() == "bc");
    nodes.watch.handle_watch_end(nodes.now, {});
    CHECK(nodes.target().ends_with("resourceVersion=14"));
  }

  TEST_CASE("an expired version leads to a new list, and one that breaks off deletes nothing") {
    WatchedNodes nodes;
    nodes.target();
    nodes.page("a", "");
    nodes.target();
    CHECK_FALSE(nodes.watch.handle_event(R"({"type":"ERROR","object":{"code":410}})"));
    nodes.watch.handle_watch_end(nodes.now, {});
    CHECK_FALSE(nodes.watch.is_current());
    CHECK_FALSE(nodes.watch.poll_request(nodes.now));
    for (const Result<std::string>& broken :
         {Result<std::string>(K8sError::failed), Result<std::string>("<html>")}) {
      CHECK(nodes.target() == "/nodes?limit=100");
      nodes.page("b", "next");
      nodes.target();
      nodes.watch.handle_page(nodes.now, broken);
      CHECK(nodes.names() == "a");
    }
    nodes.target();
    nodes.page("c", "");
    CHECK(nodes.names() == "c");
  }

  TEST_CASE("a selector needs all its requirements, and NotIn matches a missing label") {
    std::string problem;
    const LabelSelector selector =
        LabelSelector::parse(parse_json(R"({"matchLabels":{"component":"redis"},"matchExpressions":[
          {"key":"tier","operator":"In","values":["cache","db"]},
          {"key":"environment","operator":"NotIn","values":["dev"]},
          {"key":"zone","operator":"Exists"},{"key":"spot","operator":"DoesNotExist"}]})"),
                             problem)
            .value_or(LabelSelector());
    const Labels good{{"component", "redis"}, {"tier", "db"}, {"zone", ""}};
    CHECK(selector.matches(good));
    for (const auto& [key, value] :
         Labels{{"component", "x"}, {"tier", "web"}, {"environment", "dev"}, {"spot", ""}}) {
      Labels labels = good;
      labels[key] = value;
      CHECK_FALSE(selector.matches(labels));
    }
    CHECK_FALSE(selector.matches({{"component", "redis"}, {"tier", "db"}}));
    CHECK(LabelSelector::parse(selector.to_json(), problem) == selector);
  }
}
