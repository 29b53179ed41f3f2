// A client's request goes to the store with the node's signature. Small bodies and documents pass
// through memory, so that they can be sent again or read; objects are streamed.
#include "objects/stores/backing_store_driver.hpp"

#include "base/digest.hpp"
#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "base/text.hpp"
#include "http/client/bounded_body_driver.hpp"
#include "objects/s3/opaque_etags.hpp"
#include "objects/s3/xml.hpp"
#include "objects/stores/multipart_put_driver.hpp"
#include "objects/stores/store_client_driver.hpp"
#include "objects/stores/store_messages.hpp"
#include "objects/stores/store_write.hpp"
#include "objects/stores/upload_sources_driver.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>
#include <vector>

namespace waggle::mirror::s3 {
namespace {

namespace asio = boost::asio;

/// Up to here an upload is sent from memory, which saves the round trip of 100 Continue.
constexpr std::size_t buffered_upload_bytes_max = 256 * limits::KiB;
constexpr std::size_t forwarded_piece_bytes = 256 * limits::KiB;
constexpr std::size_t document_piece_bytes = 16 * limits::KiB;
/// From then on the blanks with which a store keeps a connection alive reach the client too.
constexpr Duration document_wait_max = std::chrono::seconds(5);
constexpr std::string_view early_declaration = R"(<?xml version="1.0" encoding="UTF-8"?>)";
/// For a caller that has retries of its own.
constexpr unsigned brief_retries_max = 2;

HttpResponseHead response_of(const UpstreamHead& head) {
  // A client would take the store's redirect for one of this node.
  const bool is_redirect = head.status / 100 == 3 && head.status != 304;
  return {is_redirect ? 502 : head.status, headers_for_client(head.headers), head.content_length};
}

/// One client request on its way through the store.
class ForwardedCall {
 public:
  ForwardedCall(StoreClient& client, Call& call) : client_(client), call_(call) {}

  asio::awaitable<void> run() {
    prepare_head();
    auto error = co_await prepare_body();
    if (error) co_return co_await call_.fail(*std::move(error));
    if (multipart_) co_return co_await put_in_parts();
    if (call_.request.operation == Operation::head_bucket) co_return co_await check_bucket();
    sent_ = client_.request(std::move(request_));
    if (call_.exchange->client_gone()) sent_->cancel();
    auto head = co_await sent_->start();
    if (falls_back(head)) co_return;
    if (!head || (upload_ && !upload_->is_complete() && head->status < 300)) {
      co_await report_write(0);
      Error failure = client_.failure(head ? make_error_code(MirrorError::protocol) : head.error());
      if (upload_ && upload_->error()) failure = *upload_->error();
      co_return co_await call_.fail(std::move(failure));
    }
    HttpResponseHead response = response_of(*head);
    if (is_streamed(*head)) co_return co_await relay_stream(std::move(response));
    co_await relay_document(std::move(response));
  }

  void cancel() {
    if (sent_) sent_->cancel();
    if (multipart_) multipart_->cancel();
  }

 private:
  [[nodiscard]] bool falls_back(const Result<UpstreamHead>& head) const {
    return call_.has_fallback && (!head || head->status >= 500 || head->status == 429);
  }

  /// HeadBucket succeeds if the node may either ask about the bucket or list it.
  asio::awaitable<void> check_bucket() {
    Result<UpstreamHead> head = MirrorError::canceled;
    for (const BucketCheck check : bucket_checks(client_.config().provider)) {
      StoreRequest request = request_;
      if (check == BucketCheck::listing) {
        request.method = "GET";
        request.query = {{"list-type", "2"}, {"max-keys", "1"}};
      }
      sent_ = client_.request(std::move(request));
      if (call_.exchange->client_gone()) sent_->cancel();
      head = co_await sent_->start();
      if (head && head->status == 200 && check == BucketCheck::listing) {
        // The connection is used again only if its body has been read.
        std::string page;
        static_cast<void>(co_await append_body(sent_.get(), &page, xml_bytes_max));
        head->content_length = 0;
      }
      if (!head || head->status != 403) break;
    }
    if (falls_back(head)) co_return;
    if (!head) co_return co_await call_.fail(client_.failure(head.error()));
    call_.begin(response_of(*head), content::Source::upstream);
  }

  void prepare_head() {
    const HttpRequest& http = call_.exchange->request();
    const Request& asked = call_.request;
    request_.method = http.method;
    request_.key = asked.name.key;
    request_.query = query_for_store(asked.query);
    request_.headers = headers_for_store(http.headers, asked);
    if (!call_.has_fallback) request_.silence_max = store_silence_max;
    const Operation operation = asked.operation;
    request_.unsigned_headers = incidental_headers(http.headers, operation);
    if (operation == Operation::list_objects || operation == Operation::list_objects_v2)
      request_.retries_max = brief_retries_max;
    write_ = StoreWrite::of(http.method, asked, http.headers);
    if (asked.rename_source) {
      request_.headers.emplace_back("x-amz-rename-source",
                                    rename_source_for_store(asked, client_.config().bucket));
    }
  }

  /// Objects are streamed, and so is the result of another operation unless it is known to be
  /// small.
  [[nodiscard]] bool is_streamed(const UpstreamHead& head) const {
    const Operation operation = call_.request.operation;
    if (call_.exchange->request().is_head()) return true;
    if (head.status >= 300 || head.status == 204) return false;
    const bool is_small = head.content_length && *head.content_length <= forwarded_piece_bytes;
    return operation == Operation::get_object || (operation == Operation::other && !is_small);
  }

  asio::awaitable<std::optional<Error>> prepare_body() {
    if (request_.method != "PUT" && request_.method != "POST") co_return std::nullopt;
    RequestBody& body = *call_.body;
    const Operation operation = call_.request.operation;
    const bool is_upload = operation == Operation::put_object ||
                           operation == Operation::upload_part ||
                           (operation == Operation::other && !call_.request.name.key.empty());
    request_.payload_hash = body.payload_sha256();
    if (is_upload && body.size().value_or(0) > buffered_upload_bytes_max) co_return stream_body();
    const std::size_t bytes_max = is_upload ? MultipartPut::part_bytes : xml_bytes_max;
    if (auto error = co_await read_body_up_to(&body, &buffered_, bytes_max)) co_return error;
    if (buffered_.size() < bytes_max) co_return use_buffered_body();
    if (!is_upload) co_return Error{400, "MaxMessageLengthExceeded", "the body is over 8 MiB"};
    if (operation != Operation::put_object)
      co_return Error{411, "MissingContentLength",
                      "this body of 8 MiB or more needs Content-Length"};
    multipart_.emplace(client_, call_);
    co_return std::nullopt;
  }

  std::optional<Error> stream_body() {
    std::optional<TrailerFraming> framing;
    if (const auto trailer = call_.exchange->request().header("x-amz-trailer"); !trailer.empty()) {
      framing = TrailerFraming::create(trailer, call_.body->size().value_or(0));
      if (!framing) {
        return Error{
            400, "InvalidRequest",
            "x-amz-trailer must name one checksum: CRC32, CRC32C, CRC64NVME, SHA1, SHA256"};
      }
      framing->add_headers(request_.headers);
      request_.payload_hash = TrailerFraming::payload_hash;
    }
    request_.source = &upload_.emplace(*call_.body, std::move(framing));
    return std::nullopt;
  }

  std::optional<Error> use_buffered_body() {
    if (const auto trailer = call_.exchange->request().header("x-amz-trailer"); !trailer.empty()) {
      const std::string_view checksum = header_of(call_.body->trailers(), trim(trailer));
      if (checksum.empty() || !to_lower(trim(trailer)).starts_with("x-amz-checksum-"))
        return Error{400, "MalformedTrailerError",
                     "the checksum that x-amz-trailer names is missing"};
      request_.headers.emplace_back(to_lower(trim(trailer)), checksum);
    }
    if (call_.partial_delete != nullptr) {
      buffered_ = without_refused_deletions(buffered_, *call_.partial_delete);
      replace_body_digests(request_.headers, request_.query, buffered_);
      request_.payload_hash = to_hex(sha256_of(as_bytes(buffered_)).bytes());
    }
    const Request& asked = call_.request;
    if (request_.method == "POST" && asked.name.key.empty() && asked.parameter("delete")) {
      auto parsed = parse_delete_request(buffered_);
      if (auto* error = std::get_if<Error>(&parsed)) return std::move(*error);
      for (Deletion& each : std::get<DeleteRequest>(parsed).objects)
        write_.changes.push_back({std::move(each.key), each.version_id.empty()});
    }
    if (buffered_.size() <= buffered_upload_bytes_max) {
      request_.body = std::move(buffered_);
    } else {
      request_.source = &memory_.emplace(buffered_);
    }
    return std::nullopt;
  }

  asio::awaitable<void> put_in_parts() {
    auto result = co_await multipart_->run(std::move(buffered_));
    Error* error = std::get_if<Error>(&result);
    const unsigned status = error != nullptr ? error->status : 200;
    co_await report_write(status);
    if (error != nullptr) co_return co_await call_.fail(std::move(*error));
    HttpResponseHead response{200, std::get<Fields>(std::move(result)), 0};
    call_.begin(std::move(response), content::Source::upstream);
  }

  /// A write may take effect with the head or with the end of the body, so it is reported twice.
  asio::awaitable<void> relay_stream(HttpResponseHead response) {
    const unsigned status = response.status;
    // Hundreds of small objects may be on their way at once, so none gets more room than it needs.
    const std::uint64_t piece_bytes = std::clamp<std::uint64_t>(
        response.content_length.value_or(forwarded_piece_bytes), 1, forwarded_piece_bytes);
    co_await report_write(status);
    call_.begin(std::move(response), content::Source::upstream);
    if (call_.exchange->request().is_head()) co_return;
    Bytes piece(piece_bytes);
    while (!call_.is_cut) {
      const auto count = co_await sent_->read_batch(piece, piece.size());
      if (!count) cut();
      if (!count || *count == 0) break;
      co_await write(as_text(ByteView(piece).first(*count)));
    }
    co_await report_write(status);
  }

  /// A store may send the head of a copy or a completion first, and finish it with the document.
  asio::awaitable<void> relay_document(HttpResponseHead response) {
    const TimePoint patient_until = steady_now() + document_wait_max;
    std::string document;
    Bytes piece(document_piece_bytes);
    Result<std::size_t> count = co_await sent_->read_some(piece);
    while (count && *count > 0) {
      document += as_text(ByteView(piece).first(*count));
      if (response.status == 200 && steady_now() > patient_until) co_await keep_alive(&response);
      count = MirrorError::too_large;
      if (document.size() <= 4 * xml_bytes_max) count = co_await sent_->read_some(piece);
    }
    co_await report_write(response.status);
    const bool has_begun = call_.exchange->begun();
    if (!count && has_begun) co_return cut();
    if (!count && call_.has_fallback) co_return;
    if (!count) co_return co_await call_.fail(client_.failure(count.error()));
    const StoreConfig& config = client_.config();
    if (config.bucket != config.name) document = rename_bucket(document, config.name);
    if (call_.partial_delete != nullptr && response.status == 200)
      document = with_refused_deletions(document, *call_.partial_delete);
    Call::Delay delay;
    if (call_.on_store_document) delay = call_.on_store_document(response, document);
    if (delay) co_await delay();
    if (call_.has_opaque_etags) document = with_part_counts(document);
    if (has_begun) {
      const auto declaration = document.find("<?xml");
      if (declaration != std::string::npos && declaration == document.find('<'))
        document.erase(0, document.find('>') + 1);
    } else {
      response.content_length = document.size();
      call_.begin(std::move(response), content::Source::upstream);
    }
    co_await write(document);
  }

  asio::awaitable<void> keep_alive(HttpResponseHead* response) {
    if (!call_.exchange->begun()) {
      response->content_length.reset();
      call_.begin(*response, content::Source::upstream);
      co_await write(early_declaration);
    }
    co_await write(" ");
  }

  asio::awaitable<void> write(std::string_view bytes) {
    const auto sent = co_await call_.exchange->write(as_bytes(bytes));
    if (sent) {
      call_.body_bytes += bytes.size();
    } else {
      cut();
    }
  }

  void cut() {
    call_.is_cut = true;
    call_.exchange->cut();
  }

  asio::awaitable<void> report_write(unsigned status) {
    if (call_.on_store_write && !write_.changes.empty())
      co_await call_.on_store_write(write_, status);
  }

  StoreClient& client_;
  Call& call_;
  StoreWrite write_;
  StoreRequest request_;
  std::string buffered_;
  std::optional<MemoryUpload> memory_;
  std::optional<ClientUpload> upload_;
  std::optional<MultipartPut> multipart_;
  std::unique_ptr<UpstreamRequest> sent_;
};

std::variant<Listing, Error> listing_in(const Result<StoreReply>& reply,
                                        const StoreClient& client) {
  if (!reply) return client.failure(reply.error());
  if (auto error = error_in(*reply)) {
    error->is_passing = reply->head.status / 100 != 3 && is_transient_failure(error->status);
    return *std::move(error);
  }
  auto listing = parse_listing(reply->body);
  if (listing) return *std::move(listing);
  const bool is_cut = reply->body.find("<ListBucketResult") != std::string::npos &&
                      reply->body.find("</ListBucketResult>") == std::string::npos;
  return client.failure(is_cut ? MirrorError::short_body : MirrorError::rejected);
}

class SigningStore final : public BackingStore {
 public:
  explicit SigningStore(std::shared_ptr<StoreClient> client) : client_(std::move(client)) {}
  ~SigningStore() override { client_->stop(); }

  [[nodiscard]] const StoreConfig& config() const override { return client_->config(); }
  [[nodiscard]] bool takes_writes() override { return client_->takes_writes(); }
  [[nodiscard]] std::string credentials_doubt() override { return client_->credentials_doubt(); }
  [[nodiscard]] bool is_unsigned() const override { return client_->is_unsigned(); }
  void reread_credentials() override { client_->reread_credentials(); }

  [[nodiscard]] std::unique_ptr<UpstreamRequest> request(std::string method, std::string key,
                                                         Fields query, Fields headers,
                                                         Demand demand) override {
    StoreRequest request;
    request.method = std::move(method);
    request.key = std::move(key);
    request.query = std::move(query);
    request.headers = std::move(headers);
    request.wants_stored_bytes = true;
    request.is_patient = request.method == "GET" || request.method == "HEAD";
    request.demand = std::move(demand);
    return client_->request(std::move(request));
  }

  [[nodiscard]] std::unique_ptr<UpstreamRequest> read_as(Credentials caller,
                                                         std::string key) override {
    StoreRequest request;
    request.method = "GET";
    request.headers = {{"range", "bytes=0-0"}};
    request.key = std::move(key);
    request.retries_max = brief_retries_max;
    request.caller = std::move(caller);
    request.is_patient = true;
    return client_->request(std::move(request));
  }

  asio::awaitable<std::variant<Listing, Error>> list(std::string prefix,
                                                     std::string token) override {
    const std::shared_ptr<StoreClient> client = client_;
    StoreRequest request;
    request.method = "GET";
    request.query = {{"list-type", "2"}, {"encoding-type", "url"}, {"prefix", std::move(prefix)}};
    if (!token.empty()) request.query.emplace_back("continuation-token", std::move(token));
    request.silence_max = std::chrono::minutes(1);
    request.retries_max = brief_retries_max;
    const auto sent = client->request(std::move(request));
    const auto reply = co_await read_store_reply(sent.get());
    co_return listing_in(reply, *client);
  }

  asio::awaitable<void> forward(Call* call) override {
    const std::shared_ptr<StoreClient> client = client_;
    const auto forwarded = std::make_shared<ForwardedCall>(*client, *call);
    call->exchange->on_client_gone([weak = std::weak_ptr(forwarded)] {
      if (const auto running = weak.lock()) running->cancel();
    });
    co_await forwarded->run();
  }

 private:
  std::shared_ptr<StoreClient> client_;
};

}  // namespace

std::unique_ptr<BackingStore> open_backing_store(StoreConfig config, StoreServices services) {
  return std::make_unique<SigningStore>(
      std::make_shared<StoreClient>(std::move(config), std::move(services)));
}

}  // namespace waggle::mirror::s3
