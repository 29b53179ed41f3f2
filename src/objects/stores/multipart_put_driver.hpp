// A PutObject of unknown length as a multipart upload, because a store wants to know a body's
// length in advance. One part is in memory at a time.
#pragma once

#include "objects/api/s3_call_driver.hpp"
#include "objects/s3/body_checks.hpp"
#include "objects/stores/store_client_driver.hpp"
#include "objects/stores/store_messages.hpp"

#include <boost/asio/awaitable.hpp>

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <variant>

namespace waggle::mirror::s3 {

class MultipartPut {
 public:
  static constexpr std::size_t part_bytes = std::size_t{8} * 1024 * 1024;
  static constexpr std::size_t parts_max = 10'000;

  /// `client` and `call` must outlive the object.
  MultipartPut(StoreClient& client, Call& call);

  /// Uploads `part` and the rest of the body. After a failure the upload is aborted.
  /// @return the headers of the response  @pre `part` is the body's first part_bytes
  boost::asio::awaitable<std::variant<Fields, Error>> run(std::string part);
  /// Makes run() fail soon.
  void cancel();

 private:
  boost::asio::awaitable<std::variant<StoreReply, Error>> ask(StoreRequest request);
  [[nodiscard]] StoreRequest request_for(const char* method, Fields headers) const;
  boost::asio::awaitable<std::optional<Error>> upload_part(std::string_view bytes);
  boost::asio::awaitable<std::variant<Fields, Error>> upload(std::string part, BodyChecks checks);

  StoreClient& client_;
  Call& call_;
  MultipartHeaders headers_;
  std::string upload_id_;
  std::size_t part_count_ = 0;
  std::string parts_xml_;
  std::unique_ptr<UpstreamRequest> request_;
  bool is_canceled_ = false;
};

}  // namespace waggle::mirror::s3
