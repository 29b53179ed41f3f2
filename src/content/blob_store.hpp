// The node's content as protocol handlers see it: blobs by digest, served from the cache or fetched
// once for the whole cluster. The node implements it. Everything runs on the node's one thread.
#pragma once

#include "base/digest.hpp"
#include "content/blob_reader.hpp"
#include "content/place.hpp"
#include "content/read_policy.hpp"
#include "http/range.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::content {

class Origin;
class ProvisionalBlob;

struct BlobRef {
  Digest digest;
  /// The size in bytes if the handler knows it. Used when the origin sends no length.
  std::optional<std::uint64_t> size;
  /// Where the blob is fetched if the cluster lacks it. Never null.
  std::shared_ptr<const Origin> origin;
  ReadPolicy policy;
  /// The tag of the image that the blob belongs to, if the handler knows it. Only for display.
  std::string tag{};
  /// The origin's place has said that this caller may read this blob, or an operator asks. Without
  /// that, a protocol that is set to `challenge` gets no byte.
  bool is_approved = false;
};

class BlobStore {
 public:
  virtual ~BlobStore() = default;

  /// False until the content index is ready, and while draining.
  [[nodiscard]] virtual bool ready() const = 0;
  /// True once the node is leaving: handlers should begin nothing new.
  [[nodiscard]] virtual bool draining() const = 0;
  /// True while an operator has paused the node: what has a server is neither shared nor cached.
  [[nodiscard]] virtual bool paused() const { return false; }
  /// False while the disk takes no new blob. What other nodes hold is then read through memory.
  [[nodiscard]] virtual bool can_store() const { return true; }
  /// True if the blob is complete here or is being read. Handlers serve such a blob even when the
  /// store is not ready(), because a client that reads in pieces asks for the later pieces only
  /// where it got the first.
  [[nodiscard]] virtual bool still_serves(const Digest& digest) const = 0;
  /// True if such a caller may have received wrong bytes of the blob from this node, before its
  /// proof.
  [[nodiscard]] virtual bool is_tainted(const BlobRef& /*blob*/) const { return false; }
  /// The blob's size and source if this node or the content index knows them. Does no I/O.
  /// Access is not checked, so a client must learn a size from open() instead.
  [[nodiscard]] virtual std::optional<BlobInfo> known(const Digest& digest) const = 0;
  /// True if this node or a responsive member has the blob. known() also counts members that have
  /// just left or failed. Does no I/O.
  [[nodiscard]] virtual bool is_available(const Digest& digest) const {
    return known(digest).has_value();
  }
  /// This node, as text for expect_holder() on another node.
  [[nodiscard]] virtual std::string holder_name() const { return {}; }
  /// That node has the blob, so open() need not wait for its announcement.
  virtual void expect_holder(const Digest& /*digest*/, std::uint64_t /*size*/,
                             std::string_view /*name*/) {}

  /// The place has delivered these bytes to a BlobWriter. Call it before the commit.
  virtual void note_supplier(const Digest& /*digest*/, const Supply& /*supply*/) {}

  /// Stores bytes that an origin has delivered and that have the blob's digest. `done` runs when
  /// the blob is announced or cannot be stored, perhaps inside the call.
  virtual void put(const BlobRef& /*blob*/, std::shared_ptr<const std::string> /*bytes*/,
                   std::function<void()> done) {
    done();
  }

  /// Opens a reader; never null. Readers must be destroyed before the store. If the cluster's
  /// copies are not for this caller, the reader gives what the caller's origin delivers.
  /// @param range  what the client will read, which is fetched first; nullopt: all of the blob.
  ///               Clients often abandon an open range, so it is not fetched to its end for them.
  [[nodiscard]] virtual std::unique_ptr<BlobReader> open(
      const BlobRef& blob, const std::optional<mirror::RangeSpec>& range) = 0;

  /// Content whose digest is unknown. Null if this store cannot share such content.
  /// @param on_end  runs inside an event of the node, once the blob is stored or cannot be
  [[nodiscard]] virtual std::shared_ptr<ProvisionalBlob> open_provisional(
      const Callback<Digest>& /*on_end*/) {
    return nullptr;
  }

  /// Opens content whose digest is unknown. It goes from the origin to this one client and is not
  /// verified, cached or shared.
  /// @param range  the reader delivers exactly this range, or fails
  [[nodiscard]] virtual std::unique_ptr<BlobReader> pass_through(
      std::shared_ptr<const Origin> origin, Protocol protocol,
      const std::optional<mirror::RangeSpec>& range) = 0;
};

}  // namespace waggle::content
