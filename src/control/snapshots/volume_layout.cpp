// Source: huggingface_hub's page "Understand caching". Its clients accept plain files in
// snapshots/.
#include "control/snapshots/volume_layout.hpp"

#include "base/files/json_text.hpp"
#include "mirror/huggingface/model_reference.hpp"
#include "trees/file_names.hpp"

#include <nlohmann/json.hpp>

namespace waggle::node {
namespace {

/// Only the mounted files, because snapshot_download fails offline if a listed file is missing.
std::string cached_tree_of(const Snapshot& snapshot, const mirror::StoredListing& listing) {
  nlohmann::json files = nlohmann::json::object();
  for (const SnapshotEntry& file : snapshot.files) {
    const auto entry = listing.entries.find(file.path);
    if (entry == listing.entries.end()) continue;
    files[file.path] = {{"size", file.size}, {"blob_id", entry->second.oid}};
    if (!entry->second.lfs_oid.empty())
      files[file.path].update({{"lfs_sha256", file.digest.hex()}, {"lfs_size", file.size}});
  }
  return dump_json(nlohmann::json{{"format_version", 1}, {"files", files}});
}

}  // namespace

void VolumeLayout::add_files(const Snapshot& snapshot, const std::string& prefix) {
  for (const SnapshotEntry& file : snapshot.files) {
    if (!mirror::is_safe_path(file.path))
      problem = mirror::quote_name(file.path) + " is not a safe relative path; exclude it";
    files.push_back({prefix + file.path, file.size, file.digest});
    add_parents(files.back().path);
  }
}

void VolumeLayout::add_tree(const mirror::TreeManifest& manifest) {
  using Kind = mirror::TreeEntry::Kind;
  for (const mirror::TreeEntry& entry : manifest.entries) {
    if (entry.kind == Kind::directory) directories.insert(entry.path);
    if (entry.kind == Kind::link) links[entry.path] = entry.target;
    if (!entry.is_file()) continue;
    files.push_back({entry.path, entry.size, entry.digest,
                     entry.size == 0 ? entry.digest : manifest.blobs.at(entry.blob).whole.digest,
                     manifest.is_copied(entry) ? std::optional(entry.offset) : std::nullopt,
                     entry.kind == Kind::executable, entry.modified_seconds});
  }
}

void VolumeLayout::add_repository(const Snapshot& snapshot,
                                  const std::optional<mirror::StoredListing>& listing) {
  const auto model = mirror::ModelReference::parse(snapshot.pin.name);
  if (!model) return add_files(snapshot);
  const std::string folder = model->cache_folder();
  const std::string& commit = snapshot.version;
  add_files(snapshot, folder + "/snapshots/" + commit + "/");
  add_parents(folder + "/blobs/");
  if (!model->revision.starts_with("main/")) texts[folder + "/refs/main"] = commit;
  if (!mirror::is_commit(model->revision)) texts[folder + "/refs/" + model->revision] = commit;
  if (listing) texts[folder + "/trees/" + commit + ".json"] = cached_tree_of(snapshot, *listing);
  for (const auto& [path, text] : texts) add_parents(path);
}

void VolumeLayout::add_parents(const std::string& path) {
  for (std::size_t end = path.find('/'); end != std::string::npos; end = path.find('/', end + 1))
    directories.insert(path.substr(0, end));
}

}  // namespace waggle::node
