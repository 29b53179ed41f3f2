// A pause is a name whose size is its length in milliseconds and whose media type is its end.
#include "mirror/huggingface/hub_endpoint_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "base/text.hpp"
#include "http/client/bounded_body_driver.hpp"
#include "http/client/upstream_channel_driver.hpp"
#include "mirror/huggingface/hub_route.hpp"
#include "mirror/huggingface/hub_text.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

/// Collects what the responses of a chain of redirects say about a file. The first to say it
/// counts, because a CDN's ETag is not the file's hash.
class FileDescription {
 public:
  void add(const UpstreamHead& head) {
    record_.status = head.status;
    record_.message = head.header("X-Error-Message");
    const auto code = head.header("X-Error-Code");
    record_.set_error_code(
        code.empty() ? implied_hub_error_code(head.status, head.header("X-Error-Message")) : code);
    if (const auto commit = head.header("X-Repo-Commit"); is_commit(commit))
      record_.commit = commit;
    const bool is_content = head.status == 200;
    auto tag = head.header("X-Linked-Etag");
    if (!has_linked_tag_) {
      has_linked_tag_ = !tag.empty();
      if (tag.empty() && is_content) tag = head.etag;
      record_.set_entity_tag(tag);
    }
    // A xet file without a sha256 has its xet id in the ETag, or the git id of its pointer.
    if (const auto xet_id = head.header("X-Xet-Hash");
        !xet_id.empty() && (!record_.git_id.empty() || record_.entity_tag() == xet_id)) {
      is_xet_only_ = true;
      record_.set_entity_tag("");
    }
    if (const auto id = head.header("X-Xet-Hash"); is_lower_hex(id, 64)) xet_id_ = id;
    unsigned long long linked = 0;
    if (!size_ && parse_decimal(head.header("X-Linked-Size"), linked)) size_ = linked;
    if (!size_ && is_content && head.content_encoding.empty()) size_ = head.content_length;
  }
  [[nodiscard]] bool is_complete() const {
    return !record_.commit.empty() && (is_xet_only_ || !record_.entity_tag().empty()) && size_ &&
           *size_ <= limits::blob_bytes_max;
  }
  [[nodiscard]] bool has_linked_tag() const { return has_linked_tag_; }
  /// Without a hash unless the description is complete.
  [[nodiscard]] HubRecord record() const {
    HubRecord record = record_;
    if (size_ && *size_ <= limits::blob_bytes_max && record.status < 400) record.size = *size_;
    if (is_complete() && record.status < 400) {
      record.status = 200;
      // In a SHA-256 repository, the git id of a small file looks like a sha256 of its content.
      if (record.digest && record.commit.size() == 64 && xet_id_.empty() &&
          record.size <= hub_own_git_bytes_max) {
        record.git_id = record.digest->hex();
        record.digest.reset();
      }
      if (record.git_id.empty()) record.xet_id = xet_id_;
    } else {
      record.set_entity_tag("");
    }
    return record;
  }

 private:
  HubRecord record_;
  std::optional<std::uint64_t> size_;
  std::string xet_id_;
  bool has_linked_tag_ = false;
  bool is_xet_only_ = false;
};

}  // namespace

std::string HubCaller::scope() const {
  if (authorization.empty()) return "anonymous";
  return sha256_of(as_bytes("waggle-hub-scope " + authorization)).hex().substr(0, 32);
}

HubEndpoint::HubEndpoint(std::string url, UpstreamDriver& upstream, content::SharedLookups& lookups,
                         HeadCounter count)
    : url_(std::move(url)), upstream_(upstream), lookups_(lookups), count_(std::move(count)) {}

std::optional<std::string> HubEndpoint::own_path(std::string_view text) const {
  const auto base = Url::parse(url_ + "/");
  const auto url = base ? base->resolve(text) : base;
  if (!url || url->origin != base->origin || !url->target.starts_with(base->target))
    return std::nullopt;
  return url->target.substr(base->target.size() - 1);
}

asio::awaitable<Result<HubResponse>> HubEndpoint::ask(std::string method, std::string target,
                                                      HubCaller caller) {
  auto url = Url::parse(url_ + target);
  if (!url) co_return MirrorError::malformed;
  const Origin hub = url->origin;
  FileDescription file;
  for (std::size_t redirects = 0; redirects <= limits::upstream_redirects_max; ++redirects) {
    UpstreamTarget raw;
    raw.url = url->to_string();
    raw.is_raw = raw.ignores_pauses = raw.is_patient = true;
    raw.demand = caller.demand;
    if (target.starts_with("/api/")) raw.silence_max = std::chrono::minutes(1);
    if (url->origin == hub) raw.authorization = caller.authorization;
    auto request = upstream_.request(method, std::move(raw));
    auto head = co_await request->start();
    count_(head);
    if (!head) co_return head.error();
    if (head->status == 408 || head->status >= 500) co_return MirrorError::unavailable;
    if (head->status == 429) pause(caller.quota_of(target), head->retry_after);
    if (head->status < 400) end_long_pause(caller.quota_of(target));
    file.add(*head);
    if (!is_redirect(head->status) || (method == "HEAD" && file.is_complete()))
      co_return HubResponse{file.record(), *std::move(head), std::move(request),
                            file.has_linked_tag()};
    url = url->resolve(head->header("Location"));
    if (!url) co_return MirrorError::protocol;
    std::string unwanted;  // read, so that the connection can be used again
    co_await append_body(request.get(), &unwanted, 64 * limits::KiB);
  }
  co_return MirrorError::too_many_redirects;
}

void HubEndpoint::pause(const std::string& scope, std::optional<Duration> retry_after) {
  constexpr Duration shortest = std::chrono::milliseconds(500);
  const Duration length =
      std::clamp<Duration>(retry_after.value_or(shortest), shortest, std::chrono::hours(1));
  if (length >= hold_left(scope) + shortest) keep_pause(scope, length);
}

void HubEndpoint::end_long_pause(const std::string& scope) {
  const Pause pause = pause_of(scope);
  if (pause.left > Duration::zero() && hold_left(scope) == Duration::zero()) keep_pause(scope, {});
}

void HubEndpoint::keep_pause(const std::string& scope, Duration length) {
  const auto ms = static_cast<std::uint64_t>(length / std::chrono::milliseconds(1));
  lookups_.keep("hf-pause:" + url_ + " " + scope,
                {Digest(), ms, std::to_string(unix_now_ms() + ms)},
                content::SharedLookups::Reach::cluster);
}

Duration HubEndpoint::pause_left(const std::string& scope) const { return pause_of(scope).left; }

Duration HubEndpoint::hold_left(const std::string& scope) const {
  const auto [length, left] = pause_of(scope);
  if (length <= hub_pause_wait_max) return left;
  return std::max(Duration::zero(), left - length + std::chrono::seconds(1));
}

HubEndpoint::Pause HubEndpoint::pause_of(const std::string& scope) const {
  const auto pause = lookups_.last("hf-pause:" + url_ + " " + scope);
  const std::uint64_t now = unix_now_ms();
  unsigned long long end = 0;
  if (!pause || !parse_decimal(pause->media_type, end) || end <= now) return {};
  // An end far beyond the pause's length comes from a clock that is ahead.
  constexpr std::uint64_t skew_ms_max = 2000;
  if (end - now > pause->size + skew_ms_max) return {};
  return {std::chrono::milliseconds(pause->size), std::chrono::milliseconds(end - now)};
}

}  // namespace waggle::mirror
