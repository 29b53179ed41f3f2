// What `waggle doctor` says: facts that a node gathered about itself in, findings out. No I/O here;
// node/doctor gathers the facts, and the command itself reads containerd's files.
#pragma once

#include "base/time.hpp"
#include "ops/disk_info.hpp"
#include "ops/finding.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::ops {

/// Everything the findings are drawn from. Absent optionals mean "could not be told".
struct DoctorFacts {
  std::vector<std::string> config_warnings;

  struct KeyFile {
    std::string path;
    std::string problem;     ///< why it cannot be used; empty when it can
    unsigned mode = 0;       ///< permission bits
    bool is_denied = false;  ///< the daemon's user may not read it
  };
  std::vector<KeyFile> keys;

  /// How the live members, this node included, stand with the cluster keys. Lists are texts.
  struct Rotation {
    std::string sealing;  ///< the key that this node seals with
    std::size_t members = 0, sealed_with_by = 0;
    std::string lacking;  ///< members that do not open it; empty: none
    std::string mute;     ///< members that seal with a key that this node lacks
    std::string lost;     ///< faulty members that were last seen without it
    std::string second;   ///< the key that this node only opens; empty: none
    std::size_t second_accepted_by = 0;
    Duration two_keys_for{0};
  } rotation;

  /// Identities that two processes use.
  struct Clone {
    std::string name, address, other_address, other_name;
    bool is_self = false;
  };
  std::vector<Clone> clones;

  std::optional<bool> clock_synchronised = true;  ///< nullopt: a sandbox forbids the question
  struct Skew {
    std::string of;  ///< whose clock it was compared with
    Duration ahead;  ///< how much this node is ahead
  };
  std::vector<Skew> skews;

  bool ready = false;
  struct Member {
    std::string name, state, version;
    bool is_self = false;
  };
  std::vector<Member> members;
  struct Hint {
    std::string text;     ///< as in cluster.join
    std::string problem;  ///< why its name was not resolved; empty if it was
    bool is_self = false;
    bool has_no_records = false;     ///< DNS answered, without an address
    std::vector<std::size_t> peers;  ///< its addresses, as indexes into `peers`
  };
  std::vector<Hint> hints;

  /// A member or an address of cluster.join that was probed.
  struct Peer {
    enum class Tcp : std::uint8_t {
      unreachable,  ///< no connection
      silent,       ///< connected, but no handshake came back
      other_key,
      other_name,
      accepted,
    };
    std::string name;  ///< empty if it is not a member
    std::string address;
    bool is_alive = false;
    Tcp tcp = Tcp::accepted;
    std::string problem;  ///< why it is unreachable
    bool gossips = true;  ///< UDP passes in both directions
    bool is_self = false;
    std::string dial_back_problem;    ///< why it could not connect to this node
    bool loses_full_packets = false;  ///< it answers only small datagrams
  };
  std::vector<Peer> peers;
  /// A node whose attempt to join this node failed authentication.
  struct RejectedJoin {
    std::string address;
    bool has_known_key = false;  ///< so its cluster name differs
    bool is_multicast = false;   ///< it may belong to another cluster on the same network
  };
  std::vector<RejectedJoin> rejected_joins;
  std::string cluster_name;
  std::string own_address;

  bool is_paused = false;
  std::optional<Duration> pause_left;  ///< nullopt: until it is resumed
  enum class Drain : std::uint8_t { none, running, done };
  Drain drain = Drain::none;

  std::uint64_t packet_bytes = 0;  ///< of UDP, headers included
  struct Path {
    std::string member;
    std::uint64_t mtu = 0;  ///< the kernel's path MTU towards it
  };
  std::vector<Path> paths;
  /// An open transfer session.
  struct Session {
    std::string member, address;
    std::string preferred;  ///< the member's first address, if `address` is a fallback
  };
  std::vector<Session> sessions;
  std::vector<std::string> awaited_binds;  ///< a sentence for each entry without an address

  std::string data_dir;
  std::string data_dir_problem;  ///< why nothing can be written there
  bool is_disk_full = false;     ///< that is the reason
  std::string disk_state = "healthy";
  bool is_disk_readable = true;
  bool is_data_dir_noexec = false;
  std::string missing_mount;  ///< a mount point above data_dir where nothing is mounted
  std::uint64_t disk_free_bytes = 0, min_free_bytes = 0;
  std::uint64_t cache_bytes = 0, cache_max_bytes = 0;
  struct Disk {
    DiskInfo info;
    std::uint64_t replicas = 0;  ///< blobs of local buckets
  };
  std::vector<Disk> disks;  ///< empty if the cache is only the data directory
  std::uint64_t disks_total_bytes = 0;
  /// The local file system with the most free space that the cache does not use.
  struct FileSystem {
    std::string device, mount_point;
    std::uint64_t free_bytes = 0;
  } unused_file_system;
  std::vector<std::string> outdated_mounts;  ///< their directories
  std::vector<std::string> damaged_mounts;   ///< likewise
  std::uint64_t lost_pinned_blobs = 0;       ///< counted with several disks

  /// Of local buckets; as ObjectsInfo.
  struct Objects {
    std::uint64_t entries = 0, replicas = 0;
    std::uint64_t lost = 0, under_replicated = 0, misplaced = 0, damaged_here = 0;
    bool is_synced = true;
  } objects;
  std::vector<std::string> hidden_buckets;  ///< local ones with the name of a backed one

  /// cache.containerd.content_store.
  struct ContentStore {
    enum class State : std::uint8_t { usable, missing, empty, unreadable };
    std::string path;  ///< empty: sharing is off
    bool is_default = false;
    State state = State::usable;
    std::string problem;   ///< why it is unreadable
    std::string found_at;  ///< a store at another usual path of this machine
  } content_store;

  struct Registry {
    std::string name, origin;
    unsigned status = 0;  ///< of GET /v2/; 0: no answer
    std::string problem;  ///< why there was none
    std::optional<Duration> retry_after;
  };
  std::vector<Registry> registries;
  /// Why clients have lately had to go past this node.
  struct UpstreamFailure {
    std::string registry;  ///< empty: a setting that holds for all
    std::string what, to_do;
    bool is_serious = false;  ///< it lasts until somebody acts
  };
  std::vector<UpstreamFailure> upstream_failures;
  std::string docker_config_problem;
  unsigned user_id = 0;  ///< of the daemon

  /// The result of one request with this node's credentials.
  struct Login {
    std::string endpoint;
    std::string credentials_file;
    unsigned status = 0;  ///< 0: no answer
    std::string problem;  ///< why there was none
    std::string to_do;    ///< about `problem`, if the upstream client knows a remedy
  };
  std::optional<Login> hub;  ///< GET /api/whoami-v2; nullopt without a token
  struct Bucket {
    std::string name, name_at_store;
    Login listing;
    std::string error_code;  ///< of the store's error document
    bool lacks_credentials = false;
    bool is_anonymous = false;
    std::string credentials_doubt{};  ///< what is visibly wrong with them, and what to do
    bool is_unsigned = false;         ///< requests carry no credentials
    std::string virtual_host{};       ///< BUCKET.HOST, which the node may try by itself
    bool is_virtual = false;          ///< the configuration sends requests there
  };
  std::vector<Bucket> buckets;
};

/// At least one finding per check, in a fixed order: config, key, rotation, identity, clock, index,
/// paused, drain, bind, members, hints, cluster, udp, tcp, paths, mtu, versions, data_dir, disk,
/// store, upstream, pause, huggingface, buckets. Each text is one printable line.
[[nodiscard]] std::vector<Finding> diagnose(const DoctorFacts& facts);

}  // namespace waggle::ops
