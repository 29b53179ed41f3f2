// The format of the file `names`, which holds the names that a node has kept:
// docs/internals/cache-format.md.
#pragma once

#include "base/bytes.hpp"
#include "content/name_service.hpp"

#include <cstdint>
#include <string_view>
#include <vector>

namespace waggle::node {

inline constexpr std::string_view name_journal_header = "waggle-names-1\n";

struct KeptName {
  std::uint64_t key = 0;
  std::uint64_t observed_ms = 0;  ///< wall clock
  content::NamedBlob value;
  bool operator==(const KeptName&) const = default;
};

/// One record, to be appended.
[[nodiscard]] Bytes encode_kept_name(const KeptName& name);
/// The records up to the first that is cut or corrupt; none if the header is another.
/// @param is_whole  is set to whether that is all of the file
[[nodiscard]] std::vector<KeptName> decode_name_journal(ByteView file, bool* is_whole = nullptr);

}  // namespace waggle::node
