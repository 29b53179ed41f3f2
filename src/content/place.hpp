// The places that supply content, and the settings that protect what they supply. The rule that
// uses them: docs/internals/security.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace waggle::content {

/// The values of the `protocol` label of the metrics. The numbers are stored and sent.
enum class Protocol : std::uint8_t { oci, overlaybd, huggingface, object };

/// Whose credential a place was asked with. The numbers are stored and sent.
enum class Credential : std::uint8_t { none, node, caller };

/// A unit of access at a server: a repository of a registry or of the Hub, a bucket, or a URL.
/// It holds no secret.
struct Place {
  static constexpr std::size_t text_bytes_max = 256;
  /// In place of a server, for what `waggle publish` has brought in.
  static constexpr std::string_view publication_server = "publication";

  /// A longer text is cut and ends in its hash, so that distinct places stay distinct.
  [[nodiscard]] static Place of(Protocol protocol, std::string_view server, std::string_view name);
  [[nodiscard]] static Place of_publication(std::string_view name) {
    return of(Protocol::object, publication_server, name);
  }

  Protocol protocol = Protocol::oci;  ///< overlaybd stands for all URLs
  std::string server{};               ///< see Origin::id()
  /// "registry/repository", "hf:REPO", "s3://BUCKET", or a URL with a hash in place of its query.
  /// Empty if only the protocol is known.
  std::string name{};
  bool operator==(const Place&) const = default;

  /// 32 hex digits that stand for the place on the wire.
  [[nodiscard]] std::string key() const;
};

/// A place, as one read uses it.
struct Supply {
  Place place;
  Credential credential = Credential::none;
};

/// Which of the `access` settings are `challenge`.
struct AccessPolicy {
  bool mirror = false, huggingface = false, objects = false;

  [[nodiscard]] bool challenges(Protocol protocol) const {
    if (protocol == Protocol::huggingface) return huggingface;
    return protocol == Protocol::object ? objects : mirror;
  }
  [[nodiscard]] bool challenges_any() const { return mirror || huggingface || objects; }
};

}  // namespace waggle::content
