// A client's access to the bytes of one blob. The node implements it; handlers get readers from the
// BlobStore. Everything runs on the node's one thread.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "http/server/lasting_file.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::content {

/// Where the first byte of an answer came from: the X-Waggle-Source header.
enum class Source : std::uint8_t { local, peer, upstream };
[[nodiscard]] std::string_view to_text(Source source);

struct BlobInfo {
  std::uint64_t size = 0;
  Source source = Source::local;
};

/// Bytes that may be given out lie in `descriptor`, at the offset that they have in the blob.
struct FileSpan {
  int descriptor = -1;
  std::uint64_t size = 0;
};

template <typename T>
using Callback = std::function<void(Result<T>)>;

/// One client's way through one blob.
/// Contract: one operation at a time; async_open first; the callback runs exactly once, on the
/// node's thread, inside the call or later; after the destructor it never runs, and the destructor
/// ends whatever the operation had started.
class BlobReader {
 public:
  virtual ~BlobReader() = default;

  /// Finds out the blob's size and where its bytes come from.
  virtual void async_open(Callback<BlobInfo> done) = 0;

  /// Copies bytes from `offset` on into `buffer`: at least one, only such as may be given out
  /// (verified, not in the held tail), waiting for them as long as it takes. The caller watches the
  /// clock.
  /// @pre  offset < size, buffer is not empty and stays alive until the callback or the destructor
  virtual void async_read(std::uint64_t offset, MutableByteView buffer,
                          Callback<std::size_t> done) = 0;

  /// True when async_locate may stand for async_read.
  [[nodiscard]] virtual bool is_in_file() const { return false; }
  /// As async_read, without the copy: where 1..size_max bytes from `offset` on lie, for sendfile.
  /// The descriptor stays open until the next operation or the destructor. A span of 0 bytes: ask
  /// again, is_in_file() has changed.
  /// @pre  is_in_file(), offset < size, size_max > 0
  virtual void async_locate(std::uint64_t /*offset*/, std::uint64_t /*size_max*/,
                            Callback<FileSpan> done) {
    done(make_error_code(boost::system::errc::not_supported));
  }

  /// After async_open: a descriptor whose file holds exactly the proven blob, for sendfile. It
  /// stays open as long as the reader lives. nullopt: read through async_read.
  [[nodiscard]] virtual std::optional<int> complete_file_descriptor() const { return std::nullopt; }
  /// The same file for what the client asks next. nullopt: it has to ask through a new reader.
  [[nodiscard]] virtual std::optional<mirror::LastingFile> lasting_file() const {
    return std::nullopt;
  }
  /// So many bytes of that file went to the client.
  virtual void file_bytes_sent(std::uint64_t /*bytes*/) {}
  /// After refused_host or refused_address: what was refused, as host:port; empty when that is what
  /// the client named.
  [[nodiscard]] virtual std::string refused() const { return {}; }
  /// What upstream said last of this content, when it did not deliver: the better answer once a
  /// deadline has passed. Success when it said nothing.
  [[nodiscard]] virtual boost::system::error_code upstream_error() const { return {}; }
};

}  // namespace waggle::content
