// An operator's command for one or many nodes, and how far each node is with it. The ops API and
// the cluster protocol (docs/internals/wire-commands.md) both carry a command as named parameters.
#pragma once

#include "base/verb.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace waggle::ops {

using Parameters = std::vector<std::pair<std::string, std::string>>;

/// Who calls over a unix socket. The default stands for another node's operator.
struct LocalCaller {
  static constexpr std::uint32_t unknown = UINT32_MAX;
  static constexpr std::string_view unknown_problem =
      "waggled cannot tell users apart, because it runs in a user namespace; under systemd, set "
      "PrivateUsers=no";

  std::uint32_t uid = 0;
  bool is_privileged = true;  ///< root, or waggled's own user
  bool is_user = false;       ///< has come through ops.user_socket
  bool operator==(const LocalCaller&) const = default;

  /// nullopt for an operator.
  [[nodiscard]] std::optional<std::uint32_t> user() const {
    return is_user ? std::optional(uid) : std::nullopt;
  }
};

struct NodeCommand {
  Verb verb = Verb::warm;
  std::string what;  ///< an image, a digest, hf:REPO[@REV], s3://BUCKET/PREFIX or a URL; of umount,
                     ///< a directory
  bool pin = false;
  std::string to{};  ///< a directory that gets the files
  std::vector<std::string> include{};
  std::vector<std::string> exclude{};
  std::string nodes{};     ///< a selector; empty: only the node that is asked
  std::string duration{};  ///< of a pause, as the operator wrote it; empty: until resume
  std::uint64_t size = 0;  ///< of the blob that bench fetches
  std::string
      mount{};  ///< a directory that shows the files; for the verb mount, the caller attaches it
  std::string layout{};  ///< of the mount: "files" or "hf-cache"; empty: "files"
  /// Only the caller's own credentials give access, and none of the node's.
  bool as_caller = false;
  bool replace = false;             ///< the mount takes the place of one that the directory shows
  bool offline = false;             ///< the pinned version is mounted, and no origin is asked
  std::vector<std::string> with{};  ///< further repositories of an hf-cache mount
  std::string from{};               ///< a directory that may have a model's files
  std::string draft{};              ///< the id of a publication that is still being read
  /// Tells apart directories that have the path `mount` in different mount namespaces.
  std::string site{};
  bool is_copy = false;                     ///< the pin is one of `publish --copies`
  std::optional<std::uint32_t> for_user{};  ///< who has given the command on another node
  LocalCaller caller{};                     ///< not a parameter
  bool operator==(const NodeCommand&) const = default;

  /// A parameter that this version does not know is an error, so that no part of a newer command
  /// is ignored. @param problem  set if the result is nullopt
  [[nodiscard]] static std::optional<NodeCommand> parse(const Parameters& parameters,
                                                        std::string& problem);
  [[nodiscard]] Parameters to_parameters() const;
  /// `what` without the query of a URL, which may hold a signature.
  [[nodiscard]] std::string shown_what() const;
  /// As on a command line, with shown_what() and without the selector.
  [[nodiscard]] std::string to_string() const;
};

/// The numbers up to `skipped` are part of the cluster protocol.
enum class CommandState : std::uint8_t {
  resolving = 0,
  fetching = 1,
  done = 2,
  failed = 3,
  refused = 4,
  skipped = 5,  ///< the node lacks a label that the selector asks for
  waiting,      ///< the node has not answered yet
  too_old,
  unreachable,
};
[[nodiscard]] std::string_view to_text(CommandState state);

/// How far one node is with a command.
struct CommandProgress {
  CommandState state = CommandState::waiting;
  std::string problem{};
  std::uint64_t size = 0;  ///< bytes; of rm and unpin, those that were freed or released
  std::uint64_t have_bytes = 0;
  std::uint64_t bytes_per_second = 0;  ///< of the last seconds; the average once it has ended
  std::string commit{};                ///< that a model's revision resolved to
  std::string volume{};                ///< that a mount has made; not sent to other nodes
  std::string warning{};
  bool is_not_found = false;  ///< the origin does not have the name; not sent to other nodes
  bool operator==(const CommandProgress&) const = default;

  [[nodiscard]] bool has_ended() const {
    return state >= CommandState::done && state != CommandState::waiting;
  }
  /// At the present rate, rounded up. nullopt unless bytes are being fetched.
  [[nodiscard]] std::optional<std::uint64_t> seconds_left() const;
};

struct NodeProgress {
  std::string name;
  std::string id;  ///< empty for a name that no live member has
  CommandProgress progress;
  /// The shortest time from a datagram of the command to its answer.
  std::optional<std::chrono::nanoseconds> round_trip{};
};

struct CommandInfo {
  NodeCommand command;
  std::vector<NodeProgress> nodes;  ///< by name, without the skipped ones

  [[nodiscard]] bool has_ended() const;
  /// True if there is a node and all nodes are done.
  [[nodiscard]] bool has_succeeded() const;
};

/// Either the id of a command that has begun, or what is wrong with it.
struct CommandStart {
  std::uint64_t id = 0;
  std::string problem{};
  bool is_busy = false;   ///< the command is right, but this node cannot take it now
  std::uint64_t job = 0;  ///< of a command for this node alone, if it has one
  std::string warning{};
};

}  // namespace waggle::ops
