// The download half of the xet protocol, for files that are cut into equal terms. A core.
// Design: docs/internals/xet.md. Source: xet-core 1.6.
#pragma once

#include "base/limits.hpp"
#include "http/range.hpp"
#include "mirror/huggingface/hub_route.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::mirror {

/// The largest chunk that hf_xet accepts.
inline constexpr std::uint64_t xet_chunk_bytes = 128 * limits::KiB;
/// A term is what one data request fetches. Terms of 64 MiB cost the client half as much again.
inline constexpr std::uint64_t xet_term_bytes = 8 * limits::MiB;
/// For 128 GiB. hf_xet asks for 16 GB at most.
inline constexpr std::uint64_t xet_plan_terms_max = 16384;
/// No repository's name begins like this.
inline constexpr std::string_view xet_store_path = "/-/xet";

struct XetRequest {
  enum class Kind : std::uint8_t { token, plan, data, telemetry, unknown };
  Kind kind = Kind::unknown;
  HubRoute repository{};   ///< of a token: an `info` route
  std::string file_id{};   ///< of a plan
  unsigned version = 1;    ///< of a plan
  std::uint64_t term = 0;  ///< of data
  std::string grant{};     ///< of data

  /// nullopt if the request is neither for the store nor for a repository's read token.
  [[nodiscard]] static std::optional<XetRequest> parse(std::string_view method,
                                                       std::string_view target);
};

[[nodiscard]] std::string xet_token_target(const HubRoute& route);

/// The last of several terms has only about 1 MiB: it waits for the proof, and the client then has
/// little left to do.
[[nodiscard]] std::uint64_t xet_term_count(std::uint64_t file_size);
/// @pre term < xet_term_count(file_size)
[[nodiscard]] ByteRange xet_term_range(std::uint64_t term, std::uint64_t file_size);
/// The size of so many bytes with their chunk headers.
[[nodiscard]] std::uint64_t xet_framed_size(std::uint64_t bytes);
/// Of an uncompressed chunk. @pre 0 < bytes <= xet_chunk_bytes
[[nodiscard]] std::string xet_chunk_header(std::uint64_t bytes);

struct XetPlan {
  unsigned version = 1;
  std::uint64_t file_size = 0;
  ByteRange range;
  std::string store_url;
  std::string grant;
  /// The xorb ids follow from it. hf_xet 1.2 needs the same ones when it renews a URL, and keeps
  /// chunks under them.
  std::string salt{};

  /// @pre range.last < file_size
  [[nodiscard]] std::string to_json() const;
};

}  // namespace waggle::mirror
