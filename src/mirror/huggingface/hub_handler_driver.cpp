// From a request to its answer.
#include "mirror/huggingface/hub_handler_driver.hpp"

#include "base/blob_layout.hpp"
#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "base/read_runs.hpp"
#include "mirror/huggingface/hub_document.hpp"
#include "mirror/huggingface/hub_proxy_driver.hpp"
#include "mirror/huggingface/hub_text.hpp"
#include "mirror/huggingface/lfs_batch_driver.hpp"
#include "mirror/huggingface/xet/xet_store_driver.hpp"

#include <chrono>
#include <set>
#include <utility>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

/// huggingface_hub usually waits 10 s for a HEAD, so it is told of a longer pause.
constexpr Duration head_pause_max = std::chrono::seconds(9);
/// How much of that a new download may wait for an earlier one with wrong bytes to give up.
constexpr Duration restart_patience = std::chrono::seconds(8);
/// The parallel ranges of a new download arrive in any order.
constexpr Duration range_order_wait = std::chrono::milliseconds(500);
constexpr const char* new_download_mark = "waggle-download=new";
/// A range up to this size is fetched before the rest of its file.
constexpr std::uint64_t lazy_range_bytes_max = 16 * limits::MiB;
/// The cache makes room for all of a file, so a scan of larger files' footers would empty it.
constexpr std::uint64_t kept_footer_file_bytes_max = 128 * limits::MiB;
/// Reverse proxies commonly wait 60 s for a response.
constexpr Duration page_joining_time_max = std::chrono::seconds(30);

asio::awaitable<void> refresh_description(HubClient* hub, HubRoute file, HubCaller caller) {
  static_cast<void>(co_await hub->refresh(std::move(file), std::move(caller), hub_patience));
}

class HubExchange final : private HubReply {
 public:
  HubExchange(const HubHandler::Deps& deps, const HubHandlerConfig& config,
              const std::shared_ptr<HubHandler::Restart>& restart, UnprovenRanges& unproven,
              HttpExchange& exchange, const std::string& target)
      : HubReply(deps.hub, config, exchange, parse_hub_route(exchange.request().method, target)),
        store_(deps.store),
        unhashed_(deps.unhashed),
        xet_(deps.xet),
        restart_(restart),
        unproven_(unproven),
        target_(target) {}

  asio::awaitable<void> run() {
    if (resumes_after_close(exchange_.request().header("User-Agent")))
      exchange_.cut_without_reset();
    if (route_.kind == HubRoute::Kind::file) {
      co_await serve_file();
    } else if (route_.kind == HubRoute::Kind::info || route_.kind == HubRoute::Kind::tree) {
      co_await serve_document();
    } else if (!target_.starts_with('/')) {
      co_await refuse(400, {},
                      "waggle: this port is not an HTTP proxy; name it in HF_ENDPOINT, not in "
                      "http_proxy or https_proxy");
    } else if (target_ == "/api/agent-harnesses") {
      // Each run of the `hf` command asks for this first, and does not need it.
      co_await refuse(404, {}, "not found");
    } else {
      co_await proxy(true);
    }
    report();
  }

 private:
  asio::awaitable<void> serve_document() {
    const bool is_command =
        route_.kind == HubRoute::Kind::info && exchange_.request().header(command_header) == "true";
    auto asking = is_command ? hub_.current_info(route_, caller_, hub_patience, true)
                             : hub_.document(route_, caller_, hub_patience);
    const auto answer = co_await std::move(asking);
    if (!answer &&
        (answer.error() == MirrorError::too_large || answer.error() == MirrorError::rejected))
      co_return co_await proxy(false);
    co_await send_document(answer);
  }

  asio::awaitable<void> send_document(Result<HubAnswer> answer) {
    if (!answer || !answer->body) co_return co_await pass_on_refusal(answer);
    HubDocument document = HubDocument::from_blob(*answer->body);
    if (!document.next_page.empty() && address().is_guess) co_await join_pages(&document);
    served_.source = answer->source;
    HeaderList headers;
    headers.emplace_back("Vary", PublicAddress::varies_with);
    headers.emplace_back("Content-Type", "application/json; charset=utf-8");
    headers.emplace_back("X-Waggle-Source", to_text(answer->source));
    if (answer->is_last_known) headers.emplace_back(last_known_header, "true");
    if (!document.next_page.empty())
      headers.emplace_back("Link", "<" + address().url() + document.next_page + ">; rel=\"next\"");
    const XetOffer offer = xet_.offer(exchange_.request(), config_, answer->is_last_known);
    if (!offer.url.empty() && (route_.kind == HubRoute::Kind::tree || route_.call == "paths-info"))
      xet_.files().note_page(route_, document.json);
    std::string json =
        show_xet_ids(std::move(document.json), [&](const std::string& sha256, std::uint64_t size) {
          return xet_.covers(offer, sha256, size);
        });
    co_await respond(200, std::move(headers), std::move(json));
  }

  /// Spares the client a link that may be wrong. After a failure or at a limit, the link remains.
  asio::awaitable<void> join_pages(HubDocument* document) {
    const TimePoint deadline = steady_now() + page_joining_time_max;
    std::set<std::string> seen;
    while (document->json.size() < hub_document_bytes_max && !exchange_.client_gone() &&
           seen.insert(document->next_page).second) {
      const HubRoute next = parse_hub_route("GET", document->next_page);
      const Duration left = deadline - steady_now();
      if (next.kind != HubRoute::Kind::tree || left <= Duration::zero()) break;
      const auto page = co_await hub_.document(next, caller_, left);
      if (!page || !page->body || !document->append(HubDocument::from_blob(*page->body))) break;
    }
  }

  asio::awaitable<void> serve_file() {
    const HttpRequest& request = exchange_.request();
    if (request.is_head()) caller_.pause_max = head_pause_max;
    const auto described = co_await hub_.describe(route_, caller_, hub_patience);
    if (!described || described->record.status != 200)
      co_return co_await pass_on_refusal(described);
    file_ = described->record;
    served_.source = described->source;
    if (request.is_head() && gains_by_xet(request.header("User-Agent")))
      offer_xet(described->is_last_known);
    const auto size_rule = xet_link_.empty()
                               ? hub_size_rule(request.header("User-Agent"), file_.size)
                               : HubSizeRule::shown;
    if (size_rule == HubSizeRule::needs_xet) co_return co_await proxy(true);
    // `waggle get` follows no redirect to the CDN, so this node does that for it.
    const bool is_streamed =
        !file_.is_cacheable() && file_.size > 0 && (is_waggle() || file_.is_xet_only());
    // The xet store does not take the node's token.
    const bool may_use_xet =
        !file_.commit.empty() && (caller_.is_clients || caller_.authorization.empty());
    if (!file_.is_cacheable() && !is_streamed) co_return co_await proxy(may_use_xet);
    if (!is_streamed &&
        request.header("If-None-Match").find(file_.entity_tag()) != std::string_view::npos)
      co_return begin_without_body(304, file_.size);
    if (request.is_head()) {
      if (has_wrong_ranges()) unproven_.note_head(download_key());
      const bool hides_size = size_rule == HubSizeRule::hidden;
      co_return begin_without_body(200, hides_size ? std::nullopt : std::optional(file_.size));
    }
    const auto spec = range_to_serve();
    const auto range = spec ? resolve_range(*spec, file_.size) : std::nullopt;
    if (spec && !range) {
      HeaderList headers = content_headers();
      headers.emplace_back("Content-Range", unsatisfied_range_text(file_.size));
      co_return co_await respond(416, std::move(headers), "");
    }
    if (file_.size == 0) co_return begin(0, std::nullopt);
    const bool is_refused = co_await refuses_range(range);
    if (is_refused) co_return;
    // No conditional operator in a co_await expression: GCC 12 miscompiles it.
    if (!file_.digest && !is_streamed) co_return co_await send_git_file(range);
    co_await send_lfs_file(spec, range);
    reader_ = nullptr;
    if (is_admitted_ && range && (served_.cut || served_.status != 206))
      unproven_.note_cut(download_key(), *range);
  }

  /// Sets `xet_link_` if the client should use xet for the file.
  void offer_xet(bool is_outage) {
    const XetOffer offer = xet_.offer(exchange_.request(), config_, is_outage);
    const HubRoute file = route_.at(file_.commit);
    const bool has_id = !file_.xet_id.value_or("").empty();
    if (has_id) xet_.files().note_file(file, file_);
    if (!xet_.covers(offer, file_.entity_tag(), file_.size)) return;
    if (!file_.xet_id && file_.digest && !is_outage && xet_.files().may_refresh(file))
      spawn(exchange_.executor(), refresh_description(&hub_, file, caller_));
    if (has_id) xet_link_ = "<" + offer.url + xet_token_target(file) + ">; rel=\"xet-auth\"";
  }

  [[nodiscard]] bool is_waggle() const {
    return exchange_.request().header("User-Agent").starts_with("waggle/");
  }
  /// With its quotes. `waggle get` would take a xet id for a sha256.
  [[nodiscard]] std::string etag() const {
    return '"' +
           (file_.is_xet_only() && !is_waggle() ? file_.xet_id.value_or("") : file_.entity_tag()) +
           '"';
  }

  /// Nothing if the client gets the whole file.
  [[nodiscard]] std::optional<RangeSpec> range_to_serve() const {
    const auto condition = exchange_.request().header("If-Range");
    if (!condition.empty() && condition != etag()) return std::nullopt;
    const auto spec = parse_range(exchange_.request().header("Range"));
    // A client that resumes may hold wrong bytes, and verifies nothing. After a 200 it starts over.
    const bool resumes = spec && spec->kind == RangeSpec::Kind::open && spec->first > 0;
    return resumes && is_tainted() ? std::nullopt : spec;
  }

  [[nodiscard]] std::string download_key() const { return file_.entity_tag() + caller_.scope(); }
  [[nodiscard]] bool is_tainted() const {
    return file_.digest && store_.is_tainted(hub_.lfs_file(route_, caller_, file_));
  }
  [[nodiscard]] bool has_wrong_ranges() const {
    return !unproven_.is_empty() && !is_of_new_download() &&
           unproven_.has(steady_now(), download_key()) && is_tainted();
  }
  /// A tainted file leaves only after its proof, so a download with this URL has no wrong bytes.
  /// `waggle get` verifies the file itself.
  [[nodiscard]] bool is_of_new_download() const {
    return target_.ends_with(new_download_mark) || is_waggle();
  }

  asio::awaitable<void> await_quiet() {
    for (Duration left = restart_patience; left > Duration::zero();) {
      const Duration wait = std::min(left, unproven_.time_to_quiet(steady_now(), download_key()));
      if (wait == Duration::zero()) break;
      co_await sleep_for(wait);
      left -= wait;
    }
  }

  /// Refuses a range that may complete a file of which the client has wrong bytes.
  asio::awaitable<bool> refuses_range(std::optional<ByteRange> range) {
    if (is_admitted_ || !range || range->size() == file_.size) co_return false;
    for (const TimePoint end = steady_now() + range_order_wait; has_wrong_ranges();) {
      is_admitted_ = unproven_.admits(steady_now(), download_key(), *range, file_.size);
      if (is_admitted_) break;
      if (steady_now() >= end) {
        co_await refuse(502, {},
                        "waggle: earlier ranges of this file had wrong bytes; delete the "
                        "partial file, and download it again");
        co_return true;
      }
      co_await sleep_for(std::chrono::milliseconds(10));
    }
    co_return false;
  }

  asio::awaitable<void> send_checked(content::BlobReader* reader, std::optional<ByteRange> range) {
    // The file may have turned out wrong while the reader was opened.
    const bool is_refused = co_await refuses_range(range);
    if (is_refused) co_return;
    const auto part = range && range->size() < file_.size ? range : std::nullopt;
    const auto known = file_.digest ? store_.known(*file_.digest) : std::nullopt;
    const bool is_unproven =
        file_.digest && (!known || known->source != content::Source::local) && !is_tainted();
    const bool may_split = exchange_.request().header("User-Agent").starts_with("aria2");
    if (!part && may_split && has_wrong_ranges()) co_await await_quiet();
    const bool is_new_whole = !part && may_split && has_wrong_ranges();
    if (is_new_whole) unproven_.begin_whole(download_key());
    if (is_unproven) unproven_.begin(steady_now(), download_key(), part);
    co_await send_blob(reader, file_.size, range);
    if (is_unproven) unproven_.end(steady_now(), download_key(), part, served_.cut);
    if (is_new_whole) unproven_.end_whole(download_key(), served_.cut);
  }

  asio::awaitable<void> send_git_file(std::optional<ByteRange> range) {
    const auto answer = co_await hub_.git_file(route_, caller_, file_, hub_patience);
    if (!answer || !answer->body) co_return co_await pass_on_refusal(answer);
    served_.source = answer->source;
    note_first_byte();
    begin(file_.size, range);
    const ByteView bytes = as_bytes(*answer->body);
    const ByteView part = range ? bytes.subspan(range->first, range->size()) : bytes;
    co_await send(part);
  }

  asio::awaitable<void> send_lfs_file(std::optional<RangeSpec> spec,
                                      std::optional<ByteRange> range) {
    std::shared_ptr<const HubHandler::Restart> counted;
    if (resumes_only_after_timeout(exchange_.request().header("User-Agent"))) {
      if (restart_->stall_from) co_return co_await send_back_later();
      counted = restart_;
      must_stall_ = [this] {
        return steady_now() >= restart_->stall_from.value_or(TimePoint::max());
      };
    }
    for (const TimePoint waited_out_by = steady_now() + caller_.pause_max;;) {
      const auto reader = open_lfs_file(spec, range);
      reader_ = reader.get();
      const auto info = co_await open_reader(reader.get());
      if (range && !range_to_serve()) {  // the blob became tainted during the wait
        spec.reset();
        range.reset();
        continue;
      }
      if (info && info->size == file_.size) {
        served_.source = info->source;
        co_return co_await send_checked(reader.get(), range);
      }
      const Duration pause = hub_.endpoint().pause_left(caller_.scope());
      const auto error = info ? make_error_code(MirrorError::rejected) : info.error();
      if (info || pause == Duration::zero() || exchange_.client_gone() ||
          steady_now() + pause >= waited_out_by)
        co_return co_await fail(error);
      co_await sleep_for(pause);
    }
  }

  std::unique_ptr<content::BlobReader> open_lfs_file(const std::optional<RangeSpec>& spec,
                                                     const std::optional<ByteRange>& range) {
    if (!file_.digest) return unhashed_.read(route_, caller_, file_, range);
    content::BlobRef blob = hub_.lfs_file(route_, caller_, file_);
    const bool is_slice = range && !ReadRuns::is_nearly_all(range->size(), file_.size);
    const bool is_lazy =
        spec && spec->is_within(is_slice ? limits::blob_bytes_max : lazy_range_bytes_max);
    if (is_lazy) blob.policy.kind = content::ReadKind::slice;
    const bool reads_footer = is_lazy && file_.size > kept_footer_file_bytes_max &&
                              range->first >= file_.size - limits::MiB;
    // The first chunk of such a file is many times as long as its header.
    const bool reads_header =
        is_lazy && range->last < limits::MiB / 2 &&
        BlobLayout(std::min(file_.size, limits::blob_bytes_max)).chunk_bytes() > limits::MiB;
    if ((reads_footer || reads_header) && !store_.known(blob.digest) &&
        !store_.still_serves(blob.digest))
      return store_.pass_through(blob.origin, blob.policy.protocol, spec);
    return store_.open(blob, spec);
  }

  /// The client comes back on a new connection, in the end to the next process.
  asio::awaitable<void> send_back_later() {
    co_await sleep_for(std::chrono::seconds(1));
    HeaderList headers;
    const PublicAddress own = address();
    headers.emplace_back("Location", (own.is_guess ? own.prefix : own.url()) + target_);
    headers.emplace_back("Connection", "close");
    co_await respond(307, std::move(headers), "");
  }

  void begin_without_body(unsigned status, std::optional<std::uint64_t> size) {
    HttpResponseHead head{status, content_headers(), status == 304 ? 0 : size};
    head.headers.emplace_back("Accept-Ranges", "bytes");
    if (size) head.headers.emplace_back("X-Linked-Size", std::to_string(*size));
    // huggingface_hub downloads from the Location of a HEAD.
    if (has_wrong_ranges() && !address().is_guess) {
      const char separator = target_.find('?') == std::string::npos ? '?' : '&';
      head.headers.emplace_back("Location",
                                address().url() + target_ + separator + new_download_mark);
    }
    if (!xet_link_.empty()) {
      head.headers.emplace_back("X-Xet-Hash", file_.xet_id.value_or(""));
      head.headers.emplace_back("Link", xet_link_);
      head.headers.emplace_back("Vary", PublicAddress::varies_with);
    }
    served_.status = status;
    exchange_.begin(std::move(head));
  }

  asio::awaitable<void> proxy(bool keeps_xet) {
    auto body = co_await exchange_.read_body(hub_request_bytes_max);
    if (!body && body.error() == MirrorError::too_large) {
      co_return co_await refuse(
          413, {}, "the request is larger than the limit of 64 MiB; unset HF_ENDPOINT");
    }
    if (!body) co_return co_await fail(body.error());
    HubProxyOptions options{caller_,   address(),
                            keeps_xet, route_.kind != HubRoute::Kind::other,
                            target_,   *std::move(body)};
    if (const auto batch = LfsBatch::of(exchange_.request().method, options)) {
      options.rewrite = [this, batch](std::string json) {
        return link_to_mirror(&hub_, *batch, std::move(json));
      };
    }
    if (route_.call == "paths-info")
      options.rewrite = std::bind_front(&HubExchange::note_paths, this);
    if (is_kept_call()) options.on_document = std::bind_front(&HubExchange::keep_call, this);
    const bool is_answered = co_await proxy_or_stand_in(options);
    if (is_answered) co_return;
    const auto status = co_await proxy_to_hub(&exchange_, &hub_.endpoint(), std::move(options));
    if (!status) co_return co_await fail(status.error());
    note_proxied_status(*status);
    if (route_.kind == HubRoute::Kind::file && !exchange_.request().is_head()) {
      note_failure(content::Failure::Kind::passed_through,
                   file_.is_cacheable()
                       ? "this huggingface_hub needs the xet store for files over 50 GB"
                       : "the Hub names no sha256 for it; `waggle warm` caches it");
    }
  }

  asio::awaitable<std::string> note_paths(std::string json) {
    xet_.files().note_page(route_, json);
    co_return json;
  }

  [[nodiscard]] bool is_kept_call() const {
    const bool is_proxied =
        route_.kind == HubRoute::Kind::read || route_.kind == HubRoute::Kind::other;
    return is_proxied && exchange_.request().method == "GET" && target_.starts_with("/api/") &&
           !overrides_method(target_);
  }

  void keep_call(const UpstreamHead& head, std::string json) {
    if (!KeptCalls::may_keep(head, json) || store_.paused()) return;
    spawn(exchange_.executor(),
          hub_.calls().keep(target_, caller_, hub_.owner_of(route_, caller_), std::move(json)));
  }

  void note_proxied_status(unsigned status) {
    served_.status = status;
    if (status == 401) hub_.calls().forget_all(caller_);
    if (is_kept_call() && status / 100 == 4 && status != 408 && status != 429)
      hub_.calls().forget(target_, caller_);
  }

  /// @return false if nothing was sent, because neither a stored listing nor a kept call has the
  ///         answer
  asio::awaitable<bool> proxy_or_stand_in(HubProxyOptions options) {
    const bool has_repository = route_.kind == HubRoute::Kind::read;
    if (has_repository) options.patience = hub_.wait_before_listing(route_, caller_);
    if (!options.patience && is_kept_call())
      options.patience = hub_.wait_before_kept_call(route_, caller_, target_);
    if (!options.patience) co_return false;
    if (*options.patience > Duration::zero()) {
      const auto status = co_await proxy_to_hub(&exchange_, &hub_.endpoint(), options);
      if (!status && exchange_.client_gone()) co_return false;
      hub_.note_proxied(exchange_.executor(), route_, caller_,
                        status ? std::optional(*status) : std::nullopt);
      if (status) {
        note_proxied_status(*status);
        co_return true;
      }
    }
    std::optional<HubAnswer> stored;
    if (has_repository)
      stored = co_await hub_.from_listing(route_, caller_, std::move(options.body));
    if (!stored && is_kept_call()) stored = co_await hub_.from_kept_call(route_, caller_, target_);
    if (stored && stored->body && route_.call == "raw") {
      served_.status = 200;
      exchange_.begin({200,
                       {{"X-Repo-Commit", stored->record.commit}, {"X-Waggle-Source", "local"}},
                       std::nullopt});
    } else if (stored) {
      co_await send_document(*stored);
    }
    co_return stored.has_value();
  }

  [[nodiscard]] PublicAddress address() const {
    const HttpRequest& request = exchange_.request();
    return public_address([&request](std::string_view name) { return request.header(name); },
                          request.is_tls, config_.listeners());
  }

  [[nodiscard]] HeaderList content_headers() const override {
    const std::string tag = etag();
    return {
        {"X-Waggle-Source", std::string(to_text(served_.source.value_or(content::Source::local)))},
        {"Content-Type", "application/octet-stream"},
        {"X-Repo-Commit", file_.commit},
        {"ETag", tag},
        {"X-Linked-Etag", tag}};
  }

  content::BlobStore& store_;
  UnhashedFiles& unhashed_;
  XetStore& xet_;
  const std::shared_ptr<HubHandler::Restart>& restart_;
  UnprovenRanges& unproven_;
  std::string target_;
  std::string xet_link_;
  bool is_admitted_ = false;  ///< by UnprovenRanges
};

}  // namespace

HubHandler::HubHandler(const Deps& deps, HubHandlerConfig config)
    : deps_(deps), config_(std::move(config)) {}

// The server owns the exchange for as long as this coroutine runs.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-reference-coroutine-parameters)
asio::awaitable<void> HubHandler::handle(HttpExchange& exchange) {
  // Until its index is ready, the node would fetch again what the cluster has.
  for (int i = 0; i < 300 && !deps_.store.ready() && !deps_.store.draining(); ++i)
    co_await sleep_for(std::chrono::milliseconds(10));
  const std::string target = without_extra_slashes(exchange.request().target);
  if (const auto request = XetRequest::parse(exchange.request().method, target)) {
    co_await deps_.xet.answer(&exchange, &config_, *request);
    if (exchange.begun()) co_return;
  }
  HubExchange answer(deps_, config_, restart_, unproven_, exchange, target);
  co_await answer.run();
}

asio::awaitable<void> HubHandler::prepare_restart(Duration grace) {
  constexpr Duration stall_time_max =
      std::chrono::seconds(13);  // the client's 10 s, and its buffers
  const TimePoint deadline = restart_->stall_from.emplace(steady_now() + grace) + stall_time_max;
  while (restart_.use_count() > 1 && steady_now() < deadline)
    co_await sleep_for(std::chrono::milliseconds(20));
}

}  // namespace waggle::mirror
