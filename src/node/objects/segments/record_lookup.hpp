// One search for a record: on this node, at the key's home, then at the holders. Also a holder's
// reply. Sans-IO.
#pragma once

#include "content/segments/record.hpp"
#include "node/objects/segments/directory_node.hpp"
#include "node/objects/segments/holder_queue.hpp"

#include <memory>
#include <optional>
#include <set>

namespace waggle::node {

/// A record of this node.
struct HeldRecord {
  Bytes body;
  std::optional<content::Evidence> evidence;  ///< nullopt: it was stored as outdated
};

/// The reply to a `read` of the record.
[[nodiscard]] DirectoryMessage reply_with_record(TimePoint now, const content::Freshness& freshness,
                                                 const DirectoryMessage& read, HeldRecord record);

/// After offer_local(), send each request of next() and give its reply to handle_reply().
class RecordLookup {
 public:
  /// RecordQuery::Reach::members asks so many besides those that the home names.
  static constexpr std::size_t members_asked_max = 16;

  struct Request {
    std::optional<NodeId> to;  ///< nullopt: the key's home
    DirectoryMessage message;
  };

  /// All must outlive the object.
  /// @param zones_use_origin  `transfer.cross_zone: origin`
  RecordLookup(const content::RecordQuery& query, content::Freshness& freshness,
               DirectoryNode& directory, bool zones_use_origin = false);

  /// May be repeated before the first next().
  void offer_local(const std::optional<HeldRecord>& held);
  /// False while the query wants a better record than those found so far.
  [[nodiscard]] bool is_satisfied() const;
  /// nullopt at the end of the search.
  [[nodiscard]] std::optional<Request> next(TimePoint now);
  /// For the last request of next().
  [[nodiscard]] AwaitedPeer awaited_peer() const;
  /// @param reply  nullopt: the node is silent
  void handle_reply(TimePoint now, std::optional<DirectoryMessage> reply);

  /// Without the claim, which this node has unless is_satisfied().
  [[nodiscard]] content::RecordSearch result(TimePoint now);
  /// The body of the result's record if it came from another node, to be stored; otherwise empty.
  [[nodiscard]] Bytes take_copy() { return std::move(copy_); }

 private:
  /// The last confirmation at the home. It was made between the two times.
  struct HomeConfirmation {
    std::uint64_t tag = 0;
    TimePoint earliest{};
    TimePoint latest{};
  };

  [[nodiscard]] std::shared_ptr<content::CachedRecord> accepted(ByteView body) const;
  [[nodiscard]] bool needs_confirmation(TimePoint now) const;
  void handle_home(TimePoint now, const DirectoryMessage& reply);
  void handle_holder(TimePoint now, const NodeId& holder, DirectoryMessage reply);

  const content::RecordQuery& query_;
  content::Freshness& freshness_;
  DirectoryNode& directory_;
  DirectoryKey key_;
  bool stays_in_zone_;

  std::shared_ptr<content::CachedRecord> record_;
  std::optional<content::Evidence> evidence_;
  Bytes copy_;
  std::optional<HomeConfirmation> confirmation_;

  std::optional<NodeId> asked_node_;
  TimePoint asked_at_{};
  HolderQueue holders_;          ///< still to be asked
  std::vector<NodeId> useless_;  ///< holders that the home should forget
  std::set<NodeId> tried_;
  int home_requests_ = 0;
  bool may_ask_home_ = true;
  bool has_asked_members_ = false;
  bool is_first_ = false;
  bool has_skipped_zones_ = false;
};

}  // namespace waggle::node
