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

/// A blob that can come only from the cache or from its holders, as a part of an object.
/// @param name  here and below: see content::Origin::name()
[[nodiscard]] content::BlobRef blob_of_holders(const Digest& digest, std::uint64_t size,
                                               content::Protocol protocol, std::string name = {});

/// Stores the bytes under their sha256. Returns when they are announced, or after 2 s.
/// @param store  must outlive the coroutine
boost::asio::awaitable<void> store_small_blob(content::BlobStore* store, content::Protocol protocol,
                                              SharedText bytes, std::string name = {});

/// Reads a blob from the cache or from its holders, in 3 s at most; no origin is asked.
/// @param is_new  a node has just stored it, so its announcement may still be under way
boost::asio::awaitable<Result<SmallBlob>> read_small_blob(content::BlobStore* store,
                                                          content::Protocol protocol,
                                                          content::NamedBlob blob, bool is_new,
                                                          std::string name = {});

/// Suspends the calling coroutine.
boost::asio::awaitable<void> sleep_for(Duration time);

}  // namespace waggle::mirror
