// A body goes to the cache in blocks. The next block is received while a worker hashes and writes
// the last one.
#include "objects/api/object_writes_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/descriptor_driver.hpp"
#include "base/limits.hpp"
#include "http/callback_gate_driver.hpp"
#include "objects/s3/xml.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include <unistd.h>

namespace waggle::mirror::s3 {
namespace {

namespace asio = boost::asio;

constexpr std::size_t write_block_bytes = limits::MiB;
constexpr auto no_write_deadline = std::chrono::steady_clock::time_point::max();

Error cache_write_error(boost::system::error_code error) {
  // Clients repeat a request after 503, but not after 507.
  if (error == MirrorError::unavailable)
    return {503, "ServiceUnavailable",
            "The disk that was taking the body has failed. Send it again."};
  return {507, "InsufficientStorage",
          "No node can store the body (" + error.message() +
              "). Delete objects, or give the cache more room."};
}

Error body_too_large() {
  return {400, "EntityTooLarge", "One request can store at most 5 GiB; use a multipart upload."};
}

Error table_write_error(const content::ObjectWriteFailure& failure) {
  if (failure.kind == content::ObjectWriteFailure::Kind::too_few_replicas)
    return {503, "ServiceUnavailable", failure.message};
  return {507, "InsufficientStorage", failure.message};
}

/// Awaits one change to the table.
class TableChange {
 public:
  explicit TableChange(HttpExchange& exchange) : exchange_(exchange), gate_(exchange.executor()) {}

  [[nodiscard]] content::ObjectTable::Written callback() const {
    return [done = gate_.callback()](const std::optional<content::ObjectWriteFailure>& failure) {
      done(failure ? table_write_error(*failure) : Error{200, "", ""});
    };
  }

  asio::awaitable<std::optional<Error>> wait() {
    exchange_.on_client_gone(gate_.canceler());
    if (exchange_.client_gone()) gate_.canceler()();
    const Result<Error> answer = co_await gate_.wait(no_write_deadline);
    if (!answer) co_return connection_closed();
    if (answer->status == 200) co_return std::nullopt;
    co_return *answer;
  }

 private:
  HttpExchange& exchange_;
  CallbackGate<Error> gate_;
};

/// A body that has been read to its end: in a writer, or else in memory.
struct SpooledBytes {
  std::unique_ptr<content::BlobWriter> writer;
  Bytes memory;
  std::uint64_t size = 0;
};

asio::awaitable<std::variant<SpooledBytes, Error>> spool_body(
    HttpExchange* exchange, RequestBody* body, content::BlobWriters* writers,
    content::BlobWriters::Observer observer, std::size_t memory_bytes_max) {
  const std::uint64_t expected = body->size().value_or(put_bytes_max);
  if (expected > put_bytes_max) co_return body_too_large();
  SpooledBytes spooled;
  std::optional<CallbackGate<void>> writing;
  for (;;) {
    auto block = std::make_shared<Bytes>(
        std::clamp<std::uint64_t>(expected - spooled.size, 1, write_block_bytes));
    const auto read = co_await body->read(*block);
    if (const auto* error = std::get_if<Error>(&read)) co_return *error;
    if (writing) {
      const Result<void> written = co_await writing->wait(no_write_deadline);
      if (!written) co_return cache_write_error(written.error());
    }
    block->resize(std::get<std::size_t>(read));
    if (block->empty()) co_return spooled;
    spooled.size += block->size();
    if (spooled.size > put_bytes_max) co_return body_too_large();
    if (spooled.size <= memory_bytes_max) {  // a read this short is the whole body
      spooled.memory = *block;
      observer(spooled.memory);
      continue;
    }
    if (!spooled.writer) {
      spooled.writer = writers->create(observer);
      spooled.writer->expect(body->size().value_or(0));
    }
    writing.emplace(exchange->executor());
    spooled.writer->async_write(std::move(block), writing->callback());
  }
}

class CopiedBody final : public RequestBody {
 public:
  CopiedBody(HttpExchange& exchange, std::unique_ptr<content::BlobReader> source,
             std::uint64_t offset, std::uint64_t size)
      : exchange_(exchange),
        source_(std::move(source)),
        size_(size),
        remaining_(size),
        unread_{offset, offset + size - 1} {}

  [[nodiscard]] std::optional<std::uint64_t> size() const override { return size_; }
  [[nodiscard]] std::string payload_sha256() const override { return {}; }
  [[nodiscard]] const Fields& trailers() const override { return no_trailers_; }

  asio::awaitable<std::variant<std::size_t, Error>> read(MutableByteView buffer) override {
    const MutableByteView wanted = buffer.first(std::min<std::uint64_t>(buffer.size(), remaining_));
    for (MutableByteView rest = wanted; !rest.empty();) {
      if (exchange_.client_gone()) co_return source_error(MirrorError::canceled);
      if (part_.size == 0) {
        exchange_.on_client_gone([this] { source_->cancel(); });
        const auto next = co_await source_->next(unread_, content::no_deadline);
        exchange_.on_client_gone(nullptr);
        if (!next) co_return source_error(next.error());
        if (next->size == 0) co_return source_error(MirrorError::short_body);
        part_ = *next;
        unread_.first += part_.size;
      }
      const Result<std::size_t> count =
          take(rest.first(std::min<std::uint64_t>(rest.size(), part_.size)));
      if (!count) co_return source_error(count.error());
      rest = rest.subspan(*count);
    }
    remaining_ -= wanted.size();
    co_return wanted.size();
  }

 private:
  static Error source_error(boost::system::error_code error) {
    return {503, "ServiceUnavailable",
            "Reading the source failed (" + error.message() + "); try again."};
  }

  /// Copies from the front of the part.
  Result<std::size_t> take(MutableByteView into) {
    std::size_t count = into.size();
    if (part_.descriptor < 0) {
      std::memcpy(into.data(), part_.memory.data(), count);
      part_.memory = part_.memory.subspan(count);
    } else {
      const ssize_t got =
          ::pread(part_.descriptor, into.data(), count, static_cast<off_t>(part_.file_offset));
      if (got == 0) return MirrorError::short_body;
      if (got < 0 && errno != EINTR) return last_system_error();
      count = got < 0 ? 0 : static_cast<std::size_t>(got);
      part_.file_offset += count;
    }
    part_.size -= count;
    return count;
  }

  HttpExchange& exchange_;
  std::unique_ptr<content::BlobReader> source_;
  const std::uint64_t size_;
  std::uint64_t remaining_;
  ByteRange unread_;  ///< of the source
  content::BodyPart part_;
  const Fields no_trailers_;
};

}  // namespace

asio::awaitable<std::variant<NewObject, Error>> ObjectWrites::receive(
    HttpExchange* exchange, RequestBody* body, Fields headers,
    std::optional<ChecksumAlgorithm> wanted_checksum, bool may_inline) {
  BodyChecks::Options options;
  options.payload_sha256 = body->payload_sha256();
  options.needs_md5 = true;
  options.is_sha256_given = true;
  options.wanted_checksum = wanted_checksum;
  auto created = BodyChecks::create(headers, std::move(options));
  if (const auto* error = std::get_if<Error>(&created)) co_return *error;
  const auto checks = std::make_shared<BodyChecks>(std::get<BodyChecks>(std::move(created)));
  content::BlobWriters::Observer observer = [checks](ByteView block) { checks->update(block); };
  const std::size_t memory_bytes_max = may_inline ? content::StoredObject::inline_bytes_max : 0;
  auto result =
      co_await spool_body(exchange, body, &writers_, std::move(observer), memory_bytes_max);
  if (const auto* error = std::get_if<Error>(&result)) co_return *error;
  auto& spooled = std::get<SpooledBytes>(result);
  const Digest sha256 =
      spooled.writer ? spooled.writer->written().digest : sha256_of(spooled.memory);
  if (auto error = checks->finish(body->trailers(), sha256)) co_return *std::move(error);

  NewObject fresh;
  fresh.object.size = spooled.size;
  fresh.object.etag = checks->md5_hex();
  fresh.object.headers = checks->checksums();
  fresh.object.inline_bytes = as_text(spooled.memory);
  fresh.writer = std::move(spooled.writer);
  if (!fresh.writer) co_return fresh;
  CallbackGate<content::Piece> commit(exchange->executor());
  fresh.writer->async_commit(commit.callback());
  const Result<content::Piece> piece = co_await commit.wait(no_write_deadline);
  if (!piece) co_return cache_write_error(piece.error());
  fresh.object.pieces.push_back(*piece);
  co_return fresh;
}

asio::awaitable<std::optional<Error>> ObjectWrites::put(HttpExchange* exchange, std::string space,
                                                        std::string key, NewObject object,
                                                        std::string placement) {
  TableChange change(*exchange);
  const auto writer = held_->insert(held_->end(), std::move(object.writer));
  table_.put(std::move(space), std::move(key), std::move(object.object), placement,
             [held = std::weak_ptr<Writers>(held_), writer,
              done = change.callback()](std::optional<content::ObjectWriteFailure> failure) {
               if (const auto writers = held.lock()) writers->erase(writer);
               done(std::move(failure));
             });
  co_return co_await change.wait();
}

asio::awaitable<std::optional<Error>> ObjectWrites::remove(HttpExchange* exchange,
                                                           std::vector<Removal> removals) {
  std::list<TableChange> changes;
  for (Removal& removal : removals) {
    if (removal.keys.empty()) continue;
    table_.remove(std::move(removal.space), std::move(removal.keys),
                  changes.emplace_back(*exchange).callback());
  }
  for (TableChange& change : changes) {
    std::optional<Error> error = co_await change.wait();
    if (error) co_return error;
  }
  co_return std::nullopt;
}

asio::awaitable<content::ObjectTable::Lock> ObjectWrites::lock(HttpExchange* exchange,
                                                               std::string bucket,
                                                               std::string upload_id) {
  TableChange grant(*exchange);
  content::ObjectTable::Lock held =
      table_.lock(bucket + '/' + upload_id, [done = grant.callback()] { done(std::nullopt); });
  const std::optional<Error> error = co_await grant.wait();
  if (error) held.reset();
  co_return held;
}

Error connection_closed() { return {400, "RequestTimeout", "The connection was closed."}; }

std::unique_ptr<RequestBody> open_copied_body(HttpExchange& exchange,
                                              std::unique_ptr<content::BlobReader> source,
                                              std::uint64_t offset, std::uint64_t size) {
  return std::make_unique<CopiedBody>(exchange, std::move(source), offset, size);
}

asio::awaitable<std::variant<std::string, Error>> read_document(Call* call) {
  constexpr std::size_t step_bytes = 16 * limits::KiB;
  const Error too_long{400, "MaxMessageLengthExceeded",
                       "The body is longer than " + std::to_string(xml_bytes_max) + " bytes."};
  if (call->body->size().value_or(0) > xml_bytes_max) co_return too_long;
  BodyChecks::Options options;
  options.payload_sha256 = call->body->payload_sha256();
  options.has_body_checksums = call->request.operation != Operation::complete_multipart_upload;
  auto created = BodyChecks::create(call->exchange->request().headers, std::move(options));
  if (const auto* error = std::get_if<Error>(&created)) co_return *error;
  Bytes step(step_bytes);
  std::string text;
  for (std::size_t count = 1; count > 0;) {
    const auto read = co_await call->body->read(step);
    if (const auto* error = std::get_if<Error>(&read)) co_return *error;
    count = std::get<std::size_t>(read);
    text += as_text(ByteView(step).first(count));
    if (text.size() > xml_bytes_max) co_return too_long;
  }
  auto& checks = std::get<BodyChecks>(created);
  checks.update(as_bytes(text));
  if (auto error = checks.finish(call->body->trailers())) co_return *std::move(error);
  co_return text;
}

asio::awaitable<bool> poll_until(HttpExchange* exchange, std::function<bool()> condition,
                                 Duration patience) {
  const auto deadline = std::chrono::steady_clock::now() + patience;
  asio::steady_timer timer(exchange->executor());
  while (!condition()) {
    if (exchange->client_gone() || std::chrono::steady_clock::now() >= deadline) co_return false;
    timer.expires_after(std::chrono::milliseconds(20));
    co_await timer.async_wait(no_throw);
  }
  co_return true;
}

}  // namespace waggle::mirror::s3
