// Entries by blob, so that each one is written to disk by itself.
#include "cache/pin_table.hpp"

#include <algorithm>
#include <utility>

namespace waggle::cache {

void PinTable::load(const Digest& blob, std::string_view text) {
  Entry& entry = entries_[blob];
  entry.is_bare = text.empty();
  while (!text.empty()) {
    const std::size_t end = text.find('\n');
    const std::string_view line = text.substr(0, end);
    const std::size_t space = line.find(' ');
    const auto root = Digest::parse(line.substr(0, space));
    if (root && space != std::string_view::npos && end != std::string_view::npos) {
      const std::string name(line.substr(space + 1));
      const std::size_t at = name.find("@sha256:");
      const ImagePin unversioned{*root, name.substr(0, at)};
      if (at != std::string::npos && entry.images.contains(unversioned)) {
        entry.fixed_versions[unversioned] = name.substr(at + 1);
      } else {
        entry.images.insert({*root, name});
      }
    } else {
      entry.is_bare = true;
    }
    text.remove_prefix(std::min(line.size() + 1, text.size()));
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

void PinTable::add(const ImagePin& image, const Digest& blob) {
  if (entries_[blob].images.insert(image).second) changed_.insert(blob);
}

void PinTable::fix(const ImagePin& image, const Digest& blob, const std::string& version) {
  if (entries_.at(blob).fixed_versions.emplace(image, version).second) changed_.insert(blob);
}

bool PinTable::is_fixed(const ImagePin& image, const Digest& blob) const {
  const auto entry = entries_.find(blob);
  return entry != entries_.end() && entry->second.fixed_versions.contains(image);
}

bool PinTable::remove(const Filter& matches) {
  bool found = false;
  for (auto entry = entries_.begin(); entry != entries_.end();) {
    if (std::erase_if(entry->second.images, matches) > 0) {
      found = true;
      std::erase_if(entry->second.fixed_versions,
                    [&](const auto& fixed) { return matches(fixed.first); });
      changed_.insert(entry->first);
    }
    const bool is_held = entry->second.is_bare || !entry->second.images.empty();
    entry = is_held ? std::next(entry) : entries_.erase(entry);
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
  if (entries_.erase(blob) > 0) changed_.insert(blob);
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

std::map<ImagePin, std::vector<Digest>> PinTable::images() const {
  std::map<ImagePin, std::vector<Digest>> images;
  for (const auto& [blob, entry] : entries_) {
    for (const ImagePin& image : entry.images) images[image].push_back(blob);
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
  return entry == entries_.end() ? std::set<ImagePin>() : entry->second.images;
}

std::string PinTable::text_of(const Digest& blob) const {
  const Entry& entry = entries_.at(blob);
  std::string text = entry.is_bare && !entry.images.empty() ? "-\n" : "";
  for (const ImagePin& image : entry.images)
    text += image.root.to_string() + " " + image.name + "\n";
  for (const auto& [image, version] : entry.fixed_versions)
    text += image.root.to_string() + " " + image.name + "@" + version + "\n";
  return text;
}

}  // namespace waggle::cache
