// Which member keeps which partition of the segment directory, and which partitions this node has
// yet to tell its keys. Sans-IO.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "node/objects/segments/partitions.hpp"

#include <array>
#include <functional>
#include <optional>
#include <span>
#include <vector>

namespace waggle::node {

class DirectoryHomes {
 public:
  struct Member {
    NodeId id;
    std::uint64_t incarnation = 0;  ///< a new one may have lost its table
    bool operator==(const Member&) const = default;
  };
  /// Appends the keys that this node holds in a partition.
  using KeySource = std::function<void(std::size_t partition, std::vector<DirectoryKey>& keys)>;
  /// Keys for one home.
  struct Batch {
    Member home;
    std::vector<std::size_t> partitions{};
    std::vector<DirectoryKey> keys{};
  };
  /// A batch takes no further partition beyond this.
  static constexpr std::size_t batch_keys = 8192;

  /// Returns true if they differ from the last ones. @pre members is not empty, and sorted
  bool set_members(std::vector<Member> members);
  /// The home of the partition by rendezvous hashing, then the member that would be next. The same
  /// twice if there is one member. Costs O(members) once after either has gone.
  /// @pre there are members
  [[nodiscard]] std::array<NodeId, 2> of(std::size_t partition);

  /// The next keys that their home does not know; nullopt if there are none.
  /// @param is_silent  homes to pass over
  [[nodiscard]] std::optional<Batch> next_batch(
      const KeySource& source, const std::function<bool(const NodeId&)>& is_silent);
  /// Its home has received the batch.
  void published(const Batch& batch);
  /// The keys of the next home in turn are to be published again.
  /// @param start  any number that differs between nodes, so that their turns do
  void forget_next_home(std::uint64_t start);
  [[nodiscard]] std::size_t member_count() const { return members_.size(); }

 private:
  struct Partition {
    bool is_ranked = false;
    std::array<std::uint32_t, 2> ranked{};  ///< indices of members_
    std::optional<Member> told;
  };

  const Partition& ranked(std::size_t partition);
  /// Lets these members take their places among the two that the partition has.
  void rank(std::size_t partition, std::span<const std::uint32_t> candidates);

  std::vector<Member> members_;
  std::uint64_t turn_count_ = 0;
  std::vector<Partition> partitions_{partition_count};
};

}  // namespace waggle::node
