// BlobState: what one swarm knows about its blob.
#include "transfer/swarm/blob_state.hpp"

#include "base/assert.hpp"
#include "transfer/swarm/scope.hpp"
#include "transfer/swarm/transient.hpp"

#include <utility>

namespace waggle::transfer {
namespace {

std::uint64_t turn_in(const SwarmTag& tag, const NodeId& node) {
  IdKey key;
  key.bytes = tag.bytes;
  return siphash(key, node.bytes);
}

SwarmName name_of(SwarmId id, SwarmKey key, const NodeId& self, TimePoint now) {
  const SwarmTag tag = key.tag();
  return {id, std::move(key), tag, turn_in(tag, self), now};
}

}  // namespace

BlobState::BlobState(const LocalNode& node, OutputQueue& out, SwarmId id, SwarmKey key,
                     TimePoint now, PendingWork& work, std::map<Digest, std::uint64_t>& complete)
    : out_(out),
      work_(work),
      complete_(complete),
      name_(name_of(id, std::move(key), node.id(), now)),
      server_(server_of(name_.key.origin)),
      is_provisional_(transfer::is_provisional(name_.key.origin)),
      is_transient_(transfer::is_transient(name_.key)),
      passes_cells_(node.config().relays),
      digest_(name_.key.digest) {}

std::uint64_t BlobState::turn_of(const NodeId& node) const { return turn_in(name_.tag, node); }

std::uint64_t BlobState::have_bytes() const {
  if (!size_) return 0;
  const ChunkIndex last{layout_.chunk_count() - 1};
  const std::uint64_t bytes = have_.count() * layout_.chunk_bytes();
  return has(last) ? bytes - (layout_.chunk_bytes() - layout_.chunk_size(last)) : bytes;
}

HaveMap BlobState::have_map() const {
  if (is_committed_ && !is_provisional_) return {.all = true, .chunks = {}};
  if (!size_ || !file_.is_open) return {};
  return {.all = false, .chunks = have_};
}

void BlobState::set_size(std::uint64_t size, bool is_confirmed) {
  if (size_ != size) layout_ = BlobLayout(size);
  size_ = size;
  is_size_confirmed_ = is_confirmed;
}

void BlobState::clear_chunks() {
  have_ = Bitfield(layout_.chunk_count());
  extents_done_ = Bitfield(layout_.extent_count());
  has_foreign_chunks_ = false;
}

bool BlobState::add_chunk(ChunkIndex chunk, ChunkSource source) {
  if (!have_.set(to_value(chunk))) return false;
  has_foreign_chunks_ = has_foreign_chunks_ || source != ChunkSource::upstream;
  return true;
}

bool BlobState::complete_extent(ExtentIndex extent) {
  const std::uint32_t first = to_value(layout_.extent_first_chunk(extent));
  return have_.run_length(first) >= layout_.extent_chunk_count(extent) &&
         extents_done_.set(to_value(extent));
}

void BlobState::create_file() {
  close_file(true);
  file_ = {.opens_pending = file_.opens_pending + 1, .is_created = true, .is_open = false};
  out_.emit(CreateBlob{name_.id, name_.key, *size_, !has_journal(), plan_ != Plan::none});
  work_.sources_changed();
}

bool BlobState::file_answered(bool is_open) {
  if (file_.opens_pending == 0 || --file_.opens_pending > 0) return false;
  file_.is_open = is_open;
  return true;
}

void BlobState::mark_proven(const Digest& digest) {
  WAGGLE_ASSERT(is_provisional_ || digest == digest_);
  is_proven_ = true;
  digest_ = digest;
}

void BlobState::commit(std::span<const Midstate> midstates) {
  out_.emit(SwarmProven{name_.id});
  if (is_transient_) return;
  out_.emit(CommitBlob{name_.id,
                       {midstates.begin(), midstates.end()},
                       is_provisional_ ? std::optional(digest_) : std::nullopt});
  work_.claims_changed();
}

void BlobState::mark_committed() {
  is_committed_ = true;
  complete_[digest_] = *size_;
  out_.emit(SwarmCommitted{name_.id, digest_, *size_});
}

void BlobState::end(TimePoint now, bool discard) {
  ended_at_ = now;
  discards_file_ = discard;
}

void BlobState::close_file(bool discard) {
  if (file_.is_created) out_.emit(CloseBlob{name_.id, discard});
}

void BlobState::check_invariants() const {
  WAGGLE_ASSERT(have_.size() == (size_ ? layout_.chunk_count() : 0));
  WAGGLE_ASSERT(!is_committed_ || is_proven_);
}

}  // namespace waggle::transfer
