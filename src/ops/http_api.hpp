// The ops API: health, metrics and /api/v1, as a function from a request to a response. The node
// answers questions about itself through ApiSource; listeners and connections are the HTTP
// server's. Description: api/openapi.yaml.
#pragma once

#include "ops/activity_info.hpp"
#include "ops/commands.hpp"
#include "ops/disk_info.hpp"
#include "ops/finding.hpp"
#include "ops/redaction.hpp"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::ops {

struct MemberInfo {
  std::string id, name, zone, state, version;
  std::vector<std::string> addresses;
  std::uint64_t incarnation = 0;
  bool draining = false, is_self = false;
  bool compatible = true;           ///< shares a protocol version with this node
  std::vector<std::string> keys;    ///< of cluster keys that it opens, the first seals
  std::optional<std::string> path;  ///< its address on this node's session with it
  bool is_fallback_path = false;    ///< it prefers another address
};
/// One cluster key and how the live members, this node included, stand with it.
struct KeyInfo {
  std::string id, role;  ///< role: seals, opens, or unknown (only others hold it)
  std::size_t accepted_by = 0, sealed_with_by = 0;
  std::vector<std::string> not_accepted_by;  ///< names, at most names_listed_max of them
  std::size_t not_accepted_count = 0;
  std::size_t sessions = 0;  ///< transfer sessions of this node that were opened with it
};
/// An identity that two processes use.
struct CloneInfo {
  std::string id, name;
  std::string address;        ///< of the one that this node listens to, or its own
  std::string other_address;  ///< where the other one answered from
  std::string other_name;
  bool is_self = false;  ///< it is this node's identity
};
/// In lists of names that grow with the cluster.
inline constexpr std::size_t names_listed_max = 64;
/// A place that has supplied a blob.
struct SupplierInfo {
  content::Protocol protocol = content::Protocol::oci;
  std::string place;  ///< empty if unknown
  bool has_credential = false, is_protected = false;
};
struct BlobInfo {
  std::string digest;
  std::uint64_t size = 0;
  bool size_known = true;
  bool complete = false;
  std::uint64_t have_bytes = 0;
  std::vector<std::string> holders;  ///< names of live members that hold it, this node included
  std::vector<std::string> stores;   ///< of this node: "waggle", "containerd"
  std::string source;  ///< "registry/repository" that a client named for it; empty: nobody did yet
  std::set<std::string> names;         ///< known tags, of manifests: "docker.io/library/busybox:1"
  std::optional<double> idle_seconds;  ///< since a client or peer was given some of waggle's copy
  bool pinned = false;
  std::vector<std::string> pinned_by;  ///< images; "@digest" for one whose name is not known
  std::string name{};                  ///< what a client called it; empty if unknown
  std::vector<SupplierInfo> provenance{};
  bool mounted = false;
};
struct SwarmInfo {
  std::string digest, origin;
  std::optional<std::uint64_t> size;
  std::uint64_t have_bytes = 0;
  std::size_t peers = 0, readers = 0;
  bool proven = false;
  DownloadInfo download{};
};
struct StatusInfo {
  std::string version, id, name, zone, cluster;
  bool ready = false, draining = false;
  std::size_t members_alive = 0, members_suspect = 0, members_faulty = 0, members_left = 0;
  std::size_t members_incompatible =
      0;                              ///< live ones that share no protocol version with this node
  std::uint64_t cluster_version = 0;  ///< the highest protocol version all others speak
  std::map<std::string, std::size_t> protocol_versions;  ///< "min-max" -> live members
  std::size_t index_digests = 0, index_facts = 0, swarms = 0, sessions = 0;
  std::uint64_t state_hash = 0;  ///< of members and index, as this node has them
  std::uint64_t index_root = 0, cache_bytes = 0, cache_max_bytes = 0, disk_free_bytes = 0;
  std::uint64_t cache_disk_bytes = 0;  ///< what counts towards cache_max_bytes
  std::string disk_state = "healthy";
  double uptime_seconds = 0;
  std::vector<std::string> tainted;  ///< digests refuted here within the last 24 h
  std::vector<std::string> banned;   ///< names of members that this node deals with no more
  std::vector<KeyInfo> keys;
  std::vector<CloneInfo> clones;  ///< proven within the last 10 minutes
  std::string data_dir{};
  std::vector<DiskInfo> disks{};
  /// "ADDRESS:PORT" by the configuration's section
  std::map<std::string, std::vector<std::string>> listeners{};
  Traffic traffic{};  ///< since the start
  bool paused = false;
  std::optional<double> pause_seconds_left{};
  bool hides_names = false;  ///< see Redaction
  std::uint64_t cross_zone_bytes = 0;
  std::uint64_t link_rate = 0;  ///< [bytes/s]; 0: unknown
  bool link_slow = false;
};

struct BackedBucketInfo {
  std::string name, endpoint, bucket, region;
  std::optional<double> revalidate_seconds;  ///< nullopt: never
};
struct LocalBucketInfo {
  std::string name;
  std::uint64_t objects = 0, bytes = 0;
};
/// The buckets, and this node's table of local objects. The fields: api/openapi.yaml.
struct ObjectsInfo {
  std::vector<std::string> listeners;
  std::vector<BackedBucketInfo> backed;
  std::vector<LocalBucketInfo> local;
  bool synced = false;
  std::uint64_t entries = 0, entries_max = 0, tombstones = 0, bytes = 0;
  std::uint64_t memory_bytes = 0, memory_bytes_max = 0;
  std::uint64_t replicas = 0, replicas_here = 0, bytes_here = 0;
  std::uint64_t under_replicated = 0, without_live_holder = 0, lost = 0, misplaced = 0;
  std::uint64_t damaged_here = 0;
  std::vector<std::pair<std::string, std::string>> lost_objects;  ///< bucket and key; the first few
};

/// The hand-over of a node's replicas. The fields: api/openapi.yaml.
struct DrainInfo {
  std::string state = "none";
  bool stays = false;
  std::uint64_t objects = 0, objects_left = 0, bytes = 0, bytes_left = 0;
  std::string problem{};
  std::uint64_t publications = 0, publications_left = 0;  ///< pinned versions
};

/// What the node can say of its own health; `waggle doctor` adds what only it can see.
struct DoctorReport {
  std::vector<Finding> findings;
  std::vector<std::string> listeners;  ///< host:port whose /livez must echo a nonce
  std::vector<std::string> mirrors;    ///< those of them that clients are pointed at
};

/// What came of re-reading the configuration.
struct ReloadResult {
  enum class Outcome : std::uint8_t {
    done,
    invalid,     ///< the configuration or a file it names is bad; nothing changed
    would_part,  ///< members would be cut off by the new keys; nothing changed
  } outcome = Outcome::done;
  std::string problem;                 ///< unless done
  std::vector<std::string> warnings;   ///< when done
  std::vector<std::string> changed{};  ///< when done: "key: what happened"
  /// When done: keys that need a restart and files that cannot be used, as "file:line: key:
  /// problem".
  std::vector<std::string> not_applied{};
};

/// A pass over complete blobs.
struct VerifyInfo {
  bool running = false;
  std::size_t blobs = 0, checked_blobs = 0;
  std::uint64_t checked_bytes = 0;
  std::vector<std::string> rotten;  ///< digests; deleted, or set aside if they are replicas
};
/// An image or a model that is brought here.
struct WarmInfo {
  std::string image;
  CommandProgress progress;
  std::vector<std::string> not_cached{};  ///< digests that clients get from elsewhere
  std::optional<std::uint32_t> user{};    ///< the ordinary user who began it
};
/// What a change of the cache came to; `problem` empty: done.
struct CacheChange {
  std::string problem;
  std::uint64_t freed_bytes = 0;
};

/// What the API asks the node.
class ApiSource {
 public:
  virtual ~ApiSource() = default;
  /// The core loop is turning.
  [[nodiscard]] virtual bool live() const = 0;
  /// Ready: the index is ready and the node is not draining.
  [[nodiscard]] virtual bool ready() const = 0;
  [[nodiscard]] virtual StatusInfo status() = 0;
  [[nodiscard]] virtual std::vector<MemberInfo> members() = 0;
  /// Blobs of this node, complete and partial, ascending by digest.
  [[nodiscard]] virtual std::vector<BlobInfo> blobs() = 0;
  /// nullopt: nobody holds it and no part of it is here. @pre `digest` parses
  [[nodiscard]] virtual std::optional<BlobInfo> blob(std::string_view digest) = 0;
  [[nodiscard]] virtual std::vector<SwarmInfo> swarms() = 0;
  /// Downloads that are not one swarm: objects, and reads that go straight to upstream.
  [[nodiscard]] virtual std::vector<DownloadInfo> reads() = 0;
  [[nodiscard]] virtual ContentInfo content(const Redaction& redact) = 0;
  [[nodiscard]] virtual HistoryInfo history() = 0;
  /// Oldest first.
  [[nodiscard]] virtual std::vector<Event> recent() = 0;
  [[nodiscard]] virtual ObjectsInfo objects() = 0;
  [[nodiscard]] virtual std::string metrics() = 0;
  /// The latest examination; the node makes one before it passes this question on.
  [[nodiscard]] virtual DoctorReport doctor() { return {}; }
  /// Starts handing the node's replicas over. If that succeeds, the process leaves within 15 s.
  /// @param stays  it keeps running instead, and takes no replicas
  virtual DrainInfo drain(bool stays) = 0;
  [[nodiscard]] virtual DrainInfo drain_progress() = 0;
  /// Re-reads what SIGHUP re-reads: all of it or nothing.
  /// @param force  also when the new cluster keys cut off live members
  [[nodiscard]] virtual ReloadResult reload(bool force) = 0;
  /// Deletes this node's copies of a blob. @pre `digest` parses
  [[nodiscard]] virtual CacheChange remove_blob(std::string_view digest) = 0;
  /// Deletes unfinished downloads that nobody reads, and what containerd has too.
  [[nodiscard]] virtual CacheChange collect_garbage() = 0;
  /// Begins to check all complete blobs, or one. @return what is wrong with the request, or empty
  [[nodiscard]] virtual std::string start_verify(std::string_view digest) = 0;
  [[nodiscard]] virtual VerifyInfo verify() = 0;
  /// Begins to bring an image here. @return as above
  [[nodiscard]] virtual std::string start_warm(std::string_view image, bool pin) = 0;
  /// Lets an image, or a digest, be evicted again. @return as above
  [[nodiscard]] virtual std::string unpin(std::string_view image) = 0;
  [[nodiscard]] virtual std::vector<WarmInfo> warm() = 0;
  /// Begins a command on this node, or on the nodes that it selects.
  /// @param authorization  the caller's for the Hugging Face Hub; may be empty
  [[nodiscard]] virtual CommandStart start_command(const NodeCommand& command,
                                                   std::string_view authorization) = 0;
  /// nullopt: this run of the node has not begun it, or has forgotten it.
  [[nodiscard]] virtual std::optional<CommandInfo> command(std::uint64_t id) = 0;
};

struct ApiRequest {
  std::string_view method;
  std::string_view path;   ///< without the query
  std::string_view nonce;  ///< value of the query parameter "nonce", for /livez
  /// How far the caller is trusted, decided by the listener it came through.
  enum class Access : std::uint8_t { health, read, user, admin } access = Access::health;
  bool force = false;                ///< query parameter "force" is "true", for reload
  std::string_view what;             ///< query parameter "what": a digest or an image
  bool pin = false;                  ///< query parameter "pin" is "true", for warm
  Parameters parameters{};           ///< the whole query, decoded
  std::string_view authorization{};  ///< the header
  bool stay = false;                 ///< query parameter "stay" is "true", for drain
  Redaction redact{};                ///< what this caller must not see
  LocalCaller caller{LocalCaller::unknown, false};

  /// True for an operator, and for that very user. @param user  nullopt: an operator
  [[nodiscard]] bool may_act_for(const std::optional<std::uint32_t>& user) const {
    return access == Access::admin || (access == Access::user && user == caller.uid);
  }
  /// The values of a parameter, joined by commas; nullopt if the request has none.
  [[nodiscard]] std::optional<std::string> parameter(std::string_view name) const;
};
struct ApiResponse {
  unsigned status = 200;
  std::string content_type = "application/json";
  std::string body;
};

/// @return 404 for unknown paths, 405 for the wrong method, 403 when the listener does not allow
/// it;
///         error bodies are {"error":{"code","message","hint"}}
[[nodiscard]] ApiResponse handle_api(const ApiRequest& request, ApiSource& source);

[[nodiscard]] ApiResponse api_json(const nlohmann::ordered_json& body);
[[nodiscard]] ApiResponse api_error(unsigned status, std::string_view code,
                                    std::string_view message, std::string_view hint = {});

/// The answer to a question about content that the Redaction hides.
[[nodiscard]] ApiResponse content_hidden();

/// The answer to a POST of /api/v1/drain that has waited for the end: 409 if it failed.
[[nodiscard]] ApiResponse drain_outcome(const DrainInfo& info);

/// {"error":{"code","message","hint"}}
[[nodiscard]] std::string error_body(std::string_view code, std::string_view message,
                                     std::string_view hint);

/// Sets the fields that every view of a job has.
void add_progress(nlohmann::ordered_json& out, const CommandProgress& progress);

}  // namespace waggle::ops
