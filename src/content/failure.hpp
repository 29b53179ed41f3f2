// A client's request that the cluster did not serve, and why.
#pragma once

#include "base/digest.hpp"
#include "content/blob_store.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace waggle::content {

struct Failure {
  enum class Kind : std::uint8_t {
    fallback,        ///< the client was told to ask the registry itself
    passed_through,  ///< the client got the bytes from upstream, past cache and cluster
    failed,          ///< the download failed, or its response was cut
    refused,         ///< upstream's own refusal was passed on, or the client left
  };
  Kind kind = Kind::failed;
  std::string name{};  ///< see Origin::name(); may be empty
  std::optional<Digest> digest{};
  Protocol protocol = Protocol::oci;
  std::string cause{};  ///< plain English, in lower case, without a full stop
  unsigned status = 0;  ///< of the response to the client; 0: not known
  double time = 0;      ///< Unix seconds
};

}  // namespace waggle::content
