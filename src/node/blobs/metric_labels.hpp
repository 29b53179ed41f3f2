// The metric labels for the enums of the content interfaces.
#pragma once

#include "content/blob_store.hpp"
#include "ops/metrics.hpp"

namespace waggle::node {

[[nodiscard]] constexpr ops::Protocol label_of(content::Protocol protocol) {
  switch (protocol) {
    case content::Protocol::overlaybd:
      return ops::Protocol::overlaybd;
    case content::Protocol::huggingface:
      return ops::Protocol::huggingface;
    case content::Protocol::object:
      return ops::Protocol::object;
    case content::Protocol::oci:
      break;
  }
  return ops::Protocol::oci;
}

[[nodiscard]] constexpr ops::ByteSource label_of(content::Source source) {
  switch (source) {
    case content::Source::peer:
      return ops::ByteSource::peer;
    case content::Source::upstream:
      return ops::ByteSource::upstream;
    case content::Source::local:
      break;
  }
  return ops::ByteSource::local;
}

}  // namespace waggle::node
