// One row of the object table, as it is sent and journalled. Format:
// docs/internals/objects-format.md.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/msg.hpp"
#include "content/object_table.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::objects {

using content::Piece;
using content::StoredObject;

/// A hybrid logical clock is Unix milliseconds shifted left by this, plus a counter.
inline constexpr unsigned clock_counter_bits = 16;
inline constexpr std::uint64_t clock_max = std::uint64_t{1} << 62U;

/// Joins a space and a key. The names of one space are adjacent and sort as their keys do.
[[nodiscard]] std::string make_name(std::string_view space, std::string_view key);
/// @pre `name` comes from make_name()
[[nodiscard]] std::string_view space_of(std::string_view name);
[[nodiscard]] std::string_view key_of(std::string_view name);

/// Chooses the name's hash bucket, and stands for the name in messages.
[[nodiscard]] std::uint64_t hash_of_name(std::string_view name);

/// Identifies one write.
struct Version {
  std::uint64_t clock = 0;
  std::uint64_t writer = 0;  ///< see Versions
  bool operator==(const Version&) const = default;
};

struct Record {
  std::string name;
  Version version;
  content::ObjectTable::Object object;  ///< null: a tombstone
  std::vector<NodeId> holders;          ///< ascending; empty if and only if there are no pieces
  std::uint32_t revision = 0;           ///< raised whenever the holders change
  std::uint32_t encoded_bytes = 0;      ///< set by seal()
  std::uint64_t hash = 0;               ///< of the encoding; set by seal()

  /// Call it after changing a field.
  void seal();
  /// The order in which records of one name replace each other. It is total.
  [[nodiscard]] bool wins_over(const Record& other) const;
  [[nodiscard]] bool has_holder(const NodeId& node) const;
  [[nodiscard]] const std::vector<Piece>& pieces() const;

  [[nodiscard]] Bytes encode() const;
  /// The result is sealed.
  [[nodiscard]] static Result<Record> decode(ByteView bytes);
};

/// True if the object keeps the limits and rules of StoredObject.
[[nodiscard]] bool is_well_formed(const StoredObject& object);

void write_pieces(MsgWriter& out, const std::vector<Piece>& pieces);
/// Fails `in` on bad input.
[[nodiscard]] std::vector<Piece> read_pieces(MsgReader& in);

}  // namespace waggle::objects
