// A loose blob is named by its provenance, which outlives a restart, unless a client's name for it
// says more.
#include "control/jobs/named_content_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "content/segments/record_cache_driver.hpp"
#include "control/snapshots/local_versions.hpp"
#include "control/snapshots/mounts_driver.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "control/sources/models/model_pins.hpp"
#include "mirror/oci/image.hpp"
#include "mirror/oci/image_walk_driver.hpp"
#include "naming/content_name.hpp"
#include "node/access/provenance_store_driver.hpp"
#include "node/activity/activity.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/object_server_driver.hpp"

#include <algorithm>
#include <map>
#include <unordered_set>
#include <utility>

namespace waggle::node {
namespace {

/// Each one reads a manifest or two on the node's thread.
constexpr std::size_t images_observed_at_once_max = 64;

std::optional<mirror::ImageDocument> read_cached_document(const cache::BlobHandle& blob) {
  if (!blob || blob->size() > limits::manifest_bytes_max) return std::nullopt;
  Bytes bytes(blob->size());
  if (!blob->read(0, bytes)) return std::nullopt;
  return mirror::read_image_document(as_text(bytes), mirror::own_architecture);
}

void name_loose_blob(NamedContent::LooseBlob& blob, const Provenance& provenance,
                     const mirror::s3::ObjectReads& buckets) {
  const auto place = std::ranges::find_if(provenance.suppliers(), [](const Supplier& supplier) {
    return !supplier.place.name.empty();
  });
  if (place != provenance.suppliers().end()) {
    constexpr std::string_view models = "hf:models/";
    const std::string name = buckets.local_name_of(place->place);
    if (blob.name.empty() || place->place.protocol == content::Protocol::huggingface)
      blob.name = name.starts_with(models) ? "hf:" + name.substr(models.size()) : name;
  }
  constexpr std::string_view s3 = "s3://";
  blob.group = blob.name.starts_with(s3) ? blob.name.substr(0, blob.name.find('/', s3.size())) + "/"
                                         : blob.name;
}

}  // namespace

std::string version_of_pin(const cache::ImagePin& pin) {
  if (mirror::PublicationName::is_meant(pin.name)) return pin.root.to_string();
  if (pin.name.find("://") != std::string::npos && !pin.name.starts_with("hf:")) return {};
  return mirror::names_model(pin.name) ? pinned_commit(pin) : pin.root.to_string();
}

SnapshotPtr NamedContent::read_image(const std::string& name, const Digest& root) const {
  Snapshot snapshot{{root, name}, root.to_string()};
  std::set<Digest> seen{root};
  for (std::vector<Digest> waiting{root};
       !waiting.empty() && seen.size() < mirror::ImageWalk::manifests_max;) {
    const cache::BlobHandle blob = content_.local_blobs().open(waiting.back());
    const auto document = read_cached_document(blob);
    if (!document) return nullptr;
    snapshot.parts.push_back({"", blob->size(), waiting.back()});
    waiting.pop_back();
    for (const auto* list : {&document->manifests, &document->blobs}) {
      for (const mirror::ImageBlob& entry : *list) {
        const auto digest = Digest::parse(entry.digest);
        if (!digest || !seen.insert(*digest).second) continue;
        if (list == &document->manifests) {
          waiting.push_back(*digest);
        } else if (!entry.is_optional || core_.inventory().size_here(*digest)) {
          snapshot.parts.push_back({"", std::min(entry.size, limits::blob_bytes_max), *digest});
        }
      }
    }
  }
  for (const SnapshotEntry& part : snapshot.parts) snapshot.bytes += part.size;
  snapshot.created_ms = unix_now_ms();
  return std::make_shared<const Snapshot>(std::move(snapshot));
}

void NamedContent::observe_images() {
  std::set<cache::ImagePin> known;
  for (const auto& [id, snapshot] : snapshots_.all()) known.insert(snapshot->pin);
  std::set<cache::ImagePin> observed;
  std::size_t read_count = 0;
  for (const auto& [root, names] : content_.names()) {
    if (!core_.inventory().size_here(root)) continue;
    for (const std::string& tag : names) {
      const auto image = mirror::ImageName::parse(tag);
      if (!image) continue;
      const cache::ImagePin pin{root, image->to_string()};
      if (!observed_.contains(pin) && !known.contains(pin)) {
        const SnapshotPtr snapshot =
            ++read_count > images_observed_at_once_max ? nullptr : read_image(pin.name, root);
        if (!snapshot) continue;
        snapshots_.add(snapshot);
      }
      observed.insert(pin);
    }
  }
  observed_ = std::move(observed);
}

std::vector<NamedContent::LooseBlob> NamedContent::loose_blobs() const {
  std::unordered_set<Digest> listed;
  for (const auto& [pack, has_objects] : packs()) {
    if (!has_objects) listed.insert(pack);
  }
  for (const auto& [id, snapshot] : snapshots_.all()) {
    for (const auto* entries : {&snapshot->files, &snapshot->parts}) {
      for (const SnapshotEntry& entry : *entries) listed.insert(entry.digest);
    }
  }
  const Inventory& inventory = core_.inventory();
  std::vector<LooseBlob> blobs;
  for (const auto& [key, copy] : inventory.catalog().copies()) {
    if (listed.contains(key.digest) || pins_.is_pinned(key.digest) ||
        inventory.holds().is_replica(key.digest))
      continue;
    LooseBlob blob{key.digest,
                   copy.bytes,
                   std::string(content_.activity().names().find(key.digest)),
                   {},
                   std::max(copy.size, copy.bytes)};
    name_loose_blob(blob, content_.provenance().of(key.digest), content_.objects().reads());
    if (!blob.name.empty()) blobs.push_back(std::move(blob));
  }
  return blobs;
}

boost::asio::awaitable<std::uint64_t> NamedContent::remove_small_objects(mirror::ContentName name) {
  return content_.objects().reads().remove_records(
      [name = std::move(name)](std::string_view label) {
        return mirror::is_named_by(name, label, "");
      });
}

std::map<Digest, bool> NamedContent::packs() const { return content_.records().packs(); }

std::vector<NodeId> NamedContent::holders_of_all(const std::vector<Digest>& blobs) const {
  std::vector<NodeId> holders;
  for (const Digest& blob : blobs) {
    std::vector<NodeId> own = core_.distributor().holders_of(blob);
    std::ranges::sort(own);
    if (&blob == blobs.data()) holders = own;
    std::erase_if(holders,
                  [&own](const NodeId& node) { return !std::ranges::binary_search(own, node); });
    if (holders.empty()) break;
  }
  return holders;
}

NameRow NamedContent::row_of(const cache::ImagePin& pin, const std::vector<Digest>& blobs) const {
  NameRow row{pin.name.empty() ? pin.root.to_string() : pin.name, version_of_pin(pin)};
  row.is_complete = row.is_pinned = true;
  for (const Digest& blob : blobs) {
    const auto size = core_.inventory().size_here(blob);
    row.have_bytes += size.value_or(0);
    row.bytes += core_.distributor().known_size(blob).value_or(0);
    row.is_complete = row.is_complete && size;
  }
  return row;
}

std::vector<NameRow> NamedContent::rows(bool with_holders) {
  observe_images();
  std::set<std::string> mounted;
  for (const auto& [id, volume] : mounts_.all()) {
    if (volume.record.kind.empty()) continue;
    for (const std::string& snapshot : volume.record.snapshot_ids()) mounted.insert(snapshot);
  }
  std::vector<NameRow> rows;
  auto bare_pins = pins_.images();
  for (const auto& [id, snapshot] : snapshots_.all()) {
    const Snapshots::State state = snapshots_.state_of(*snapshot);
    if (state.is_pinned) bare_pins.erase(snapshot->pin);
    if (!state.is_complete && !state.has_any_blob && !mounted.contains(id)) continue;
    rows.push_back({snapshot->pin.name, snapshot->version, snapshot->selection, snapshot->bytes,
                    state.have_bytes, state.is_complete, state.is_pinned, mounted.contains(id)});
    if (!with_holders) continue;
    std::vector<Digest> content;
    for (const SnapshotEntry& entry : snapshot->files.empty() ? snapshot->parts : snapshot->files) {
      if (entry.size > 0) content.push_back(entry.digest);
    }
    rows.back().holders = holders_of_all(content);
  }
  for (const auto& [pin, blobs] : bare_pins) {
    rows.push_back(row_of(pin, blobs));
    if (with_holders) rows.back().holders = holders_of_all(blobs);
  }
  std::map<std::string, NameRow> groups;
  for (const LooseBlob& blob : loose_blobs()) {
    NameRow& row =
        groups.try_emplace(blob.group, NameRow{.name = blob.group, .version = {}, .is_loose = true})
            .first->second;
    row.bytes += blob.size;
    row.have_bytes += blob.bytes;
  }
  for (const auto& [name, row] : groups) rows.push_back(row);
  return rows;
}

}  // namespace waggle::node
