// What `waggle explain` has found out about some content, and what follows from that for a request.
// No I/O. The JSON: api/openapi.yaml.
#pragma once

#include "base/digest.hpp"
#include "base/ids.hpp"
#include "node/blobs/read_planner.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::node {

/// A manifest, layer, file or segment.
struct ExplainedPart {
  std::string name;
  std::optional<Digest> digest{};
  std::optional<std::uint64_t> size{};
  bool is_here = false;
  std::uint64_t have_bytes = 0;  ///< on this node, also of an unfinished download
  std::vector<NodeId> peers{};   ///< that hold all of it
  /// It is here only in containerd's store, and this node has neither fetched nor served it.
  bool has_bypassed = false;
};

/// Why upstream would not deliver.
struct UpstreamObstacle {
  std::string reason;  ///< a code for scripts
  std::string text;
  bool is_certain = true;  ///< false: a client's own credential may overcome it
};

struct Explanation {
  enum class Kind : std::uint8_t { image, blob, model, object, url };
  /// So many parts are looked at, and so many of them are listed.
  static constexpr std::size_t parts_max = 16'384;
  static constexpr std::size_t parts_listed_max = 1000;
  static constexpr std::size_t holders_listed_max = 64;

  struct Member {
    NodeId id;
    std::string name;
    bool is_self = false;
  };
  struct Problem {
    double time = 0;  ///< Unix seconds
    bool is_fallback = false;
    std::string message;
  };

  Kind kind = Kind::blob;
  std::string what{};
  std::string version{};  ///< a manifest's digest, a commit or an ETag; empty if unknown
  std::vector<ExplainedPart> parts{};
  bool has_all_parts = false;  ///< `parts` is the whole content
  std::vector<Member> members{};

  bool is_draining = false;
  bool is_index_ready = true;
  bool is_paused = false;
  std::string disk_state = "healthy";
  bool fetches_on_miss = true;  ///< false: mirror.on_miss: not_found applies
  ReadFacts::Trust trust = ReadFacts::Trust::all;
  bool is_shared = true;  ///< false: such content is always passed through
  /// The server of the content; empty for a local bucket.
  std::string upstream{};
  /// Fails every request, whatever the cluster holds.
  std::optional<UpstreamObstacle> lookup_obstacle{};
  /// Fails only what must be fetched from upstream.
  std::optional<UpstreamObstacle> fetch_obstacle{};

  std::vector<std::string> notes{};
  std::optional<Problem> last_problem{};
};

/// What a request would do now.
struct RequestForecast {
  std::string_view action;  ///< local, peers, upstream, bypass, fail or unknown
  std::string reason;       ///< a code for scripts
  std::string message;
};

/// How the part that is hardest to get would be read.
[[nodiscard]] ReadSteps plan_of(const Explanation& explanation);
[[nodiscard]] RequestForecast forecast_request(const Explanation& explanation);
[[nodiscard]] std::string explanation_json(const Explanation& explanation);

}  // namespace waggle::node
