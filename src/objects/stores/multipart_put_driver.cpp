// The store sees only parts, so the digests of the whole body are checked here.
#include "objects/stores/multipart_put_driver.hpp"

#include "base/bytes.hpp"
#include "base/text.hpp"
#include "objects/stores/upload_sources_driver.hpp"

#include <pugixml.hpp>

#include <sstream>
#include <utility>

namespace waggle::mirror::s3 {
namespace {

namespace asio = boost::asio;

/// The client cannot repeat one part, so the node does.
constexpr unsigned part_attempts_max = 3;

std::string completed_part_xml(std::size_t number, const std::string& etag) {
  pugi::xml_document document;
  pugi::xml_node part = document.append_child("Part");
  part.append_child("PartNumber").text().set(std::to_string(number).c_str());
  part.append_child("ETag").text().set(etag.c_str());
  std::ostringstream text;
  part.print(text, "", pugi::format_raw);
  return text.str();
}

}  // namespace

MultipartPut::MultipartPut(StoreClient& client, Call& call)
    : client_(client),
      call_(call),
      headers_(
          split_for_multipart(headers_for_store(call.exchange->request().headers, call.request))) {}

void MultipartPut::cancel() {
  is_canceled_ = true;
  if (request_) request_->cancel();
}

StoreRequest MultipartPut::request_for(const char* method, Fields headers) const {
  StoreRequest request;
  request.method = method;
  request.key = call_.request.name.key;
  request.query = {{upload_id_.empty() ? "uploads" : "uploadId", upload_id_}};
  request.headers = std::move(headers);
  request.silence_max = store_silence_max;
  return request;
}

asio::awaitable<std::variant<StoreReply, Error>> MultipartPut::ask(StoreRequest request) {
  if (is_canceled_) co_return client_.failure(MirrorError::canceled);
  request_ = client_.request(std::move(request));
  auto reply = co_await read_store_reply(request_.get());
  if (!reply) co_return client_.failure(reply.error());
  if (auto error = error_in(*reply)) co_return *std::move(error);
  co_return *std::move(reply);
}

asio::awaitable<std::optional<Error>> MultipartPut::upload_part(std::string_view bytes) {
  if (++part_count_ > parts_max) {
    co_return Error{400, "EntityTooLarge",
                    "a body without a length is limited to 10,000 parts of 8 MiB; use a multipart "
                    "upload"};
  }
  for (unsigned attempt = 1;; ++attempt) {
    MemoryUpload source(bytes);
    StoreRequest request = request_for("PUT", headers_.part);
    request.query.emplace_back("partNumber", std::to_string(part_count_));
    request.source = &source;
    auto reply = co_await ask(std::move(request));
    if (const auto* stored = std::get_if<StoreReply>(&reply)) {
      parts_xml_ += completed_part_xml(part_count_, stored->head.etag);
      co_return std::nullopt;
    }
    const Error& error = std::get<Error>(reply);
    if (error.status < 500 || attempt == part_attempts_max) co_return error;
  }
}

asio::awaitable<std::variant<Fields, Error>> MultipartPut::upload(std::string part,
                                                                  BodyChecks checks) {
  while (!part.empty()) {
    checks.update(as_bytes(part));
    auto error = co_await upload_part(part);
    part.clear();
    if (!error) error = co_await read_body_up_to(call_.body, &part, part_bytes);
    if (error) co_return *std::move(error);
  }
  if (auto error = checks.finish(call_.body->trailers())) co_return *std::move(error);
  StoreRequest request = request_for("POST", headers_.complete);
  request.headers.emplace_back("content-type", "application/xml");
  request.body = "<CompleteMultipartUpload xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">" +
                 parts_xml_ + "</CompleteMultipartUpload>";
  auto reply = co_await ask(std::move(request));
  if (auto* error = std::get_if<Error>(&reply)) co_return std::move(*error);
  const StoreReply& completed = std::get<StoreReply>(reply);
  Fields headers = headers_for_client(completed.head.headers);
  std::erase_if(headers,
                [](const auto& field) { return !to_lower(field.first).starts_with("x-amz-"); });
  headers.emplace_back("ETag", root_text(completed.body, "ETag"));
  co_return headers;
}

asio::awaitable<std::variant<Fields, Error>> MultipartPut::run(std::string part) {
  BodyChecks::Options options;
  options.payload_sha256 = call_.body->payload_sha256();
  auto checks = BodyChecks::create(call_.exchange->request().headers, std::move(options));
  if (auto* error = std::get_if<Error>(&checks)) co_return std::move(*error);
  StoreRequest create = request_for("POST", headers_.create);
  auto created = co_await ask(std::move(create));
  if (auto* error = std::get_if<Error>(&created)) co_return std::move(*error);
  upload_id_ = root_text(std::get<StoreReply>(created).body, "UploadId");
  if (upload_id_.empty()) co_return client_.failure(MirrorError::protocol);

  auto result = co_await upload(std::move(part), std::get<BodyChecks>(std::move(checks)));
  if (std::holds_alternative<Fields>(result)) co_return result;
  // Not through ask(): the abort matters most when the client is gone.
  StoreRequest abort = request_for("DELETE", headers_.part);
  abort.silence_max = {};
  const auto aborting = client_.request(std::move(abort));
  static_cast<void>(co_await read_store_reply(aborting.get()));
  co_return result;
}

}  // namespace waggle::mirror::s3
