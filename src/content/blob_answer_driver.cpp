// Sending a blob, or a range of it, and counting what was sent.
#include "content/blob_answer_driver.hpp"

#include "base/limits.hpp"
#include "content/held_parts_driver.hpp"
#include "content/ready_file_driver.hpp"
#include "http/watchdog_driver.hpp"

#include <algorithm>
#include <deque>
#include <vector>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

/// Of one request; each may cost a request to the origin.
constexpr std::size_t ranges_at_once = 8;

/// Cancels a reader whose origin has failed for another reason than a rate limit.
class OriginWatch {
 public:
  OriginWatch(const asio::any_io_executor& executor, content::BlobReader* reader,
              content::Deadline from)
      : watchdog_(executor, [this, reader] {
          const auto error = reader->upstream_error();
          has_canceled_ = error && error != MirrorError::rate_limited;
          if (has_canceled_) return reader->cancel();
          watchdog_.arm(interval);
        }) {
    watchdog_.arm(std::max<Duration>(interval, from - std::chrono::steady_clock::now()));
  }
  [[nodiscard]] bool has_canceled() const { return has_canceled_; }

 private:
  static constexpr Duration interval = std::chrono::milliseconds(250);
  Watchdog watchdog_;
  bool has_canceled_ = false;
};

/// See Patience::limited. The download limit is the whole node's, so a download may have stalled
/// while others use it up.
bool may_extend_wait(const content::BlobReader& reader, Duration extension) {
  constexpr Duration download_limit_wait_max = std::chrono::minutes(5);
  if (const auto error = reader.upstream_error())
    return error == MirrorError::rate_limited && extension < limits::upstream_pause_max;
  return reader.is_at_download_limit() && extension < download_limit_wait_max;
}

/// Awaits `operation(deadline)` of the reader, and cancels it if the client leaves.
template <typename T, typename Operation>
content::Async<T> read_for_client(HttpExchange* exchange, content::BlobReader* reader,
                                  Patience patience, Operation operation) {
  const content::Deadline deadline = exchange->begun() && patience.gap
                                         ? std::chrono::steady_clock::now() + *patience.gap
                                         : patience.first_byte;
  if (!exchange->begun() && reader->waits_for_others()) exchange->park();
  std::optional<OriginWatch> watch;
  if (!exchange->begun() && patience.if_origin_failed != content::no_deadline &&
      !reader->complete_file_descriptor())
    watch.emplace(exchange->executor(), reader, patience.if_origin_failed);
  for (Duration extension{}; !exchange->client_gone(); extension += *patience.gap) {
    exchange->on_client_gone([reader] { reader->cancel(); });
    const Result<T> result = co_await operation(deadline + extension);
    exchange->on_client_gone(nullptr);
    if (watch && watch->has_canceled()) co_return MirrorError::timeout;
    if (result || result.error() != MirrorError::timeout || patience.limited == nullptr ||
        !may_extend_wait(*patience.limited, extension))
      co_return result;
  }
  co_return MirrorError::canceled;
}

content::Async<content::BodyPart> next_for_client(HttpExchange* exchange,
                                                  content::BlobReader* reader, Patience patience,
                                                  ByteRange rest) {
  return read_for_client<content::BodyPart>(
      exchange, reader, patience, [=](content::Deadline by) { return reader->next(rest, by); });
}

content::Async<void> write_part(HttpExchange* exchange, const content::BodyPart& part) {
  return part.descriptor < 0 ? exchange->write(part.memory)
                             : exchange->write_file(part.descriptor, part.file_offset, part.size);
}

/// A short body that is read completely before it is sent.
class GatheredBody {
 public:
  /// Reads all of the range. The last part is not copied, so the reader must not be used again.
  content::Async<void> gather(HttpExchange* exchange, content::BlobReader* reader,
                              Patience patience, ByteRange rest) {
    for (;;) {
      const auto read = co_await next_for_client(exchange, reader, patience, rest);
      if (!read) co_return read.error();
      last_ = *read;
      if (read->size == rest.size()) co_return Result<void>();
      if (!held_.add(*read)) co_return MirrorError::unavailable;
      rest.first += read->size;
      if (patience.gap) patience.first_byte = std::chrono::steady_clock::now() + *patience.gap;
    }
  }

  [[nodiscard]] bool has_next() const { return last_.size > 0; }
  [[nodiscard]] content::BodyPart next() {
    return taken_count_ < held_.parts().size() ? held_.parts()[taken_count_++]
                                               : std::exchange(last_, {});
  }

 private:
  content::HeldParts held_;
  content::BodyPart last_;
  std::size_t taken_count_ = 0;
};

}  // namespace

std::string cut_cause(std::uint64_t sent_bytes, boost::system::error_code error) {
  return "the response was aborted after " + std::to_string(sent_bytes) +
         " bytes: " + error.message();
}

asio::awaitable<SentBody> send_body(HttpExchange* exchange, content::BlobReader* reader,
                                    ByteRange range, std::function<void(content::Source)> begin,
                                    Patience patience, const std::function<bool()>* must_stop) {
  SentBody sent;
  content::ReadyFile file(*reader);
  GatheredBody held;
  unsigned file_failures = 0;
  const bool may_stop = must_stop != nullptr && *must_stop;
  for (ByteRange rest = range; rest.first <= rest.last; rest.first = range.first + sent.bytes) {
    if (may_stop && sent.bytes > 0 && (*must_stop)()) break;
    const std::uint64_t bytes =
        may_stop ? std::min(rest.size(), limits::extent_bytes) : rest.size();
    const auto ready =
        file_failures == 0 ? file.next({rest.first, rest.first + bytes - 1}) : std::nullopt;
    Result<content::BodyPart> part = ready.value_or(content::BodyPart{});
    if (!ready && !exchange->begun() && range.size() <= patience.whole_bytes_max) {
      const auto gathered = co_await held.gather(exchange, reader, patience, range);
      sent.error = gathered.error();
      if (!gathered) break;
    }
    if (held.has_next()) {
      part = held.next();
    } else if (!ready) {
      const TimePoint asked = steady_now();
      part = co_await next_for_client(exchange, reader, patience, rest);
      sent.error = part.error();
      if (!part) break;
      if (exchange->begun()) sent.longest_gap = std::max(sent.longest_gap, steady_now() - asked);
    }
    if (!exchange->begun()) begin(part->source);
    const std::uint64_t left = exchange->body_bytes_left();
    const auto written = co_await write_part(exchange, *part);
    const std::uint64_t count = written ? part->size : left - exchange->body_bytes_left();
    sent.bytes += count;
    if (ready) reader->file_bytes_sent(count);
    if (written) continue;
    sent.is_client_gone = written.error() != MirrorError::rotten;
    // The reader finds the failure too, and changes its source. It cannot go back to a held part.
    if (!sent.is_client_gone && !held.has_next() && ++file_failures <= file_failures_max) continue;
    sent.error = written.error();
    break;
  }
  if (sent.error && exchange->begun()) exchange->cut();
  co_return sent;
}

void BlobAnswer::wait_longer(Duration silence_max) {
  const SteadyTime now = std::chrono::steady_clock::now();
  const Duration wait = std::max(silence_max, first_byte_);
  patience_ = {now + wait, wait, nullptr, now + first_byte_, patience_.whole_bytes_max};
}

Patience BlobAnswer::patience() const {
  Patience result = patience_;
  result.limited = reader_;
  return result;
}

content::Async<content::BlobInfo> BlobAnswer::open_reader(content::BlobReader* reader) {
  return read_for_client<content::BlobInfo>(&exchange_, reader, patience(),
                                            [=](content::Deadline by) { return reader->open(by); });
}

content::Async<content::BodyPart> BlobAnswer::read_part(content::BlobReader* reader,
                                                        ByteRange rest) {
  return next_for_client(&exchange_, reader, patience(), rest);
}

asio::awaitable<void> BlobAnswer::send_blob(content::BlobReader* reader, std::uint64_t size,
                                            std::optional<ByteRange> range) {
  const ByteRange body = range.value_or(ByteRange{0, size - 1});
  const bool may_offer =
      !exchange_.begun() && exchange_.repeats() && reader->complete_file_descriptor();
  const auto on_first_bytes = [&](content::Source) {
    note_first_byte();
    begin(size, range);
  };
  auto sending =
      send_body(&exchange_, reader, body, std::cref(on_first_bytes), patience(), &must_stall_);
  const SentBody sent = co_await std::move(sending);
  if (!exchange_.request().is_head()) served_.body_bytes += sent.bytes;
  served_.longest_gap = std::max(served_.longest_gap, sent.longest_gap);
  if (!exchange_.begun()) co_return co_await fail(sent.error);
  if (sent.error) co_return cut(sent.is_client_gone ? error_code() : sent.error);
  if (sent.bytes < body.size()) {  // stalled
    (void)co_await call<std::size_t>(std::chrono::steady_clock::now() + first_byte_, [](auto) {});
    co_return cut();
  }
  if (may_offer) offer_file(*reader);
}

asio::awaitable<void> BlobAnswer::send_ranges(
    std::uint64_t size, std::vector<ByteRange> ranges,
    std::function<std::unique_ptr<content::BlobReader>(const RangeSpec&)> open) {
  const std::string boundary = sha256_of(as_bytes(exchange_.request().request_id)).hex();
  const std::string closing = "\r\n--" + boundary + "--\r\n";
  HttpResponseHead head{206, content_headers(), closing.size()};
  std::string type = "multipart/byteranges; boundary=" + boundary;
  for (auto& [name, value] : head.headers) {
    if (name == "Content-Type") value.swap(type);
  }
  std::deque<std::unique_ptr<content::BlobReader>> readers;  // all of these fetch at once
  const auto open_range = [&](std::size_t index) {
    readers.push_back(open({RangeSpec::Kind::closed, ranges[index].first, ranges[index].last, 0}));
  };
  std::vector<std::string> openings;
  for (const ByteRange& range : ranges) {
    if (readers.size() < ranges_at_once) open_range(readers.size());
    openings.push_back("\r\n--" + boundary + "\r\nContent-Type: " + type +
                       "\r\nContent-Range: " + content_range_text(range, size) + "\r\n\r\n");
    *head.content_length += openings.back().size() + range.size();
  }
  for (const auto& reader : readers) {
    const auto info = co_await open_reader(reader.get());
    if (!info) co_return co_await fail(info.error());
    if (info->size != size) co_return co_await fail(MirrorError::rejected);
  }
  note_first_byte();
  served_.status = head.status;
  exchange_.begin(std::move(head));
  for (std::size_t i = 0; i < ranges.size() && !served_.cut; ++i) {
    const std::optional<ByteRange> range = ranges[i];
    if (i >= ranges_at_once) {
      const auto info = co_await open_reader(readers.front().get());
      if (!info) co_return cut(info.error());
      if (info->size != size) co_return cut(MirrorError::rejected);
    }
    const bool is_sent = co_await send(as_bytes(openings[i]));
    if (is_sent) co_await send_blob(readers.front().get(), size, range);
    if (i + ranges_at_once < ranges.size()) open_range(i + ranges_at_once);
    readers.pop_front();
  }
  if (!served_.cut) co_await send(as_bytes(closing));
}

void BlobAnswer::offer_file(const content::BlobReader& reader) {
  auto file = reader.lasting_file();
  if (!file) return;
  const auto account = [&on_served = on_served_, target = shown_target(),
                        id = exchange_.request().request_id](const RepeatedAnswers& answers) {
    if (!on_served) return;
    ServedRequest served;
    served.method = "GET";
    served.target = target;
    served.request_id = id;
    served.status = answers.status;
    served.source = content::Source::local;
    served.body_bytes = answers.bytes;
    served.times = answers.count;
    served.duration = answers.duration / static_cast<Duration::rep>(answers.count);
    served.first_byte = served.duration;
    on_served(served);
  };
  HeaderList headers = content_headers();
  headers.emplace_back("Accept-Ranges", "bytes");
  exchange_.offer({*std::move(file), std::move(headers), account});
}

void BlobAnswer::begin(std::uint64_t size, const std::optional<ByteRange>& range) {
  served_.status = range ? 206 : 200;
  HttpResponseHead head;
  head.status = served_.status;
  head.headers = content_headers();
  head.headers.emplace_back("Accept-Ranges", "bytes");
  if (range) head.headers.emplace_back("Content-Range", content_range_text(*range, size));
  head.content_length = range ? range->size() : size;
  exchange_.begin(std::move(head));
}

asio::awaitable<bool> BlobAnswer::send(ByteView bytes) {
  const auto sent = co_await exchange_.write(bytes);
  if (sent && !exchange_.request().is_head()) served_.body_bytes += bytes.size();
  if (!sent) cut();
  co_return sent.has_value();
}

asio::awaitable<void> BlobAnswer::respond(unsigned status, HeaderList headers, std::string body) {
  served_.status = status;
  HttpResponseHead head;
  head.status = status;
  head.headers = std::move(headers);
  if (!exchange_.request().is_head()) served_.body_bytes = body.size();
  const auto sent = co_await exchange_.respond(std::move(head), std::move(body));
  if (!sent) cut();
}

void BlobAnswer::cut(error_code error) {
  served_.cut = true;
  if (error) {
    note_failure(content::Failure::Kind::failed, cut_cause(served_.body_bytes, error));
  } else {
    note_failure(content::Failure::Kind::refused, client_gone_cause);
  }
  exchange_.cut();
}

void BlobAnswer::note_failure(content::Failure::Kind kind, std::string cause) {
  content::Failure failure;
  const bool is_gone = exchange_.client_gone() && kind != content::Failure::Kind::passed_through;
  failure.kind = is_gone ? content::Failure::Kind::refused : kind;
  failure.cause = is_gone ? std::string(client_gone_cause) : std::move(cause);
  name_content(failure);
  if (!failure.name.empty()) served_.failure = std::move(failure);
}

void BlobAnswer::report() {
  exchange_.on_client_gone(nullptr);
  if (!on_served_) return;
  const std::string target = shown_target();
  const auto& request = exchange_.request();
  served_.method = request.method;
  served_.target = target;
  served_.request_id = request.request_id;
  served_.duration = std::chrono::steady_clock::now() - start_;
  on_served_(served_);
}

}  // namespace waggle::mirror
