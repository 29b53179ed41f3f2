// What a command asks of its job, whatever the source is.
#pragma once

#include "control/engine/job_table.hpp"
#include "control/snapshots/mount_request.hpp"
#include "control/snapshots/snapshot.hpp"
#include "control/snapshots/warm_directory.hpp"
#include "trees/file_filter.hpp"

#include <algorithm>
#include <string_view>

namespace waggle::node {

/// What the job of a declared pin has besides its command: see docs/internals/pins.md.
struct PinOrder {
  std::string owner{};    ///< of the pin; empty: the command itself
  std::string version{};  ///< of the name, in place of the current one
  /// The job ends once it knows the version and its size, and fetches no file.
  bool only_resolves = false;
};

struct WarmOptions {
  mirror::FileFilter filter;
  bool pin = false;
  std::optional<WarmDirectory> to{};
  std::optional<MountRequest> mount{};
  /// Set: only this Authorization header counts, which may be empty, and none of the node's
  /// credentials give access.
  std::optional<std::string> caller{};
  JobId job = 0;
  bool is_get = false;  ///< the files go to the caller
  /// Set: the job fetches again what this has lost, and makes no new pin or mount.
  SnapshotPtr repaired{};
  bool is_offline = false;
  /// An operator has given the command to this node alone, so no recent answer of the origin will
  /// do.
  bool asks_afresh = false;
  bool makes_version = false;           ///< so its pin is the newest, whenever it began
  std::optional<std::uint32_t> user{};  ///< nullopt: an operator, who has no quota
  std::uint64_t user_bytes_max = 0;
  PinOrder order{};

  [[nodiscard]] bool has_target() const { return to || is_get; }
  /// A directory that is complete needs the cache no more.
  [[nodiscard]] bool needs_cache() const { return pin || mount || !has_target(); }
  /// Somebody waits, so the job does not give way to other readers.
  [[nodiscard]] bool is_awaited() const { return mount || is_get; }
  /// See Snapshot::selection.
  [[nodiscard]] std::string selection() const {
    return globs(" --include ", " --exclude ").erase(0, 1);
  }
  /// The reverse of selection().
  [[nodiscard]] static mirror::FileFilter filter_of(const std::string& selection) {
    constexpr std::string_view include = " --include ", exclude = " --exclude ";
    mirror::FileFilter filter;
    const std::string text = selection.empty() ? "" : " " + selection;
    for (std::size_t at = 0; at < text.size();) {
      const std::size_t begin = at + include.size();
      const std::size_t end = std::min(text.find(include, begin), text.find(exclude, begin));
      auto& globs =
          text.compare(at, include.size(), include) == 0 ? filter.include : filter.exclude;
      if (begin <= text.size()) globs.push_back(text.substr(begin, end - begin));
      at = end;
    }
    return filter;
  }
  /// One line for each glob, for hashes that tell selections apart.
  [[nodiscard]] std::string filter_text() const { return globs("\n+", "\n-"); }

 private:
  [[nodiscard]] std::string globs(const char* include, const char* exclude) const {
    std::string text;
    for (const std::string& glob : filter.include) text += include + glob;
    for (const std::string& glob : filter.exclude) text += exclude + glob;
    return text;
  }
};

}  // namespace waggle::node
