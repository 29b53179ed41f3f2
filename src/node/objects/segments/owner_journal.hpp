// The format of the file `segment-owners`: docs/internals/cache-format.md.
#pragma once

#include "base/digest.hpp"
#include "node/system/journal_frame.hpp"

#include <cstdint>
#include <optional>
#include <string_view>

namespace waggle::node {

inline constexpr std::string_view owner_journal_header = "waggle-segment-owners-1\n";

struct OwnerChange {
  /// The numbers are stored. Readers skip other kinds.
  enum class Kind : std::uint8_t { linked, freed, uploaded, read, whole, slice };

  Kind kind = Kind::linked;
  std::uint64_t owner = 0;  ///< of `linked` and `freed`; else a count of slices, or the size of one
  Digest blob{};            ///< of all but `freed`
  bool operator==(const OwnerChange&) const = default;

  void append_to(Bytes& journal) const {
    Bytes body{static_cast<std::byte>(kind)};
    append_le(body, owner);
    append(body, blob.to_wire());
    append(journal, journal_frame(body));
  }

  /// Takes the first record off `journal`; nullopt if it is torn or damaged.
  [[nodiscard]] static std::optional<OwnerChange> take_from(ByteView& journal) {
    constexpr std::size_t digest_offset = 9;
    const auto body = take_journal_frame(journal);
    if (!body || body->size() < digest_offset) return std::nullopt;
    const auto digest = Digest::from_wire(body->subspan(digest_offset));
    if (!digest) return std::nullopt;
    return OwnerChange{static_cast<Kind>(body->front()), load_le<std::uint64_t>(body->subspan(1)),
                       *digest};
  }
};

}  // namespace waggle::node
