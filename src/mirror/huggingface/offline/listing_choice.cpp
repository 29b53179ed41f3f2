// A listing offers the files that its maker has stored.
#include "mirror/huggingface/offline/listing_choice.hpp"

#include <algorithm>

namespace waggle::mirror {
namespace {

bool can_deliver(const StoredListing::Entry& entry, const IsAvailable& is_available) {
  return entry.stored && (entry.size == 0 || is_available(*entry.stored));
}

}  // namespace

bool is_complete(const StoredListing& listing, const IsAvailable& is_available) {
  return std::ranges::all_of(listing.entries, [&](const auto& file) {
    return !file.second.stored || can_deliver(file.second, is_available);
  });
}

bool is_selection(const StoredListing& listing) {
  return std::ranges::any_of(listing.entries, [](const auto& file) {
    return !file.second.is_directory && !file.second.stored;
  });
}

bool offers_more(const StoredListing& pinned, const StoredListing& latest,
                 const IsAvailable& is_available) {
  const bool is_damaged = !is_complete(latest, is_available);
  const auto is_lost = [&](const auto& file) {
    if (!file.second.stored) return false;
    const auto other = latest.entries.find(file.first);
    return other == latest.entries.end() ? is_damaged : !can_deliver(other->second, is_available);
  };
  const auto is_lost_addition = [&](const auto& file) {
    return file.second.stored && !pinned.entries.contains(file.first) &&
           !can_deliver(file.second, is_available);
  };
  return is_complete(pinned, is_available) &&
         (std::ranges::any_of(pinned.entries, is_lost) ||
          std::ranges::any_of(latest.entries, is_lost_addition));
}

}  // namespace waggle::mirror
