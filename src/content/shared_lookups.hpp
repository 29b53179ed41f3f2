// Questions to an origin that one node asks for the whole cluster, such as what a branch names. The
// node implements it. Everything runs on the node's one thread.
#pragma once

#include "base/text.hpp"
#include "base/time.hpp"
#include "content/name_service.hpp"
#include "content/version_choice.hpp"

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::content {

/// The protocol decides what the fields of `value` mean. Its media type has at most
/// limits::media_type_bytes_max bytes and its size is at most limits::blob_bytes_max.
struct SharedAnswer {
  NamedBlob value;
  Duration valid_for{};   ///< how much longer it answers the same question
  bool is_local = false;  ///< this node had it already
};

/// What has turned out to have wrong bytes.
enum class Refuted : std::uint8_t {
  download,  ///< of a blob, on this node
  ranges,    ///< the range records of a layer
  terms,     ///< the xet terms that a node has sent before their proof
};

/// Names are those of the NameService, and only their hashes leave the node.
class SharedLookups {
 public:
  /// nullopt: the caller asks the origin, and must then call finish().
  using Turn = std::function<void(std::optional<SharedAnswer>)>;

  virtual ~SharedLookups() = default;

  /// Clients give up after 10 s.
  static constexpr Duration usual_wait = std::chrono::seconds(6);

  /// Waits until a valid answer exists or it is this node's turn, for `wait_max` at most. `turn`
  /// runs once, inside the call or later. @pre no other lookup of the name is open on this node
  virtual void begin(std::string_view name, Duration wait_max, Turn turn) = 0;
  /// Gives the origin's answer to all who wait. With nullopt, each of them asks the origin itself.
  /// May also be called without begin(), to replace a valid answer.
  virtual void finish(std::string_view name, const std::optional<SharedAnswer>& answer) = 0;

  enum class Reach : std::uint8_t {
    node,     ///< on disk only: another node has announced it
    cluster,  ///< also in the cluster's index
    index,    ///< only there, because it matters for a short time
  };
  /// Names with this prefix are many, so they are kept apart and displace no others from the disk.
  static constexpr std::string_view segment_prefix = "segment:";
  /// Of the values that nodes hold for such a name, the one with the greatest media type counts.
  static constexpr std::string_view ordered_prefix = "ordered:";
  /// Such a name says which registry owns a login. That cannot be asked again, so it is never
  /// evicted. It stays on this node.
  static constexpr std::string_view login_prefix = "login:";
  /// False if keep() takes no further name with login_prefix.
  [[nodiscard]] virtual bool has_room_for_logins() const { return true; }
  /// Records the value for last().
  virtual void keep(std::string_view name, const NamedBlob& value, Reach reach) = 0;
  /// The same for a name that can move, when its origin has just answered. It outranks what others
  /// have seen before, also if that arrives later.
  virtual void confirm(std::string_view name, const NamedBlob& value, Reach reach) {
    keep(name, value, reach);
  }
  /// The value that a node kept last, however long ago. Does no I/O.
  [[nodiscard]] virtual std::optional<NamedBlob> last(std::string_view name) const = 0;
  /// The versions that nodes hold under the name, whatever last() is; the newest first. Does no
  /// I/O.
  [[nodiscard]] virtual std::vector<HeldVersion> versions(std::string_view name) const = 0;

  // Facts. These methods keep them among the other names, as older releases do. A node overrides
  // them, and never evicts a fact.
  /// Notes that an origin has refused a caller, or has admitted it again.
  /// @param is_lasting  the refusal closes content; otherwise it is only a hint
  virtual void set_refused(std::string_view name, bool refuses, bool /*is_lasting*/) {
    keep(name, {Digest(), refuses ? 1U : 0U, ""}, Reach::cluster);
  }
  [[nodiscard]] virtual bool is_refused(std::string_view name) const {
    return last(name).value_or(NamedBlob()).size > 0;
  }
  /// @param blob  its digest and size, as far as they are known  @param time_ms  since 1970
  virtual void refute(Refuted what, std::string_view name, NamedBlob blob, std::uint64_t time_ms) {
    if (what == Refuted::ranges) blob.media_type = refuted_mark;
    if (what == Refuted::terms) blob.media_type = std::to_string(time_ms);
    keep(name, blob, what == Refuted::download ? Reach::node : Reach::cluster);
  }
  /// The time of the last refute(); 0 if that is not known.
  [[nodiscard]] virtual std::optional<std::uint64_t> refuted_at(Refuted what,
                                                                std::string_view name) {
    const auto value = last(name);
    if (!value || (what == Refuted::ranges && value->media_type != refuted_mark))
      return std::nullopt;
    unsigned long long time_ms = 0;
    return mirror::parse_decimal(value->media_type, time_ms) ? time_ms : 0;
  }

 private:
  static constexpr std::string_view refuted_mark = "refuted";
};

}  // namespace waggle::content
