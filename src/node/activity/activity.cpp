// Decides which events are logged, and which failures are remembered.
#include "node/activity/activity.hpp"

#include "node/activity/event_text.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {
namespace {

/// A request that fails within this time after its download has the same cause.
constexpr double same_failure_seconds = 2;
constexpr std::size_t recent_failures_max = 64;

}  // namespace

Activity::Activity(Environment environment) : environment_(std::move(environment)) {
  Downloads::Callbacks callbacks;
  callbacks.now = environment_.now;
  callbacks.started = [this](const Download& download) { download_started(download); };
  callbacks.ended = [this](const Download& download) { download_ended(download); };
  callbacks.named = [this](const Digest& digest, std::string_view name) {
    names_.set(digest, name);
  };
  downloads_ = std::make_shared<Downloads>(std::move(callbacks));
}

void Activity::publish(ops::Event event) {
  event.time = environment_.unix_seconds();
  environment_.published(event);
  events_.add(std::move(event));
}

void Activity::publish_and_log(ops::Event event) {
  environment_.log(event, "");
  publish(std::move(event));
}

void Activity::publish_limited(ops::Event event, LogSite site) {
  if (const auto suppressed = limiter_.admit(environment_.now(), site))
    environment_.log(event, suppressed_note(*suppressed));
  publish(std::move(event));
}

void Activity::swarm_joined(SwarmId swarm, content::ContentLabel label, Downloads::Role role,
                            bool names_blob) {
  if (downloads_->has_swarm(swarm)) return;
  if (names_blob) names_.set(label.digest.value(), label.name);
  if (label.name.empty() && role == Downloads::Role::part) label.name = "replicas of local objects";
  if (label.name.empty()) label.name = names_.find(label.digest.value());
  downloads_->add_swarm(swarm, std::move(label), role);
}

content::ReadReport Activity::direct_read(content::ContentLabel label, std::string_view cause) {
  downloads_->set_bypass(label, cause);
  return {downloads_, std::move(label)};
}

void Activity::download_started(const Download& download) {
  publish(started_event(download));
  if (download.cause.empty() || download.outcome != Download::Outcome::running) return;
  const Failure bypass = failure_of(download, Failure::Kind::passed_through);
  publish(failure_event(bypass));
  failures_.add(bypass);
}

void Activity::download_ended(const Download& download) {
  if (download.outcome == Download::Outcome::replaced) return;
  if (download.outcome == Download::Outcome::completed)
    return publish_and_log(ended_event(download));
  if (download.outcome == Download::Outcome::failed) {
    if (failed_downloads_.size() == recent_failures_max) failed_downloads_.pop_back();
    failed_downloads_.push_front(failure_of(download, Failure::Kind::failed));
    failures_.add(failed_downloads_.front());
  }
  publish_limited(ended_event(download), LogSite::failed_download);
}

Failure Activity::failure_of(const Download& download, Failure::Kind kind) const {
  const content::ContentLabel& label = download.label;
  return {kind,
          label.name,
          label.digest,
          label.protocol,
          download.cause,
          0,
          environment_.unix_seconds()};
}

void Activity::request_failed(Failure failure) {
  failure.time = environment_.unix_seconds();
  const auto download = std::ranges::find_if(failed_downloads_, [&](const Failure& other) {
    return failure.time - other.time < same_failure_seconds &&
           (failure.digest ? other.digest == failure.digest : other.name == failure.name);
  });
  const bool is_logged = download != failed_downloads_.end();
  if (is_logged) {
    failure.cause = download->cause;
  } else if (failure.digest) {
    const std::string upstream = downloads_->upstream_failure(*failure.digest);
    if (!upstream.empty()) failure.cause += ": " + upstream;
  }
  if (!is_logged && failure.kind != Failure::Kind::refused) {
    publish_limited(failure_event(failure), LogSite::cut_response);
  } else if (failure.kind == Failure::Kind::fallback) {
    publish(failure_event(failure));
  }
  failures_.add(std::move(failure));
}

}  // namespace waggle::node
