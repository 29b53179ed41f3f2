// The state of one download as its readers see it, built from the exchange's events.
#pragma once

#include "base/bitfield.hpp"
#include "base/blob_layout.hpp"
#include "base/bytes.hpp"
#include "content/blob_reader.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace waggle::node {

class SwarmProgress {
 public:
  /// Starts, or starts over, with no chunk present.
  void set_size(std::uint64_t size);
  /// Notes a verified chunk. A chunk outside the layout is ignored.
  /// @return the bytes that it adds: 0 if it was present or is ignored
  std::uint64_t add_chunk(ChunkIndex chunk, content::Source source);
  /// The blob's first bytes, signed by their fetcher. They may arrive before the size.
  void set_head(Bytes head) { head_ = std::move(head); }
  void set_proven() { is_proven_ = true; }
  void set_tainted() { is_tainted_ = true; }
  /// The downloaded bytes were wrong: forgets everything but the taint.
  void discard();

  /// nullopt until the size is known.
  [[nodiscard]] const std::optional<BlobLayout>& layout() const { return layout_; }
  /// By chunk. @pre layout()
  [[nodiscard]] const Bitfield& present() const { return present_; }
  /// Where the chunk with this byte came from. @pre offset < layout()->size()
  [[nodiscard]] content::Source source_at(std::uint64_t offset) const;
  [[nodiscard]] bool is_all_from_peers() const {
    return std::ranges::count(sources_, content::Source::peer) == std::ssize(sources_);
  }
  /// Empty once the first chunk is present.
  [[nodiscard]] ByteView head() const { return head_; }
  /// The whole blob matches its digest.
  [[nodiscard]] bool is_proven() const { return is_proven_; }
  /// An earlier download of this digest was wrong, so no byte may be served before the proof.
  [[nodiscard]] bool is_tainted() const { return is_tainted_; }

 private:
  std::optional<BlobLayout> layout_;
  std::vector<content::Source> sources_;
  Bitfield present_;
  Bytes head_;
  bool is_proven_ = false;
  bool is_tainted_ = false;
};

}  // namespace waggle::node
