// What the Hub answered, in a form that fits a NAME record: docs/internals/wire-claims.md.
#pragma once

#include "base/digest.hpp"
#include "content/name_service.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::mirror {

/// A file that is known only by its git id is verified in memory, up to this size.
inline constexpr std::uint64_t hub_git_file_bytes_max = 32 * 1024 * 1024;

/// The Hub keeps no larger file in git.
inline constexpr std::uint64_t hub_own_git_bytes_max = 10 * 1024 * 1024;

struct HubRecord {
  unsigned status = 200;
  std::string commit;      ///< empty if the answer names none
  std::string error_code;  ///< X-Error-Code of a refusal
  std::string git_id;      ///< git's SHA-1 or SHA-256; some mirrors give the plain hash
  /// The sha256 of an LFS file or of a stored body. Not set for a file with a git_id, nor for one
  /// whose ETag is no hash.
  std::optional<Digest> digest;
  std::uint64_t size = 0;  ///< bytes
  std::string message{};   ///< X-Error-Message; a name has no room for it
  /// Empty if the file has none; nullopt if that is unknown, as in the records of release 0.4.0.
  std::optional<std::string> xet_id{};
  bool operator==(const HubRecord&) const = default;

  /// Takes an ETag or X-Linked-Etag: 64 hex digits are a sha256, 40 a git sha1.
  void set_entity_tag(std::string_view header);
  /// A xet file without a sha256, as in a "Xet V2" repository.
  [[nodiscard]] bool is_xet_only() const {
    return !digest && !commit.empty() && !xet_id.value_or("").empty();
  }
  /// Ignores text that is not a word of up to 40 letters.
  void set_error_code(std::string_view header);
  /// The hash that clients know the file by; empty if there is none.
  [[nodiscard]] std::string entity_tag() const;
  /// True if the hash is enough to verify and store the file.
  [[nodiscard]] bool is_cacheable() const {
    return digest || (!git_id.empty() && size <= hub_git_file_bytes_max);
  }
  /// True if the Hub itself would have named another hash.
  [[nodiscard]] bool lacks_hub_hash() const {
    return !digest && (git_id.empty() || size > hub_own_git_bytes_max);
  }
  /// True if `content` has this size and hash.
  [[nodiscard]] bool describes(std::string_view content) const;
  /// True if it says what a commit holds or lacks, and so nothing about the caller.
  [[nodiscard]] bool is_about_content() const {
    return status == 200 || (status == 404 && error_code == "EntryNotFound");
  }

  /// True if it denies the caller access, or is a 404 that the Hub has not explained.
  [[nodiscard]] bool is_refusal() const {
    return status == 401 || status == 403 ||
           (status == 404 && (error_code.empty() || error_code == "RepoNotFound"));
  }
  /// True for a refusal whose message says more than its code.
  [[nodiscard]] bool needs_message() const {
    return status >= 400 && !error_code.ends_with("NotFound");
  }

  [[nodiscard]] content::NamedBlob to_name() const;
  [[nodiscard]] static std::optional<HubRecord> from_name(const content::NamedBlob& name);
};

/// The id of a git blob with this content, in hex. @source git's gitformat-pack, "Object types"
[[nodiscard]] std::string git_sha1_of(std::string_view content);
[[nodiscard]] std::string git_sha256_of(std::string_view content);
[[nodiscard]] std::string plain_sha1_of(std::string_view content);

}  // namespace waggle::mirror
