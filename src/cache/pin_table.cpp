// Entries by blob, so that each one is written to disk by itself.
#include "cache/pin_table.hpp"

#include "base/text.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace waggle::cache {

namespace {

/// Release 0.5.0 takes it for a part of the name, and so keeps the line.
constexpr char owner_separator = '\t';

}  // namespace

void PinTable::load(const Digest& blob, std::string_view text) {
  Entry& entry = entries_[blob];
  entry.is_bare = text.empty();
  while (!text.empty()) {
    const bool is_whole = text.contains('\n');
    std::string_view rest = mirror::take_until(text, '\n');
    const std::string_view line = mirror::take_until(rest, owner_separator);
    const std::string owner(rest);
    const std::size_t space = line.find(' ');
    const auto root = Digest::parse(line.substr(0, space));
    if (!root || space == std::string_view::npos || !is_whole) {
      entry.is_bare = true;
      continue;
    }
    const std::string name(line.substr(space + 1));
    const std::size_t at = name.find("@sha256:");
    const ImagePin unversioned{*root, name.substr(0, at)};
    if (owner.empty() && at != std::string::npos && holds_for({}, unversioned, blob)) {
      entry.fixed_versions[unversioned] = name.substr(at + 1);
    } else {
      entry.images[{*root, name}].insert(owner);
    }
  }
}

void PinTable::group_bare_pins(const References& references) {
  std::map<Digest, std::vector<Digest>> bare;  // each with what it refers to
  std::set<Digest> referred;
  for (const auto& [blob, entry] : entries_) {
    if (!entry.is_bare) continue;
    const auto& children = bare[blob] = references(blob);
    referred.insert(children.begin(), children.end());
  }
  for (const auto& [root, children] : bare) {
    if (children.empty() || referred.contains(root)) continue;
    std::set<Digest> seen;
    for (std::vector<Digest> waiting{root}; !waiting.empty();) {
      const auto found = bare.find(waiting.back());
      waiting.pop_back();
      if (found == bare.end() || !seen.insert(found->first).second) continue;
      add({root, {}}, found->first);
      remove_bare(found->first);
      waiting.insert(waiting.end(), found->second.begin(), found->second.end());
    }
  }
}

void PinTable::add(const ImagePin& image, const Digest& blob, const std::string& owner) {
  if (entries_[blob].images[image].insert(owner).second) changed_.insert(blob);
}

void PinTable::fix(const ImagePin& image, const Digest& blob, const std::string& version) {
  if (entries_.at(blob).fixed_versions.emplace(image, version).second) changed_.insert(blob);
}

bool PinTable::is_fixed(const ImagePin& image, const Digest& blob) const {
  const auto entry = entries_.find(blob);
  return entry != entries_.end() && entry->second.fixed_versions.contains(image);
}

bool PinTable::Entry::remove(const Filter& matches, const std::string& owner) {
  bool found = false;
  for (auto& [image, owners] : images) {
    if (!owners.contains(owner) || !matches(image)) continue;
    found = true;
    owners.erase(owner);
    if (owner.empty()) fixed_versions.erase(image);
  }
  std::erase_if(images, [](const auto& image) { return image.second.empty(); });
  return found;
}

bool PinTable::remove(const Filter& matches, const std::string& owner) {
  bool found = false;
  for (auto entry = entries_.begin(); entry != entries_.end();) {
    if (entry->second.remove(matches, owner)) {
      found = true;
      changed_.insert(entry->first);
    }
    entry = entry->second.is_empty() ? entries_.erase(entry) : std::next(entry);
  }
  return found;
}

void PinTable::remove_bare(const Digest& blob) {
  const auto entry = entries_.find(blob);
  if (entry == entries_.end() || !std::exchange(entry->second.is_bare, false)) return;
  changed_.insert(blob);
  if (entry->second.images.empty()) entries_.erase(entry);
}

void PinTable::remove_blob(const Digest& blob) {
  const auto entry = entries_.find(blob);
  if (entry == entries_.end()) return;
  entry->second.remove([](const ImagePin&) { return true; }, {});
  entry->second.is_bare = false;
  changed_.insert(blob);
  if (entry->second.is_empty()) entries_.erase(entry);
}

std::set<Digest> PinTable::take_changed() { return std::exchange(changed_, {}); }

bool PinTable::contains(const ImagePin& image) const {
  return std::ranges::any_of(
      entries_, [&](const auto& entry) { return entry.second.images.contains(image); });
}

bool PinTable::holds(const ImagePin& image, const Digest& blob) const {
  const auto entry = entries_.find(blob);
  return entry != entries_.end() && entry->second.images.contains(image);
}

bool PinTable::holds_for(const std::string& owner, const ImagePin& image,
                         const Digest& blob) const {
  return holds(image, blob) && entries_.at(blob).images.at(image).contains(owner);
}

std::set<std::string> PinTable::holders_of(const ImagePin& image,
                                           const std::vector<Digest>& blobs) const {
  if (blobs.empty() || !holds(image, blobs.front())) return {};
  std::set<std::string> holders = entries_.at(blobs.front()).images.at(image);
  std::erase_if(holders, [&](const std::string& owner) {
    return !std::ranges::all_of(blobs,
                                [&](const Digest& blob) { return holds_for(owner, image, blob); });
  });
  return holders;
}

std::map<std::string, ImagePin> PinTable::owners() const {
  std::map<std::string, ImagePin> found;
  for (const auto& [blob, entry] : entries_) {
    for (const auto& [image, owners] : entry.images) {
      for (const std::string& owner : owners) {
        if (!owner.empty()) found.try_emplace(owner, image);
      }
    }
  }
  return found;
}

std::map<ImagePin, std::vector<Digest>> PinTable::images() const {
  std::map<ImagePin, std::vector<Digest>> images;
  for (const auto& [blob, entry] : entries_) {
    for (const ImagePin& image : entry.images | std::views::keys) images[image].push_back(blob);
  }
  return images;
}

bool PinTable::has_bare_pins() const {
  return std::ranges::any_of(entries_, [](const auto& entry) { return entry.second.is_bare; });
}

std::vector<Digest> PinTable::blobs() const {
  std::vector<Digest> blobs;
  for (const auto& [blob, entry] : entries_) blobs.push_back(blob);
  return blobs;
}

std::set<ImagePin> PinTable::images_of(const Digest& blob) const {
  const auto entry = entries_.find(blob);
  if (entry == entries_.end()) return {};
  const auto images = entry->second.images | std::views::keys;
  return {images.begin(), images.end()};
}

std::string PinTable::text_of(const Digest& blob) const {
  const Entry& entry = entries_.at(blob);
  std::string text = entry.is_bare && !entry.images.empty() ? "-\n" : "";
  for (const auto& [image, owners] : entry.images) {
    for (const std::string& owner : owners) {
      text += image.root.to_string() + " " + image.name;
      text += (owner.empty() ? "" : owner_separator + owner) + "\n";
    }
  }
  for (const auto& [image, version] : entry.fixed_versions)
    text += image.root.to_string() + " " + image.name + "@" + version + "\n";
  return text;
}

}  // namespace waggle::cache
