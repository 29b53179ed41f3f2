// Sending a blob, or a range of it, and counting what was sent.
#include "content/blob_answer_driver.hpp"

#include "base/limits.hpp"

#include <algorithm>

namespace waggle::mirror {
namespace asio = boost::asio;

std::string cut_cause(std::uint64_t sent_bytes, boost::system::error_code error) {
  return "the response was aborted after " + std::to_string(sent_bytes) +
         " bytes: " + error.message();
}

// The handler that awaits these owns what they refer to.
// NOLINTBEGIN(cppcoreguidelines-avoid-reference-coroutine-parameters)
asio::awaitable<void> BlobAnswer::send_blob(content::BlobReader& reader, std::uint64_t size,
                                            const std::optional<ByteRange>& range, Bytes& buffer) {
  if (const auto descriptor = reader.complete_file_descriptor()) {
    return send_file(reader, *descriptor, size, range);
  }
  return send_stream(reader, size, range, buffer);
}

asio::awaitable<void> BlobAnswer::send_file(content::BlobReader& reader, int descriptor,
                                            std::uint64_t size,
                                            const std::optional<ByteRange>& range) {
  const bool is_whole_body = !exchange_.begun();
  if (is_whole_body) {
    note_first_byte();
    begin(size, range);
  }
  for (ByteRange rest = range.value_or(ByteRange{0, size - 1}); rest.first <= rest.last;) {
    if (must_stall_ && served_.body_bytes > 0 && must_stall_()) co_return co_await stall();
    const std::uint64_t bytes =
        must_stall_ ? std::min(rest.size(), limits::extent_bytes) : rest.size();
    const auto sent = co_await exchange_.write_file(descriptor, rest.first, bytes);
    if (!sent) co_return cut();
    served_.body_bytes += bytes;
    reader.file_bytes_sent(bytes);
    rest.first += bytes;
  }
  if (is_whole_body && exchange_.repeats()) offer_file(reader);
}

asio::awaitable<void> BlobAnswer::stall() {
  (void)co_await call<std::size_t>(std::chrono::steady_clock::now() + first_byte_, [](auto) {});
  cut();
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
  Bytes buffer;                                               // outlives the readers
  std::vector<std::unique_ptr<content::BlobReader>> readers;  // all fetch at once
  std::vector<std::string> openings;
  for (const ByteRange& range : ranges) {
    readers.push_back(open({RangeSpec::Kind::closed, range.first, range.last, 0}));
    openings.push_back("\r\n--" + boundary + "\r\nContent-Type: " + type +
                       "\r\nContent-Range: " + content_range_text(range, size) + "\r\n\r\n");
    *head.content_length += openings.back().size() + range.size();
  }
  for (const auto& reader : readers) {
    const auto info = co_await call<content::BlobInfo>(
        first_byte_deadline(), [&](auto done) { reader->async_open(std::move(done)); });
    if (!info) co_return co_await fail(info.error());
    if (info->size != size) co_return co_await fail(MirrorError::rejected);
  }
  note_first_byte();
  served_.status = head.status;
  exchange_.begin(std::move(head));
  for (std::size_t i = 0; i < ranges.size() && !served_.cut; ++i) {
    const std::optional<ByteRange> range = ranges[i];
    const bool is_sent = co_await send(as_bytes(openings[i]));
    if (is_sent) co_await send_blob(*readers[i], size, range, buffer);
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

asio::awaitable<void> BlobAnswer::send_stream(content::BlobReader& reader, std::uint64_t size,
                                              const std::optional<ByteRange>& range,
                                              Bytes& buffer) {
  const auto body = range.value_or(ByteRange{0, size - 1});
  for (auto offset = body.first; offset <= body.last;) {
    if (must_stall_ && served_.body_bytes > 0 && must_stall_()) co_return co_await stall();
    if (reader.is_in_file()) {
      buffer = {};
    } else if (buffer.size() < limits::http_write_bytes) {
      // Few bytes are no file's: a thousand clients that wait for more should not cost much.
      buffer.resize(std::max(2 * buffer.size(), limits::http_first_write_bytes));
    }
    const auto sent = co_await send_piece(reader, size, range, offset, buffer);
    if (!sent) co_return;
    offset += *sent;
  }
}

asio::awaitable<std::optional<std::uint64_t>> BlobAnswer::send_piece(
    content::BlobReader& reader, std::uint64_t size, const std::optional<ByteRange>& range,
    std::uint64_t offset, MutableByteView buffer) {
  const auto rest = range.value_or(ByteRange{0, size - 1}).last - offset + 1;
  const auto asked = std::chrono::steady_clock::now();
  const auto deadline = exchange_.begun() ? asked + first_byte_ : first_byte_deadline();
  const bool in_file = reader.is_in_file();
  Result<content::FileSpan> found = content::FileSpan{};
  if (in_file) {
    found = co_await call<content::FileSpan>(deadline, [&](auto done) {
      reader.async_locate(offset, std::min(rest, limits::http_span_bytes), std::move(done));
    });
  } else {
    buffer = buffer.first(std::min<std::uint64_t>(rest, buffer.size()));
    const auto read = co_await call<std::size_t>(
        deadline, [&](auto done) { reader.async_read(offset, buffer, std::move(done)); });
    found = read ? Result<content::FileSpan>(content::FileSpan{-1, *read}) : read.error();
  }
  if (!found) {
    if (!exchange_.begun()) {
      co_await fail(found.error());
    } else {
      cut(found.error());
    }
    co_return std::nullopt;
  }
  if (in_file && found->size == 0) co_return 0;
  if (exchange_.begun()) {
    served_.longest_gap =
        std::max<Duration>(served_.longest_gap, std::chrono::steady_clock::now() - asked);
  } else {
    note_first_byte();
    begin(size, range);
  }
  const bool sent = in_file ? co_await send_span(*found, offset)
                            : co_await send(ByteView(buffer).first(found->size));
  if (!sent) co_return std::nullopt;
  co_return found->size;
}

asio::awaitable<bool> BlobAnswer::send_span(content::FileSpan span, std::uint64_t offset) {
  const auto sent = co_await exchange_.write_file(span.descriptor, offset, span.size);
  if (sent && !exchange_.request().is_head()) served_.body_bytes += span.size;
  if (!sent) cut();
  co_return sent.has_value();
}
// NOLINTEND(cppcoreguidelines-avoid-reference-coroutine-parameters)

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
