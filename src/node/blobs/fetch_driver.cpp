// The fetch coroutine: head, size, chunks, end.
#include "node/blobs/fetch_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "http/client/upstream_body.hpp"
#include "node/blobs/focused_request_driver.hpp"
#include "node/system/log_driver.hpp"
#include "transfer/swarm/scope.hpp"
#include "transfer/verify/proof.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>

#include <algorithm>
#include <bit>
#include <functional>
#include <map>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;
using transfer::FetchEnd;
using SteadyClock = std::chrono::steady_clock;

constexpr std::size_t read_bytes = 256 * limits::KiB;
/// The end of a pause is found by polling, and the link is idle until then.
constexpr auto pause_look = std::chrono::milliseconds(5);
/// How a fetch waits for the running hash: FetchDriver::awaits_hash().
constexpr auto hash_look = std::chrono::milliseconds(2);
constexpr auto hash_wait_max = std::chrono::milliseconds(50);
constexpr auto hash_wait_interval = std::chrono::seconds(1);
constexpr Duration denied_for = std::chrono::seconds(10);  ///< a twice denied URL is not tried
constexpr std::size_t denied_max = 64;

FetchEnd::Kind kind_of(const boost::system::error_code& error) {
  if (error == mirror::MirrorError::canceled) return FetchEnd::Kind::canceled;
  // What this node refuses another may be allowed: like a credential that is not here.
  return mirror::is_permanent(error) ? FetchEnd::Kind::unauthorized : FetchEnd::Kind::failed;
}

/// Some servers refuse every range, or one that ends beyond the content, but send the whole.
bool refuses_range(const mirror::UpstreamHead& head) {
  const bool is_empty = head.content_range && head.content_range->total == 0U;
  return head.status == 400 || head.status == 501 || (head.status == 416 && !is_empty);
}

}  // namespace

struct FetchDriver::Fetch {
  Fetch(asio::any_io_executor strand, transfer::StartFetch start, FetchTarget where)
      : command(std::move(start)), target(std::move(where)), wake(strand) {
    wake.expires_at(asio::steady_timer::time_point::max());
  }
  transfer::StartFetch command;
  FetchTarget target;
  std::unique_ptr<mirror::UpstreamRequest> request;
  OpenResponse inherited;   ///< see StartFetch::continues
  asio::steady_timer wake;  ///< cancelled to say: look again
  bool canceled = false;
  bool store_failed = false;
  bool gave_up = false;  ///< the last request failed in a way that this node does not retry
  std::size_t next_read_max = SIZE_MAX;  ///< Exchange::read_bytes_max()
  /// The runs at the workers, each with its report once it is stored. Reports go out in order,
  /// because the exchange would take a gap for a skipped chunk and request that again.
  std::map<ChunkIndex, std::function<void()>> in_store;
  ChunkBudget::Use memory;
  std::uint64_t awaited_bytes = 0;  ///< of the chunk for which it waits in FetchDriver::waiting_
  BlobLayout layout;
  std::uint64_t at = 0;           ///< next byte of the blob
  std::uint64_t stop = 0;         ///< where the fetch ends
  std::uint64_t request_end = 0;  ///< beyond `stop` if the next fetch continues the response
  bool logged_in = false;
  bool is_origin_alive = true;  ///< by its last request
  bool is_behind = false;       ///< much was waiting in the socket: an I/O thread should decrypt it
  std::uint64_t received = 0;   ///< body bytes
  TimePoint awaits_hash_from{};
  bool whole = false;  ///< upstream knows no ranges: a body that breaks off is lost
  /// See mirror::StorageNames::key_of(). Empty unless all responses so far had the same.
  std::optional<std::string> object;
  std::size_t resumes = 0;
  std::size_t empty_resumes = 0;                ///< in a row
  Backoff slow_resumes{mirror::resume_policy};  ///< in a row that brought next to nothing
  std::uint64_t before_resume = 0;              ///< `received` at the last one
};

/// Adjacent chunks that are read into one buffer. Blocks of it leave for other nodes while it
/// fills.
struct FetchDriver::Run {
  std::uint64_t offset = 0;  ///< in the blob
  std::shared_ptr<Bytes> buffer;
  std::size_t filled = 0;
  std::size_t delivered = 0;  ///< whole chunks that the workers have
};

FetchDriver::FetchDriver(asio::any_io_executor strand, PayloadDriver& payload,
                         ops::Metrics& metrics, std::shared_ptr<const RateLimit> download,
                         CoreInput input, const transfer::MemoryScale& memory)
    : strand_(std::move(strand)),
      payload_(payload),
      metrics_(metrics),
      download_(std::move(download)),
      input_(std::move(input)),
      buffers_(strand_, payload.calculators(), memory),
      budget_(memory, payload.disks().count()) {}

void count_answer(ops::Metrics& metrics, const Result<mirror::UpstreamHead>& head) {
  if (head && (head->paused || head->is_counted)) return;
  metrics.count_upstream_request(head ? head->status : 0);
}

bool FetchDriver::add_target(SwarmId swarm, FetchTarget target) {
  Ways& ways = ways_[swarm];
  const bool failed = static_cast<bool>(ways.failure.error);
  const auto same = [&](const FetchTarget& other) { return other.same_way(target); };
  // A client that goes on with an expired URL must not cost a request each time.
  if (auto denial = denial_of(target)) {
    ways.failure = *std::move(denial);
    return false;
  }
  const bool is_new = std::erase_if(ways.targets, same) == 0;
  ways.targets.push_front(std::move(target));
  if (ways.targets.size() > limits::fetch_targets_max) ways.targets.pop_back();
  return is_new && failed;
}

std::optional<FetchFailure> FetchDriver::denial_of(const FetchTarget& target) {
  while (!denied_.empty() && steady_now() - denied_.front().at >= denied_for) denied_.pop_front();
  // One denial may be a passing fault of the server, which a direct client's retry would survive.
  bool was_denied = false;
  for (const Denied& denied : denied_) {
    if (denied.target.same_way(target) && std::exchange(was_denied, true)) return denied.why;
  }
  return std::nullopt;
}

FetchFailure FetchDriver::failure(SwarmId swarm) const {
  const auto found = ways_.find(swarm);
  return found == ways_.end() ? FetchFailure{} : found->second.failure;
}

bool FetchDriver::is_at_download_limit() const { return download_->is_binding(steady_now()); }

// Before a download has begun, the client can still fall back, and that is quicker than retrying a
// host that cannot be connected or that keeps throttling without saying for how long.
bool FetchDriver::is_final(const Fetch& fetch, const Result<mirror::UpstreamHead>& head) const {
  if (mirror::is_permanent(mirror::error_of(head))) return true;
  if (payload_.partial(fetch.command.swarm) != nullptr) return false;
  if (!head) return !fetch.request->refused().empty();
  if (head->status != 429 || head->retry_after) return false;
  // An origin that has just served the cluster will do so again.
  bool serves_others = false;
  input_([&](TimePoint now, transfer::Exchange& exchange) {
    serves_others =
        exchange.is_origin_delivering(now, transfer::server_of(fetch.command.key.origin));
  });
  return !serves_others;
}

/// The fetch's way failed: takes it off the list when it was denied. @return true with another way
bool FetchDriver::next_way(Fetch& fetch, const FetchFailure& failure) {
  const auto found = ways_.find(fetch.command.swarm);
  if (found == ways_.end()) return false;
  found->second.failure = failure;
  if (!fetch.gave_up && failure.error != mirror::MirrorError::not_found) return false;
  // Upstream's own word. What this node refuses may be another host next time.
  if (fetch.target.origin->is_denial_final() && failure.error == mirror::MirrorError::no_credential)
    denied_.push_back({steady_now(), fetch.target, failure});
  if (denied_.size() > denied_max) denied_.pop_front();
  auto& targets = found->second.targets;
  std::erase_if(targets, [&](const FetchTarget& other) { return other.same_way(fetch.target); });
  if (targets.empty()) return false;
  fetch.target = targets.front();
  return true;
}

void FetchDriver::start(const transfer::StartFetch& command) {
  if (command.swarm == SwarmId{}) return segments_.start(command.fetch);
  const auto ways = ways_.find(command.swarm);
  const bool known = ways != ways_.end() && !ways->second.targets.empty();
  auto fetch = std::make_shared<Fetch>(strand_, command,
                                       known ? ways->second.targets.front() : FetchTarget{});
  if (command.continues && ways != ways_.end()) {
    if (auto left = ways->second.responses.extract(*command.continues))
      fetch->inherited = std::move(left.mapped());
  }
  fetches_[command.fetch] = fetch;
  spawn(strand_, run(std::move(fetch)));
}

void FetchDriver::cancel(const transfer::CancelFetch& command) {
  const FetchId id = command.fetch;
  for (auto& [swarm, ways] : ways_) {
    const auto left = ways.responses.extract(id);
    if (left && !ways.targets.empty()) {
      metrics_.add_bytes(ways.targets.front().protocol, ops::ByteSource::upstream,
                         left.mapped().request->unread());
    }
  }
  if (command.is_read) return;
  const auto found = fetches_.find(id);
  if (found == fetches_.end()) return;
  found->second->canceled = true;
  if (found->second->request) found->second->request->cancel();
  found->second->wake.cancel();
}

void FetchDriver::blob_opened(SwarmId swarm) {
  for (auto& [id, fetch] : fetches_) {
    if (fetch->command.swarm == swarm) fetch->wake.cancel();
  }
}

void FetchDriver::stop() {
  segments_.stop();
  for (auto& [swarm, ways] : ways_) ways.responses.clear();
  for (auto& [id, fetch] : fetches_) {
    fetch->canceled = true;
    if (fetch->request) fetch->request->cancel();
    fetch->wake.cancel();
  }
}

asio::awaitable<bool> FetchDriver::wait(std::shared_ptr<Fetch> fetch, std::function<bool()> ready) {
  while (!fetch->canceled && !fetch->store_failed && !ready()) {
    fetch->wake.expires_at(asio::steady_timer::time_point::max());
    co_await fetch->wake.async_wait(no_throw);
  }
  co_return !fetch->canceled && !fetch->store_failed;
}

asio::awaitable<void> FetchDriver::run(std::shared_ptr<Fetch> fetch) {
  FetchEnd end = co_await transfer_body(fetch);
  if (fetch->canceled) {
    end = {FetchEnd::Kind::canceled, {}};
    // Upstream has sent it all the same.
    const std::uint64_t unread = fetch->request ? fetch->request->unread() : 0;
    metrics_.add_bytes(fetch->target.protocol, ops::ByteSource::upstream, unread);
  }
  fetch->request.reset();
  end.is_origin_alive = fetch->is_origin_alive;
  const auto ways = ways_.find(fetch->command.swarm);
  if (end.kind != FetchEnd::Kind::complete && ways != ways_.end())
    ways->second.responses.erase(fetch->command.fetch);
  fetches_.erase(fetch->command.fetch);
  input_([&](TimePoint now, transfer::Exchange& exchange) {
    exchange.fetch_ended(now, fetch->command.fetch, end);
  });
}

asio::awaitable<Result<mirror::UpstreamHead>> FetchDriver::ask(std::shared_ptr<Fetch> fetch,
                                                               mirror::ByteRange range) {
  const FetchTarget& target = fetch->target;
  std::optional<mirror::RangeSpec> asked;
  if (target.origin->serves_ranges())
    asked = mirror::RangeSpec{mirror::RangeSpec::Kind::closed, range.first, range.last, 0};
  if (asked && range.last + 1 >= limits::blob_bytes_max)
    asked->kind = mirror::RangeSpec::Kind::open;
  while (true) {
    const std::uint64_t focus = std::exchange(fetch->command.focus, 0);
    const bool may_splice =
        asked && target.splice && fetch->resumes == 0 && fetch->command.stream_end == 0;
    if (auto spliced = may_splice ? target.splice(range) : nullptr) {
      fetch->request = std::move(spliced);
    } else if (asked && focus > range.first && focus <= range.last) {
      fetch->object = "";  // its second response is not seen here
      fetch->request = std::make_unique<FocusedRequest>(
          target.origin, range, focus, metrics_,
          [this, swarm = fetch->command.swarm, focus](ByteView bytes) {
            if (fresh_) fresh_(swarm, focus, bytes);
          });
    } else {
      fetch->request = target.origin->get(asked, target.expected_size);
    }
    auto head = co_await fetch->request->start();
    count_answer(metrics_, head);
    report_answer(*fetch, head);
    fetch->is_origin_alive = head || mirror::is_passing(head.error());
    if (!mirror::error_of(head)) note_object(*fetch, *head);
    const bool is_first_range = asked && range.first == 0;
    if (fetch->canceled || !is_first_range || !head || !refuses_range(*head)) co_return head;
    asked.reset();
  }
}

void FetchDriver::note_object(Fetch& fetch, const mirror::UpstreamHead& head) const {
  const bool is_layer = storage_names_ != nullptr && fetch.target.protocol == ops::Protocol::oci;
  const std::string object =
      is_layer ? storage_names_->key_of(head.url, head.authorization, head.etag) : "";
  fetch.object = fetch.object.value_or(object) == object ? object : "";
}

void FetchDriver::swarm_proven(SwarmId swarm, const content::Piece& blob) {
  const auto ways = ways_.find(swarm);
  if (ways != ways_.end() && !ways->second.deliveries.object().empty())
    storage_names_->keep(blob, ways->second.deliveries);
}

void FetchDriver::chunks_discarded(SwarmId swarm) {
  if (const auto ways = ways_.find(swarm); ways != ways_.end()) ways->second.deliveries = {};
}

void FetchDriver::report_answer(const Fetch& fetch,
                                const Result<mirror::UpstreamHead>& head) const {
  const content::Origin& origin = *fetch.target.origin;
  if (fetch.canceled || !origin.is_server()) return;
  std::string cause;
  if (!head) {
    const std::string refused = fetch.request->refused();
    cause = (refused.empty() ? origin.host() : refused) + ": " + head.error().message();
  } else if (mirror::error_of(head)) {
    cause = origin.host() + " answered " + std::to_string(head->status);
  }
  on_failure_(fetch.command.swarm, std::move(cause));
}

// The head of the first way that is not denied. Each is asked once.
asio::awaitable<Result<mirror::UpstreamHead>> FetchDriver::ask_all_ways(
    std::shared_ptr<Fetch> fetch, mirror::ByteRange range) {
  for (;;) {
    auto head = co_await ask(fetch, range);
    const auto error = mirror::error_of(head);
    const auto ways = ways_.find(fetch->command.swarm);
    // A late success of a way that was refused since does not undo that refusal.
    if (!error && ways != ways_.end() && !ways->second.targets.empty()) ways->second.failure = {};
    if (fetch->canceled || !error || (head && head->status == 416)) co_return head;
    fetch->gave_up = is_final(*fetch, head);
    const bool is_exact = (head || error == mirror::MirrorError::signed_manifest) &&
                          fetch->gave_up && error != mirror::MirrorError::no_credential;
    if (!next_way(*fetch,
                  {error, is_exact ? fetch->target.origin->host() : fetch->request->refused()}))
      co_return head;
    fetch->gave_up = false;
  }
}

FetchEnd FetchDriver::end_of_status(const Fetch& fetch, const mirror::UpstreamHead& head) {
  const std::string status = "HTTP " + std::to_string(head.status);
  const std::string blob = fetch.command.key.digest.to_string();
  if (head.status == 401 || head.status == 403) {
    if (head.login_refused)
      return {FetchEnd::Kind::unauthorized, {}};  // the upstream client logs it
    if (head.redirected) {
      note(fetch.target, "the storage that it redirects to refused the request",
           status + ", " + blob, "compare the clocks of the registry and its storage");
      return {FetchEnd::Kind::failed, {}};
    }
    note(fetch.target, "authentication failed or is required", status + ", " + blob,
         "set upstream.registries or upstream.docker_config");
    return {FetchEnd::Kind::unauthorized, {}};
  }
  if (head.status == 404 || head.status == 410) return {FetchEnd::Kind::not_found, {}};
  if (head.status == 429 || head.status == 503) {
    const auto seconds = to_seconds(head.retry_after.value_or(Duration::zero()));
    note(fetch.target, "the server is overloaded or rate limits requests",
         status + ", Retry-After " + std::to_string(static_cast<unsigned>(seconds)) + " s",
         "raise its rate limit, or configure a credential with a higher one");
    return {fetch.gave_up ? FetchEnd::Kind::gave_up : FetchEnd::Kind::throttled, head.retry_after,
            !head.paused, head.status == 429};
  }
  note(fetch.target, "the server answered with an error", status + ", " + blob,
       "check the server's log");
  return {fetch.gave_up ? FetchEnd::Kind::gave_up : FetchEnd::Kind::failed, {}};
}

FetchEnd FetchDriver::end_of_error(const Fetch& fetch, const boost::system::error_code& error) {
  const auto kind = fetch.gave_up ? FetchEnd::Kind::gave_up : kind_of(error);
  // The upstream client logs the hosts that it refuses or cannot connect.
  const bool is_logged = fetch.request && !fetch.request->refused().empty();
  if (kind == FetchEnd::Kind::canceled || is_logged ||
      error == mirror::MirrorError::signed_manifest)
    return {kind, {}};
  on_failure_(fetch.command.swarm, fetch.target.origin->host() + ": " + error.message());
  const std::string blob = fetch.command.key.digest.to_string();
  if (error == mirror::MirrorError::protocol) {
    note(fetch.target, "invalid HTTP response", blob,
         "check the server and any proxy in front of it");
  } else if (error == mirror::MirrorError::timeout) {
    note(fetch.target, "the request timed out", blob,
         "check the server and the network, or raise upstream.idle_timeout");
  } else {
    note(fetch.target, "the request failed", error.message() + ", " + blob,
         "check the server, the network, and any proxy or firewall");
  }
  // The token server has answered 429.
  if (kind == FetchEnd::Kind::failed && error == mirror::MirrorError::rate_limited)
    return {.kind = FetchEnd::Kind::throttled, .retry_after = {}, .is_quota = true};
  return {kind, {}};
}

void FetchDriver::note(const FetchTarget& target, std::string what, std::string about,
                       std::string remedy) {
  const auto line = troubles_.note(
      steady_now(), {target.origin->host(), std::move(what), std::move(about), std::move(remedy)});
  if (line) logger(LogModule::upstream).warn("{}", *line);
}

void FetchDriver::note_wrong_bytes(SwarmId swarm) {
  const auto ways = ways_.find(swarm);
  if (ways == ways_.end() || ways->second.targets.empty()) return;
  const FetchTarget& target = ways->second.targets.front();
  note(target, "the content does not match its digest", std::string(target.origin->collection()),
       "check the blob on the server, and any cache or proxy in front of it");
}

asio::awaitable<Result<mirror::UpstreamHead>> FetchDriver::begin_response(
    std::shared_ptr<Fetch> fetch, mirror::ByteRange range) {
  OpenResponse stream = std::move(fetch->inherited);
  if (stream.continues_with(range)) {
    fetch->request = std::move(stream.request);
    fetch->request_end = stream.unread.last + 1;
    fetch->object = stream.object;
    co_await asio::post(strand_, asio::use_awaitable);  // out of the input that began this
    for (Bytes gap; stream.unread.first < range.first;) {
      gap.resize(std::min<std::uint64_t>(read_bytes, range.first - stream.unread.first));
      const auto count = co_await read(fetch, gap);
      if (!count) co_return count.error();
      metrics_.add_bytes(fetch->target.protocol, ops::ByteSource::upstream, *count);
      stream.unread.first += *count;
    }
    co_return stream.head();
  }
  stream = {};
  // A size from a manifest is only a hint, so it never shortens the fetch itself. The lead of a
  // blob that is longer than it would only be dropped.
  std::uint64_t stream_end = fetch->command.stream_end;
  const auto hint = fetch->target.expected_size;
  if (hint && payload_.partial(fetch->command.swarm) == nullptr)
    stream_end = *hint > stream_end ? 0 : *hint;
  fetch->request_end = std::max(range.last + 1, stream_end);
  range.last = fetch->request_end - 1;
  co_return co_await ask_all_ways(fetch, range);
}

// The head, the size it teaches, and the file to write to. nullopt: the body may follow.
asio::awaitable<std::optional<FetchEnd>> FetchDriver::open_body(std::shared_ptr<Fetch> fetch) {
  const auto& command = fetch->command;
  if (!fetch->target.origin) {  // every way was denied, and nobody has named another since
    // Not inside the input that began this: its readers are not there yet.
    co_await asio::post(strand_, asio::use_awaitable);
    const bool missing = this->failure(command.swarm).error == mirror::MirrorError::not_found;
    co_return FetchEnd{missing ? FetchEnd::Kind::not_found : FetchEnd::Kind::unauthorized, {}};
  }
  const std::uint64_t length = std::max<std::uint64_t>(1, command.length);
  const mirror::ByteRange asked{command.offset, command.offset + length - 1};
  const bool is_continued = fetch->target.origin->has_response_at(asked.first);
  const auto started = co_await begin_response(fetch, asked);
  if (!started) co_return end_of_error(*fetch, started.error());
  // An empty blob has no first byte: that range cannot be satisfied, and the answer says why.
  const bool empty =
      started->status == 416 && started->content_range && started->content_range->total == 0U;
  if (started->status != 200 && started->status != 206 && !empty) {
    co_return end_of_status(*fetch, *started);
  }
  const auto body =
      mirror::read_upstream_body(started->status, started->content_length, started->content_range,
                                 {asked.first, fetch->request_end - 1});
  if (!body) co_return end_of_error(*fetch, body.error());
  transfer::FetchHead head;
  head.status = started->status;
  head.whole = fetch->whole = body->whole;
  head.total_size = body->total;
  head.is_continued = is_continued;
  head.logged_in = fetch->logged_in = started->logged_in;
  input_([&](TimePoint now, transfer::Exchange& exchange) {
    exchange.fetch_head(now, command.fetch, head);
  });
  if (!head.total_size) co_return FetchEnd{FetchEnd::Kind::failed, {}};
  const auto opened = [this, &command] { return payload_.partial(command.swarm) != nullptr; };
  if (!co_await wait(fetch, opened)) co_return FetchEnd{FetchEnd::Kind::failed, {}};
  fetch->layout = payload_.partial(command.swarm)->layout();
  if (fetch->layout.size() != *head.total_size) co_return FetchEnd{FetchEnd::Kind::failed, {}};
  // Whole chunks only: the ranges asked for begin and end at chunk boundaries.
  fetch->at = body->first;
  fetch->stop = head.whole ? *head.total_size : std::min(*head.total_size, asked.last + 1);
  fetch->request_end = std::clamp(fetch->request_end, fetch->stop, *head.total_size);
  co_return std::nullopt;
}

asio::awaitable<void> FetchDriver::wait_until(std::shared_ptr<Fetch> fetch, TimePoint due) {
  while (!fetch->canceled && steady_now() < due) {
    fetch->wake.expires_at(SteadyClock::time_point(due.time_since_epoch()));
    co_await fetch->wake.async_wait(no_throw);
  }
}

asio::awaitable<Result<std::size_t>> FetchDriver::read(std::shared_ptr<Fetch> fetch,
                                                       MutableByteView room) {
  const std::size_t batch = batching_.batch_bytes(steady_now());
  const std::size_t bytes_max = batch > 0 ? ReadBatching::batch_bytes_max : read_bytes;
  room =
      room.first(std::min({room.size(), bytes_max, std::exchange(fetch->next_read_max, SIZE_MAX)}));
  // A small rest of the chunk would be a batch of its own.
  std::size_t bytes_min = room.size() <= 2 * batch ? room.size() : batch;
  // Clients and peers wait for the first bytes, and the core times the origin by them.
  if (fetch->received < transfer::head_bytes || batch == 0) bytes_min = 1;
  auto reading = batch > 0 || fetch->is_behind ? fetch->request->read_batch(room, bytes_min)
                                               : fetch->request->read_some(room);
  const auto count = co_await std::move(reading);
  if (!count) co_return count;
  if (*count == 0) co_return mirror::MirrorError::short_body;
  batching_.add(steady_now(), *count);
  fetch->is_behind = *count >= read_bytes / 2;
  co_return count;
}

// A body that broke off is asked for again from its next byte, as long as that brings bytes.
// nullopt: it goes on.
asio::awaitable<std::optional<FetchEnd>> FetchDriver::resume(std::shared_ptr<Fetch> fetch,
                                                             std::uint64_t next,
                                                             boost::system::error_code why) {
  if (fetch->canceled || why == mirror::MirrorError::canceled) co_return end_of_error(*fetch, why);
  const bool in_vain = fetch->resumes > 0 &&
                       fetch->received - fetch->before_resume < limits::upstream_rate_bytes_min;
  if (!in_vain) fetch->slow_resumes.reset();
  const bool was_empty = fetch->resumes++ > 0 && fetch->received == fetch->before_resume;
  fetch->empty_resumes = was_empty ? fetch->empty_resumes + 1 : 0;
  fetch->before_resume = fetch->received;
  // A server without ranges would begin again.
  if (fetch->whole || !fetch->target.origin->serves_ranges() ||
      fetch->empty_resumes >= limits::upstream_vain_resumes_max) {
    co_return end_of_error(*fetch, why);
  }
  fetch->request.reset();
  co_await sleep_for(fetch->slow_resumes.next_delay());
  if (fetch->canceled) co_return FetchEnd{FetchEnd::Kind::canceled, {}};
  const mirror::ByteRange asked{next, fetch->request_end - 1};
  const auto head = co_await ask(fetch, asked);
  if (!head) co_return end_of_error(*fetch, head.error());
  if (head->status != 206) co_return end_of_status(*fetch, *head);
  const auto body =
      mirror::read_upstream_body(head->status, head->content_length, head->content_range, asked);
  if (!body) co_return end_of_error(*fetch, body.error());
  if (body->total && *body->total != fetch->layout.size())
    co_return end_of_error(*fetch, mirror::MirrorError::protocol);
  co_return std::nullopt;
}

asio::awaitable<FetchEnd> FetchDriver::transfer_body(std::shared_ptr<Fetch> fetch) {
  if (const auto end = co_await open_body(fetch)) co_return *end;
  do {
    if (awaits_hash(*fetch)) co_await wait_for_hash(fetch);
    std::uint64_t size = run_bytes(*fetch);
    if (!try_reserve(*fetch, size)) {
      size = fetch->layout.chunk_size(fetch->layout.chunk_at(fetch->at));
      if (!co_await reserve(fetch, size)) break;
    }
    Run run{.offset = fetch->at};
    run.buffer = co_await buffers_.take(size);
    const auto end = co_await fill_run(fetch, &run);
    if (end) {
      for (std::uint64_t at = run.delivered; at < size; at += fetch->layout.chunk_bytes())
        payload_.take_back_buffer(fetch->command.swarm, fetch->layout.chunk_at(run.offset + at),
                                  run.buffer);
      fetch->memory.filling = {};
      admit_waiting();
      co_return *end;
    }
    fetch->at += size;
  } while (fetch->at < fetch->stop);
  const bool stored = co_await wait(fetch, [&fetch] { return fetch->in_store.empty(); });
  co_return FetchEnd{stored ? FetchEnd::Kind::complete : FetchEnd::Kind::failed, {}};
}

bool FetchDriver::awaits_hash(const Fetch& fetch) const {
  const auto is_of_swarm = [&](const auto& other) {
    return other.second->command.swarm == fetch.command.swarm;
  };
  if (!fetch.is_behind || steady_now() < fetch.awaits_hash_from ||
      std::ranges::count_if(fetches_, is_of_swarm) > 1)
    return false;
  bool is_near = false;
  input_([&](TimePoint, transfer::Exchange& exchange) {
    is_near = exchange.is_hash_catching_up(fetch.command.swarm, fetch.layout.chunk_at(fetch.at));
  });
  return is_near;
}

asio::awaitable<void> FetchDriver::wait_for_hash(std::shared_ptr<Fetch> fetch) {
  const TimePoint until = steady_now() + hash_wait_max;
  fetch->awaits_hash_from = until + hash_wait_interval;
  for (bool is_known = false; !is_known && !fetch->canceled && steady_now() < until;) {
    co_await wait_until(fetch, steady_now() + hash_look);
    input_([&](TimePoint, transfer::Exchange& exchange) {
      is_known = exchange.state_before(fetch->command.swarm, fetch->layout.chunk_at(fetch->at))
                     .has_value();
    });
  }
}

// A request that is only one of many slow ones would keep a large buffer for long.
std::uint64_t FetchDriver::run_bytes(const Fetch& fetch) const {
  const std::uint64_t chunk = fetch.layout.chunk_size(fetch.layout.chunk_at(fetch.at));
  const std::uint64_t batch = batching_.batch_bytes(steady_now());
  const std::uint64_t most = std::bit_floor(std::min(batch, fetch.stop - fetch.at));
  if (most <= chunk) return chunk;
  const std::uint64_t share = batch / fetches_.size();
  const std::uint64_t soon =
      share >= most || !fetch.request ? share : std::max(share, fetch.request->unread());
  return std::clamp(std::bit_ceil(soon), chunk, most);
}

bool FetchDriver::try_reserve(Fetch& fetch, std::uint64_t bytes) {
  ChunkBudget::Use& use = fetch.memory;
  if (use.filling.count() + use.storing.count() == 0)
    use.disk = payload_.disk_of(fetch.command.swarm);
  return budget_.try_begin(use, bytes);
}

asio::awaitable<bool> FetchDriver::reserve(std::shared_ptr<Fetch> fetch, std::uint64_t bytes) {
  // Those that wait do not fit, so no fetch overtakes one with a chunk of the same size.
  if (try_reserve(*fetch, bytes)) co_return true;
  fetch->awaited_bytes = bytes;
  waiting_.push_back(fetch);
  const auto is_admitted = [&fetch] { return fetch->awaited_bytes == 0; };
  co_await wait(fetch, is_admitted);
  std::erase(waiting_, fetch);
  co_return is_admitted();
}

void FetchDriver::admit_waiting() {
  for (const auto& fetch : waiting_) {
    if (fetch->awaited_bytes == 0 || !budget_.try_begin(fetch->memory, fetch->awaited_bytes))
      continue;
    fetch->awaited_bytes = 0;
    fetch->wake.cancel();
  }
}

asio::awaitable<std::optional<FetchEnd>> FetchDriver::fill_run(std::shared_ptr<Fetch> fetch,
                                                               Run* run) {
  const MutableByteView bytes = *run->buffer;
  if (bytes.empty()) deliver_chunks(fetch, *run);
  while (!fetch->canceled && !fetch->store_failed) {
    if (run->filled == bytes.size()) co_return std::nullopt;
    const auto count = co_await read(fetch, bytes.subspan(run->filled));
    if (!count) {
      const auto end = co_await resume(fetch, run->offset + run->filled, count.error());
      if (end) co_return end;
      continue;
    }
    run->filled += *count;
    const std::uint64_t next = run->offset + run->filled;
    if (next == fetch->request_end) {  // frees the connection: the next may wait
      std::array<std::byte, 1> rest{};
      (void)co_await fetch->request->read_some(rest);
    } else if (next == fetch->stop && ways_.contains(fetch->command.swarm)) {
      ways_[fetch->command.swarm].responses[fetch->command.fetch] = {
          std::move(fetch->request),
          {fetch->stop, fetch->request_end - 1},
          fetch->layout.size(),
          fetch->logged_in,
          fetch->object.value_or("")};
    }
    const bool must_wait = note_received(*fetch, *run, *count);
    if (!fetch->canceled) deliver_chunks(fetch, *run);
    if (must_wait) co_await wait_out_pause(fetch);
  }
  co_return FetchEnd{FetchEnd::Kind::failed, {}};
}

// TCP's window stops upstream meanwhile.
asio::awaitable<void> FetchDriver::wait_out_pause(std::shared_ptr<Fetch> fetch) {
  while (!fetch->canceled && !fetch->store_failed && is_paused(*fetch)) {
    fetch->wake.expires_after(pause_look);
    co_await fetch->wake.async_wait(no_throw);
  }
}

bool FetchDriver::is_paused(Fetch& fetch) {
  bool is_paused = false;
  input_([&](TimePoint now, transfer::Exchange& exchange) {
    is_paused = exchange.is_fetch_paused(now, fetch.command.fetch);
    if (!is_paused) fetch.next_read_max = exchange.read_bytes_max(now, fetch.command.fetch);
  });
  return is_paused;
}

bool FetchDriver::note_received(Fetch& fetch, const Run& run, std::size_t count) {
  const transfer::StartFetch& command = fetch.command;
  const ByteView bytes = ByteView(*run.buffer).first(run.filled);
  const std::size_t step = fetch.layout.chunk_bytes();
  const auto for_each_chunk = [&](const auto& action) {
    for (std::size_t at = run.delivered; at < run.filled; at += step)
      action(fetch.layout.chunk_at(run.offset + at), at,
             static_cast<std::uint32_t>(std::min(step, run.filled - at)));
  };
  for_each_chunk([&](ChunkIndex chunk, std::size_t at, std::uint32_t filled) {
    if (!fetch.canceled) payload_.lend_buffer(command.swarm, chunk, run.buffer, at, filled);
  });
  fetch.received += count;
  if (fresh_) fresh_(command.swarm, run.offset, bytes);
  const std::size_t before = run.filled - count;
  const bool has_frame = run.filled / limits::cell_bytes > before / limits::cell_bytes ||
                         run.filled == run.buffer->size();
  if (!fetch.request || !fetch.request->is_from_cache())
    metrics_.add_bytes(fetch.target.protocol, ops::ByteSource::upstream, count);
  if (!has_frame) return false;
  const bool has_head = run.offset == 0 && fetch.layout.chunk_count() > 1 &&
                        run.filled >= transfer::head_bytes && before < transfer::head_bytes;
  const std::uint64_t backlog_min = command.stream_end > 0 ? limits::block_bytes / 2 : read_bytes;
  const bool is_behind = (command.stream_end > 0 || fetch.is_behind) &&
                         (!fetch.request || fetch.request->unread() > backlog_min);
  bool is_paused = false;
  input_([&](TimePoint now, transfer::Exchange& exchange) {
    if (has_head)
      exchange.head_hashed(now, command.fetch,
                           transfer::block_hash(bytes.first(transfer::head_bytes)));
    for_each_chunk([&](ChunkIndex chunk, std::size_t, std::uint32_t filled) {
      exchange.fetch_bytes(now, command.fetch, chunk, filled);
    });
    exchange.fetch_progress(now, command.fetch, fetch.received, is_behind);
    is_paused = exchange.is_fetch_paused(now, command.fetch);
  });
  return is_paused;
}

void FetchDriver::deliver_chunks(const std::shared_ptr<Fetch>& fetch, Run& run) {
  const bool is_full = run.filled == run.buffer->size();
  const std::size_t end =
      is_full ? run.filled : run.filled - run.filled % fetch->layout.chunk_bytes();
  if (end == run.delivered && !is_full) return;
  const std::size_t begin = std::exchange(run.delivered, end);
  const ChunkIndex first = fetch->layout.chunk_at(run.offset + begin);
  const SwarmId swarm = fetch->command.swarm;
  FetchedRun fetched{payload_.partial(swarm),
                     first,
                     {run.buffer, ByteView(*run.buffer).subspan(begin, end - begin)},
                     {},
                     {}};
  fetch->in_store.try_emplace(first);
  budget_.filled(fetch->memory, end - begin);
  input_([&](TimePoint, transfer::Exchange& exchange) {
    fetched.before = exchange.state_before(swarm, first);
    fetched.signer = exchange.crec_signer(swarm);
  });
  const std::size_t count = std::max<std::size_t>(
      1, (end - begin + fetch->layout.chunk_bytes() - 1) / fetch->layout.chunk_bytes());
  payload_.store_fetched(std::move(fetched), [this, fetch, first, count,
                                              buffer = run.buffer](auto chunks) {
    chunks.resize(count);  // the swarm may have lost its file, and with it the layout
    fetch->in_store.at(first) = [this, &own = *fetch, first, buffer, chunks = std::move(chunks)] {
      report_chunks(own, first, buffer, chunks);
    };
    while (!fetch->in_store.empty() && fetch->in_store.begin()->second)
      fetch->in_store.extract(fetch->in_store.begin()).mapped()();
  });
}

void FetchDriver::report_chunks(Fetch& fetch, ChunkIndex first,
                                const std::shared_ptr<const Bytes>& buffer,
                                const std::vector<FetchedChunk>& chunks) {
  std::uint32_t index = to_value(first);
  for (const FetchedChunk& stored : chunks) {
    const ChunkIndex chunk{index++};
    if (stored.verdict != transfer::ChunkVerdict::ok) fetch.store_failed = true;
    input_([&](TimePoint now, transfer::Exchange& exchange) {
      const SwarmId swarm = fetch.command.swarm;
      const bool was_missing = !exchange.has_chunk(swarm, chunk);
      exchange.fetch_chunk(now, fetch.command.fetch, chunk, stored.blocks, stored.verdict,
                           stored.link, stored.signature);
      if (const auto ways = ways_.find(swarm); ways != ways_.end())
        ways->second.deliveries.add(chunk, fetch.object.value_or(""),
                                    was_missing && exchange.has_chunk(swarm, chunk));
    });
    payload_.take_back_buffer(fetch.command.swarm, chunk,
                              buffer);  // pieces now come from the store
    fetch.memory.storing.give_back(fetch.layout.chunk_size(chunk));
  }
  admit_waiting();
  if (fetch.in_store.empty() || fetch.store_failed) fetch.wake.cancel();
}

}  // namespace waggle::node
