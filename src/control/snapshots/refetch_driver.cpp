// A blob without room would be read, and not kept, at every upkeep.
#include "control/snapshots/refetch_driver.hpp"

#include "content/blob_reader_driver.hpp"
#include "content/small_blobs_driver.hpp"
#include "naming/content_name.hpp"
#include "node/core/core_loop_driver.hpp"

namespace waggle::node {

std::string exact_name_of(const std::string& shown, const std::string& version) {
  mirror::ContentName name = mirror::read_content_name(shown);
  if (auto* model = std::get_if<mirror::ModelReference>(&name)) model->revision = version;
  if (auto* image = std::get_if<mirror::ImageName>(&name)) image->reference = version;
  if (auto* publication = std::get_if<mirror::PublicationName>(&name))
    publication->version = version;
  return mirror::shown_name(name);
}

boost::asio::awaitable<void> fetch_from_holders(CoreLoop* core, content::BlobStore* store,
                                                Digest digest) {
  const std::uint64_t size = core->distributor().known_size(digest).value_or(0);
  if (size == 0 || core->inventory().space_of(size) > core->inventory().blob_room_bytes())
    co_return;
  const auto deadline = [] { return std::chrono::steady_clock::now() + std::chrono::seconds(30); };
  const auto reader = store->open(mirror::blob_of_holders(digest, size, {}), std::nullopt);
  const auto info = co_await reader->open(deadline());
  for (std::uint64_t at = 0; info && at < size;) {
    const mirror::ByteRange rest{at, size - 1};
    const auto part = co_await reader->next(rest, deadline());
    if (!part) break;
    at += part->size;
  }
}

}  // namespace waggle::node
