// A page is read as a stored listing of its entries, which knows how to describe a file.
#include "mirror/huggingface/listed_hashes_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "base/text.hpp"
#include "mirror/huggingface/hub_document.hpp"

namespace waggle::mirror {

boost::asio::awaitable<std::optional<HubRecord>> ListedHashes::find(HubRoute file, HubCaller caller,
                                                                    HubRecord described) {
  if (described.commit.empty()) co_return std::nullopt;
  HubRoute route = file.at(described.commit);
  route.kind = HubRoute::Kind::tree;
  const std::size_t slash = route.path.rfind('/');
  route.path.resize(slash == std::string::npos ? 0 : slash);
  const TimePoint deadline = steady_now() + time_max;
  for (std::size_t count = 0; count < pages_max && route.kind == HubRoute::Kind::tree; ++count) {
    const Duration left = deadline - steady_now();
    if (left <= Duration::zero()) break;
    const auto page = co_await read_page(route, caller, left);
    const auto entry = page->listing.entries.find(percent_decoded(file.path));
    if (described.digest && entry != page->listing.entries.end() && entry->second.lfs_oid.empty() &&
        !entry->second.xet_id.empty()) {
      described.xet_id = entry->second.xet_id;
      described.digest.reset();
      co_return described;
    }
    const auto listed = page->listing.answer(file, "");
    if (!listed || listed->record.size > limits::blob_bytes_max) break;
    if (listed->record.status == 200) {
      if (described.size != 0 && described.size != listed->record.size) break;
      co_return listed->record;
    }
    route = parse_hub_route("GET", page->next).at(described.commit);
  }
  co_return std::nullopt;
}

boost::asio::awaitable<std::shared_ptr<const ListedHashes::Page>> ListedHashes::read_page(
    HubRoute route, HubCaller caller, Duration patience) {
  std::erase_if(pages_, [oldest = steady_now() - page_kept_for](const auto& entry) {
    return entry.second->read_at < oldest;
  });
  const std::string key = caller.scope() + route.target();
  if (const auto kept = pages_.find(key); kept != pages_.end()) co_return kept->second;
  const auto answer = co_await read_(route, caller, patience);
  const auto page = std::make_shared<Page>();
  page->read_at = steady_now();
  page->listing.commit = route.revision;
  page->listing.is_public = true;  // the caller may read the file that it asks about
  if (answer && answer->body) {
    const HubDocument document = HubDocument::from_blob(*answer->body);
    page->listing.add_page(document.json);
    page->next = document.next_page;
  }
  if (pages_.size() >= pages_max) pages_.erase(pages_.begin());
  pages_[key] = page;
  co_return page;
}

}  // namespace waggle::mirror
