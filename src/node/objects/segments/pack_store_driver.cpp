// Each record has a checksum, so a read checks only its own bytes and not the chunk around them.
#include "node/objects/segments/pack_store_driver.hpp"

#include "base/io/async_driver.hpp"
#include "content/blob_reader_driver.hpp"
#include "node/blobs/blob_writers_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/system/log_driver.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {
namespace {

constexpr Duration journal_wait_max = std::chrono::seconds(3);

cache::CopyKind kind_of_pack(const PackHead& pack) {
  if (pack.is_for_pin) return cache::CopyKind::pinned_descriptions;
  return pack.is_duplicate ? cache::CopyKind::duplicate_segment : cache::CopyKind::segment;
}

/// Eviction takes whole packs, so one is a small part of the quota.
std::size_t full_pack_bytes(const cache::Catalog& catalog) {
  return std::clamp<std::uint64_t>(catalog.quota_bytes() / 64, 64 * limits::KiB, 8 * limits::MiB);
}

/// "s3://BUCKET/" of "s3://BUCKET/KEY".
std::string_view bucket_of_label(std::string_view label) {
  const std::size_t slash = label.find('/', std::string_view("s3://").size());
  return slash == std::string_view::npos ? label : label.substr(0, slash + 1);
}

}  // namespace

PackStore::PackStore(boost::asio::any_io_executor executor, Deps deps, std::string journal_path)
    : executor_(std::move(executor)),
      deps_(std::move(deps)),
      index_(deps_.writer, std::move(journal_path)) {}

void PackStore::recover() {
  Inventory& inventory = deps_.core.inventory();
  index_.load([&](const Digest& digest) { return inventory.size_here(digest).has_value(); });
  for (const auto& [id, pack] : index_.packs()) {
    if (pack.head) inventory.set_kind(pack.head->digest, kind_of_pack(*pack.head));
  }
  spawn(executor_, maintain());
}

void PackStore::put(const content::CachedRecord& record, const PackedRecord& packed,
                    const content::Supply& supply) {
  const DirectoryKey key = directory_key(record.name);
  // An upload is as dispensable as a duplicate. Its first read confirms it, and stores it again.
  const bool is_unread_upload = (record.is_unread || !record.confirmed) && !record.bytes.empty();
  const bool is_duplicate = record.source == content::Source::peer || is_unread_upload;
  if (unwritten_bytes_ >= unwritten_bytes_max) return index_.remove_record(key);
  const bool is_of_url = supply.place.protocol == content::Protocol::overlaybd;
  const std::string_view name =
      is_of_url ? std::string_view(record.label) : bucket_of_label(record.label);
  auto open = std::ranges::find_if(unwritten_, [&](const auto& entry) {
    const Unwritten& pack = entry.second;
    return !pack.is_closed && pack.head.is_duplicate == is_duplicate && pack.name == name &&
           pack.has_bytes != record.bytes.empty() &&
           (!is_of_url || pack.supply.place == supply.place);
  });
  if (open == unwritten_.end()) {
    Unwritten fresh{std::string(name), supply, {Digest(), is_duplicate, false}, steady_now()};
    fresh.has_bytes = !record.bytes.empty();
    open = unwritten_.emplace(index_.add_pack(), std::move(fresh)).first;
  }
  Bytes& bytes = *open->second.bytes;
  const std::size_t offset = bytes.size();
  append_to_pack(bytes, packed.confirmed_unix_ms, packed.body);
  if (!record.bytes.empty() && record.is_object()) open->second.head.has_objects = true;
  const PackEntry entry{key, static_cast<std::uint32_t>(offset),
                        static_cast<std::uint32_t>(bytes.size() - offset)};
  unwritten_bytes_ += entry.size;
  open->second.entries.push_back(entry);
  index_.add_record(open->first, entry);
  if (bytes.size() + entry.size > full_pack_bytes(deps_.core.inventory().catalog()))
    begin_writing(open->first);
}

void PackStore::begin_writing(PackIndex::PackId id) {
  if (!std::exchange(unwritten_.at(id).is_closed, true)) spawn(executor_, write(id));
}

boost::asio::awaitable<void> PackStore::write(PackIndex::PackId id) {
  Unwritten& pack = unwritten_.at(id);
  // The ranges of a layer get room as the layer would.
  const bool is_dataset = pack.supply.place.protocol != content::Protocol::overlaybd;
  const auto kind =
      is_dataset && pack.listeners.empty() ? kind_of_pack(pack.head) : cache::CopyKind::ordinary;
  auto writing = writes_.write(deps_.writers.create_of_kind(kind), pack.bytes, pack.supply);
  const auto piece = co_await std::move(writing);
  if (piece) {
    deps_.on_named(piece->digest, pack.name);
    pack.head.digest = piece->digest;
    if (pack.head.is_for_pin)
      deps_.core.inventory().set_kind(piece->digest, kind_of_pack(pack.head));
    index_.seal(id, pack.head, std::move(pack.entries));
  } else {
    index_.remove_pack(id);
  }
  unwritten_bytes_ -= pack.bytes->size();
  const auto written = unwritten_.extract(id);
  for (const content::PackListener& listener : written.mapped().listeners) (*listener)(piece);
}

bool PackStore::keep(DirectoryKey key, content::PackListener listener, bool is_for_pin) {
  const auto location = index_.find(key);
  if (!location) return false;
  if (const auto pack = unwritten_.find(location->pack); pack != unwritten_.end()) {
    pack->second.listeners.insert(std::move(listener));
    if (is_for_pin) pack->second.head.is_for_pin = true;
    return true;
  }
  const PackHead head = index_.packs().at(location->pack).head.value_or(PackHead());
  const auto size = deps_.core.inventory().size_here(head.digest);
  if (!size || (is_for_pin && !head.is_for_pin)) return false;
  (*listener)(content::Piece{head.digest, *size});
  return true;
}

boost::asio::awaitable<std::optional<PackedRecord>> PackStore::read(DirectoryKey key) {
  const auto location = index_.find(key);
  if (!location) co_return std::nullopt;
  const Bytes bytes = co_await read_bytes(*location);
  auto record = read_from_pack(bytes);
  if (record || bytes.empty()) co_return record;
  logger(LogModule::objects).warn("a cached object is corrupt on disk; removed it from the cache");
  index_.remove_record(key);
  co_return std::nullopt;
}

boost::asio::awaitable<Bytes> PackStore::read_bytes(PackIndex::Location location) {
  if (const auto pack = unwritten_.find(location.pack); pack != unwritten_.end())
    co_return to_bytes(ByteView(*pack->second.bytes).subspan(location.offset, location.size));
  const auto pack = index_.packs().find(location.pack);
  if (pack == index_.packs().end()) co_return Bytes();
  const Digest digest = pack->second.head.value_or(PackHead()).digest;
  deps_.core.inventory().touch(deps_.core.now(), digest);
  co_return co_await deps_.local.read(digest, location.offset, location.size);
}

boost::asio::awaitable<void> PackStore::flush() {
  const PackIndex::PackId last = unwritten_.empty() ? 0 : unwritten_.rbegin()->first;
  for (const auto& [id, pack] : unwritten_) begin_writing(id);
  while (!unwritten_.empty() && unwritten_.begin()->first <= last)
    co_await sleep_for(std::chrono::milliseconds(2));
  if (deps_.core.inventory().disk().is_writable())
    co_await deps_.writer.await_written(journal_wait_max);
}

boost::asio::awaitable<std::uint64_t> PackStore::remove(
    std::function<bool(std::string_view)> matches) {
  co_await flush();
  std::uint64_t removed = 0;
  const auto packs = index_.entries_by_pack();
  for (const auto& [id, entries] : packs) {
    PackIndex::Location whole{id, 0, 0};
    for (const PackEntry& entry : entries)
      whole.size = std::max(whole.size, entry.offset + entry.size);
    const Bytes bytes = co_await read_bytes(whole);
    for (const PackEntry& entry : entries) {
      if (bytes.empty()) break;
      const auto packed = read_from_pack(ByteView(bytes).subspan(entry.offset, entry.size));
      const auto record = decode_record(packed ? ByteView(packed->body) : ByteView());
      if (record && !matches(record->label)) continue;
      index_.remove_record(entry.key);
      removed += record ? record->bytes.size() : 0;
    }
    co_await sleep_for(std::chrono::milliseconds(1));  // clients come first
  }
  drop_useless_packs();
  co_return removed;
}

boost::asio::awaitable<void> PackStore::maintain() {
  for (;;) {
    co_await sleep_for(std::chrono::seconds(1));
    for (const auto& [id, pack] : unwritten_) {
      if (steady_now() - pack.opened >= open_time_max) begin_writing(id);
    }
    drop_useless_packs();
    index_.upkeep();
  }
}

void PackStore::drop_useless_packs() {
  Inventory& inventory = deps_.core.inventory();
  std::size_t count = index_.record_count();
  std::vector<std::pair<PackIndex::PackId, Digest>> useless;
  for (const auto& [id, pack] : index_.packs()) {
    if (!pack.head ||
        (pack.record_count > 0 && count <= records_max && inventory.size_here(pack.head->digest)))
      continue;
    useless.emplace_back(id, pack.head->digest);
    count -= pack.record_count;
  }
  for (const auto& [id, digest] : useless) {
    index_.remove_pack(id);
    inventory.remove(deps_.core.now(), digest);
  }
  if (!useless.empty()) deps_.core.pump();
}

}  // namespace waggle::node
