// The downloads under way, each with its bytes by source. A download is one swarm, or all reads of
// one object that overlap or follow each other closely, with the swarms of its segments.
#pragma once

#include "base/blob_layout.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "content/read_report.hpp"
#include "ops/activity_info.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace waggle::node {

struct Download {
  enum class Outcome : std::uint8_t {
    running,
    completed,
    failed,
    not_stored,  ///< the cache refused it; its clients continue from upstream
    abandoned,   ///< its clients left before the end
    replaced,    ///< another download serves its clients
  };

  content::ContentLabel label;
  TimePoint began{};
  TimePoint progressed{};  ///< when bytes came last; after the end, when it ended
  ops::SourceBytes bytes{};
  Outcome outcome = Outcome::running;
  /// Why it failed or bypassed the cluster. While a swarm runs: upstream's last failure.
  std::string cause{};
  std::optional<double> bytes_per_second{};  ///< smoothed; nullopt before the first tick
  std::uint64_t fetched_at_tick = 0;
};

class Downloads final : public content::ReadObserver {
 public:
  /// A read of an object that begins within this time continues the previous download.
  static constexpr Duration read_gap_max = std::chrono::seconds(1);
  /// Beyond this, downloads of objects that have no reader are ended at once.
  static constexpr std::size_t idle_reads_max = 1024;
  static constexpr std::size_t cells_max = 256;  ///< of DownloadInfo::chunks

  struct Callbacks {
    std::function<TimePoint()> now;
    /// Each once for a download; neither for reads that needed nothing from the network.
    std::function<void(const Download&)> started, ended;
    std::function<void(const Digest&, std::string_view name)> named;
  };
  enum class Role : std::uint8_t {
    whole,      ///< the client reads all of the blob
    lazy,       ///< the client reads ranges, so the blob may stay incomplete
    transient,  ///< after a failure its readers continue in another swarm
    part,       ///< a segment of the object with that name
  };
  enum class SwarmState : std::uint8_t { running, closed, complete_here };

  explicit Downloads(Callbacks callbacks) : callbacks_(std::move(callbacks)) {}

  // Swarms. Events of unknown swarms are ignored.
  [[nodiscard]] bool has_swarm(SwarmId swarm) const { return swarms_.contains(swarm); }
  /// @pre !has_swarm(swarm), label.digest
  void add_swarm(SwarmId swarm, content::ContentLabel label, Role role);
  /// Also starts over after a digest mismatch.
  void set_size(SwarmId swarm, std::uint64_t size);
  void add_chunk(SwarmId swarm, ChunkIndex chunk, content::Source source);
  /// @param cause  empty: upstream delivers again
  void upstream_failed(SwarmId swarm, std::string cause);
  void completed(SwarmId swarm);
  /// Upstream's last failure is added to the cause. @return false if the swarm had ended before
  bool failed(SwarmId swarm, Download::Outcome outcome, std::string_view cause);

  // content::ReadObserver
  void read_began(const content::ContentLabel& label) override;
  void upstream_bytes(const content::ContentLabel& label, std::uint64_t bytes) override;
  void peer_bytes(const content::ContentLabel& label, std::uint64_t bytes) override;
  void read_ended(const content::ContentLabel& label, const content::ReadResult& result) override;
  void part_stored(const content::ContentLabel& label, const Digest& digest) override;
  /// Says why the reads of this content bypass the cluster.
  void set_bypass(const content::ContentLabel& label, std::string_view cause);

  /// Call about once a second: ends what is idle or closed, and updates the rates.
  void tick(const std::function<SwarmState(SwarmId, const Digest&)>& state_of);
  /// Ends every download, because the node shuts down.
  void end_all();

  /// Upstream's last failure in a running swarm of the blob; empty if there is none.
  [[nodiscard]] std::string upstream_failure(const Digest& digest) const;
  [[nodiscard]] std::map<SwarmId, ops::DownloadInfo> swarm_infos() const;
  /// The downloads that are not one swarm.
  [[nodiscard]] std::vector<ops::DownloadInfo> read_infos() const;

 private:
  struct Read {
    Download download;
    std::size_t holds = 0;  ///< its open readers and running swarms
    std::uint64_t served_bytes = 0;
    TimePoint released{};
  };
  using ReadKey = std::tuple<std::string, std::optional<Digest>>;
  using Reads = std::map<ReadKey, Read, std::less<>>;
  struct Swarm {
    Download download;
    Role role = Role::whole;
    std::optional<Reads::iterator> read{};  ///< of a running part
    BlobLayout layout{};
    std::string chunks{};  ///< one cell each
  };

  [[nodiscard]] Swarm* running(SwarmId swarm);
  void end_swarm(Swarm& swarm, Download::Outcome outcome);
  Reads::iterator find_or_add(const content::ContentLabel& label);
  void add_to_read(Read& read, content::Source source, std::uint64_t bytes);
  /// Ends the download at once if its result is clear; otherwise tick() does.
  void release(Reads::iterator read);
  Reads::iterator end_read(Reads::iterator read);

  Callbacks callbacks_;
  std::map<SwarmId, Swarm> swarms_;  ///< until the exchange has closed them
  Reads reads_;
  TimePoint ticked_{};
};

}  // namespace waggle::node
