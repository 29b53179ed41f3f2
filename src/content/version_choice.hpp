// What a tag, a branch or a publication's name means when its source cannot say. A core.
// Design: docs/internals/names.md.
#pragma once

#include "base/assert.hpp"
#include "content/name_service.hpp"

#include <algorithm>
#include <optional>
#include <tuple>
#include <vector>

namespace waggle::content {

/// How much of a version the cluster can deliver. That of several blobs is their minimum.
enum class Holding : std::uint8_t {
  lacking,
  partial,   ///< only a selection of its files was ever fetched
  doubtful,  ///< it depends on a member that is suspected of having failed
  whole,
};

/// A version of a tag, a branch or a set of objects that a node stands for.
struct HeldVersion {
  enum class Reason : std::uint8_t { cached, mounted, pinned };

  NamedBlob root;  ///< a manifest or a listing
  std::uint64_t time_ms = 0;
  Reason reason = Reason::cached;
  bool operator==(const HeldVersion&) const = default;

  [[nodiscard]] bool is_kept() const { return reason != Reason::cached; }
};

/// Newest first, and each root once, with its strongest reason. The first entry of a root gives the
/// time.
/// @param latest  what the source said last
[[nodiscard]] inline std::vector<HeldVersion> in_order(
    std::vector<HeldVersion> versions, const std::optional<NamedBlob>& latest = std::nullopt) {
  if (latest) versions.insert(versions.begin(), {*latest, UINT64_MAX});
  std::vector<HeldVersion> merged;
  for (const HeldVersion& version : versions) {
    const auto same = std::ranges::find(merged, version.root.digest,
                                        [](const HeldVersion& one) { return one.root.digest; });
    if (same == merged.end()) {
      merged.push_back(version);
    } else {
      same->reason = std::max(same->reason, version.reason);
    }
  }
  std::ranges::sort(merged, std::greater(),
                    [](const HeldVersion& one) { return std::tie(one.time_ms, one.root.digest); });
  return merged;
}

/// Every command says this if it takes a version that its origin has not confirmed.
[[nodiscard]] inline std::string last_known_warning(const std::string& version,
                                                    std::string_view origin) {
  return version + " is the last known version, which " + std::string(origin) +
         " has not confirmed; there may be a newer one";
}

/// What `--offline` means: the last pin whose root can be read. @param versions  newest first
template <typename IsAvailable>
[[nodiscard]] std::optional<HeldVersion> last_pin_of(const std::vector<HeldVersion>& versions,
                                                     const IsAvailable& is_available) {
  const auto pin = std::ranges::find_if(versions, [&](const HeldVersion& one) {
    return one.reason == HeldVersion::Reason::pinned && is_available(one.root.digest);
  });
  return pin == versions.end() ? std::nullopt : std::optional(*pin);
}

/// Takes the newest version that live nodes hold whole. It depends only on what all members know,
/// so they choose alike. While next() names a version, look at it and call tell().
class VersionChoice {
 public:
  /// @param count  of the versions, newest first
  explicit VersionChoice(std::size_t count) : count_(count) { WAGGLE_ASSERT(count > 0); }

  [[nodiscard]] std::optional<std::size_t> next() const {
    return is_whole() || told_ == count_ ? std::nullopt : std::optional(told_);
  }
  void tell(Holding holding) {
    WAGGLE_ASSERT(next().has_value());
    is_settled_ = is_settled_ && holding != Holding::doubtful;
    if (holding > best_) chosen_ = told_;
    best_ = std::max(best_, holding);
    ++told_;
  }

  /// Without a whole version, the newest of those that come closest: a caller may need only some of
  /// its files.
  [[nodiscard]] std::size_t chosen() const { return chosen_; }
  [[nodiscard]] bool is_whole() const { return best_ == Holding::whole; }
  /// False if the end of a suspicion may change the choice. A caller that can wait chooses again
  /// then.
  [[nodiscard]] bool is_settled() const { return is_settled_; }

 private:
  std::size_t count_;
  std::size_t told_ = 0;
  std::size_t chosen_ = 0;
  Holding best_ = Holding::lacking;
  bool is_settled_ = true;
};

}  // namespace waggle::content
