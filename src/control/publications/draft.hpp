// The shared names by which other nodes follow a publication that is still being read.
// Format: docs/reference/publication-format.md.
#pragma once

#include "control/publications/publication.hpp"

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
  Draft(content::SharedLookups& lookups, std::string id) : lookups_(lookups), id_(std::move(id)) {}

  // For the publisher.
  void beat() { set("beat", {Digest(), ++beat_count_, ""}); }
  /// Of all files. Call it before the first add().
  void set_size(std::uint64_t bytes) {
    set("size", {Digest(), std::min(bytes, limits::blob_bytes_max), ""});
  }
  void add(const mirror::TreeBlob& blob) {
    if (next_ == blobs_max) return;
    const std::string number = std::to_string(next_++);
    if (blob.delta.size > 0) set(number + " delta", {blob.delta.digest, blob.delta.size, ""});
    set(number,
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
    const auto whole = get(std::to_string(next_));
    if (!whole) return std::nullopt;
    mirror::TreeBlob blob{{whole->digest, whole->size}};
    if (const auto base = Digest::parse(whole->media_type)) {
      const auto delta = get(std::to_string(next_) + " delta");
      if (!delta) return std::nullopt;
      blob.delta = {delta->digest, delta->size};
      blob.base = *base;
    }
    ++next_;
    return blob;
  }
  /// 0 if the publisher has not told it.
  [[nodiscard]] std::uint64_t size() const {
    return get("size").value_or(content::NamedBlob()).size;
  }
  /// nullopt until it has ended; then for Publication::decode().
  [[nodiscard]] std::optional<content::NamedBlob> result() const { return get("end"); }

 private:
  [[nodiscard]] std::optional<content::NamedBlob> get(const std::string& key) const {
    return lookups_.last("draft:" + id_ + " " + key);
  }
  void set(const std::string& key, const content::NamedBlob& value) {
    if (!id_.empty())
      lookups_.keep("draft:" + id_ + " " + key, value, content::SharedLookups::Reach::cluster);
  }

  content::SharedLookups& lookups_;
  std::string id_;
  std::size_t next_ = 0;
  std::uint64_t beat_count_ = 0;
};

}  // namespace waggle::node
