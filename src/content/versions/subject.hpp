// What a write changes and what a cached answer depends on, as hashes that all nodes compute alike.
// Format: docs/internals/wire-writes.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace waggle::content {

/// The highest 16 bits are its scope: a hash of the bucket and the key's first directory.
using SubjectId = std::uint64_t;

[[nodiscard]] constexpr std::uint16_t scope_of(SubjectId id) {
  return static_cast<std::uint16_t>(id >> 48U);
}
/// Undoes the three functions below.
[[nodiscard]] constexpr SubjectId plain_id(SubjectId id) { return id & ~SubjectId{3}; }
/// Stands for a write of `id` whose outcome is unknown.
[[nodiscard]] constexpr SubjectId attempt_of(SubjectId id) { return plain_id(id) | 1U; }
/// A notice to the holders of the object `id` that its cached bytes are of no more use.
[[nodiscard]] constexpr SubjectId deletion_of(SubjectId id) { return plain_id(id) | 2U; }
/// A notice to them that a read of the deleted object is still running.
[[nodiscard]] constexpr SubjectId last_read_of(SubjectId id) { return plain_id(id) | 3U; }
[[nodiscard]] constexpr bool is_notice(SubjectId id) { return (id & 2U) != 0; }

/// An object or a listing. Buckets are named as the store does. The endpoint is left out, because
/// nodes may reach one store by different addresses; a collision costs one request.
struct Subject {
  /// A write of this changes all subjects.
  static constexpr SubjectId everything = 4;
  /// A listing of a deeper directory depends on all writes below its ancestor at this depth.
  static constexpr std::size_t directory_depth_max = 4;

  SubjectId item = 0;    ///< 0: no write through a node can change it, as for a plain URL
  SubjectId bucket = 0;  ///< written if the changed keys are unknown

  [[nodiscard]] static Subject of_object(std::string_view bucket, std::string_view key);
  [[nodiscard]] static Subject of_listing(std::string_view bucket, std::string_view prefix);
  /// The object, then the listings that may name it.
  [[nodiscard]] static std::vector<SubjectId> changed_by(std::string_view bucket,
                                                         std::string_view key);
  [[nodiscard]] bool is_writable() const { return item != 0; }
};

}  // namespace waggle::content
