// What a node has done, as the ops API reports it: bytes by source, events and downloads.
// Description: api/openapi.yaml.
#pragma once

#include "content/blob_store.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace waggle::ops {

struct SourceBytes {
  std::uint64_t local = 0, peer = 0, upstream = 0;

  void add(content::Source source, std::uint64_t bytes) {
    if (source == content::Source::local) local += bytes;
    if (source == content::Source::peer) peer += bytes;
    if (source == content::Source::upstream) upstream += bytes;
  }
  /// What came over the network.
  [[nodiscard]] std::uint64_t fetched() const { return peer + upstream; }
  [[nodiscard]] std::uint64_t total() const { return local + fetched(); }
};

struct Traffic {
  SourceBytes received;
  std::uint64_t uploaded = 0;  ///< bytes sent to peers
  std::uint64_t unsaved = 0;   ///< received bytes of local buckets, which have no upstream

  [[nodiscard]] std::uint64_t saved() const { return received.local + received.peer - unsaved; }
};

struct HistoryInfo {
  struct Sample {
    double time = 0;  ///< Unix seconds at the end of the interval
    Traffic traffic;
  };
  double interval_seconds = 0;
  std::vector<Sample> samples;  ///< oldest first
};

enum class EventType : std::uint8_t {
  download_started,
  download_completed,
  download_failed,
  fallback,  ///< a client was sent elsewhere, or its request bypassed the cluster
  member,
  pause,
  problem,  ///< a logged warning or error
};
enum class EventLevel : std::uint8_t { info, warning, error };

/// Empty texts and nullopt are left out of the JSON.
struct Event {
  EventType type = EventType::problem;
  EventLevel level = EventLevel::info;
  std::string message;
  std::string name{}, digest{}, cause{};
  std::optional<content::Protocol> protocol{};
  std::optional<std::uint64_t> size{};
  std::optional<double> seconds{};
  std::optional<SourceBytes> bytes{};
  std::uint64_t id = 0;  ///< from 1 on in each run of the daemon
  double time = 0;       ///< Unix seconds
};

struct DownloadInfo {
  std::string name;  ///< empty if no client has named the content
  std::optional<content::Protocol> protocol;
  std::optional<std::uint64_t> size;
  SourceBytes bytes;
  double bytes_per_second = 0, seconds = 0;
  /// Of a swarm: one cell for each chunk or group of chunks. `.` missing, `l` local, `p` peer,
  /// `u` upstream.
  std::string chunks;
};

/// This node's blobs that have the same name.
struct ContentGroup {
  std::string name;  ///< empty: the blobs without a name
  std::uint64_t blobs = 0, bytes = 0;
  bool complete = true, pinned = false;
  std::optional<double> idle_seconds;
};
struct ContentInfo {
  std::vector<ContentGroup> largest;
  std::uint64_t names = 0, blobs = 0, bytes = 0;  ///< of all groups
};

/// The event as JSON, on one line.
[[nodiscard]] std::string event_json(const Event& event);

}  // namespace waggle::ops
