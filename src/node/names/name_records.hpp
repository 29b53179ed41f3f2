// Facts about names, in a replicated table of their own. A core.
// Format: docs/internals/name-records.md.
#pragma once

#include "base/msg.hpp"
#include "table/table_core.hpp"

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace waggle::node {

enum class RecordKind : std::uint8_t {
  version,
  removal,
  pin,
  refusal,
  access,
  unpin,
  refutation,
  wanted
};

struct NameChange {
  RecordKind kind;
  std::string key;
  std::optional<Bytes> value{};  ///< nullopt: a tombstone
};
using NameChanges = std::vector<NameChange>;

/// Reads the table. Costs nothing to make or copy.
class NameRecords {
 public:
  static constexpr std::size_t versions_max = 131'072;
  static constexpr std::size_t pins_max = 65'536;
  static constexpr std::size_t refusals_max = 65'536;
  static constexpr std::size_t refutations_max = 65'536;
  static constexpr std::size_t unpins_max = 4096;
  static constexpr std::size_t tombstones_max = 262'144;
  static constexpr std::size_t value_bytes_max = content::StoredObject::header_bytes_max;

  /// @param table  must outlive the object
  explicit NameRecords(const objects::RecordTable& table) : table_(&table) {}

  /// Turns the settings of a table into those for name records.
  [[nodiscard]] static objects::TableConfig configure(objects::TableConfig config);
  /// `done` runs once, when the changes are on this node's disk and the responsive members have
  /// them.
  static void write(objects::TableCore& core, TimePoint now, const NameChanges& changes,
                    objects::TableCore::Written done);
  /// For names that may be long or secret.
  [[nodiscard]] static std::string hashed(std::string_view name);
  /// A reader of a value's fields. Later releases may append further ones.
  [[nodiscard]] static MsgReader fields_of(ByteView value);
  /// Fail the reader on bad input.
  [[nodiscard]] static content::Piece read_piece(MsgReader& in);
  [[nodiscard]] static NodeId read_node(MsgReader& in);

  void scan(RecordKind kind, std::string_view prefix,
            const std::function<void(std::string_view key, ByteView value)>& visit) const;
  [[nodiscard]] bool contains(RecordKind kind, std::string_view key) const;
  /// nullopt if there is no record, or only a tombstone.
  [[nodiscard]] std::optional<ByteView> find(RecordKind kind, std::string_view key) const;
  /// The rest of the greatest key with this prefix, if that is a tombstone.
  [[nodiscard]] std::optional<std::string_view> last_tombstone(RecordKind kind,
                                                               std::string_view prefix) const;
  [[nodiscard]] std::size_t count(RecordKind kind) const;
  /// The records of each kind that has values, and the tombstones of all kinds.
  [[nodiscard]] std::vector<std::pair<std::string, std::size_t>> counts() const;
  /// Changes with every record.
  [[nodiscard]] std::uint64_t hash() const { return table_->root_hash(); }

 private:
  const objects::RecordTable* table_;
};

}  // namespace waggle::node
