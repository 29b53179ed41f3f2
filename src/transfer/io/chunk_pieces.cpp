// A sorted list of immutable pieces.
#include "transfer/io/chunk_pieces.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

namespace waggle::transfer {

ChunkPieces::Piece ChunkPieces::Piece::part(std::size_t from, std::size_t to) const {
  const std::size_t begin = std::max(from, offset);
  return {begin, {data.owner, data.view.subspan(begin - offset, std::min(to, end()) - begin)}};
}

ChunkPieces::Iterator ChunkPieces::first_ending_after(std::size_t offset) const {
  return std::ranges::upper_bound(pieces_, offset, {}, &Piece::end);
}

ChunkPieces::Iterator ChunkPieces::cut(std::size_t from, std::size_t to) {
  auto at = first_ending_after(from);
  while (at != pieces_.end() && at->offset < to) {
    const Piece old = *at;
    at = pieces_.erase(at);
    if (old.offset < from) at = std::next(pieces_.insert(at, old.part(old.offset, from)));
    if (old.end() > to) at = pieces_.insert(at, old.part(to, old.end()));
  }
  return at;
}

void ChunkPieces::put(std::size_t offset, SharedBytes data) {
  if (data.view.empty()) return;
  auto at = cut(offset, offset + data.view.size());
  if (at != pieces_.begin() && data.view.size() < piece_bytes_min) {
    const auto before = std::prev(at);
    if (before->end() == offset && before->data.view.size() < piece_bytes_min) {
      offset = before->offset;
      data = SharedBytes::copy_of(before->data.view, data.view);
      at = pieces_.erase(before);
    }
  }
  pieces_.insert(at, Piece{offset, std::move(data)});
}

std::optional<ChunkPieces> ChunkPieces::slice(std::size_t offset, std::size_t size) const {
  ChunkPieces sliced;
  std::size_t next = offset;
  for (auto piece = first_ending_after(offset); next < offset + size; ++piece) {
    if (piece == pieces_.end() || piece->offset > next) return std::nullopt;
    sliced.pieces_.push_back({next - offset, piece->part(next, offset + size).data});
    next = piece->end();
  }
  return sliced;
}

std::vector<ByteView> ChunkPieces::views(std::size_t size) const {
  static constexpr std::array<std::byte, piece_bytes_min> zeros{};
  std::vector<ByteView> parts;
  parts.reserve(pieces_.size());
  auto piece = pieces_.begin();
  for (std::size_t next = 0; next < size; next += parts.back().size()) {
    const std::size_t gap = (piece == pieces_.end() ? size : piece->offset) - next;
    const ByteView part =
        gap > 0 ? ByteView(zeros).first(std::min(gap, zeros.size())) : piece++->data.view;
    parts.push_back(part.first(std::min(part.size(), size - next)));
  }
  return parts;
}

ByteView ChunkPieces::join(MutableByteView out, std::size_t offset) const {
  const std::size_t end = offset + out.size();
  auto piece = first_ending_after(offset);
  if (piece != pieces_.end() && piece->offset <= offset && piece->end() >= end)
    return piece->data.view.subspan(offset - piece->offset, out.size());
  std::size_t next = 0;
  for (; piece != pieces_.end() && piece->offset < end; ++piece) {
    const std::size_t begin = std::max(piece->offset, offset);
    std::ranges::fill(out.subspan(next, begin - offset - next), std::byte{0});
    const std::size_t size = std::min(piece->end(), end) - begin;
    std::copy_n(piece->data.view.data() + (begin - piece->offset), size,
                out.data() + (begin - offset));
    next = begin - offset + size;
  }
  std::ranges::fill(out.subspan(next), std::byte{0});
  return out;
}

}  // namespace waggle::transfer
