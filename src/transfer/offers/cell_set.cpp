// Bit i of word w is cell 64 * w + i.
#include "transfer/offers/cell_set.hpp"

#include <algorithm>
#include <bit>

namespace waggle::transfer {
namespace {

constexpr std::uint32_t word_cells = 64;
constexpr std::uint32_t words_max = cells_max / word_cells;
constexpr std::uint64_t all_cells = UINT64_MAX;

Cell lowest_cell(std::uint32_t word, std::uint64_t bits) {
  return word * word_cells + static_cast<Cell>(std::countr_zero(bits));
}

void put_varint(Bytes& out, std::uint32_t value) {
  for (; value >= 0x80; value >>= 7U) out.push_back(static_cast<std::byte>(value | 0x80U));
  out.push_back(static_cast<std::byte>(value));
}

std::optional<std::uint32_t> take_varint(ByteView& in) {
  std::uint32_t value = 0;
  for (unsigned shift = 0; shift < 28 && !in.empty(); shift += 7) {
    const auto byte = std::to_integer<std::uint32_t>(in.front());
    in = in.subspan(1);
    value |= (byte & 0x7fU) << shift;
    if (byte < 0x80) return value;
  }
  return std::nullopt;
}

}  // namespace

CellRun cells_of(const BlobLayout& layout, std::uint32_t first, std::uint32_t end) {
  const auto cell_at = [&](std::uint64_t chunk) {
    const std::uint64_t offset = std::min(layout.size(), chunk * layout.chunk_bytes());
    return static_cast<Cell>((offset + cell_bytes - 1) / cell_bytes);
  };
  return {cell_at(first), cell_at(end)};
}

CellSet::CellSet(CellRun run) {
  if (run.first >= run.end) return;
  const std::uint32_t first = run.first / word_cells;
  const std::uint32_t last = (run.end - 1) / word_cells;
  const std::uint64_t head = all_cells << (run.first % word_cells);
  const std::uint64_t tail = all_cells >> (word_cells - 1 - (run.end - 1) % word_cells);
  append({first, first + 1, first == last ? head & tail : head});
  if (first == last) return;
  append({first + 1, last, all_cells});
  append({last, last + 1, tail});
}

void CellSet::append(Span span) {
  if (span.bits == 0 || span.first == span.end) return;
  if (!spans_.empty() && spans_.back().end == span.first && spans_.back().bits == span.bits) {
    spans_.back().end = span.end;
  } else {
    spans_.push_back(span);
  }
}

template <typename Operation>
CellSet CellSet::combine(const CellSet& other, Operation operation) const {
  static constexpr Span none{UINT32_MAX, UINT32_MAX, 0};
  CellSet result;
  std::size_t i = 0;
  std::size_t j = 0;
  for (std::uint32_t at = 0; i < spans_.size() || j < other.spans_.size();) {
    const Span& left = i < spans_.size() ? spans_[i] : none;
    const Span& right = j < other.spans_.size() ? other.spans_[j] : none;
    at = std::max(at, std::min(left.first, right.first));
    const bool in_left = left.first <= at;
    const bool in_right = right.first <= at;
    const std::uint32_t end =
        std::min(in_left ? left.end : left.first, in_right ? right.end : right.first);
    result.append({at, end, operation(in_left ? left.bits : 0, in_right ? right.bits : 0)});
    at = end;
    if (left.end == end) ++i;
    if (right.end == end) ++j;
  }
  return result;
}

CellSet CellSet::operator|(const CellSet& other) const {
  return combine(other, [](std::uint64_t a, std::uint64_t b) { return a | b; });
}

CellSet CellSet::operator&(const CellSet& other) const {
  return combine(other, [](std::uint64_t a, std::uint64_t b) { return a & b; });
}

CellSet CellSet::operator-(const CellSet& other) const {
  return combine(other, [](std::uint64_t a, std::uint64_t b) { return a & ~b; });
}

std::uint64_t CellSet::count() const {
  std::uint64_t count = 0;
  for (const Span& span : spans_)
    count += std::uint64_t{span.end - span.first} * static_cast<unsigned>(std::popcount(span.bits));
  return count;
}

std::optional<Cell> CellSet::first_from(Cell cell) const {
  const std::uint32_t word = cell / word_cells;
  for (const Span& span : spans_) {
    if (span.end <= word) continue;
    if (span.first > word) return lowest_cell(span.first, span.bits);
    const std::uint64_t later = span.bits & (all_cells << (cell % word_cells));
    if (later != 0) return lowest_cell(word, later);
    if (span.end > word + 1) return lowest_cell(word + 1, span.bits);
  }
  return std::nullopt;
}

std::optional<Cell> CellSet::first_in(const CellSet& other) const {
  auto left = spans_.begin();
  auto right = other.spans_.begin();
  while (left != spans_.end() && right != other.spans_.end()) {
    const std::uint32_t first = std::max(left->first, right->first);
    const std::uint64_t both = left->bits & right->bits;
    if (both != 0 && first < std::min(left->end, right->end)) return lowest_cell(first, both);
    ++(left->end < right->end ? left : right);
  }
  return std::nullopt;
}

Cell CellSet::after(std::uint64_t count) const {
  for (const Span& span : spans_) {
    const auto in_word = static_cast<std::uint64_t>(std::popcount(span.bits));
    const std::uint64_t in_span = in_word * (span.end - span.first);
    if (count >= in_span) {
      count -= in_span;
      continue;
    }
    std::uint64_t bits = span.bits;
    for (std::uint64_t i = 0; i < count % in_word; ++i) bits &= bits - 1;
    return lowest_cell(span.first + static_cast<std::uint32_t>(count / in_word), bits);
  }
  return cells_max;
}

CellRun CellSet::run_from(Cell first, Cell limit) const {
  Cell end = first;
  for (const Span& span : spans_) {
    if (span.first > end / word_cells || end >= limit) break;
    if (span.end <= end / word_cells) continue;
    if (span.bits == all_cells) {
      end = span.end * word_cells;
      continue;
    }
    // The run may go on into the next word, which ends it unless it belongs to another span.
    for (bool is_word_end = true; is_word_end && end / word_cells < span.end;) {
      const auto length = static_cast<Cell>(std::countr_one(span.bits >> (end % word_cells)));
      end += length;
      is_word_end = length > 0 && end % word_cells == 0;
    }
    if (end != span.end * word_cells) break;
  }
  return {first, std::max(first, std::min(end, limit))};
}

Bytes CellSet::to_wire() const {
  Bytes wire;
  std::uint32_t at = 0;
  for (std::size_t i = 0; i < std::min(spans_.size(), limits::cell_spans_max); ++i) {
    const Span& span = spans_[i];
    const bool is_full = span.bits == all_cells;
    put_varint(wire, span.first - std::exchange(at, span.end));
    put_varint(wire, 2 * (span.end - span.first) + (is_full ? 1 : 0));
    for (unsigned shift = 0; !is_full && shift < word_cells; shift += 8)
      wire.push_back(static_cast<std::byte>(span.bits >> shift));
  }
  return wire;
}

Result<CellSet> CellSet::from_wire(ByteView wire) {
  CellSet set;
  for (std::uint32_t at = 0; !wire.empty();) {
    const auto gap = take_varint(wire);
    const auto length = take_varint(wire);
    if (!gap || !length || *length < 2) return BaseError::malformed;
    Span span{at + *gap, at + *gap + *length / 2, all_cells};
    if (*length % 2 == 0) {
      if (wire.size() < sizeof(span.bits)) return BaseError::malformed;
      span.bits = load_le<std::uint64_t>(wire);
      wire = wire.subspan(sizeof(span.bits));
    }
    if (span.end > words_max || set.spans_.size() == limits::cell_spans_max)
      return BaseError::limit_exceeded;
    set.append(span);
    at = span.end;
  }
  return set;
}

}  // namespace waggle::transfer
