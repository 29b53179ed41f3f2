// How users name a publication: waggle://NAME[@VERSION].
#pragma once

#include "trees/file_error.hpp"

#include <string>
#include <string_view>

namespace waggle::mirror {

/// The `waggle get` of 0.4.0 copies from a volume whose directory's last part begins so. Nothing is
/// mounted there, and waggled hashes all files of such a volume.
inline constexpr std::string_view copied_volume_prefix = ".waggle-get-";

struct PublicationName {
  static constexpr std::string_view scheme = "waggle://";
  static constexpr std::size_t version_digits_min = 12;

  std::string name;       ///< with the scheme
  std::string version{};  ///< "sha256:" and 12 to 64 hex digits; empty: the newest

  [[nodiscard]] static bool is_meant(std::string_view typed);
  [[nodiscard]] static FileResult<PublicationName> parse(std::string_view typed);
  /// "alice" of waggle://alice/model; empty if the name has only one part.
  [[nodiscard]] std::string user_part() const {
    const std::size_t slash = name.find('/', scheme.size());
    return slash == std::string::npos ? "" : name.substr(scheme.size(), slash - scheme.size());
  }
  [[nodiscard]] std::string to_string() const {
    return version.empty() ? name : name + "@" + version;
  }
};

}  // namespace waggle::mirror
