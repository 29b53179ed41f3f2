// The values of the X-Waggle-Source header.
#include "content/blob_reader.hpp"

namespace waggle::content {

std::string_view to_text(Source source) {
  switch (source) {
    case Source::local:
      return "local";
    case Source::peer:
      return "peer";
    case Source::upstream:
      break;
  }
  return "upstream";
}

}  // namespace waggle::content
