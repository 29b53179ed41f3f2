// Which member keeps which partition of the segment directory, and which partitions this node has
// yet to tell its keys. Sans-IO.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "node/objects/segments/partitions.hpp"

#include <array>
#include <functional>
#include <optional>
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

  /// Returns true if they differ from the last ones. @pre members is not empty
  bool set_members(std::vector<Member> members);
  /// The home of the partition by rendezvous hashing, then the member that would be next. The same
  /// twice if there is one member. Costs O(members) once after a change. @pre there are members
  [[nodiscard]] std::array<NodeId, 2> of(std::size_t partition);

  /// The next keys that their home does not know; nullopt if there are none.
  /// @param is_silent  homes to pass over
  [[nodiscard]] std::optional<Batch> next_batch(
      const KeySource& source, const std::function<bool(const NodeId&)>& is_silent);
  /// Its home has received the batch.
  void published(const Batch& batch);
  /// All keys are to be published again.
  void forget_published();

 private:
  struct Partition {
    std::uint64_t generation = 0;
    std::array<std::uint32_t, 2> ranked{};  ///< indices of members_
    std::optional<Member> told;
  };

  const Partition& ranked(std::size_t partition);

  std::vector<Member> members_;
  std::uint64_t generation_ = 0;
  std::vector<Partition> partitions_{partition_count};
};

}  // namespace waggle::node
