// Provenance on disk (docs/internals/cache-format.md) and between nodes
// (docs/internals/wire-claims.md).
#pragma once

#include "base/bytes.hpp"
#include "base/digest.hpp"
#include "node/access/provenance.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::node {

inline constexpr std::string_view provenance_journal_header = "waggle-provenance-1\n";

[[nodiscard]] Bytes encode_provenance_record(const Digest& digest, const Supplier& supplier);
/// Gives each intact record to `found`, also those after a damaged one.
/// @return the number of bytes that belong to no intact record or header
std::size_t decode_provenance_journal(
    ByteView file, const std::function<void(const Digest&, const Supplier&)>& found);

struct ProvenanceMessage {
  enum class Kind : std::uint8_t { question = 1, answer = 2 };
  Kind kind = Kind::question;
  Digest digest;
  std::string place_key{};            ///< of the place that the asker looks for
  std::vector<Supplier> suppliers{};  ///< of an answer
  bool operator==(const ProvenanceMessage&) const = default;

  /// Leaves out the last suppliers if they do not fit.
  [[nodiscard]] Bytes encode(std::size_t bytes_max) const;
  [[nodiscard]] static std::optional<ProvenanceMessage> decode(ByteView bytes);
};

}  // namespace waggle::node
