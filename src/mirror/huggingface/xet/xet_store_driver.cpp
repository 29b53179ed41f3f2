// hf_xet repeats a request after a 5xx, renews a data URL after a 403, and gives up after a 404.
#include "mirror/huggingface/xet/xet_store_driver.hpp"

#include "base/files/json_text.hpp"
#include "base/retries.hpp"
#include "base/text.hpp"
#include "http/client/bounded_body_driver.hpp"
#include "mirror/huggingface/hub_document.hpp"
#include "mirror/huggingface/hub_text.hpp"
#include "mirror/public_address.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <utility>

namespace waggle::mirror {

namespace {

namespace asio = boost::asio;

/// Sends what the response lacks of a term, as chunks. A chunk may span several parts.
/// @pre the response has no body yet, or ends after a chunk's header or inside its bytes
asio::awaitable<Result<void>> write_xet_chunks(HttpExchange* exchange, TermParts term) {
  const std::uint64_t frame_bytes = xet_framed_size(xet_chunk_bytes);
  const std::uint64_t framed = xet_framed_size(term->size()) - exchange->body_bytes_left();
  const std::uint64_t header_count = (framed + frame_bytes - 1) / frame_bytes;
  const std::uint64_t first = framed - header_count * (frame_bytes - xet_chunk_bytes);
  Result<void> sent;
  std::uint64_t position = 0;
  for (const content::BodyPart& part : term->parts()) {
    std::uint64_t at = std::min(part.size, first - std::min(first, position));
    position += at;
    for (std::uint64_t size = 0; sent && at < part.size; at += size, position += size) {
      const std::uint64_t left = part.size - at;
      const std::uint64_t in_chunk = position % xet_chunk_bytes;
      const std::string header =
          xet_chunk_header(std::min(xet_chunk_bytes, term->size() - position));
      const bool needs_header = position >= header_count * xet_chunk_bytes && in_chunk == 0;
      if (needs_header && left >= xet_chunk_bytes && part.descriptor >= 0) {
        size = left - left % xet_chunk_bytes;
        sent = co_await exchange->write_frames(part.descriptor, part.file_offset + at, size,
                                               xet_chunk_bytes, header);
        continue;
      }
      size = std::min(left, xet_chunk_bytes - in_chunk);
      if (needs_header) sent = co_await exchange->write(as_bytes(header));
      if (sent && part.descriptor < 0)
        sent = co_await exchange->write(part.memory.subspan(at, size));
      if (sent && part.descriptor >= 0)
        sent = co_await exchange->write_file(part.descriptor, part.file_offset + at, size);
    }
  }
  co_return sent;
}

/// A forwarded port on the client's own machine, as of ssh or Docker, hides no TLS.
bool is_forwarded_port(std::string_view host) {
  const auto parsed = HostPort::parse(host);
  if (!parsed) return false;
  const auto address = Endpoint::parse_address(parsed->host, 0);
  return address ? address->is_loopback() : parsed->host == "localhost";
}

constexpr BackoffPolicy storage_refusal_retries{std::chrono::milliseconds(250),
                                                std::chrono::seconds(2), 7};

bool is_refusal(boost::system::error_code error) {
  return is_unauthorized(error) || error == MirrorError::not_found;
}

}  // namespace

class XetStore::Exchange final : private HubReply {
 public:
  Exchange(XetStore& xet, const HubHandlerConfig& config, HttpExchange& exchange,
           const XetRequest& request)
      : HubReply(xet.hub_, config, exchange, request.repository), xet_(xet), request_(request) {}

  asio::awaitable<void> run() {
    using Kind = XetRequest::Kind;
    if (request_.kind == Kind::token) {
      co_await serve_token();
    } else if (request_.kind == Kind::plan) {
      co_await serve_plan();
    } else if (request_.kind == Kind::data) {
      co_await serve_data();
    } else if (request_.kind == Kind::telemetry) {
      static_cast<void>(co_await exchange_.read_body(limits::MiB));
      co_await respond(204, {}, "");
    } else {
      co_await refuse(404, {}, "waggle: this xet store only serves downloads");
    }
    if (exchange_.begun()) report();
  }

 private:
  /// The Hub's own store would not need these answers, so the client must not fail with them.
  asio::awaitable<std::optional<XetFiles::Found>> find_file(std::string id) {
    for (Retries retries({});;) {
      auto found = co_await xet_.files_.find(route_, caller_, id);
      const bool may_pass = found && !found->described && is_passing(found->described.error());
      const auto delay = may_pass ? retries.after(steady_now(), Setback::passing) : std::nullopt;
      if (!delay || exchange_.client_gone()) co_return found;
      co_await sleep_for(*delay);
    }
  }

  asio::awaitable<void> serve_token() {
    const XetOffer offer = xet_.possible_offer(exchange_.request(), config_, false);
    if (offer.url.empty()) co_return;
    if (!xet_.settings_.is_enabled) {
      // A client that has kept xet ids cannot use HTTP, so in an outage only this store can serve
      // it.
      const auto asked = co_await hub_.endpoint().ask("GET", xet_token_target(route_), caller_);
      if (asked && asked->head.status < 500 && asked->head.status != 429) co_return;
    }
    const auto probe = co_await find_file("");
    if (!probe) co_return;
    if (!probe->described || probe->described->record.status != 200)
      co_return co_await pass_on_refusal(probe->described);
    grant_.route = route_;
    if (caller_.is_clients) grant_.authorization = caller_.authorization;
    grant_.needs_node_token = !caller_.is_clients && !caller_.authorization.empty();
    grant_.issued_ms = unix_now_ms();
    if (!offer.may_spread) grant_.home = xet_.store_.holder_name();
    grant_.store_url = offer.url + std::string(xet_store_path);
    const std::string token = seal();
    const std::uint64_t expiry = (grant_.issued_ms + XetGrant::lifetime_ms) / 1000;
    HeaderList headers = content_headers();
    headers.emplace_back("X-Xet-Cas-Url", grant_.store_url);
    headers.emplace_back("X-Xet-Access-Token", token);
    headers.emplace_back("X-Xet-Token-Expiration", std::to_string(expiry));
    const nlohmann::json body = {
        {"casUrl", grant_.store_url}, {"accessToken", token}, {"exp", expiry}};
    co_await respond(200, std::move(headers), dump_json(body));
  }

  asio::awaitable<void> serve_plan() {
    std::string_view token = exchange_.request().header("Authorization");
    if (!iequals(take_until(token, ' '), "Bearer") || !adopt(token, HubRoute::Kind::info) ||
        grant_.is_expired(unix_now_ms()))
      co_return co_await refuse(
          401, {}, "waggle: the xet token is invalid or has expired; start the download again");
    const auto found = co_await find_file(request_.file_id);
    if (!found) co_return co_await relay_plan();
    if (!found->described || found->described->record.status != 200)
      co_return co_await pass_on_refusal(found->described);
    route_ = found->route;
    file_ = found->described->record;
    bool is_foreign = !file_.digest && !file_.is_xet_only();
    if (file_.is_xet_only() && !found->described->is_last_known)
      is_foreign = co_await xet_.unhashed_.needs_hub_store(route_, caller_, file_);
    if (is_foreign) co_return co_await relay_plan();
    co_await send_plan();
  }

  asio::awaitable<void> send_plan() {
    const auto spec = parse_range(exchange_.request().header("Range"));
    const auto range =
        resolve_range(spec.value_or(RangeSpec{RangeSpec::Kind::open, 0, 0, 0}), file_.size);
    // That is how a client finds the end of a file, so it is no failure.
    if (!range) co_return co_await respond(416, content_headers(), "{}");
    if (range->size() > xet_plan_terms_max * xet_term_bytes)
      co_return co_await refuse(
          400, {}, "waggle: a xet plan has a limit of 128 GiB; ask for a smaller Range");
    grant_.route = route_;
    grant_.file = file_;
    const auto stamp = co_await xet_.terms_.stamp_plan(grant_, range->first);
    if (!stamp) co_return co_await refuse_wrong_file();
    grant_.issued_ms = *stamp;
    if (file_.digest && range->first == 0)
      xet_.terms_.prepare(grant_, hub_.lfs_file(route_, caller_, file_));
    const std::string url = std::exchange(grant_.store_url, {});
    const XetPlan plan{request_.version,           file_.size, *range, url, seal(),
                       xet_.terms_.salt_of(grant_)};
    co_await respond(200, content_headers(), plan.to_json());
  }

  /// The client cannot fall back, so it gets the plan of the Hub's store, which leads past the
  /// cluster.
  asio::awaitable<void> relay_plan() {
    // That store may serve any file by its id, so the node's token is not lent for it.
    const HubCaller client{grant_.authorization, true};
    const auto token = co_await hub_.endpoint().ask("GET", xet_token_target(grant_.route), client);
    if (!token) co_return co_await fail(token.error());
    if (token->head.status != 200 || token->head.header("X-Xet-Cas-Url").empty())
      co_return co_await refuse(
          404, {}, "waggle: this revision has no file with that xet id; set HF_HUB_DISABLE_XET=1");
    UpstreamTarget target;
    target.url = std::string(token->head.header("X-Xet-Cas-Url")) + "/v" +
                 std::to_string(request_.version) + "/reconstructions/" + request_.file_id;
    target.authorization = "Bearer " + std::string(token->head.header("X-Xet-Access-Token"));
    target.is_raw = true;
    if (const auto range = exchange_.request().header("Range"); !range.empty())
      target.headers.emplace_back("Range", range);
    const auto request = hub_.endpoint().upstream().request("GET", std::move(target));
    const auto head = co_await request->start();
    if (!head && is_permanent(head.error()))
      co_return co_await refuse(404, {},
                                "waggle: this revision has no file with that xet id, and the Hub's "
                                "store cannot be used; set HF_HUB_DISABLE_XET=1");
    if (!head) co_return co_await fail(head.error());
    std::string body;
    const auto error = co_await append_body(request.get(), &body, hub_document_bytes_max);
    if (error) co_return co_await fail(error);
    served_.source = content::Source::upstream;
    if (head->status == 200)
      note_failure(content::Failure::Kind::passed_through,
                   "only the Hub's xet store has this file");
    co_await respond(head->status, content_headers(), std::move(body));
  }

  asio::awaitable<void> serve_data() {
    if (!adopt(request_.grant, HubRoute::Kind::file))
      co_return co_await refuse(403, {}, "waggle: the URL is invalid; ask for a new plan");
    // Before the expiry: with a renewed URL, the client would keep its wrong terms.
    if (xet_.terms_.is_revoked(grant_)) co_return co_await refuse_wrong_file();
    if (grant_.is_expired(unix_now_ms()))
      co_return co_await refuse(403, {}, "waggle: the URL has expired; ask for a new plan");
    if (hub_.listings().is_refused(route_, caller_.scope())) {
      const auto described = co_await hub_.describe(route_, caller_, hub_patience);
      if (!described) co_return co_await fail(described.error());
      if (described->record.status == 429) co_return co_await pass_on_refusal(described);
      if (described->record.status != 200)
        co_return co_await refuse(403, {}, "waggle: the Hub has refused this token");
    }
    if (request_.term >= xet_term_count(file_.size))
      co_return co_await refuse(404, {}, "waggle: the file has no such term");
    const std::uint64_t size = xet_framed_size(xet_term_range(request_.term, file_.size).size());
    const auto spec = parse_range(exchange_.request().header("Range"));
    const auto range = spec ? resolve_range(*spec, size) : std::nullopt;
    if (spec && (!range || range->size() != size))
      co_return co_await refuse(416, {}, "waggle: ask for the range that the plan names");
    if (exchange_.request().is_head()) co_return begin(size, range);
    const auto term = co_await read_term_despite_refusals();
    if (!term && term.error() == MirrorError::rejected) co_return co_await refuse_wrong_file();
    if (!term && is_refusal(term.error()))
      co_return co_await refuse(
          404, {}, "waggle: the Hub does not deliver this file: " + term.error().message());
    if (!term) co_return co_await fail(term.error());
    served_.source = term->parts->parts().front().source;
    note_first_byte();
    begin(size, range);
    auto sent = co_await write_xet_chunks(&exchange_, term->parts);
    for (unsigned i = 0; sent.error() == MirrorError::rotten && i < file_failures_max; ++i) {
      const auto again = co_await read_term_despite_refusals();
      if (!again) co_return cut(again.error());
      sent = co_await write_xet_chunks(&exchange_, again->parts);
    }
    if (!sent) co_return cut(sent.error() == MirrorError::rotten ? sent.error() : error_code());
    served_.body_bytes = term->parts->size();
  }

  /// While the Hub approves the caller, a refusal is its storage's, and may pass. The client is
  /// told only of one that lasts, because it would go on asking for minutes after a 503.
  content::Async<XetTerms::Term> read_term_despite_refusals() {
    for (Backoff backoff(storage_refusal_retries);;) {
      auto term = co_await read_term();
      if (term || !is_refusal(term.error()) || backoff.is_exhausted()) co_return term;
      const auto described = co_await hub_.refresh(route_, caller_, hub_patience);
      if (!described || described->record.status == 429) co_return MirrorError::unavailable;
      if (described->record.status != 200 || exchange_.client_gone()) co_return term;
      const Duration delay = backoff.next_delay();
      co_await sleep_for(delay);
    }
  }

  content::Async<XetTerms::Term> read_term() {
    if (file_.digest)
      return xet_.terms_.get(&exchange_, grant_, hub_.lfs_file(route_, caller_, file_),
                             request_.term);
    const ByteRange range = xet_term_range(request_.term, file_.size);
    return xet_.terms_.gather(&exchange_, xet_.unhashed_.read(route_, caller_, file_, range),
                              range);
  }

  /// Acts for the caller whom the grant was given to. False if it is none of that kind for this
  /// client.
  bool adopt(std::string_view text, HubRoute::Kind kind) {
    const auto grant = XetGrant::open(text, xet_.settings_.keys);
    if (!grant || grant->route.kind != kind) return false;
    grant_ = *grant;
    route_ = grant_.route;
    file_ = grant_.file;
    set_caller(grant_.authorization);
    if (!grant_.needs_node_token) caller_.authorization = grant_.authorization;
    return !grant_.needs_node_token || !caller_.authorization.empty();
  }

  [[nodiscard]] std::string seal() const { return grant_.seal(xet_.settings_.keys, xet_.random_); }

  asio::awaitable<void> refuse_wrong_file() {
    const std::string cause = "bytes of this file did not match its hash; start the download again";
    co_await refuse(404, {}, "waggle: " + cause);
    note_failure(content::Failure::Kind::failed, cause);
  }

  [[nodiscard]] HeaderList content_headers() const override {
    return {
        {"X-Waggle-Source", std::string(to_text(served_.source.value_or(content::Source::local)))},
        {"Content-Type",
         request_.kind == XetRequest::Kind::data ? "application/octet-stream" : "application/json"},
        {"Cache-Control", "no-store"}};
  }

  XetStore& xet_;
  const XetRequest& request_;
  XetGrant grant_;
};

XetOffer XetStore::offer(const HttpRequest& request, const HubHandlerConfig& config,
                         bool is_outage) const {
  return settings_.is_enabled ? possible_offer(request, config, is_outage) : XetOffer();
}

XetOffer XetStore::possible_offer(const HttpRequest& request, const HubHandlerConfig& config,
                                  bool is_outage) const {
  if (resumes_only_after_timeout(request.header("User-Agent"))) return {};
  // hf_xet renews its token under huggingface_hub's User-Agent, but without its other headers.
  const bool is_library = !request.header("X-Amzn-Trace-Id").empty() || request.is_http_1_0;
  const auto header = [&](std::string_view name) {
    return name == "User-Agent" && !is_library ? std::string_view() : request.header(name);
  };
  const PublicAddress address = public_address(header, request.is_tls, config.listeners());
  const bool uses_hf_xet = gains_by_xet(request.header("User-Agent"));
  const std::string host = address.origin.substr(address.origin.rfind('/') + 1);
  const bool is_listed = std::ranges::any_of(
      settings_.xet_hosts, [&host](const std::string& glob) { return glob_matches(glob, host); });
  // The download fails if the address is wrong, or if hf_xet rejects a certificate that Python
  // accepts.
  const bool is_certain =
      !address.is_guess || (is_forwarded_port(host) && !address.is_proxied && !request.is_http_1_0);
  if (!is_listed && (!is_certain || (uses_hf_xet && address.origin.starts_with("https"))))
    return {};
  const bool is_remote = request.client && !request.client->is_loopback();
  const bool may_spread = address.is_proxied || (settings_.is_load_balanced && is_remote);
  return {address.url(), may_spread, is_outage, uses_hf_xet ? gainful_bytes_min : 1};
}

bool XetStore::covers(const XetOffer& offer, const std::string& sha256, std::uint64_t size) const {
  if (offer.url.empty() || size == 0) return false;
  const auto digest = Digest::parse("sha256:" + sha256);
  if (!digest) return true;  // perhaps the Hub sends it only by xet
  if (size < offer.file_bytes_min) return false;
  // No term could leave before the proof. Any repository may claim a sha256, so the choice would
  // tell whether another's file is cached.
  if (offer.may_spread || settings_.awaits_proof || !store_.can_store())
    return !settings_.hides_cache && terms_.is_local(*digest);
  // hf_xet would repeat its requests for minutes before it fails.
  return !offer.is_outage || store_.is_available(*digest);
}

asio::awaitable<void> XetStore::answer(HttpExchange* exchange, const HubHandlerConfig* config,
                                       XetRequest request) {
  Exchange reply(*this, *config, *exchange, request);
  co_await reply.run();
}

}  // namespace waggle::mirror
