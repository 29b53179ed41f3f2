// One sentence pattern for each outcome.
#include "node/activity/event_text.hpp"

#include "base/user_text.hpp"

#include <fmt/format.h>

#include <string>

namespace waggle::node {
namespace {

/// "docker.io/library/nginx:1 (sha256:1b930d010525)"
std::string event_subject(const std::string& name, const std::optional<Digest>& digest) {
  constexpr std::size_t short_digest_size = 19;
  if (!digest) return name;
  const std::string short_digest = digest->to_string().substr(0, short_digest_size);
  return name.empty() ? short_digest : name + " (" + short_digest + ")";
}

/// "3.0 MiB of 8.0 MiB in 0.25 s (2.0 MiB from peers, 1.0 MiB from upstream)"
std::string download_figures(const Download& download) {
  const ops::SourceBytes& bytes = download.bytes;
  std::string text = format_bytes(bytes.total());
  if (download.label.size && bytes.total() < *download.label.size)
    text += " of " + format_bytes(*download.label.size);
  text += fmt::format(" in {:.2f} s", to_seconds(download.progressed - download.began));
  std::string sources;
  const auto add = [&sources](std::uint64_t count, const char* source) {
    if (count > 0) sources += (sources.empty() ? "" : ", ") + format_bytes(count) + source;
  };
  add(bytes.peer, " from peers");
  add(bytes.upstream, " from upstream");
  add(bytes.local, " from the cache");
  return sources.empty() ? text : text + " (" + sources + ")";
}

ops::Event event_about(ops::EventType type, const content::ContentLabel& label) {
  ops::Event event;
  event.type = type;
  event.name = label.name;
  if (label.digest) event.digest = label.digest->to_string();
  event.protocol = label.protocol;
  event.size = label.size;
  return event;
}

}  // namespace

ops::Event started_event(const Download& download) {
  ops::Event event = event_about(ops::EventType::download_started, download.label);
  event.message = "downloading " + event_subject(download.label.name, download.label.digest);
  return event;
}

ops::Event ended_event(const Download& download) {
  ops::Event event = event_about(ops::EventType::download_failed, download.label);
  event.seconds = to_seconds(download.progressed - download.began);
  event.bytes = download.bytes;
  event.cause = download.cause;
  const std::string subject = event_subject(download.label.name, download.label.digest);
  const std::string figures = download_figures(download);
  if (download.outcome == Download::Outcome::completed) {
    event.type = ops::EventType::download_completed;
    event.message = fmt::format("downloaded {}: {}", subject, figures);
    if (!event.cause.empty()) event.message += "; not cached or shared, because " + event.cause;
  } else if (download.outcome == Download::Outcome::abandoned) {
    if (event.cause.empty()) event.cause = "no client reads it any more";
    event.message =
        fmt::format("download of {} stopped after {}: {}", subject, figures, event.cause);
  } else if (download.outcome == Download::Outcome::not_stored) {
    event.type = ops::EventType::problem;
    event.level = ops::EventLevel::warning;
    event.message = fmt::format("cannot cache {}: {}", subject, event.cause);
  } else {
    event.level = ops::EventLevel::warning;
    event.message =
        fmt::format("download of {} failed after {}: {}", subject, figures, event.cause);
  }
  return event;
}

ops::Event failure_event(const content::Failure& failure) {
  using Kind = content::Failure::Kind;
  ops::Event event =
      event_about(ops::EventType::fallback, {failure.name, failure.protocol, failure.digest});
  event.cause = failure.cause;
  const char* result = "is passed through to upstream";
  if (failure.kind == Kind::fallback) result = "is left to the registry";
  if (failure.kind == Kind::failed) {
    event.type = ops::EventType::problem;
    event.level = ops::EventLevel::warning;
    result = "was not served";
  }
  event.message = fmt::format("request for {} {}: {}", event_subject(failure.name, failure.digest),
                              result, failure.cause);
  return event;
}

}  // namespace waggle::node
