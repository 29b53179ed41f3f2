// What clients call the blobs that they asked for. Kept in memory only.
#pragma once

#include "base/digest.hpp"

#include <cstddef>
#include <deque>
#include <map>
#include <string>
#include <string_view>

namespace waggle::node {

class ContentNames {
 public:
  /// Beyond this memory, the blobs that were named first lose their names.
  static constexpr std::size_t memory_bytes_max = std::size_t{8} << 20U;

  /// An empty name changes nothing.
  void set(const Digest& digest, std::string_view name);
  /// Empty if unknown. Valid until the next set().
  [[nodiscard]] std::string_view find(const Digest& digest) const;

 private:
  using Table = std::map<Digest, std::string>;

  Table names_;
  std::deque<Table::iterator> oldest_first_;
  std::size_t name_bytes_ = 0;
};

}  // namespace waggle::node
