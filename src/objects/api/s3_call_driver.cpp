// Reads the body of an S3 request, and writes the head of its response.
#include "objects/api/s3_call_driver.hpp"

#include "base/io/async_driver.hpp"
#include "objects/s3/authentication.hpp"
#include "objects/s3/conditions.hpp"
#include "objects/s3/opaque_etags.hpp"

#include <array>
#include <utility>

namespace waggle::mirror::s3 {
namespace {

class ClientBody final : public RequestBody {
 public:
  ClientBody(HttpExchange& exchange, Payload payload)
      : exchange_(exchange), size_(payload.size), sha256_(std::move(payload.sha256)) {
    if (payload.is_aws_chunked) decoder_.emplace(std::move(payload.chain));
  }

  [[nodiscard]] std::optional<std::uint64_t> size() const override { return size_; }
  [[nodiscard]] std::string payload_sha256() const override { return sha256_; }
  [[nodiscard]] const Fields& trailers() const override { return trailers_; }

  boost::asio::awaitable<std::variant<std::size_t, Error>> read(MutableByteView buffer) override {
    std::array<std::byte, 512> framing{};
    std::size_t filled = 0;
    while (!is_complete_ && !error_ && (filled < buffer.size() || size_ == received_)) {
      // After the last byte only framing may follow. More payload is an error.
      const MutableByteView space =
          size_ == received_ ? MutableByteView(framing) : buffer.subspan(filled);
      const Result<std::size_t> count = co_await exchange_.read_some(space);
      if (!count) {
        error_ =
            Error{400, "IncompleteBody", "Reading the body failed: " + count.error().message()};
      } else if (*count == 0) {
        error_ = finish();
      } else {
        filled += decode(space.first(*count));
      }
    }
    if (error_) co_return *error_;
    co_return filled;
  }

 private:
  /// Returns the size of the payload, which is at the front of `bytes` afterwards.
  std::size_t decode(MutableByteView bytes) {
    std::size_t count = bytes.size();
    if (decoder_) {
      const auto decoded = decoder_->decode(bytes);
      if (const auto* error = std::get_if<Error>(&decoded)) {
        error_ = *error;
        return 0;
      }
      count = std::get<std::size_t>(decoded);
    }
    received_ += count;
    if (size_ && received_ > *size_) error_ = wrong_length();
    return count;
  }

  std::optional<Error> finish() {
    is_complete_ = true;
    if (decoder_) {
      if (auto error = decoder_->finish()) return error;
      trailers_ = decoder_->trailers();
    }
    if (size_ && received_ != *size_) return wrong_length();
    return std::nullopt;
  }

  [[nodiscard]] Error wrong_length() const {
    return {
        400, "IncompleteBody",
        "The body does not have the announced " + std::to_string(size_.value_or(0)) + " bytes."};
  }

  HttpExchange& exchange_;
  const std::optional<std::uint64_t> size_;
  const std::string sha256_;
  std::optional<ChunkedDecoder> decoder_;
  Fields trailers_;
  std::uint64_t received_ = 0;
  bool is_complete_ = false;
  std::optional<Error> error_;
};

}  // namespace

std::unique_ptr<RequestBody> open_request_body(HttpExchange& exchange, Payload payload) {
  return std::make_unique<ClientBody>(exchange, std::move(payload));
}

Fields Call::conditions() const {
  return conditions_in(exchange->request().headers, has_opaque_etags);
}

void Call::begin(HttpResponseHead head, content::Source source) {
  for (auto& [name, value] : head.headers) {
    if (has_opaque_etags && iequals(name, "ETag")) value = with_part_count(value);
  }
  status = head.status;
  answer_source = source;
  begun_at = std::chrono::steady_clock::now();
  head.headers.emplace_back("Date", http_date(static_cast<std::int64_t>(unix_now_ms() / 1000)));
  head.headers.emplace_back("x-amz-request-id", exchange->request().request_id);
  head.headers.emplace_back("X-Waggle-Source", content::to_text(source));
  exchange->begin(std::move(head));
}

boost::asio::awaitable<void> Call::respond(unsigned response_status, HeaderList headers,
                                           std::string xml, content::Source source) {
  if (has_opaque_etags) xml = with_part_counts(xml);
  if (!xml.empty()) headers.emplace_back("Content-Type", "application/xml");
  begin({response_status, std::move(headers), xml.size()}, source);
  if (xml.empty() || exchange->request().is_head()) co_return;
  const Result<void> written = co_await exchange->write(as_bytes(xml));
  is_cut = !written;
  if (written) body_bytes += xml.size();
}

boost::asio::awaitable<void> Call::fail(Error error, HeaderList headers) {
  const HttpRequest& http = exchange->request();
  return respond(error.status, std::move(headers),
                 error_xml(error, split_target(http.target).path, http.request_id),
                 error.is_passing ? content::Source::upstream : content::Source::local);
}

}  // namespace waggle::mirror::s3
