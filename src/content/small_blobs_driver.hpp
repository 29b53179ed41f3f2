// Blobs that a handler holds in memory whole, such as a JSON document: writing one into the store,
// from where the cluster gets it, and reading one back.
#pragma once

#include "base/time.hpp"
#include "content/blob_store.hpp"
#include "content/name_service.hpp"

#include <boost/asio/awaitable.hpp>

#include <memory>
#include <string>

namespace waggle::mirror {

using SharedText = std::shared_ptr<const std::string>;

struct SmallBlob {
  SharedText bytes;
  content::Source source = content::Source::local;
};

/// What a blob without a server belongs to.
struct BlobOwner {
  content::Protocol protocol = content::Protocol::object;
  std::string name{};        ///< see content::Origin::name()
  content::Supply supply{};  ///< see content::Origin::supply()
  /// Null, or where the blob is fetched if its holders fail or are slow.
  std::shared_ptr<const content::Origin> fallback{};
  bool is_sparse = false;  ///< see content::is_sparse()
  content::Urgency urgency = content::Urgency::awaited;
};

/// A blob that can come only from the cache or from its holders, as a part of an object.
[[nodiscard]] content::BlobRef blob_of_holders(const Digest& digest, std::uint64_t size,
                                               BlobOwner owner);

/// Stores the bytes under `digest`, their sha256. Returns when they are announced, or after 2 s.
/// @param store  must outlive the coroutine
boost::asio::awaitable<void> store_small_blob(content::BlobStore* store, BlobOwner owner,
                                              SharedText bytes, Digest digest);

/// Reads a blob from the cache or from its holders, in 3 s at most; no origin is asked.
/// @param is_new  a node has just stored it, so its announcement may still be under way
boost::asio::awaitable<Result<SmallBlob>> read_small_blob(content::BlobStore* store,
                                                          BlobOwner owner, content::NamedBlob blob,
                                                          bool is_new);

}  // namespace waggle::mirror
