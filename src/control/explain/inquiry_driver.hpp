// What the inquiries about images, models and objects share: the explanation that they fill, their
// deadlines, and the look into the cache and the content index.
#pragma once

#include "config/config.hpp"
#include "content/small_blobs_driver.hpp"
#include "control/explain/explain_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "http/client/upstream_driver.hpp"
#include "http/spawn_driver.hpp"
#include "node/access/provenance_store_driver.hpp"
#include "node/activity/activity.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core/core_loop_driver.hpp"

#include <boost/asio/this_coro.hpp>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

namespace waggle::node {

/// All calls on the daemon's thread.
class Inquiry {
 public:
  using Deadline = std::chrono::steady_clock::time_point;
  /// Both count from the start, so the peers get time after a silent upstream.
  static constexpr Duration upstream_time_max = std::chrono::milliseconds(2500);
  static constexpr Duration total_time_max = std::chrono::seconds(4);
  /// Of a manifest or a page of a file list. It is read on the daemon's thread.
  static constexpr std::uint64_t document_bytes_max = limits::manifest_bytes_max;

  Inquiry(const ExplainDeps& deps, ExplainRequest request)
      : deps_(deps), request_(std::move(request)) {}

  [[nodiscard]] const Config& config() const { return deps_.config; }
  [[nodiscard]] ContentPath& content() const { return deps_.content; }
  [[nodiscard]] NodeId self() const { return deps_.core.distributor().self(); }
  [[nodiscard]] const ExplainRequest& request() const { return request_; }
  [[nodiscard]] Explanation& found() { return found_; }
  [[nodiscard]] Deadline upstream_deadline() const { return began_ + upstream_time_max; }
  [[nodiscard]] bool may_ask_upstream() const {
    return request_.may_ask_upstream && !found_.fetch_obstacle && !found_.lookup_obstacle &&
           std::chrono::steady_clock::now() < upstream_deadline();
  }

  /// The result of `work`, or a timeout. `work` then runs on, so it must own its arguments.
  template <typename T>
  static boost::asio::awaitable<Result<T>> until(Deadline deadline,
                                                 boost::asio::awaitable<Result<T>> work) {
    const auto executor = co_await boost::asio::this_coro::executor;
    mirror::CallbackGate<T> gate(executor);
    mirror::spawn_with_callback<T>(executor, std::move(work), std::make_shared<const bool>(true),
                                   gate.callback());
    co_return co_await gate.wait(deadline);
  }

  void note(std::string text) {
    if (std::ranges::count(found_.notes, text) == 0) found_.notes.push_back(std::move(text));
  }

  /// Keeps the newest.
  void note_failure(const Failure* failure) {
    if (failure == nullptr || (found_.last_problem && found_.last_problem->time > failure->time))
      return;
    std::string subject = failure->name;
    if (failure->digest) subject += (subject.empty() ? "" : " ") + failure->digest->to_string();
    std::string message = subject + ": " + failure->cause;
    if (failure->kind == Failure::Kind::fallback)
      message += "; the client was sent to the registry";
    const bool is_passed = failure->kind == Failure::Kind::passed_through;
    if (is_passed) message += "; the client got it straight from upstream";
    found_.last_problem = {failure->time, is_passed || failure->kind == Failure::Kind::fallback,
                           std::move(message)};
  }

  /// Adds a part with its holders. @return false once there are too many parts
  bool add_part(ExplainedPart part) {
    if (found_.parts.size() == Explanation::parts_max) {
      note("only the first " + std::to_string(Explanation::parts_max) + " parts were looked at");
      return false;
    }
    if (part.digest) locate(part, *part.digest);
    part.is_here = part.is_here || part.size == std::uint64_t{0};
    if (part.is_here) part.have_bytes = part.size.value_or(0);
    found_.parts.push_back(std::move(part));
    return true;
  }

  /// From this node's cache or from a peer; nullopt if neither delivers it in time.
  boost::asio::awaitable<std::optional<std::string>> read_document(Digest digest,
                                                                   content::Protocol protocol) {
    const auto size = deps_.core.inventory().size_here(digest);
    if (size && *size <= document_bytes_max) {
      const Bytes bytes = co_await content().local_blobs().read(digest, 0, *size);
      if (sha256_of(bytes) == digest) co_return std::string(as_text(bytes));
    }
    const auto known = content().store().known(digest);
    if (!known || known->size > document_bytes_max || deps_.core.is_paused() ||
        deps_.core.distributor().holders_of(digest).empty())
      co_return std::nullopt;
    const content::NamedBlob name{digest, known->size, ""};
    auto reading = mirror::read_small_blob(&content().store(), {protocol}, name, false);
    const auto blob = co_await until(began_ + total_time_max, std::move(reading));
    if (!blob) co_return std::nullopt;
    co_return *blob->bytes;
  }

  /// Takes what is known without a request: the policy, and a pause that the server asked for.
  /// @param origin  "scheme://host:port" of the server, or why this node may not use it
  void check_server(const Result<std::string>& origin) {
    if (!origin) {
      found_.fetch_obstacle = obstacle_of(origin.error());
      return;
    }
    found_.upstream = *origin;
    check_pause(content().upstream().pause_left(*origin));
  }

  /// Call it after this inquiry's requests, because a success clears the server's failures.
  void check_recent_failures(const std::string& server, const std::string& repository) {
    for (const mirror::UpstreamFailure& failure : content().upstream().recent_failures()) {
      if (failure.registry != server ||
          (!failure.repository.empty() && failure.repository != repository))
        continue;
      const std::string text = failure.description() + "; " + failure.remedy();
      if (failure.kind == mirror::UpstreamFailure::Kind::unreachable && !found_.fetch_obstacle)
        found_.fetch_obstacle = UpstreamObstacle{"upstream_failing", server + " is unreachable"};
      note("a recent upstream problem: " + text);
    }
  }

  void check_pause(Duration left) {
    if (left <= Duration::zero()) return;
    const auto seconds = std::chrono::ceil<std::chrono::seconds>(left).count();
    const std::string text = found_.upstream + " is rate limiting and asked for a pause, which " +
                             "ends in " + std::to_string(seconds) + " s";
    if (left < config().mirror.first_byte) return note(text + "; fetches wait until then");
    found_.fetch_obstacle = UpstreamObstacle{"upstream_paused", text};
  }

  /// @param error  of a request to the content's server
  [[nodiscard]] UpstreamObstacle obstacle_of(boost::system::error_code error) const {
    const std::string& server = found_.upstream;
    if (const auto refusal = mirror::refusal_of(error, "", server))
      return {"host_not_allowed", refusal->message + "; " + refusal->hint};
    if (error == mirror::MirrorError::not_found) return {"not_found", server + " does not have it"};
    if (mirror::is_unauthorized(error))
      return {"unauthorized", server + " denies this node access, or does not have it", false};
    if (error == mirror::MirrorError::timeout)
      return {"upstream_failing", server + " did not answer in time; run `waggle doctor`"};
    return {"upstream_failing",
            server + " is not delivering (" + error.message() + "); run `waggle doctor`"};
  }

 private:
  /// Stays true after waggle has dropped its copy in favour of containerd's. The provenance
  /// outlasts a restart; the name also covers reads that leave no provenance.
  [[nodiscard]] bool has_handled(const Digest& digest) const {
    if (content().provenance().has_record(digest)) return true;
    const Activity& activity = content().activity();
    const Failure* failure = activity.failures().last_of(digest);
    return !activity.names().find(digest).empty() &&
           (failure == nullptr || failure->kind == Failure::Kind::passed_through);
  }

  void locate(ExplainedPart& part, const Digest& digest) {
    Distributor& distributor = deps_.core.distributor();
    part.peers = distributor.holders_of(digest);
    const auto size_here = distributor.inventory().size_here(digest);
    part.is_here = size_here && distributor.inventory().disk().is_readable();
    part.has_bypassed = distributor.inventory().other_store().contains(digest) &&
                        distributor.inventory().catalog().find_blob(digest) == nullptr &&
                        !has_handled(digest);
    if (!part.size) part.size = size_here ? size_here : distributor.gossip().content_size(digest);
    for (const auto& [key, copy] : distributor.inventory().catalog().copies_of(digest)) {
      if (part.is_here) break;
      part.have_bytes = std::max(part.have_bytes, copy.bytes);
      if (!part.size) part.size = copy.size;
      if (copy.users > 0 && part.size != part.have_bytes)
        note("this node is downloading it right now");
    }
    if (!part.is_here && part.size > distributor.inventory().catalog().quota_bytes())
      note(part.name + " is larger than cache.max_bytes, so this node does not cache it");
    if (std::ranges::binary_search(distributor.exchange().tainted(deps_.core.now()), digest)) {
      note(digest.to_string() +
           " is tainted: a download of it had wrong bytes, so clients get it " +
           "only after all of it is verified");
    }
  }

  ExplainDeps deps_;
  ExplainRequest request_;
  Deadline began_ = std::chrono::steady_clock::now();
  Explanation found_;
};

}  // namespace waggle::node
