// What a node tells others about itself for `status --all` and `ls --names --all`, and the messages
// that carry it. Format: docs/internals/wire-commands.md.
#pragma once

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "control/reports/pin_report.hpp"
#include "control/snapshots/name_row.hpp"
#include "ops/activity_info.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace waggle::node {

struct NodeReport {
  /// Of more rows, the largest are sent.
  static constexpr std::size_t rows_max = 8192;

  bool is_selected = true;  ///< false: the node lacks a label that the query asks for
  std::string version{};
  bool is_paused = false;
  std::uint64_t cache_bytes = 0;
  std::uint64_t cache_max_bytes = 0;
  std::uint64_t disk_free_bytes = 0;
  ops::Traffic traffic{};
  std::vector<NameRow> rows{};
  bool is_draining = false;
  std::optional<PinReport> pins{};  ///< nullopt: the node does not follow the resource Pin

  [[nodiscard]] Bytes encode() const;
  /// Ignores fields that a later version has appended.
  [[nodiscard]] static std::optional<NodeReport> decode(ByteView bytes);
};

struct ReportMessage {
  static constexpr std::uint64_t report_bytes_max = std::uint64_t{4} << 20U;
  /// The most that a page takes besides its data.
  static constexpr std::size_t page_overhead_bytes = 32;

  enum class Kind : std::uint8_t { query = 1, page };
  Kind kind = Kind::query;
  std::uint64_t id = 0;      ///< random for each query
  std::uint64_t offset = 0;  ///< in the encoded report
  bool wants_rows = false;   ///< of a query
  std::string labels{};      ///< of a query: the selector's label terms
  std::uint64_t size = 0;    ///< of a page: that of the whole report
  Bytes data{};              ///< of a page

  [[nodiscard]] Bytes encode() const;
  [[nodiscard]] static std::optional<ReportMessage> decode(ByteView bytes);
};

}  // namespace waggle::node
