// An upstream response that one fetch has read in part, and that the next continues.
#pragma once

#include "http/client/upstream_driver.hpp"
#include "transfer/exchange.hpp"

#include <memory>

namespace waggle::node {

struct OpenResponse {
  std::unique_ptr<mirror::UpstreamRequest> request;  ///< null: there is none
  mirror::ByteRange unread;
  std::uint64_t blob_size = 0;
  bool logged_in = false;
  std::string object{};  ///< see mirror::StorageNames::key_of()

  [[nodiscard]] bool continues_with(const mirror::ByteRange& range) const {
    return request && range.first >= unread.first &&
           range.first - unread.first <= transfer::StartFetch::stream_gap_max &&
           range.last <= unread.last;
  }
  /// What the origin would answer to a request for the unread bytes.
  [[nodiscard]] mirror::UpstreamHead head() const {
    return {.status = 206,
            .content_range = mirror::ContentRange{unread, blob_size},
            .logged_in = logged_in};
  }
};

}  // namespace waggle::node
