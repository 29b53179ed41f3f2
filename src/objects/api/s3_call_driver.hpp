// One authenticated S3 request, as the parts that answer it see it.
#pragma once

#include "content/blob_reader.hpp"
#include "content/failure.hpp"
#include "http/server/http_server_driver.hpp"
#include "objects/s3/s3_request.hpp"

#include <boost/asio/awaitable.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>

namespace waggle::mirror::s3 {

/// A request's body without its aws-chunked framing. Chunk signatures are checked as they come.
/// The checksums of the whole body are not: see BodyChecks.
class RequestBody {
 public:
  virtual ~RequestBody() = default;

  /// The decoded length, if the client has told it.
  [[nodiscard]] virtual std::optional<std::uint64_t> size() const = 0;
  /// The hex sha256 that the client has signed for the body; empty if it has signed none.
  [[nodiscard]] virtual std::string payload_sha256() const = 0;
  /// Fills the buffer, or less at the body's end; 0 once the body is complete and had its length.
  /// The first call answers `Expect: 100-continue`.
  virtual boost::asio::awaitable<std::variant<std::size_t, Error>> read(MutableByteView buffer) = 0;
  /// The fields after the last chunk. @pre read() has returned 0
  [[nodiscard]] virtual const Fields& trailers() const = 0;
};

struct Payload;
/// The body that the client sends. Its last bytes are returned only after its framing, length and
/// chunk signatures have passed. The exchange must outlive it.
[[nodiscard]] std::unique_ptr<RequestBody> open_request_body(HttpExchange& exchange,
                                                             Payload payload);

struct DeleteRequest;
struct StoreWrite;

/// Lives until the request is answered.
struct Call {
  HttpExchange* exchange = nullptr;
  Request request;
  RequestBody* body = nullptr;

  /// Empty, or what a response has to wait for.
  using Delay = std::function<boost::asio::awaitable<bool>()>;
  /// May be empty. Sees a backing store's answer that is no object, before the client does.
  std::function<Delay(const HttpResponseHead&, std::string_view document)> on_store_document;
  /// May be empty. Is awaited before that, if the request may have changed keys.
  /// The status is 0 if the store has not responded.
  std::function<boost::asio::awaitable<void>(const StoreWrite&, unsigned status)> on_store_write;
  /// If the backing store fails or is slow, the call is left unanswered.
  bool has_fallback = false;
  /// The ETags of the response get a part count; see objects/s3/opaque_etags.hpp.
  bool has_opaque_etags = false;
  /// Set if the body is a batch delete whose digests are checked, and some of whose keys have an
  /// error. The backing store gets only the other keys.
  const DeleteRequest* partial_delete = nullptr;

  // What was answered, for metrics and logs.
  unsigned status = 0;
  std::uint64_t body_bytes = 0;
  bool is_cut = false;
  content::Source answer_source = content::Source::local;
  std::optional<std::chrono::steady_clock::time_point> begun_at;
  std::optional<content::Failure> failure;  ///< of a read, without its name

  /// See conditions_in().
  [[nodiscard]] Fields conditions() const;
  /// Begins the response. Adds Date, x-amz-request-id and X-Waggle-Source.
  void begin(HttpResponseHead head, content::Source source = content::Source::local);
  /// A whole response; a body is labelled as XML.
  boost::asio::awaitable<void> respond(unsigned response_status, HeaderList headers,
                                       std::string xml = {},
                                       content::Source source = content::Source::local);
  boost::asio::awaitable<void> fail(Error error, HeaderList headers = {});
};

}  // namespace waggle::mirror::s3
