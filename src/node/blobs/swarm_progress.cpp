// Which chunks of a download are present, and where each came from.
#include "node/blobs/swarm_progress.hpp"

namespace waggle::node {

void SwarmProgress::set_size(std::uint64_t size) {
  layout_ = BlobLayout(size);
  sources_.assign(layout_->chunk_count(), content::Source::local);
  present_ = Bitfield(layout_->chunk_count());
}

std::uint64_t SwarmProgress::add_chunk(ChunkIndex chunk, content::Source source) {
  if (!layout_ || to_value(chunk) >= layout_->chunk_count()) return 0;
  sources_[to_value(chunk)] = source;
  if (to_value(chunk) == 0) head_ = {};
  return present_.set(to_value(chunk)) ? layout_->chunk_size(chunk) : 0;
}

void SwarmProgress::discard() {
  layout_.reset();
  is_proven_ = false;
  head_ = {};
}

content::Source SwarmProgress::source_at(std::uint64_t offset) const {
  return sources_[to_value(layout_->chunk_at(offset))];
}

}  // namespace waggle::node
