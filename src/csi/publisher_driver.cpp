// kubelet makes an event of each call that fails, and repeats it. A call that returns with the
// download's progress therefore shows that progress at the pod.
#include "csi/publisher_driver.hpp"

#include "base/api_hints.hpp"
#include "base/backoff.hpp"
#include "base/files/json_text.hpp"
#include "base/user_text.hpp"
#include "cli/commands/mount_verbs.hpp"
#include "cli/http_client_driver.hpp"
#include "http/url.hpp"
#include "trees/mount_point_driver.hpp"
#include "trees/tree_layers_driver.hpp"

#include <unistd.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <thread>

namespace waggle::csi {
namespace {

using Json = nlohmann::ordered_json;
using Kind = Outcome::Kind;
using cli::volume_target;
using mirror::MountPoint;

/// Calls get longer, because kubelet's pause after each failure doubles, and delays the pod.
constexpr std::chrono::seconds first_wait{10};
constexpr std::chrono::seconds wait_max{100};
constexpr BackoffPolicy progress_polls{std::chrono::milliseconds(5),
                                       std::chrono::milliseconds(200)};

struct Reply {
  Outcome outcome;
  Json body{};
};

Reply call(const std::string& api, const char* method, const std::string& target,
           const std::string& authorization = {}) {
  const auto reply = cli::call_api(api, method, target, authorization);
  if (!reply)
    return {{Kind::pending, "cannot reach waggled at " + api + ": " + reply.error().message()}};
  Json body = parse_ordered_json(reply->body);
  if (!body.is_object()) return {{Kind::failed, api + " is not waggled's socket"}};
  if (reply->status == 200) return {{}, std::move(body)};
  const Json error = body.value("error", Json());
  const bool is_wrong = reply->status == 400 && text_in(error, "hint") != retry_hint;
  return {{is_wrong ? Kind::invalid : Kind::pending, text_in(error, "message")}};
}

bool is_absent(const std::string& path) {
  return ::access(path.c_str(), F_OK) != 0 && errno == ENOENT;
}

/// True if kubelet's directory of pods is visible, and no longer has this volume.
bool is_deleted_pod_volume(const std::string& directory) {
  const std::size_t pod_end = directory.find("/volumes/kubernetes.io~csi/");
  if (pod_end == std::string::npos || pod_end == 0) return false;
  return !is_absent(directory.substr(0, directory.rfind('/', pod_end - 1))) && is_absent(directory);
}

std::string progress_text(const Json& job) {
  const auto number = [&job](const char* name) { return job.value(name, std::uint64_t{0}); };
  if (number("size") == 0) return "its list of files is being fetched";
  std::string text =
      "downloaded " + format_bytes(number("have_bytes")) + " of " + format_bytes(number("size"));
  if (const Json left = job.value("seconds_left", Json()); left.is_number())
    text += " at " + format_bytes(number("bytes_per_second")) + "/s, " +
            format_seconds(left.get<double>()) + " left";
  return text;
}

/// The answer for a target that is mounted already. Without waggled it counts as a repeated call.
Outcome compare_with_published(const std::string& api, const std::string& directory,
                               const VolumeRequest& request, bool is_read_only) {
  const Reply listed = call(api, "GET", "/api/v1/mounts");
  if (listed.outcome.kind != Kind::done) return {};
  Outcome outcome;
  for (const Json& mount : listed.body.value("mounts", Json::array())) {
    if (text_in(mount, "directory") != directory || text_in(mount, "kind").starts_with("detach") ||
        text_in(mount, "name").empty())
      continue;
    std::vector<std::string> with;
    for (const Json& one : mount.value("with", Json::array())) with.push_back(text_in(one, "name"));
    if (text_in(mount, "name") == request.name && with == request.with &&
        text_in(mount, "layout") == request.layout &&
        text_in(mount, "selection") == request.selection &&
        text_in(mount, "kind") == (is_read_only ? "bind" : "overlay"))
      return {};
    outcome = {Kind::conflict,
               "the target is published with other arguments, and shows " + text_in(mount, "name")};
  }
  return outcome;
}

}  // namespace

bool Publisher::is_daemon_up() const {
  const auto reply = cli::call_api(api_, "GET", "/livez");
  return reply && reply->status == 200;
}

Outcome Publisher::alone(const std::string& directory, const std::function<Outcome()>& work) {
  {
    const std::scoped_lock lock(mutex_);
    if (!running_.insert(directory).second)
      return {Kind::busy, "another call for this volume is running"};
  }
  Outcome outcome = work();
  const std::scoped_lock lock(mutex_);
  running_.erase(directory);
  if (outcome.kind != Kind::pending) waits_.erase(directory);
  return outcome;
}

std::chrono::seconds Publisher::next_wait(const std::string& directory) {
  const std::scoped_lock lock(mutex_);
  std::chrono::seconds& wait = waits_[directory];
  wait = std::clamp(2 * wait, first_wait, wait_max);
  return wait;
}

Outcome Publisher::publish(const Publication& publication) {
  const std::string directory = mirror::mount_path_of(publication.target);
  return alone(directory, [&] { return attach(directory, publication); });
}

Outcome Publisher::unpublish(const std::string& target) {
  const std::string directory = mirror::mount_path_of(target);
  return alone(directory, [&] { return detach(directory); });
}

Outcome Publisher::fetch(const VolumeRequest& request, const Publication& publication,
                         std::chrono::seconds wait, std::string& volume) const {
  using Clock = std::chrono::system_clock;
  const Clock::time_point now = Clock::now();
  const Clock::time_point until =
      now + std::min<Clock::duration>(wait, (publication.deadline - now) / 5 * 4);
  const Reply started = call(api_, "POST", request.target, request.authorization);
  if (started.outcome.kind != Kind::done) return started.outcome;
  for (Backoff backoff(progress_polls);;) {
    // A waggled before 0.5.0 answers at once.
    const auto next = Clock::now() + backoff.next_delay();
    const Reply polled =
        call(api_, "GET", "/api/v1/commands/" + text_in(started.body, "id") + "?wait=true");
    if (polled.outcome.kind != Kind::done) return polled.outcome;
    const Json job = polled.body.value("/nodes/0"_json_pointer, Json::object());
    volume = text_in(job, "volume");
    if (polled.body.value("succeeded", false)) return {Kind::done, text_in(job, "warning")};
    if (polled.body.value("ended", false))
      return {job.value("not_found", false) ? Kind::not_found : Kind::failed,
              text_in(job, "problem")};
    if (Clock::now() >= until || publication.is_cancelled())
      return {Kind::pending, progress_text(job) + "; the download goes on"};
    std::this_thread::sleep_until(next);
  }
}

Outcome Publisher::attach(const std::string& directory, const Publication& publication) {
  const auto request = VolumeRequest::of(directory, publication.attributes, publication.secrets);
  if (!request) return {Kind::invalid, request.error().message};
  const auto point = MountPoint::open(directory, MountPoint::Parents::create);
  if (!point) return {Kind::failed, point.error().message};
  if (point->is_mounted())
    return compare_with_published(api_, directory, *request, publication.is_read_only);
  if (const auto vacant = point->check_vacant(); !vacant)
    return {Kind::failed, vacant.error().message};
  std::string volume;
  Outcome fetched = fetch(*request, publication, next_wait(directory), volume);
  if (fetched.kind != Kind::done) return {fetched.kind, request->name + ": " + fetched.message};
  const std::string target =
      volume_target(volume) + (publication.is_read_only ? "" : "&kind=overlay");
  const Reply confirmed = call(api_, "POST", target);
  if (confirmed.outcome.kind != Kind::done) return confirmed.outcome;
  const std::string tree = text_in(confirmed.body, "path");
  const auto mounted = publication.is_read_only ? point->bind(tree) : point->overlay(tree);
  static_cast<void>(call(api_, mounted ? "POST" : "DELETE", target));
  if (mounted) return fetched;
  return {Kind::failed, mounted.error().message +
                            (publication.is_read_only ? "" : "; try readOnly: true in the volume")};
}

Outcome Publisher::detach(const std::string& directory) {
  const auto point = MountPoint::open(directory, MountPoint::Parents::existing);
  if (point && point->is_mounted()) {
    if (const auto unmounted = point->detach(); !unmounted)
      return {Kind::failed, unmounted.error().message};
  }
  if (::rmdir(directory.c_str()) != 0 && errno != ENOENT)
    return {Kind::failed, "cannot remove " + directory + ": " + last_system_error().message()};
  report_unpublished(directory);
  return {};
}

void Publisher::report_unpublished(const std::string& directory) {
  const Reply reply =
      call(api_, "DELETE", "/api/v1/mounts?directory=" + mirror::encode_component(directory));
  const std::scoped_lock lock(mutex_);
  if (reply.outcome.kind != Kind::done) unreported_.insert(directory);
}

// A container that runs keeps its mount, but its next start gets the new one.
void Publisher::refresh_overlays() {
  const std::string table = mirror::own_mount_table();
  if (!table.contains(" - overlay waggle:")) return;
  const Reply listed = call(api_, "GET", "/api/v1/mounts");
  if (listed.outcome.kind != Kind::done) return;
  for (const Json& mount : listed.body.value("mounts", Json::array())) {
    const std::string directory = text_in(mount, "directory");
    const std::string tree = text_in(mount, "path");
    const auto layers = mirror::TreeLayers::read(tree);
    if (!layers || !layers->is_outdated_in(table, tree)) continue;
    static_cast<void>(alone(directory, [&] {
      if (const auto point = MountPoint::open(directory, MountPoint::Parents::existing))
        static_cast<void>(point->refresh(tree));
      return Outcome();
    }));
  }
}

void Publisher::catch_up() {
  refresh_overlays();
  std::set<std::string> directories;
  if (!has_listed_) {
    const Reply listed = call(api_, "GET", "/api/v1/mounts");
    if (listed.outcome.kind != Kind::done) return;
    has_listed_ = true;
    for (const Json& mount : listed.body.value("mounts", Json::array())) {
      if (is_deleted_pod_volume(text_in(mount, "directory")))
        directories.insert(text_in(mount, "directory"));
    }
  }
  {
    const std::scoped_lock lock(mutex_);
    if (directories.empty() && unreported_.empty()) return;
    unreported_.merge(directories);
    directories = unreported_;
  }
  if (!is_daemon_up()) return;
  for (const std::string& directory : directories) {
    static_cast<void>(alone(directory, [&] {
      {
        const std::scoped_lock lock(mutex_);
        unreported_.erase(directory);
      }
      if (is_absent(directory)) report_unpublished(directory);  // else it was published again
      return Outcome();
    }));
  }
}

}  // namespace waggle::csi
