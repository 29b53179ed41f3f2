// Deletion of partials, and reading and pruning of sidecars.
#include "cache/io/store_files_driver.hpp"

#include "cache/error.hpp"
#include "cache/io/partial_driver.hpp"
#include "cache/journal.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace waggle::cache {

Result<std::optional<FileStat>> find_file(FileOps& ops, const std::string& path) {
  const auto stat = ops.stat(path);
  if (stat) return std::optional<FileStat>(*stat);
  if (stat.error() == CacheError::not_found) return std::optional<FileStat>();
  return stat.error();
}

Result<void> delete_partial_files(FileOps& ops, const std::string& directory) {
  Result<void> result;
  const auto note = [&result](const Result<void>& step) {
    if (!step && step.error() != CacheError::not_found && result) result = step;
  };
  // The journal goes first: without it, a half-deleted partial cannot be resumed.
  note(ops.unlink(directory + partial_journal_name));
  note(ops.unlink(directory + partial_data_name));
  note(ops.remove_directory(directory));
  return result;
}

std::optional<std::uint64_t> read_proven_size(FileOps& ops, const StorePaths& paths,
                                              const Digest& digest) {
  const auto file = File::open(ops, paths.sidecar(digest), OpenMode::read);
  if (!file) return std::nullopt;
  Bytes bytes(sidecar_head_bytes_max);
  const auto count = file->pread(bytes, 0);
  if (!count) return std::nullopt;
  const auto head = decode_sidecar_head(ByteView(bytes).first(*count));
  if (!head || head->digest != digest) return std::nullopt;
  return head->size;
}

Result<std::size_t> prune_sidecars(FileOps& ops, const StorePaths& paths, std::size_t keep) {
  const auto names = ops.list(paths.sidecars());
  if (!names) return names.error();
  std::vector<std::pair<std::int64_t, std::string>> candidates;  // (modification time, path)
  for (const auto& name : *names) {
    const auto digest = StorePaths::parse_hex(name);
    if (!digest) continue;
    const auto blob = find_file(ops, paths.blob(*digest));
    if (!blob) return blob.error();
    if (*blob || ops.stat(paths.damaged(*digest))) continue;
    const std::string path = paths.sidecar(*digest);
    const auto stat = ops.stat(path);
    if (stat) candidates.emplace_back(stat->modified, path);
  }
  std::sort(candidates.begin(), candidates.end());
  std::size_t count = candidates.size();
  for (const auto& candidate : candidates) {
    if (count <= keep) break;
    if (const auto gone = ops.unlink(candidate.second); !gone) return gone.error();
    --count;
  }
  return count;
}

}  // namespace waggle::cache
