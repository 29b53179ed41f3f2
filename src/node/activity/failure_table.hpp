// The last request for each content that failed or fell back, for `waggle explain`.
#pragma once

#include "base/digest.hpp"
#include "content/failure.hpp"

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace waggle::node {

using content::Failure;

class FailureTable {
 public:
  static constexpr std::size_t entries_max = 1024;  ///< beyond: the oldest is forgotten

  /// Replaces the entry with the same name and digest.
  void add(Failure failure);

  // The newest match, or null. Valid until the next add(). Cost: O(entries).
  [[nodiscard]] const Failure* last_of(const Digest& digest) const;
  /// Also matches what lies below the name: "docker.io/library/nginx" matches each of its tags,
  /// "hf:org/model" each of its files.
  [[nodiscard]] const Failure* last_of(std::string_view name) const;

 private:
  using Key = std::pair<std::string, std::optional<Digest>>;

  std::list<Failure> newest_first_;
  std::map<Key, std::list<Failure>::iterator> by_key_;
};

}  // namespace waggle::node
