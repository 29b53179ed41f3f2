// Scans the sidecars, blobs, partials and pins of a data directory.
#include "cache/io/store_recovery_driver.hpp"

#include "base/blob_layout.hpp"
#include "base/limits.hpp"
#include "cache/io/partial_driver.hpp"
#include "cache/io/store_files_driver.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace waggle::cache {
namespace {

/// Refuses what a scan would delete or rename. A frozen disk would never answer.
class ReadingFileOps final : public PosixFileOps {
 public:
  explicit ReadingFileOps(FileOps& ops) : ops_(ops) {}
  Result<FileStat> stat(const std::string& path) override { return ops_.stat(path); }
  Result<void> rename(const std::string& /*from*/, const std::string& /*to*/) override {
    return CacheError::denied;
  }
  Result<void> unlink(const std::string& /*path*/) override { return CacheError::denied; }
  Result<void> remove_directory(const std::string& /*path*/) override { return CacheError::denied; }

 private:
  FileOps& ops_;
};

Result<void> recover_sidecars(FileOps& ops, const StorePaths& paths, Recovered& found) {
  const auto names = ops.list(paths.sidecars());
  if (!names) return names.error();
  for (const auto& name : *names) {
    if (StorePaths::is_temporary_name(name)) {
      const auto gone = ops.unlink(paths.sidecars() + "/" + name);
      if (!gone && gone.error() != CacheError::denied) return gone.error();
      ++found.removed;
    } else if (StorePaths::parse_hex(name)) {
      ++found.sidecars;
    }
  }
  return {};
}

Result<void> limit_sidecars(FileOps& ops, const StorePaths& paths, Recovered& found) {
  const auto with_blob = std::ranges::count(found.blobs, true, &StoredBlob::size_is_proven);
  found.orphan_sidecars =
      found.sidecars - std::min(found.sidecars, static_cast<std::size_t>(with_blob));
  if (found.orphan_sidecars <= limits::sidecars_max) return {};
  const auto remaining = prune_sidecars(ops, paths, limits::sidecars_max);
  if (!remaining)
    return remaining.error() == CacheError::denied ? Result<void>() : remaining.error();
  found.orphan_sidecars = *remaining;
  return {};
}

Result<void> recover_blob(FileOps& ops, const StorePaths& paths, const std::string& path,
                          const Digest& digest, Recovered& found) {
  const auto stat = ops.stat(path);
  if (!stat) return stat.error();
  if (!stat->regular) return {};
  const auto proven = read_proven_size(ops, paths, digest);
  const bool is_emptied =
      stat->size == 0 && digest.algorithm() == DigestAlgorithm::sha256 && digest != sha256_of({});
  if (is_emptied || (proven && *proven != stat->size)) {
    // It may be a replica, whose other chunks exist nowhere else.
    const auto moved = ops.rename(path, paths.damaged(digest));
    if (!moved && moved.error() != CacheError::denied) return moved.error();
    found.damaged.push_back(digest);
    return {};
  }
  found.blobs.push_back({.digest = digest,
                         .size = stat->size,
                         .last_use = stat->modified,
                         .size_is_proven = proven.has_value()});
  return {};
}

Result<void> recover_blobs(FileOps& ops, const StorePaths& paths, Recovered& found) {
  for (const auto algorithm : {DigestAlgorithm::sha256, DigestAlgorithm::sha512}) {
    const std::string root = paths.algorithm(algorithm);
    const auto prefixes = ops.list(root);
    if (!prefixes) return prefixes.error();
    for (const auto& prefix : *prefixes) {
      const std::string directory = root + "/" + prefix;
      const auto stat = ops.stat(directory);
      if (!stat) return stat.error();
      if (!stat->directory) continue;
      const auto names = ops.list(directory);
      if (!names) return names.error();
      for (const auto& name : *names) {
        const auto digest = StorePaths::parse_hex(name.substr(0, name.find('.')));
        if (digest && paths.damaged(*digest) == directory + "/" + name)
          found.damaged.push_back(*digest);
        // A file with another name, or in the wrong directory, does not belong to the store.
        if (!digest || paths.blob(*digest) != directory + "/" + name) continue;
        const auto done = recover_blob(ops, paths, directory + "/" + name, *digest, found);
        if (!done) return done.error();
      }
    }
  }
  return {};
}

Result<void> recover_partial(FileOps& ops, const StorePaths& paths, const std::string& directory,
                             Recovered& found) {
  const auto state = read_partial(ops, directory);
  // A partial is a leftover if its journal is unreadable, its directory has the wrong name, or its
  // blob is already complete.
  bool keep = state && paths.partial(state->header.digest, state->header.origin) == directory;
  if (keep) {
    const auto complete = find_file(ops, paths.blob(state->header.digest));
    if (!complete) return complete.error();
    keep = !complete->has_value();
  }
  if (!keep) {
    const auto gone = delete_partial_files(ops, directory);
    if (!gone && gone.error() != CacheError::denied) return gone.error();
    ++found.removed;
    return {};
  }
  const BlobLayout layout(state->header.size);
  StoredPartial partial{.digest = state->header.digest,
                        .origin = state->header.origin,
                        .size = state->header.size,
                        .held = Bitfield(layout.chunk_count()),
                        .held_bytes = 0,
                        .last_use = 0};
  for (const auto& entry : state->chunks) {
    partial.held.set(to_value(entry.first));
    partial.held_bytes += layout.chunk_size(entry.first);
  }
  const auto journal = ops.stat(directory + partial_journal_name);
  if (!journal) return journal.error();
  partial.last_use = journal->modified;
  found.partials.push_back(std::move(partial));
  return {};
}

Result<void> recover_partials(FileOps& ops, const StorePaths& paths, Recovered& found) {
  const auto names = ops.list(paths.partials());
  if (!names) return names.error();
  for (const auto& name : *names) {
    if (!StorePaths::is_partial_name(name)) continue;
    const auto done = recover_partial(ops, paths, paths.partials() + "/" + name, found);
    if (!done) return done.error();
  }
  return {};
}

Result<void> recover_pins(FileOps& ops, const StorePaths& paths, Recovered& found) {
  const auto names = ops.list(paths.pins());
  if (names.error() == CacheError::not_found) return {};  // not the data directory
  if (!names) return names.error();
  for (const auto& name : *names) {
    if (const auto digest = StorePaths::parse_hex(name)) found.pins.push_back(*digest);
    if (StorePaths::is_temporary_name(name) && ops.unlink(paths.pins() + "/" + name))
      ++found.removed;
  }
  std::sort(found.pins.begin(), found.pins.end());
  for (auto& blob : found.blobs) {
    blob.pinned = std::binary_search(found.pins.begin(), found.pins.end(), blob.digest);
  }
  return {};
}

}  // namespace

Result<Recovered> recover_store(FileOps& ops, const StorePaths& paths, bool may_write) {
  ReadingFileOps reading(ops);
  Recovered found;
  for (const auto step :
       {&recover_sidecars, &recover_blobs, &limit_sidecars, &recover_partials, &recover_pins}) {
    if (const auto done = step(may_write ? ops : reading, paths, found); !done) return done.error();
  }
  std::sort(found.blobs.begin(), found.blobs.end(),
            [](const auto& a, const auto& b) { return a.digest < b.digest; });
  std::sort(found.partials.begin(), found.partials.end(), [](const auto& a, const auto& b) {
    return std::tie(a.digest, a.origin) < std::tie(b.digest, b.origin);
  });
  return found;
}

}  // namespace waggle::cache
