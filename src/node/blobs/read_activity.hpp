// Tracks which blobs clients are reading, so that a draining node can finish those reads.
#pragma once

#include "base/digest.hpp"
#include "base/time.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>

namespace waggle::node {

class ReadActivity {
 public:
  /// A client that fetches a blob in pieces may have no request open for this long.
  static constexpr Duration piece_gap_max = std::chrono::seconds(2);
  /// Beyond this many blobs, the inactive ones are forgotten.
  static constexpr std::size_t blobs_max = 256;

  /// One reader of one blob, counted until its destruction. Must not outlive the ReadActivity.
  class Reading {
   public:
    Reading(ReadActivity& activity, const Digest& digest);
    ~Reading();
    Reading(const Reading&) = delete;
    Reading& operator=(const Reading&) = delete;

   private:
    ReadActivity& activity_;
    Digest digest_;
  };

  explicit ReadActivity(std::function<TimePoint()> now);

  /// True if the blob has a reader, or had one less than piece_gap_max ago.
  [[nodiscard]] bool is_active(const Digest& digest) const;
  [[nodiscard]] std::size_t reader_count() const { return reader_count_; }
  [[nodiscard]] std::size_t blob_count() const { return blobs_.size(); }

 private:
  struct Blob {
    std::size_t reader_count = 0;
    TimePoint last_closed;
    [[nodiscard]] bool is_active(TimePoint now) const {
      return reader_count > 0 || now - last_closed < piece_gap_max;
    }
  };
  void begin(const Digest& digest);
  void end(const Digest& digest);

  std::function<TimePoint()> now_;
  std::map<Digest, Blob> blobs_;
  std::size_t reader_count_ = 0;
  std::size_t sweep_above_ = blobs_max;  ///< grows while many blobs are active
};

}  // namespace waggle::node
