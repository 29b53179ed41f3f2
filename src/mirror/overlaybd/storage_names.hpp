// Leads from the URL to which a registry has redirected a layer back to the layer's digest. A
// redirect proves nothing, so only bytes count that the URL has delivered. Design:
// docs/internals/streaming.md.
#pragma once

#include "base/blob_layout.hpp"
#include "content/segments/object_version.hpp"
#include "content/shared_lookups.hpp"

#include <optional>
#include <string>
#include <vector>

namespace waggle::mirror {

/// Which stored object has delivered each chunk of one download.
class Deliveries {
 public:
  /// A response has brought the chunk.
  /// @param object  see StorageNames::key_of(); empty if it has none
  /// @param is_taken  the download did not have the chunk, and now has these bytes
  void add(ChunkIndex chunk, const std::string& object, bool is_taken);
  /// True if only object() has brought these chunks. @pre first < end
  [[nodiscard]] bool covers(std::uint32_t first, std::uint32_t end) const;
  /// The first one that was named.
  [[nodiscard]] const std::string& object() const { return object_; }

 private:
  enum class State : std::uint8_t { missing, delivered, foreign };

  std::string object_;
  std::vector<State> chunks_;
};

class StorageNames {
 public:
  /// @param lookups  must outlive the object
  /// @param signature_parameters  see url_identity()
  /// @param is_per_credential  see url_source()
  StorageNames(content::SharedLookups& lookups, std::vector<std::string> signature_parameters,
               bool is_per_credential)
      : lookups_(lookups),
        signature_parameters_(std::move(signature_parameters)),
        is_per_credential_(is_per_credential) {}

  /// Names the object that a response is of. Empty if it needs no name, or can have none.
  [[nodiscard]] std::string key_of(const std::string& url, std::string_view authorization,
                                   const std::string& etag) const;
  /// The download has matched its digest. Nodes that have shared it each name their own extents.
  void keep(const content::Piece& blob, const Deliveries& deliveries);
  /// The blob that has this range of the object. Does no I/O.
  [[nodiscard]] std::optional<Digest> find(const std::string& object, std::uint64_t size,
                                           const ByteRange& range) const;

 private:
  content::SharedLookups& lookups_;
  std::vector<std::string> signature_parameters_;
  bool is_per_credential_;
};

}  // namespace waggle::mirror
