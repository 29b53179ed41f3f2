// Evictions are not journalled: a rewrite leaves out the blobs that have gone.
#include "node/objects/segments/cached_segments_driver.hpp"

#include "base/io/async_driver.hpp"
#include "node/access/provenance_store_driver.hpp"
#include "node/blobs/blob_writers_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/core/core_loop_driver.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {
namespace {

void append_slices(const Digest& whole, const cache::SliceTable::Parts& parts, Bytes& out) {
  OwnerChange{OwnerChange::Kind::whole, parts.size(), whole}.append_to(out);
  for (const auto& [digest, size] : parts)
    OwnerChange{OwnerChange::Kind::slice, size, digest}.append_to(out);
}

cache::SliceTable::Parts take_slices(std::uint64_t count, ByteView& journal) {
  cache::SliceTable::Parts parts;
  for (ByteView rest = journal; parts.size() < count; journal = rest) {
    const auto change = OwnerChange::take_from(rest);
    if (!change || change->kind != OwnerChange::Kind::slice) break;
    parts.emplace_back(change->blob, change->owner);
  }
  return parts;
}

}  // namespace

CachedSegments::CachedSegments(const Deps& deps, std::string journal_path)
    : deps_(deps),
      journal_(deps.writer, std::move(journal_path),
               {std::string(owner_journal_header), 128 * limits::MiB,
                "may keep the cached copies of objects that are deleted later"},
               [this] { return snapshot(); }) {
  deps_.local.on_peer_read([this](const Digest& blob) {
    owners_.note_peer_read(deps_.core.now(), blob);
    note_read(blob);
  });
}

CachedSegments::~CachedSegments() { deps_.local.on_peer_read({}); }

void CachedSegments::recover(const boost::asio::any_io_executor& executor) {
  static_cast<void>(journal_.load([this](ByteView file) {
    if (!as_text(file).starts_with(owner_journal_header)) return false;
    file = file.subspan(owner_journal_header.size());
    while (const auto change = OwnerChange::take_from(file)) replay(*change, file);
    return file.empty();
  }));
  spawn(executor, maintain());
}

void CachedSegments::replay(const OwnerChange& change, ByteView& rest) {
  switch (change.kind) {
    case OwnerChange::Kind::whole:
      deps_.core.inventory().add_slices(deps_.core.now(), change.blob,
                                        take_slices(change.owner, rest));
      break;
    case OwnerChange::Kind::slice:
      break;
    case OwnerChange::Kind::linked:
      owners_.link(change.owner, change.blob);
      break;
    case OwnerChange::Kind::freed:
      owners_.unlink(change.owner);
      break;
    case OwnerChange::Kind::uploaded:
      deps_.core.inventory().set_kind(change.blob, cache::CopyKind::unread_upload);
      // This frees the parts of an upload that was never completed.
      static_cast<void>(owners_.lease_blob(change.blob));
      break;
    case OwnerChange::Kind::read:
      deps_.core.inventory().set_kind(change.blob, cache::CopyKind::segment);
      break;
  }
}

std::unique_ptr<content::BlobWriter> CachedSegments::create_upload_writer() {
  return deps_.writers.create_of_kind(cache::CopyKind::unread_upload);
}

CachedSegments::Lease CachedSegments::lease_upload(const Digest& blob) {
  if (is_unread(blob)) {
    record({OwnerChange::Kind::uploaded, 0, blob});
  } else if (!owners_.is_owned(blob)) {
    return nullptr;  // it was here before, for an unknown reason
  }
  return owners_.lease_blob(blob);
}

void CachedSegments::release(const Digest& blob, Lease lease) {
  lease.reset();
  if (owners_.take_if_unused(blob)) discard(blob);
}

void CachedSegments::link(content::SubjectId object, const Digest& blob) {
  // A full table counts towards the rewrite too, which makes room in it.
  if (owners_.link(object, blob) || owners_.links().size() >= cache::SegmentOwners::links_max)
    record({OwnerChange::Kind::linked, object, blob});
}

boost::asio::awaitable<void> CachedSegments::join(Digest whole,
                                                  std::vector<content::Piece> pieces) {
  cache::SliceTable::Parts parts;
  for (const content::Piece& piece : pieces) parts.emplace_back(piece.digest, piece.size);
  if (!deps_.core.inventory().add_slices(deps_.core.now(), whole, parts)) co_return;
  deps_.core.pump();
  Bytes frames;
  append_slices(whole, parts, frames);
  journal_.append(frames, true);
  co_await journal_.await_written(std::chrono::seconds(3));
  deps_.core.inventory().drop_sliced_copies(deps_.core.now());
  deps_.core.pump();
}

void CachedSegments::note_read(const Digest& blob) {
  if (!is_unread(blob) || owners_.is_kept_for_peers(blob)) return;
  deps_.core.inventory().set_kind(blob, cache::CopyKind::segment);
  record({OwnerChange::Kind::read, 0, blob});
}

CachedSegments::Lease CachedSegments::lease_object(content::SubjectId object) {
  return owners_.lease_object(object);
}

void CachedSegments::open_segment(content::SubjectId object, const Lease& read,
                                  const Digest& blob) {
  if (!owners_.is_current(object, read)) return owners_.extend(read, blob);
  link(object, blob);
  note_read(blob);
}

void CachedSegments::supersede(const Digest& partial, const Digest& blob) {
  if (has_partials(partial)) superseded_.insert_or_assign(partial, blob);
}

void CachedSegments::free_object(content::SubjectId object) {
  // 0 owns the segments of all plain URLs.
  if (object == 0) return;
  const std::vector<Digest> blobs = owners_.unlink(object);
  if (!blobs.empty()) record({OwnerChange::Kind::freed, object});
  if (deps_.core.distributor().gossip().live().size() > 1) keep_for_peers(object, blobs);
  for (const Digest& blob : blobs) release(blob, nullptr);
}

void CachedSegments::expect_peer_reads(content::SubjectId object) {
  owners_.expect_peer_reads(deps_.core.now(), object);
}

void CachedSegments::keep_for_peers(content::SubjectId object, const std::vector<Digest>& blobs) {
  owners_.lease_to_peers(deps_.core.now(), object, blobs);
  for (const Digest& blob : blobs) {
    if (!owners_.is_kept_for_peers(blob) || is_other_content(blob)) continue;
    // Like an upload without an owner, the blob is evicted first, and freed after a restart.
    deps_.core.inventory().set_kind(blob, cache::CopyKind::unread_upload);
    record({OwnerChange::Kind::uploaded, 0, blob});
  }
}

bool CachedSegments::is_unread(const Digest& blob) const {
  const cache::CopyEntry* copy = deps_.core.inventory().catalog().find_blob(blob);
  return copy != nullptr && copy->kind == cache::CopyKind::unread_upload;
}

bool CachedSegments::is_other_content(const Digest& blob) const {
  const auto is_other = [](const Supplier& supplier) {
    return supplier.place.protocol != content::Protocol::object;
  };
  return std::ranges::any_of(deps_.provenance.of(blob).suppliers(), is_other);
}

void CachedSegments::discard(const Digest& blob) {
  if (is_other_content(blob)) return;
  if (!deps_.core.inventory().holds().is_protected(blob)) remove_partials(blob);
  // maintain() comes back to it.
  if (deps_.core.inventory().catalog().is_being_downloaded(blob))
    return owners_.extend(nullptr, blob);
  deps_.core.inventory().discard(deps_.core.now(), blob);
  deps_.core.pump();
}

bool CachedSegments::has_partials(const Digest& digest) const {
  return std::ranges::any_of(deps_.core.inventory().catalog().copies_of(digest),
                             [](const auto& copy) { return copy.first.origin.has_value(); });
}

void CachedSegments::remove_partials(const Digest& digest) {
  Inventory& inventory = deps_.core.inventory();
  // The hold below would cancel the removal of an obsolete copy.
  if (!has_partials(digest) || inventory.holds().is_obsolete(digest)) return;
  deps_.core.input(
      [&](TimePoint now, transfer::Exchange& exchange) { exchange.close_unread(now, digest); });
  const Inventory::Hold complete_copy = inventory.keep(digest);
  static_cast<void>(inventory.remove(deps_.core.now(), digest));
  deps_.core.pump();
}

void CachedSegments::remove_superseded() {
  for (const auto& [partial, blob] : superseded_) {
    if (deps_.core.inventory().size_here(blob)) remove_partials(partial);
  }
  std::erase_if(superseded_, [this](const auto& entry) { return !has_partials(entry.first); });
}

boost::asio::awaitable<void> CachedSegments::maintain() {
  for (;;) {
    co_await sleep_for(std::chrono::seconds(1));
    owners_.expire_peer_leases(deps_.core.now());
    for (const Digest& blob : owners_.take_unused()) discard(blob);
    remove_superseded();
  }
}

void CachedSegments::record(const OwnerChange& change) {
  Bytes frame;
  change.append_to(frame);
  journal_.append(frame);
}

JournalSnapshot CachedSegments::snapshot() {
  const cache::Catalog& catalog = deps_.core.inventory().catalog();
  auto links = snapshot_of(owners_.links(), [this, &catalog](auto link, Bytes& out) {
    if (catalog.copies_of(link.second).empty() && !deps_.core.inventory().size_here(link.second))
      return owners_.forget(link.first, link.second);
    OwnerChange{OwnerChange::Kind::linked, link.first, link.second}.append_to(out);
  });
  auto uploads = snapshot_of(catalog.copies(), [](const auto& copy, Bytes& out) {
    if (copy.second.kind == cache::CopyKind::unread_upload)
      OwnerChange{OwnerChange::Kind::uploaded, 0, copy.first.digest}.append_to(out);
  });
  auto slices = snapshot_of(
      deps_.core.inventory().slices().wholes(),
      [](const auto& whole, Bytes& out) { append_slices(whole.first, whole.second.parts, out); });
  return [left = std::vector{std::move(uploads), std::move(links), std::move(slices)}](
             Bytes& out) mutable {
    while (!left.empty() && !left.back()(out)) left.pop_back();
    return !left.empty();
  };
}

}  // namespace waggle::node
