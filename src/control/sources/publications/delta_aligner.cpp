// With a few percent of the values changed, most runs of 16 bytes are still in the base.
#include "control/sources/publications/delta_aligner.hpp"

#include <algorithm>
#include <cstring>
#include <tuple>
#include <utility>

namespace waggle::node {

namespace {

double likeness_of(ByteView a, ByteView b) {
  constexpr std::size_t stride = 7;  // meets each byte of wider values in turn
  std::size_t equal = 0;
  std::size_t count = 0;
  for (std::size_t at = 0; at < a.size(); at += stride, ++count) equal += a[at] == b[at] ? 1U : 0U;
  return static_cast<double>(equal) / static_cast<double>(count);
}

}  // namespace

std::vector<const mirror::TreeEntry*> likely_bases(std::vector<const mirror::TreeEntry*> previous,
                                                   const mirror::TreeEntry& file) {
  std::erase_if(previous, [&file](const mirror::TreeEntry* other) {
    return other->path != file.path &&
           (other->size < file.size / 4 * 3 || other->size / 4 * 3 > file.size);
  });
  // step_100/shard-2 is closest to step_90/shard-2.
  const auto rank = [&file](const mirror::TreeEntry* other) {
    const std::string& path = other->path;
    const auto head = std::ranges::mismatch(path, file.path).in1 - path.begin();
    const auto tail =
        std::mismatch(path.rbegin(), path.rend(), file.path.rbegin(), file.path.rend()).first -
        path.rbegin();
    return std::tuple(path == file.path, head + tail, other->modified_seconds, other);
  };
  // A look at a candidate costs about as much as hashing 256 KiB.
  const auto count =
      std::min(previous.size(), std::clamp<std::size_t>(file.size / (512 * limits::KiB), 2, 64));
  std::ranges::partial_sort(previous, previous.begin() + static_cast<std::ptrdiff_t>(count),
                            std::greater(), rank);
  previous.resize(count);
  return previous;
}

DeltaAligner::Match DeltaAligner::search(std::int64_t offset, ByteView sample) const {
  constexpr std::int64_t reach = 256 * limits::KiB;
  constexpr std::size_t needle_bytes = 16;
  constexpr std::size_t needle_distance = 700;
  Match best{shift_};
  Bytes other(sample.size());
  const auto is_good = [&](std::int64_t shift) {
    const double found = base_.read_padded(offset + shift, other) ? likeness_of(sample, other) : 0;
    if (found > best.likeness) best = {shift, found};
    return best.likeness >= good_likeness;
  };
  if (is_good(0) || is_good(end_shift_) || is_good(previous_shift_)) return best;
  Bytes window(2 * reach + sample.size());
  for (const std::int64_t centre : {shift_, end_shift_}) {
    if (!base_.read_padded(offset + centre - reach, window)) break;
    for (std::size_t at = 0; at + needle_bytes <= sample.size(); at += needle_distance) {
      const auto* found = static_cast<const std::byte*>(
          ::memmem(window.data(), window.size(), &sample[at], needle_bytes));
      if (found != nullptr &&
          is_good(centre - reach + (found - window.data()) - static_cast<std::int64_t>(at)))
        return best;
    }
    if (std::abs(end_shift_ - shift_) < reach / 2) break;
  }
  return best;
}

double DeltaAligner::likeness(ByteView first_block) const {
  const std::size_t at = first_block.size() / 4 * 3;
  return search(static_cast<std::int64_t>(at),
                first_block.subspan(at, std::min(sample_bytes, first_block.size() - at)))
      .likeness;
}

std::optional<std::int64_t> DeltaAligner::better_shift(std::int64_t offset, ByteView sample,
                                                       ByteView predicted) {
  constexpr std::int64_t gap_max = limits::MiB;
  const double present = likeness_of(sample, predicted);
  if (present >= good_likeness) return std::nullopt;
  if (offset - std::exchange(matches_since_, offset) > gap_max / 4) {
    search_gap_ = sample_bytes;
    next_search_ = offset;
  }
  if (offset < next_search_) return std::nullopt;
  const Match found = search(offset, sample);
  const bool is_better = found.likeness >= std::max(likeness_min, present + 0.125);
  next_search_ = is_better ? offset : offset + search_gap_;
  search_gap_ = is_better ? std::int64_t{sample_bytes} : std::min(2 * search_gap_, gap_max);
  return is_better ? std::optional(found.shift) : std::nullopt;
}

std::optional<DeltaAligner::Aligned> DeltaAligner::align(std::uint64_t offset, ByteView block) {
  constexpr std::size_t shifts_max = 16;  // bounds the work for a block
  const auto start = static_cast<std::int64_t>(offset);
  const auto sample = [](ByteView bytes, std::size_t at) {
    return bytes.subspan(at, std::min(sample_bytes, bytes.size() - at));
  };
  Aligned aligned{Bytes(block.size()), {}};
  if (!base_.read_padded(start + shift_, aligned.base)) return std::nullopt;
  std::size_t run_begin = 0;
  for (std::size_t at = 0; at < block.size() && aligned.runs.size() < shifts_max;
       at += sample_bytes) {
    const auto shift = better_shift(start + static_cast<std::int64_t>(at), sample(block, at),
                                    sample(aligned.base, at));
    if (!shift) continue;
    Bytes shifted(block.size());
    if (!base_.read_padded(start + *shift, shifted)) return std::nullopt;
    const auto fits_better = [&](std::size_t earlier) {
      return likeness_of(sample(block, earlier), sample(shifted, earlier)) >
             likeness_of(sample(block, earlier), sample(aligned.base, earlier));
    };
    std::size_t begin = at;
    while (begin > run_begin && fits_better(begin - sample_bytes)) begin -= sample_bytes;
    std::memcpy(&aligned.base[begin], &shifted[begin], block.size() - begin);
    aligned.runs.push_back({static_cast<std::uint32_t>(begin - run_begin), shift_});
    run_begin = begin;
    previous_shift_ = std::exchange(shift_, *shift);
  }
  if (!aligned.runs.empty() || shift_ != 0)
    aligned.runs.push_back({static_cast<std::uint32_t>(block.size() - run_begin), shift_});
  return aligned;
}

}  // namespace waggle::node
