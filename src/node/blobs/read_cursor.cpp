// Applies a client's read policy to the progress of a download.
#include "node/blobs/read_cursor.hpp"

#include <algorithm>

namespace waggle::node {

using RangeKind = mirror::RangeSpec::Kind;

ReadCursor::ReadCursor(const std::optional<mirror::RangeSpec>& range,
                       const content::ReadPolicy& policy, bool is_own_only)
    : range_(range),
      policy_(policy),
      is_own_only_(is_own_only),
      awaits_size_(has_range(RangeKind::suffix)) {
  if (range_ && !has_range(RangeKind::suffix)) offset_ = range_->first;
}

bool ReadCursor::has_range(RangeKind kind) const { return range_ && range_->kind == kind; }

void ReadCursor::seek(std::uint64_t offset) {
  if (offset != offset_) first_.clear();
  offset_ = offset;
}

bool ReadCursor::seek_suffix(std::uint64_t size) {
  if (!has_range(RangeKind::suffix)) return false;
  seek(size - std::min(size, range_->length));
  awaits_size_ = false;
  return true;
}

EarlyRule ReadCursor::early_rule(const SwarmProgress& progress) const {
  if (progress.is_proven()) return EarlyRule::all;
  if (progress.is_tainted()) return EarlyRule::nothing;
  return content::holds_tail(policy_.kind) && !held_from_ ? EarlyRule::all_but_tail
                                                          : EarlyRule::all;
}

std::uint64_t ReadCursor::readable_until(const SwarmProgress& progress) const {
  const std::uint64_t end = verified_until(progress);
  if (!is_own_only_ || progress.is_proven() || end == offset_) return end;
  if (progress.source_at(offset_) == content::Source::upstream) {
    const std::uint64_t chunk_bytes = progress.layout()->chunk_bytes();
    return std::min(end, (offset_ / chunk_bytes + 1) * chunk_bytes);
  }
  return offset_ < confirmed_.first ? offset_ : std::clamp(confirmed_.second, offset_, end);
}

std::uint64_t ReadCursor::verified_until(const SwarmProgress& progress) const {
  if (!progress.layout()) return offset_;
  const std::uint64_t end =
      early_until(*progress.layout(), progress.present(), offset_, early_rule(progress));
  const auto held = held_from_ && !progress.is_proven() ? held_from_ : reserve_begin(progress);
  return held ? std::clamp(*held, offset_, end) : end;
}

std::optional<std::uint64_t> ReadCursor::reserve_begin(const SwarmProgress& progress) const {
  const std::uint64_t size = progress.layout()->size();
  if (size < reserve_from_size || early_rule(progress) != EarlyRule::all_but_tail)
    return std::nullopt;
  return size - limits::held_tail_bytes - reserve_;
}

bool ReadCursor::is_at_reserve(const SwarmProgress& progress) const {
  return progress.layout() && reserve_ > 0 && reserve_begin(progress) == offset_ &&
         progress.present().test(to_value(progress.layout()->chunk_at(offset_)));
}

std::uint64_t ReadCursor::needed_until(std::uint64_t size) const {
  const bool is_short =
      content::is_lazy(policy_.kind) &&
      (!content::is_sparse(policy_.kind) || content::is_for_container(policy_.kind)) &&
      has_range(RangeKind::closed) && range_->last - range_->first < whole_bytes_max_;
  // Once the response head is sent, the client can no longer be told that its URL has expired.
  return is_short ? std::min(range_->last + 1, size) : offset_ + 1;
}

bool ReadCursor::offer_first(const SwarmProgress& progress, std::uint64_t offset, ByteView bytes,
                             content::Source source) {
  const auto& layout = progress.layout();
  if (!layout || awaits_size_) return false;
  const bool is_short =
      content::is_lazy(policy_.kind) && range_ && range_->is_within(short_range_bytes_max);
  if (is_short ? source != content::Source::upstream
               : has_served_ || content::is_lazy(policy_.kind) || held_from_ || has_first())
    return false;
  if (is_own_only_ && source != content::Source::upstream) return false;
  // containerd would resume here after every few bytes, and never try the registry.
  if (policy_.client == content::ReadClient::containerd && offset_ > 0) return false;
  // A blob of one chunk waits for its digest. Otherwise a wrong answer from upstream, such as a
  // sign-in page, would reach the client.
  if (layout->chunk_count() == 1) return false;
  const std::uint64_t next = first_end();
  const std::uint64_t wanted = !is_short                      ? offset_ + first_bytes_max
                               : has_range(RangeKind::closed) ? range_->last + 1
                                                              : layout->size();
  const std::uint64_t available =
      std::min({offset + bytes.size(), wanted, held_from_.value_or(wanted)});
  if (next < offset || next >= available) return false;
  const std::uint64_t end = cut_early(*layout, next, available, early_rule(progress));
  append(first_, bytes.subspan(next - offset, end - next));
  first_source_ = source;
  return has_first();
}

std::size_t ReadCursor::take_first(MutableByteView buffer) {
  const std::size_t size = std::min(first_.size(), buffer.size());
  std::copy_n(first_.begin(), size, buffer.begin());
  // A new vector frees the memory once it is empty.
  first_ = Bytes(first_.begin() + static_cast<std::ptrdiff_t>(size), first_.end());
  offset_ += size;
  has_served_ = true;
  return size;
}

content::Source ReadCursor::source(const SwarmProgress& progress) const {
  return has_first() ? first_source_ : progress.source_at(offset_);
}

}  // namespace waggle::node
