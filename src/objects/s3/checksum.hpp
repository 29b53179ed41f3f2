// The checksum algorithms of the x-amz-checksum-* headers.
#pragma once

#include "base/bytes.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::mirror::s3 {

inline constexpr std::string_view checksum_prefix = "x-amz-checksum-";

enum class ChecksumAlgorithm : std::uint8_t { crc32, crc32c, crc64nvme, md5, sha1, sha256, sha512 };

/// @param name  "CRC32", in any letter case
[[nodiscard]] std::optional<ChecksumAlgorithm> parse_checksum_algorithm(std::string_view name);
/// The algorithm of a header such as x-amz-checksum-crc32; nullopt for any other header.
[[nodiscard]] std::optional<ChecksumAlgorithm> algorithm_of_header(std::string_view header_name);
/// "CRC32".
[[nodiscard]] std::string_view checksum_name(ChecksumAlgorithm algorithm);
/// "x-amz-checksum-crc32".
[[nodiscard]] std::string checksum_header(ChecksumAlgorithm algorithm);
[[nodiscard]] std::size_t checksum_size(ChecksumAlgorithm algorithm);
[[nodiscard]] bool is_crc(ChecksumAlgorithm algorithm);

/// A running checksum. Results are big-endian, as S3 encodes them.
class Checksum {
 public:
  explicit Checksum(ChecksumAlgorithm algorithm);
  Checksum(Checksum&& other) noexcept;
  Checksum& operator=(Checksum&& other) noexcept;
  ~Checksum();

  [[nodiscard]] ChecksumAlgorithm algorithm() const { return algorithm_; }
  void update(ByteView bytes);
  /// Call it once, after the last update().
  [[nodiscard]] Bytes finish();

 private:
  struct State;
  ChecksumAlgorithm algorithm_;
  std::unique_ptr<State> state_;
};

/// The CRC of two byte strings in a row, from the CRC of each. Cost O(log second_size).
/// @pre is_crc(algorithm), and both CRCs have checksum_size(algorithm) bytes
[[nodiscard]] Bytes combine_crcs(ChecksumAlgorithm algorithm, ByteView first, ByteView second,
                                 std::uint64_t second_size);

}  // namespace waggle::mirror::s3
