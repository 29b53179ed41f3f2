// An entry may lie in the data directory or contain it, as long as no folder of a store is shared.
#include "config/disk_entries.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <ranges>
#include <string_view>

namespace waggle::node {
namespace {

bool is_within(const std::string& inner, const std::string& outer) {
  return (inner + "/").starts_with(outer.ends_with('/') ? outer : outer + "/");
}

bool is_in_store(const std::string& path, const std::string& store) {
  return std::ranges::any_of(std::array{"/blobs", "/partial", "/midstates", "/pins", "/volumes"},
                             [&](const char* folder) { return is_within(path, store + folder); });
}

}  // namespace

std::string normal_path(const std::string& path) {
  if (!path.starts_with('/')) return path;
  std::string normal;
  for (const auto range : std::views::split(path, '/')) {
    const std::string_view part(range);
    if (part == "..") {
      normal.resize(normal.empty() ? 0 : normal.rfind('/'));
    } else if (!part.empty() && part != ".") {
      normal.append("/").append(part);
    }
  }
  return normal.empty() ? "/" : normal;
}

std::string disk_entries_problem(const std::vector<std::string>& entries,
                                 const std::vector<std::string>& places,
                                 const std::string& data_dir) {
  if (entries.size() > disk_entries_max)
    return fmt::format("has {} entries; the limit is {}", entries.size(), disk_entries_max);
  for (std::size_t i = 0; i < entries.size(); ++i) {
    const std::string& entry = entries[i];
    if (!entry.starts_with('/'))
      return fmt::format("{:?} is not an absolute path; write it like /mnt/nvme0/waggle", entry);
    if (entry.find_first_of("*{") != std::string::npos)
      return fmt::format("{:?} is a pattern; name each directory", entry);
    if (entry.contains('\n') || places[i] == "/")
      return fmt::format("{:?} cannot be used; name a directory like /mnt/nvme0/waggle", entry);
    if (is_in_store(places[i], data_dir) || is_in_store(data_dir, places[i]))
      return fmt::format(
          "{} and node.data_dir are nested, and would share files; choose another directory",
          entry);
    for (std::size_t j = 0; j < i; ++j) {
      if (places[i] == places[j])
        return fmt::format("{} and {} are the same directory; remove the duplicate", entries[j],
                           entry);
      if (is_within(places[i], places[j]) || is_within(places[j], places[i]))
        return fmt::format("{} and {} are nested; name one directory on each disk", entries[j],
                           entry);
    }
  }
  return {};
}

}  // namespace waggle::node
