// A whole may have the same part several times, as a file with long runs of zeros does.
#include "cache/slice_table.hpp"

#include "base/assert.hpp"

#include <algorithm>
#include <utility>

namespace waggle::cache {

void SliceTable::add(const Digest& whole, Parts parts) {
  WAGGLE_ASSERT(!wholes_.contains(whole));
  Whole& added = wholes_[whole] = {std::move(parts)};
  std::uint64_t offset = 0;
  for (const auto& [digest, size] : added.parts) {
    Entry& entry = slices_[digest];
    if (entry.places.empty() || entry.places.back().whole != whole) {
      entry.places.push_back({whole, offset, size});
      if (!entry.is_wanted) ++added.unwanted_count;
    }
    offset += size;
  }
}

SliceTable::Parts SliceTable::remove(const Digest& whole) {
  auto removed = wholes_.extract(whole);
  if (!removed) return {};
  for (const auto& [digest, size] : removed.mapped().parts) {
    std::vector<Slice>& places = slices_[digest].places;
    std::erase_if(places, [&whole](const Slice& place) { return place.whole == whole; });
    if (places.empty()) slices_.erase(digest);
  }
  return std::move(removed.mapped().parts);
}

std::set<Digest> SliceTable::set_wanted(const Digest& slice, bool is_wanted) {
  const auto entry = slices_.find(slice);
  if (entry == slices_.end()) return {};
  const bool was_wanted = std::exchange(entry->second.is_wanted, is_wanted);
  if (!was_wanted && !is_wanted) return {};
  std::set<Digest> affected;
  for (const Slice& place : entry->second.places) {
    affected.insert(place.whole);
    if (was_wanted == is_wanted) continue;
    Whole& whole = wholes_.at(place.whole);
    whole.unwanted_count = is_wanted ? whole.unwanted_count - 1 : whole.unwanted_count + 1;
    if (whole.unwanted_count > 0) continue;
    for (const auto& [digest, size] : whole.parts) {
      for (const Slice& other : slices_.at(digest).places) affected.insert(other.whole);
    }
  }
  return affected;
}

std::optional<Slice> SliceTable::find(const Digest& slice) const {
  const auto entry = slices_.find(slice);
  return entry == slices_.end() ? std::nullopt : std::optional(entry->second.places.back());
}

bool SliceTable::is_needed(const Digest& whole, const Catalog& catalog) const {
  const auto found = wholes_.find(whole);
  if (found == wholes_.end()) return false;
  return found->second.unwanted_count == 0 ||
         std::ranges::any_of(found->second.parts, [&](const auto& part) {
           return !replaces_copy(part.first) && catalog.find_blob(part.first) == nullptr;
         });
}

bool SliceTable::replaces_copy(const Digest& slice) const {
  const auto entry = slices_.find(slice);
  if (entry == slices_.end()) return false;
  return !entry->second.is_wanted ||
         std::ranges::any_of(entry->second.places, [this](const Slice& place) {
           return wholes_.at(place.whole).unwanted_count == 0;
         });
}

}  // namespace waggle::cache
