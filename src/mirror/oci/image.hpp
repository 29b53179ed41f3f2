// Names of images and the little that a client reads of their manifests.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::mirror {

/// "nginx", "ghcr.io/org/app:v1", "registry.local:5000/app@sha256:...".
struct ImageName {
  std::string registry = "docker.io";
  std::string repository;
  std::string reference = "latest";  ///< tag or digest
  /// Also takes a name as it is pasted: see bare_name. The host and the digest may be in upper
  /// case, and a URL may be that of the manifest. nullopt for what is no image name.
  /// @param problem  gets the cause of a nullopt
  /// @source docker's reference grammar: the first part is a host when it holds a dot or a colon,
  /// or is "localhost"
  [[nodiscard]] static std::optional<ImageName> parse(std::string_view text,
                                                      std::string* problem = nullptr);
  [[nodiscard]] bool is_by_digest() const { return reference.find(':') != std::string::npos; }
  /// With all defaults filled in: "docker.io/library/nginx:latest".
  [[nodiscard]] std::string to_string() const;
};

struct ImageBlob {
  std::string digest;
  std::uint64_t size = 0;
  /// Clients can do without the registry's copy: a foreign layer, inline data, or `{}`.
  bool is_optional = false;
  std::string data{};     ///< the inline content, decoded and not verified
  bool is_layer = false;  ///< not the configuration, and not the `{}` of an artifact without layers
  std::string path{};     ///< of a layer that is one plain file; not checked
};
struct Manifest {
  std::vector<ImageBlob> blobs;  ///< configuration and layers
  std::string platform_digest;   ///< of an image index: the manifest to read instead; else empty
};
/// The machine this program was compiled for, as OCI names it. @source Go's GOARCH
#if defined(__aarch64__)
inline constexpr std::string_view own_architecture = "arm64";
#elif defined(__riscv)
inline constexpr std::string_view own_architecture = "riscv64";
#elif defined(__s390x__)
inline constexpr std::string_view own_architecture = "s390x";
#elif defined(__powerpc64__)
inline constexpr std::string_view own_architecture = "ppc64le";
#else
inline constexpr std::string_view own_architecture = "amd64";
#endif

/// What a manifest or an index refers to.
struct ImageDocument {
  std::vector<ImageBlob> blobs;
  std::vector<ImageBlob> manifests;  ///< the entries of an index that this machine needs
  std::vector<ImageBlob> other_manifests;
  bool is_signed = false;  ///< Docker schema 1 with signatures: its bytes do not have its digest
};
/// Reads OCI manifests, indexes and artifact manifests and Docker's schemas 1 and 2, by their
/// members and not by `mediaType`. Of an index it chooses the best entry for linux/`architecture`;
/// without one, every entry that names no platform; without those, the first. Attestations come
/// last. nullopt for any other document.
/// @source OCI image-spec: manifest.md, image-index.md, descriptor.md
[[nodiscard]] std::optional<ImageDocument> read_image_document(std::string_view json,
                                                               std::string_view architecture);

/// read_image_document for callers that follow a single manifest.
/// @param architecture  such as own_architecture; without a match an index gives its first
/// nullopt for what is neither manifest nor index.
[[nodiscard]] std::optional<Manifest> read_manifest(std::string_view json,
                                                    std::string_view architecture);

}  // namespace waggle::mirror
