// The shared names by which other nodes follow a publication that is still being read.
// Format: docs/internals/publication-format.md.
#pragma once

#include "base/digest.hpp"
#include "control/snapshots/publication.hpp"

#include <chrono>
#include <string>

namespace waggle::node {

class Draft {
 public:
  /// Further blobs travel when the publication is complete.
  static constexpr std::size_t blobs_max = 1024;
  static constexpr Duration beat_period = std::chrono::seconds(5);
  static constexpr Duration silence_max = std::chrono::seconds(30);

  /// @param lookups  must outlive the object  @param id  empty: nobody follows
  Draft(content::SharedLookups& lookups, std::string id)
      : lookups_(lookups), id_(std::move(id)), mark_(sha256_of(as_bytes(id_))) {}

  // For the publisher.
  void beat() { set("beat", {Digest(), ++beat_count_, ""}); }
  /// Of all files. Call it before the first add(). @param has_old_followers  they need a name of
  /// its own for each blob
  void set_size(std::uint64_t bytes, bool has_old_followers) {
    has_old_followers_ = has_old_followers;
    set_in_ring("size", 0, {Digest(), std::min(bytes, limits::blob_bytes_max), ""});
  }
  void add(const mirror::TreeBlob& blob) {
    if (next_ == blobs_max) return;
    const std::string number = std::to_string(next_++);
    if (blob.delta.size > 0)
      set_in_ring(number + " delta", 2 * next_, {blob.delta.digest, blob.delta.size, ""});
    set_in_ring(
        number, 2 * next_ - 1,
        {blob.whole.digest, blob.whole.size, blob.delta.size > 0 ? blob.base.to_string() : ""});
  }
  /// @param result  nullopt: it has failed
  void end(const std::optional<Publication>& result) {
    set("end", result ? result->encode() : content::NamedBlob());
  }

  // For those who follow.
  /// True if the publisher has given a sign of life since the last call.
  [[nodiscard]] bool take_beat() {
    const std::uint64_t count = get("beat").value_or(content::NamedBlob()).size;
    return std::exchange(beat_count_, count) != count;
  }
  [[nodiscard]] std::optional<mirror::TreeBlob> take_blob() {
    const auto whole = get_in_ring(std::to_string(next_), 2 * next_ + 1);
    if (!whole) return std::nullopt;
    mirror::TreeBlob blob{{whole->digest, whole->size}};
    if (const auto base = Digest::parse(whole->media_type)) {
      const auto delta = get_in_ring(std::to_string(next_) + " delta", 2 * next_ + 2);
      if (!delta) return std::nullopt;
      blob.delta = {delta->digest, delta->size};
      blob.base = *base;
    }
    ++next_;
    return blob;
  }
  /// 0 if the publisher has not told it.
  [[nodiscard]] std::uint64_t size() const {
    return get_in_ring("size", 0).value_or(content::NamedBlob()).size;
  }
  /// nullopt until it has ended; then for Publication::decode().
  [[nodiscard]] std::optional<content::NamedBlob> result() const { return get("end"); }

 private:
  [[nodiscard]] std::optional<content::NamedBlob> get(const std::string& key) const {
    return lookups_.last("draft:" + id_ + " " + key);
  }
  void set(const std::string& key, const content::NamedBlob& value) {
    if (!id_.empty())
      lookups_.keep("draft:" + id_ + " " + key, value, content::SharedLookups::Reach::index);
  }

  // All drafts list their blobs under one ring of names, so later ones overwrite earlier ones and
  // displace nothing else. A follower whose next entry is overwritten gets the rest at the end.
  static constexpr std::size_t ring_names = 2 * blobs_max + 1;
  [[nodiscard]] std::string ring_name(std::size_t place) const {
    return "drafts:" + std::to_string((load_le<std::uint32_t>(mark_.bytes()) + place) % ring_names);
  }
  [[nodiscard]] std::string tag() const { return mark_.hex().substr(0, 16) + " "; }
  void set_in_ring(const std::string& key, std::size_t place, content::NamedBlob value) {
    if (has_old_followers_ || id_.empty()) return set(key, value);
    value.media_type.insert(0, tag());
    lookups_.keep(ring_name(place), value, content::SharedLookups::Reach::index);
  }
  [[nodiscard]] std::optional<content::NamedBlob> get_in_ring(const std::string& key,
                                                              std::size_t place) const {
    auto value = lookups_.last(ring_name(place));
    if (!value || !value->media_type.starts_with(tag())) return get(key);
    value->media_type.erase(0, tag().size());
    return value;
  }

  content::SharedLookups& lookups_;
  std::string id_;
  Digest mark_;
  bool has_old_followers_ = false;
  std::size_t next_ = 0;
  std::uint64_t beat_count_ = 0;
};

}  // namespace waggle::node
