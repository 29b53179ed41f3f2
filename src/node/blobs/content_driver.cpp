// Choosing the way to a blob.
#include "node/blobs/content_driver.hpp"

#include "http/client/bounded_body_driver.hpp"
#include "http/client/upstream_size_driver.hpp"
#include "node/blobs/checked_reader.hpp"
#include "node/blobs/mending_reader.hpp"
#include "node/blobs/reader_driver.hpp"
#include "node/blobs/url_reader_driver.hpp"

#include <spdlog/spdlog.h>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/post.hpp>

#include <algorithm>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;
using mirror::MirrorError;

constexpr std::size_t sweep_min = 16;
constexpr std::size_t read_blobs_max = 256;  ///< beyond: those read a while ago are forgotten
/// A client that fetches a blob in pieces may have none open for a moment.
constexpr Duration between_pieces = std::chrono::seconds(2);
constexpr std::size_t places_max = 16384;  ///< beyond: all are forgotten, and learned anew
/// Of a larger cluster few nodes are the first to fetch: the others do not connect to upstream.
constexpr std::size_t ahead_members_max = 16;

ops::ByteSource to_metric(transfer::ChunkSource source) {
  switch (source) {
    case transfer::ChunkSource::local:
      return ops::ByteSource::local;
    case transfer::ChunkSource::peer:
      return ops::ByteSource::peer;
    case transfer::ChunkSource::upstream:
      return ops::ByteSource::upstream;
  }
  return ops::ByteSource::local;
}

mirror::UpstreamTarget target_of(const mirror::UrlSource& source) {
  mirror::UpstreamTarget target;
  target.url = source.url;
  target.authorization = source.authorization;
  return target;
}

/// A reader whose way ended before it began.
class FailedReader final : public mirror::BlobReader {
 public:
  explicit FailedReader(boost::system::error_code error) : error_(error) {}
  void async_open(mirror::Callback<mirror::BlobInfo> done) override { done(error_); }
  void async_read(std::uint64_t, MutableByteView, mirror::Callback<std::size_t> done) override {
    done(error_);
  }

 private:
  boost::system::error_code error_;
};

/// The content of this digest needs nobody to bring it.
const Digest& empty_digest() {
  static const Digest digest = sha256_of({});
  return digest;
}
class EmptyReader final : public mirror::BlobReader {
 public:
  void async_open(mirror::Callback<mirror::BlobInfo> done) override {
    done(mirror::BlobInfo{0, mirror::Source::local});
  }
  void async_read(std::uint64_t, MutableByteView, mirror::Callback<std::size_t> done) override {
    done(std::size_t{0});
  }
};

}  // namespace

ops::Protocol protocol_of(const mirror::BlobRequest& request) {
  return request.from_url ? ops::Protocol::overlaybd : ops::Protocol::oci;
}

const char* to_text(transfer::SwarmError error) {
  switch (error) {
    case transfer::SwarmError::not_found:
      return "upstream does not have it";
    case transfer::SwarmError::unauthorized:
      return "this node cannot fetch it from upstream, and no peer has it";
    case transfer::SwarmError::unreachable:
      return "nobody holds it and upstream cannot be reached";
    case transfer::SwarmError::bad_upstream:
      return "upstream's bytes do not match the digest";
    case transfer::SwarmError::too_large:
      return "larger than any blob may be";
    case transfer::SwarmError::unsupported:
      return "no length, or a digest algorithm without proofs";
    case transfer::SwarmError::store_failed:
      return "the store refused it (disk full or failing?)";
  }
  return "unknown";
}

ContentDriver::ContentDriver(asio::any_io_executor strand, const Config::Mirror& config,
                             const std::string& cluster_name, ContentDeps deps)
    : strand_(std::move(strand)),
      config_(config),
      deps_(std::move(deps)),
      tags_(strand_, config, cluster_name,
            {deps_.distributor, deps_.upstream, deps_.metrics, deps_.input, deps_.wall_ms}) {
  deps_.fetches.tell_fresh_bytes([this](SwarmId swarm, std::uint64_t offset, ByteView bytes) {
    give_first(swarm, offset, bytes, mirror::Source::upstream);
  });
}

ContentDriver::~ContentDriver() {
  deps_.fetches.tell_fresh_bytes({});
  *alive_ = false;
}

Reading::Reading(ContentDriver& content, const Digest& digest)
    : content_(content), digest_(digest) {
  ++content_.open_readers_;
  ++content_.read_blobs_[digest].readers;
}

Reading::~Reading() {
  --content_.open_readers_;
  auto& blobs = content_.read_blobs_;
  ContentDriver::ReadBlob& blob = blobs[digest_];
  --blob.readers;
  blob.last = content_.deps_.now();
  if (blobs.size() <= read_blobs_max) return;
  std::erase_if(blobs, [&](const auto& entry) {
    return entry.second.readers == 0 && blob.last - entry.second.last >= between_pieces;
  });
}

bool ContentDriver::still_serves(const Digest& digest) const {
  if (deps_.distributor.size_here(digest)) return true;
  const auto blob = read_blobs_.find(digest);
  return blob != read_blobs_.end() &&
         (blob->second.readers > 0 || deps_.now() - blob->second.last < between_pieces);
}

bool ContentDriver::ready() const { return !draining_ && deps_.distributor.ready(deps_.now()); }

std::optional<mirror::BlobInfo> ContentDriver::known(const Digest& digest) const {
  if (digest == empty_digest()) return mirror::BlobInfo{0, mirror::Source::local};
  if (const auto here = deps_.distributor.size_here(digest)) {
    return mirror::BlobInfo{*here, mirror::Source::local};
  }
  const TimePoint began = deps_.now();
  const auto size = deps_.distributor.gossip().content_size(digest);
  deps_.metrics.count_lookup(size.has_value(), deps_.now() - began);
  if (!size) return std::nullopt;
  return mirror::BlobInfo{*size, mirror::Source::peer};
}

std::unique_ptr<mirror::BlobReader> ContentDriver::open(const mirror::BlobRequest& request,
                                                        const mirror::RangeSpec* range) {
  if (request.digest == empty_digest()) return std::make_unique<EmptyReader>();
  const auto asked = range == nullptr ? std::nullopt : std::optional(*range);
  return std::make_unique<MendingReader>(
      open_once(request, range), [this, request, asked](const boost::system::error_code& error) {
        const mirror::RangeSpec* again = asked ? &*asked : nullptr;
        return error == MirrorError::rotten ? open_once(request, again)
                                            : open_unshared(request, again);
      });
}

std::unique_ptr<mirror::BlobReader> ContentDriver::open_once(const mirror::BlobRequest& request,
                                                             const mirror::RangeSpec* range) {
  if (!request.from_url) {
    if (places_.size() >= places_max) places_.clear();
    places_.insert_or_assign(request.digest, request.registry + "/" + request.repository);
  }
  if (auto blob = deps_.local.open(request.digest)) {
    const bool retained = deps_.distributor.retain(deps_.now(), request.digest);
    if (retained) deps_.payload.touch(request.digest);
    return std::make_unique<LocalReader>(std::move(blob), request.digest,
                                         request.size_only ? nullptr : range, retained,
                                         protocol_of(request), *this);
  }
  if (!request.from_url) {
    const auto failure = deps_.upstream.known_failure(request.registry, request.repository);
    if (failure && deps_.distributor.holders_of(request.digest).empty())
      return std::make_unique<FailedReader>(failure);
  }
  const auto origin = request.from_url ? deps_.upstream.origin_of_url(request.from_url->url)
                                       : deps_.upstream.origin_of(request.registry);
  if (!origin) return std::make_unique<FailedReader>(origin.error());
  if (config_.on_miss == "not_found" && deps_.distributor.holders_of(request.digest).empty()) {
    // overlaybd has nobody else to ask.
    if (request.from_url) return open_url(*request.from_url, range);
    return std::make_unique<FailedReader>(MirrorError::not_found);
  }
  if (request.size_only) return std::make_unique<SizeReader>(*this, request);
  if (request.digest.algorithm() != DigestAlgorithm::sha256) return open_unshared(request, range);
  const bool is_likely_asked = !request.from_url &&
                               !deps_.distributor.gossip().content_size(request.digest) &&
                               deps_.distributor.gossip().live().size() <= ahead_members_max;
  if (is_likely_asked) deps_.upstream.connect_ahead(request.registry);
  const auto swarm = open_swarm(request, *origin);
  if (!swarm) {
    const bool may_fetch = request.from_url || config_.on_miss != "not_found";
    if (may_fetch) return open_unshared(request, range);
    return std::make_unique<FailedReader>(MirrorError::unavailable);
  }
  if (deps_.distributor.exchange().is_tainted(deps_.now(), request.digest)) swarm_tainted(*swarm);
  const bool lazy = request.from_url && range != nullptr;
  if (lazy && config_.lazy_reads == "upstream") {
    // Beside it the swarm goes on, so that the blob is proven one day.
    return std::make_unique<UrlReader>(
        *this, target_of(*request.from_url), ops::Protocol::overlaybd, range,
        std::make_unique<SwarmReader>(*this, request.digest, *swarm, range, lazy,
                                      protocol_of(request)));
  }
  return std::make_unique<SwarmReader>(*this, request.digest, *swarm, range, lazy,
                                       protocol_of(request));
}

FetchTarget ContentDriver::fetch_target(const mirror::BlobRequest& request) const {
  return {.registry = request.registry,
          .repository = request.repository,
          .kind = request.kind,
          .authorization = request.authorization,
          .node_credentials_first = config_.access != "challenge",
          .url = request.from_url,
          .expected_size = request.expected_size,
          .protocol = protocol_of(request)};
}

std::optional<SwarmId> ContentDriver::open_swarm(const mirror::BlobRequest& request,
                                                 const std::string& origin) {
  std::optional<SwarmId> swarm;
  deps_.input([&](TimePoint at, transfer::Exchange& exchange) {
    swarm = deps_.distributor.open(at, {request.digest, origin});
    if (!swarm) return;
    const bool another_way = deps_.fetches.add_target(*swarm, fetch_target(request));
    if (another_way) exchange.retry_upstream(at, *swarm);
    if (swarms_.size() >= swept_at_) sweep(exchange);
    const auto [state, is_new] = swarms_.try_emplace(*swarm);
    if (is_new) state->second.protocol = protocol_of(request);
  });
  return swarm;
}

/// Chunks are proven by sha256 midstates; other digests, and what the disk can't keep, are checked
/// as the blob passes.
std::unique_ptr<mirror::BlobReader> ContentDriver::open_unshared(const mirror::BlobRequest& request,
                                                                 const mirror::RangeSpec* range) {
  const bool from_begin =
      range == nullptr || (range->kind != mirror::RangeSpec::Kind::suffix && range->first == 0);
  if (request.from_url && range != nullptr) return open_url(*request.from_url, range);
  if (request.from_url) {
    return std::make_unique<CheckedReader>(open_url(*request.from_url, nullptr), request.digest,
                                           CheckedReader::Before::read);
  }
  const bool is_manifest = request.kind == mirror::BlobRequest::Kind::manifest;
  mirror::UpstreamTarget target = fetch_target(request).upstream(request.digest);
  auto reader = std::make_unique<UrlReader>(*this, std::move(target), ops::Protocol::oci,
                                            is_manifest ? nullptr : range, nullptr);
  return std::make_unique<CheckedReader>(
      std::move(reader), request.digest,
      from_begin ? CheckedReader::Before::read : CheckedReader::Before::unread);
}

std::unique_ptr<mirror::BlobReader> ContentDriver::open_url(const mirror::UrlSource& source,
                                                            const mirror::RangeSpec* range) {
  return std::make_unique<UrlReader>(*this, target_of(source), ops::Protocol::overlaybd, range,
                                     nullptr);
}

template <typename T>
void ContentDriver::answer(asio::awaitable<Result<T>> work, mirror::Callback<T> done) {
  asio::co_spawn(
      strand_,
      [](std::shared_ptr<bool> alive, asio::awaitable<Result<T>> running,
         mirror::Callback<T> callback) -> asio::awaitable<void> {
        auto result = co_await std::move(running);
        if (*alive) callback(std::move(result));
      }(alive_, std::move(work), std::move(done)),
      asio::detached);
}

void ContentDriver::async_size(const mirror::BlobRequest& request,
                               mirror::Callback<mirror::BlobInfo> done) {
  answer(ask_size(request), std::move(done));
}

asio::awaitable<Result<mirror::BlobInfo>> ContentDriver::ask_size(mirror::BlobRequest request) {
  const mirror::UpstreamTarget target = fetch_target(request).upstream(request.digest);
  const auto head = co_await mirror::probe(deps_.upstream, target);
  count_answer(deps_.metrics, head);
  if (const auto error = mirror::error_of(head)) co_return error;
  if (!head->content_length) co_return MirrorError::unavailable;
  co_return mirror::BlobInfo{*head->content_length, mirror::Source::upstream};
}

void ContentDriver::wake(SwarmId swarm) {
  const auto found = swarms_.find(swarm);
  if (found == swarms_.end()) return;
  // A woken reader may finish and go: copy who is to be woken, look each up again.
  const std::vector<ReaderId> waiting(found->second.readers.begin(), found->second.readers.end());
  for (const ReaderId id : waiting) wake(id);
}

void ContentDriver::wake(ReaderId id) {
  asio::post(strand_, [this, alive = alive_, id] {
    if (!*alive) return;
    const auto reader = readers_.find(id);
    if (reader != readers_.end()) reader->second->advance();
  });
}

void ContentDriver::give_first(SwarmId swarm, std::uint64_t offset, ByteView bytes,
                               mirror::Source source) {
  const auto found = swarms_.find(swarm);
  if (found == swarms_.end()) return;
  for (const ReaderId id : found->second.readers) {
    if (readers_.at(id)->take_first(found->second, offset, bytes, source)) wake(id);
  }
}

void ContentDriver::head_ready(SwarmId swarm, Bytes head) {
  const auto found = swarms_.find(swarm);
  if (found == swarms_.end()) return;
  found->second.head = std::move(head);
  give_first(swarm, 0, found->second.head, mirror::Source::peer);
}

void ContentDriver::swarm_size(SwarmId swarm, std::uint64_t size) {
  Swarm& state = swarms_[swarm];
  state.closed = false;  // after a refuted digest the same swarm starts over
  state.layout = BlobLayout(size);
  state.sources.assign(state.layout->chunk_count(), transfer::ChunkSource::local);
  state.present = Bitfield(state.layout->chunk_count());
  wake(swarm);
}

void ContentDriver::chunk_ready(SwarmId swarm, ChunkIndex chunk, transfer::ChunkSource source) {
  Swarm& state = swarms_[swarm];
  if (!state.layout || to_value(chunk) >= state.layout->chunk_count()) return;
  if (state.present.set(to_value(chunk)) && source != transfer::ChunkSource::upstream) {
    // Upstream bytes are counted as they arrive, also those that end up nowhere.
    deps_.metrics.add_bytes(state.protocol, to_metric(source), state.layout->chunk_size(chunk));
  }
  state.sources[to_value(chunk)] = source;
  if (to_value(chunk) == 0) state.head = {};
  wake(swarm);
}

void ContentDriver::swarm_proven(SwarmId swarm) {
  swarms_[swarm].proven = true;
  wake(swarm);
}

void ContentDriver::swarm_tainted(SwarmId swarm) { swarms_[swarm].tainted = true; }

void ContentDriver::swarm_failed(SwarmId swarm, transfer::SwarmError error) {
  if (error == transfer::SwarmError::bad_upstream) {
    deps_.metrics.count_verify_failure_upstream();
    deps_.fetches.note_wrong_bytes(swarm);
  }
  const auto found = swarms_.find(swarm);
  if (found == swarms_.end()) return;
  const std::vector<ReaderId> waiting(found->second.readers.begin(), found->second.readers.end());
  const FetchFailure failure = deps_.fetches.failure(swarm);
  for (const ReaderId id : waiting) {
    asio::post(strand_, [this, alive = alive_, id, error, failure] {
      if (!*alive) return;
      const auto reader = readers_.find(id);
      if (reader != readers_.end()) reader->second->fail(error_of(error), failure);
    });
  }
  // A swarm whose blob was never opened has nothing to close: this is its end.
  found->second.closed = true;
  deps_.fetches.swarm_closed(swarm);
  forget_if_done(swarm);
}

void ContentDriver::swarm_closed(SwarmId swarm, bool discard) {
  const auto found = swarms_.find(swarm);
  if (found == swarms_.end()) return;
  if (discard) {
    found->second.layout.reset();
    found->second.proven = false;
    found->second.head = {};
    for (const ReaderId id : found->second.readers) readers_.at(id)->discarded();
  }
  found->second.closed = true;
  forget_if_done(swarm);
}

// A swarm that ends before its size was known does so without a word.
void ContentDriver::sweep(const transfer::Exchange& exchange) {
  std::erase_if(swarms_, [&](const auto& entry) {
    const bool ended = entry.second.readers.empty() && !exchange.status(entry.first);
    if (ended) deps_.fetches.swarm_closed(entry.first);
    return ended;
  });
  swept_at_ = 2 * swarms_.size() + sweep_min;
}

void ContentDriver::forget_if_done(SwarmId swarm) {
  const auto found = swarms_.find(swarm);
  if (found != swarms_.end() && found->second.closed && found->second.readers.empty())
    swarms_.erase(found);
}

std::string ContentDriver::place_of(const Digest& digest) const {
  const auto found = places_.find(digest);
  return found == places_.end() ? std::string() : found->second;
}

void ContentDriver::async_forward(const mirror::ForwardRequest& request,
                                  mirror::Callback<mirror::ForwardResponse> done) {
  answer(forward(request), std::move(done));
}

asio::awaitable<Result<mirror::ForwardResponse>> ContentDriver::forward(
    mirror::ForwardRequest request) {
  mirror::UpstreamTarget target;
  target.registry = request.registry;
  target.repository = request.repository;
  target.path_and_query = request.path_and_query;
  target.accept = request.accept;
  target.authorization = request.authorization;
  target.node_credentials_first = true;
  target.as_client = request.as_client;
  // Registries know GET only for lists; the server leaves the body out of an answer to HEAD.
  const auto upstream = deps_.upstream.get(std::move(target));
  const auto head = co_await upstream->start();
  count_answer(deps_.metrics, head);
  if (!head) co_return head.error();
  mirror::ForwardResponse response{head->status, head->content_type,     head->link,
                                   {},           head->www_authenticate, head->filters};
  const auto error =
      co_await mirror::append_body(upstream.get(), &response.body, limits::forward_body_bytes_max);
  if (error) co_return error;
  co_return response;
}

}  // namespace waggle::node
