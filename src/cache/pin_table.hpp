// Which images keep which blobs from being evicted. A core; the text of a blob's entry is its file
// under pins/ (docs/internals/cache-format.md).
#pragma once

#include "base/digest.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::cache {

/// One pinned image.
struct ImagePin {
  Digest root;       ///< of the manifest or index that the name resolved to
  std::string name;  ///< "registry/repository:tag" or with "@digest"; empty when it is not known
  auto operator<=>(const ImagePin&) const = default;
};

/// A blob is pinned while an image holds it or it has a bare pin, which names no image.
/// An image is pinned by commands, by *owners* such as a Kubernetes Pin, or by both. Each of them
/// ends only its own pin. Where an owner is a parameter, the empty text stands for commands.
class PinTable {
 public:
  using Filter = std::function<bool(const ImagePin&)>;
  /// The digests that a blob refers to if it is a manifest or an index; else none.
  using References = std::function<std::vector<Digest>(const Digest&)>;

  /// Takes over a pin file. An empty file, and any line that names no image, is a bare pin.
  void load(const Digest& blob, std::string_view text);
  /// Turns each manifest with a bare pin, and what it refers to, into an image without a name.
  void group_bare_pins(const References& references);

  /// @pre image.name and the owner have no control character
  void add(const ImagePin& image, const Digest& blob, const std::string& owner = {});
  /// Notes that the pin was asked for by this version, so newer ones do not replace it. The note
  /// ends with the pin.
  /// @pre holds_for("", image, blob), and the version is a digest
  void fix(const ImagePin& image, const Digest& blob, const std::string& version);
  [[nodiscard]] bool is_fixed(const ImagePin& image, const Digest& blob) const;
  /// Ends the owner's pins of the matching images. O(blobs). @return whether there was one
  bool remove(const Filter& matches, const std::string& owner = {});
  void remove_bare(const Digest& blob);
  /// Ends all pins that commands have made on this blob.
  void remove_blob(const Digest& blob);
  /// The blobs whose entries changed since the last call; load() does not count.
  [[nodiscard]] std::set<Digest> take_changed();

  [[nodiscard]] bool is_pinned(const Digest& blob) const { return entries_.contains(blob); }
  [[nodiscard]] bool contains(const ImagePin& image) const;
  /// By a command or for any owner.
  [[nodiscard]] bool holds(const ImagePin& image, const Digest& blob) const;
  [[nodiscard]] bool holds_for(const std::string& owner, const ImagePin& image,
                               const Digest& blob) const;
  /// Those that hold each of these blobs for the image, commands included.
  [[nodiscard]] std::set<std::string> holders_of(const ImagePin& image,
                                                 const std::vector<Digest>& blobs) const;
  /// The owners, without commands, and their images. O(blobs).
  [[nodiscard]] std::map<std::string, ImagePin> owners() const;
  /// Each image with its blobs. O(blobs).
  [[nodiscard]] std::map<ImagePin, std::vector<Digest>> images() const;
  [[nodiscard]] bool has_bare_pins() const;
  [[nodiscard]] std::vector<Digest> blobs() const;
  [[nodiscard]] std::set<ImagePin> images_of(const Digest& blob) const;
  /// The content of the blob's pin file. @pre is_pinned(blob)
  [[nodiscard]] std::string text_of(const Digest& blob) const;

 private:
  struct Entry {
    std::map<ImagePin, std::set<std::string>> images;  ///< each with its owners; at least one
    bool is_bare = false;
    std::map<ImagePin, std::string> fixed_versions;

    /// @return whether the owner had a pin of a matching image
    bool remove(const Filter& matches, const std::string& owner);
    [[nodiscard]] bool is_empty() const { return images.empty() && !is_bare; }
  };

  std::map<Digest, Entry> entries_;  ///< none is without an image or a bare pin
  std::set<Digest> changed_;
};

}  // namespace waggle::cache
