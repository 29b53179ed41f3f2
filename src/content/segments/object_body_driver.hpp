// A range of an object on its way to one reader.
#pragma once

#include "base/bytes.hpp"
#include "content/blob_writer.hpp"
#include "content/read_report.hpp"

#include <boost/asio/awaitable.hpp>

#include <cstdint>
#include <optional>

namespace waggle::mirror {

/// The next bytes of a body, in a file or in memory. Valid until the next call on the body.
struct BodyPart {
  std::uint64_t size = 0;  ///< 0: the body is complete
  int descriptor = -1;     ///< below 0: the bytes are in `memory`
  std::uint64_t file_offset = 0;
  ByteView memory;
  content::Source source = content::Source::local;
};

inline void note_part(content::ReadReport& report, const Result<BodyPart>& part) {
  if (part) return report.served(part->source, part->size);
  report.needs_network();
  report.failed(part.error());
}

/// All calls on the node's thread; one next() at a time.
class ObjectBody {
 public:
  virtual ~ObjectBody() = default;

  /// Every wait has a deadline. MirrorError::changed: the object was overwritten or deleted, and
  /// the rest of this version cannot be had.
  virtual boost::asio::awaitable<Result<BodyPart>> next() = 0;
  /// The running next() and all later ones fail soon.
  virtual void cancel() = 0;
};

}  // namespace waggle::mirror
