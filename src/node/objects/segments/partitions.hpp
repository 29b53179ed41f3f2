// The keys of the segment directory are hashes, and their first bits divide them into partitions.
#pragma once

#include "base/digest.hpp"

#include <boost/unordered/unordered_flat_map.hpp>

#include <cstddef>
#include <cstdint>
#include <vector>

namespace waggle::node {

using DirectoryKey = std::uint64_t;

inline constexpr unsigned partition_bits = 12;
inline constexpr std::size_t partition_count = std::size_t{1} << partition_bits;

[[nodiscard]] constexpr std::size_t partition_of(DirectoryKey key) {
  return key >> (64 - partition_bits);
}
[[nodiscard]] constexpr DirectoryKey first_key_of(std::size_t partition) {
  return DirectoryKey{partition} << (64 - partition_bits);
}
[[nodiscard]] inline DirectoryKey directory_key(const Digest& name) {
  return load_le<DirectoryKey>(name.bytes());
}

/// One hash table for each partition, so that growing never moves more than a few entries at once.
template <typename Value>
class PartitionedMap {
 public:
  using Part = boost::unordered_flat_map<DirectoryKey, Value>;

  [[nodiscard]] Value* find(DirectoryKey key) {
    Part& part = parts_[partition_of(key)];
    const auto found = part.find(key);
    return found == part.end() ? nullptr : &found->second;
  }
  Value& find_or_add(DirectoryKey key) {
    const auto [entry, is_new] = parts_[partition_of(key)].try_emplace(key);
    size_ += is_new ? 1 : 0;
    return entry->second;
  }
  void erase(DirectoryKey key) { size_ -= parts_[partition_of(key)].erase(key); }
  template <typename Predicate>
  void erase_if(std::size_t partition, const Predicate& predicate) {
    size_ -= boost::unordered::erase_if(parts_[partition], predicate);
  }
  /// Also frees the memory.
  void clear(std::size_t partition) {
    size_ -= parts_[partition].size();
    parts_[partition] = Part();
  }

  [[nodiscard]] const Part& part(std::size_t partition) const { return parts_[partition]; }
  [[nodiscard]] std::size_t size() const { return size_; }

 private:
  std::vector<Part> parts_{partition_count};
  std::size_t size_ = 0;
};

}  // namespace waggle::node
