// Only known headers and parameters reach Azure: others could select another of its operations.
#include "objects/stores/azure_request_driver.hpp"

#include "base/text.hpp"
#include "http/client/bounded_body_driver.hpp"
#include "http/field_names.hpp"
#include "objects/s3/conditions.hpp"
#include "objects/s3/xml.hpp"
#include "objects/stores/azure_messages.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror::s3 {

namespace {

namespace asio = boost::asio;

/// Its coroutines keep it alive.
class AzureRead {
 public:
  using Head = asio::awaitable<Result<UpstreamHead>>;

  AzureRead(AzureSender send, std::string container, StoreRequest request)
      : send_(std::move(send)), container_(std::move(container)), asked_(std::move(request)) {}

  static Head start(std::shared_ptr<AzureRead> self) {
    const StoreRequest& asked = self->asked_;
    const auto is_known = [&asked](const Fields::value_type& field) {
      if (field.first == "x-id") return true;
      if (asked.key.empty())
        return matches_field(
            field.first, {"list-type", "prefix", "delimiter", "max-keys", "marker", "start-after",
                          "continuation-token", "encoding-type", "fetch-owner", "metadata"});
      return matches_field(field.first, {"versionId", "response-*", "x-amz-*"}) ||
             (field.first == "partNumber" && field.second == "1");
    };
    if ((asked.method != "GET" && asked.method != "HEAD") ||
        !std::ranges::all_of(asked.query, is_known))
      co_return self->refuse(
          {501, "NotImplemented",
           "A bucket at Azure serves only GetObject, HeadObject, HeadBucket and ListObjects."});
    if (asked.key.empty()) co_return co_await self->list();
    if (!is_azure_blob_name(asked.key)) co_return self->refuse(azure_error(404, ""));
    co_return co_await self->read_blob();
  }

  static asio::awaitable<Result<std::size_t>> read(std::shared_ptr<AzureRead> self,
                                                   MutableByteView buffer, std::size_t bytes_min) {
    if (!self->document_) co_return co_await self->sent_->read_batch(buffer, bytes_min);
    const std::size_t count = std::min(buffer.size(), self->document_->size());
    std::copy_n(as_bytes(*self->document_).begin(), count, buffer.begin());
    self->document_->erase(0, count);
    co_return count;
  }

  void cancel() {
    is_canceled_ = true;
    if (sent_) sent_->cancel();
  }
  [[nodiscard]] const UpstreamRequest* sent() const { return sent_.get(); }

 private:
  [[nodiscard]] StoreRequest plain(std::string method) const {
    StoreRequest request;
    request.method = std::move(method);
    request.key = asked_.key;
    request.silence_max = asked_.silence_max;
    request.is_patient = asked_.is_patient;
    request.demand = asked_.demand;
    request.caller = asked_.caller;
    request.retries_max = asked_.retries_max;
    if (const auto version = parameter_of(asked_.query, "versionId"); version && version != "null")
      request.query.emplace_back("versionid", *version);
    return request;
  }

  Head ask(StoreRequest request) {
    if (is_canceled_) co_return MirrorError::canceled;
    sent_ = send_(std::move(request));
    auto head = co_await sent_->start();
    // StoreClient has already put a refusal into the terms of S3.
    if (!head || head->status < 300 || head->status == 304 || is_store_refusal(head->status))
      co_return head;
    // The page of a redirect may quote the URL, which has the SAS.
    if (head->status < 400) co_return refuse(read_store_refusal(head->status, {}, "").error);
    std::string body;
    static_cast<void>(co_await append_body(sent_.get(), &body, xml_bytes_max));
    const std::string code(head->header("x-ms-error-code"));
    UpstreamHead refusal =
        refuse(azure_error(head->status, code.empty() ? root_text(body, "Code") : code));
    refusal.retry_after = head->retry_after;
    refusal.content_range = head->content_range;
    co_return refusal;
  }

  Head read_blob() {
    StoreRequest request = plain(asked_.method);
    const Fields conditions = conditions_in(asked_.headers, true);
    for (const char* name :
         {"if-match", "if-none-match", "if-modified-since", "if-unmodified-since"}) {
      if (const auto value = header_of(conditions, name); !value.empty())
        request.headers.emplace_back(name, value);
    }
    auto range = parse_range(header_of(asked_.headers, "range"));
    // Azure has neither suffix ranges nor If-Range.
    const std::string_view condition = header_of(conditions, "if-range");
    if (range && (range->kind == RangeSpec::Kind::suffix || !condition.empty())) {
      const StoreRequest probe = plain("HEAD");
      const auto blob = co_await ask(probe);
      if (!blob || blob->status != 200) co_return blob;
      const std::uint64_t size = blob->content_length.value_or(0);
      if (range->kind == RangeSpec::Kind::suffix)
        range = RangeSpec{RangeSpec::Kind::open, size - std::min(size, range->length), 0, 0};
      if (size == 0 || (!condition.empty() && condition != blob->etag &&
                        condition != blob->header("Last-Modified")))
        range.reset();
      if (header_of(request.headers, "if-match").empty())
        request.headers.emplace_back("if-match", blob->etag);
    }
    if (range) request.headers.emplace_back("range", range->to_string());
    auto head = co_await ask(std::move(request));
    if (!head) co_return head;
    if (head->content_length == 0U && iequals(head->header("x-ms-meta-hdi_isfolder"), "true"))
      co_return refuse(azure_error(404, ""));
    rename_metadata(head->headers, "x-ms-meta-");
    if (std::string id(head->header("x-ms-version-id")); !id.empty())
      head->headers.emplace_back("x-amz-version-id", std::move(id));
    std::erase_if(head->headers,
                  [](const auto& field) { return to_lower(field.first).starts_with("x-ms-"); });
    co_return head;
  }

  /// Also for HeadBucket, because a container's SAS does not allow to read its properties.
  Head list() {
    AzureListing listing(asked_.method == "HEAD" ? Fields{{"max-keys", "1"}} : asked_.query);
    if (const auto& error = listing.error()) co_return refuse(*error);
    StoreRequest request = plain("GET");
    while (const auto query = listing.next_query()) {
      request.query = *query;
      const auto head = co_await ask(request);
      if (!head || head->status != 200) co_return head;
      std::string body;
      const auto error = co_await append_body(sent_.get(), &body, xml_bytes_max);
      if (error) co_return error;
      if (!listing.add_page(body))
        co_return refuse({502, "InternalError",
                          "Azure's response is not a list of blobs; check the bucket's endpoint."});
      if (asked_.method == "HEAD") break;
    }
    co_return respond(200, listing.to_xml(container_));
  }

  UpstreamHead refuse(const Error& error) {
    return respond(error.status, error_xml(error, encode_target({container_, asked_.key}, {}), {}));
  }

  UpstreamHead respond(unsigned status, std::string xml) {
    UpstreamHead head;
    head.status = status;
    head.content_length = document_.emplace(asked_.method == "HEAD" ? "" : std::move(xml)).size();
    head.content_type = "application/xml";
    head.headers.emplace_back("Content-Type", head.content_type);
    return head;
  }

  AzureSender send_;
  std::string container_;
  StoreRequest asked_;
  std::unique_ptr<UpstreamRequest> sent_;
  std::optional<std::string> document_;  ///< the unread rest of a body that replaces Azure's
  bool is_canceled_ = false;
};

class AzureRequest final : public UpstreamRequest {
 public:
  explicit AzureRequest(std::shared_ptr<AzureRead> read) : read_(std::move(read)) {}
  ~AzureRequest() override { read_->cancel(); }
  AzureRead::Head start() override { return AzureRead::start(read_); }
  asio::awaitable<Result<std::size_t>> read_some(MutableByteView buffer) override {
    return read_batch(buffer, 1);
  }
  asio::awaitable<Result<std::size_t>> read_batch(MutableByteView buffer,
                                                  std::size_t bytes_min) override {
    return AzureRead::read(read_, buffer, bytes_min);
  }
  void cancel() override { read_->cancel(); }
  [[nodiscard]] std::uint64_t unread() const override {
    return read_->sent() != nullptr ? read_->sent()->unread() : 0;
  }
  [[nodiscard]] std::string refused() const override {
    return read_->sent() != nullptr ? read_->sent()->refused() : "";
  }

 private:
  std::shared_ptr<AzureRead> read_;
};

}  // namespace

std::unique_ptr<UpstreamRequest> make_azure_request(AzureSender send, std::string container,
                                                    StoreRequest request) {
  return std::make_unique<AzureRequest>(
      std::make_shared<AzureRead>(std::move(send), std::move(container), std::move(request)));
}

}  // namespace waggle::mirror::s3
