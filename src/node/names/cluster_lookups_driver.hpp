// The SharedLookups of a node: runs its asker and its registrar over APP datagrams, and keeps names
// in the gossip index and on disk.
#pragma once

#include "base/crypto/siphash.hpp"
#include "content/shared_lookups.hpp"
#include "node/names/kept_names_driver.hpp"
#include "node/names/lookup_asker.hpp"
#include "node/names/lookup_registrar.hpp"
#include "node/names/name_facts.hpp"
#include "node/names/pin_records.hpp"
#include "node/names/pin_slots.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/steady_timer.hpp>

#include <map>
#include <set>
#include <string>
#include <vector>

namespace waggle::node {

class CoreLoop;
class NameTable;

/// All calls on the executor's thread.
class ClusterLookups final : public content::SharedLookups {
 public:
  /// 2 TiB of full segments. Up to twice as many are in memory, at 200 bytes each.
  static constexpr std::size_t segment_names_max = 262'144;
  static constexpr std::size_t login_names_max = 262'144;
  static constexpr std::size_t refuted_downloads_max = 262'144;

  struct Settings {
    std::string cluster_name;
    std::string journal_path;
    bool is_shared = true;  ///< false: this node takes no answer from others, and gives none
  };

  /// @param core, table  must outlive the object
  ClusterLookups(const boost::asio::any_io_executor& executor, CoreLoop& core, NameTable& table,
                 StateWriter& writer, const Settings& settings);
  ~ClusterLookups() override;

  void begin(std::string_view name, Duration wait_max, Turn turn) override;
  void finish(std::string_view name, const std::optional<content::SharedAnswer>& answer) override;
  [[nodiscard]] bool has_room_for_logins() const override {
    return kept_logins_.all().size() < login_names_max;
  }
  void keep(std::string_view name, const content::NamedBlob& value, Reach reach) override;
  void confirm(std::string_view name, const content::NamedBlob& value, Reach reach) override;
  [[nodiscard]] std::optional<content::NamedBlob> last(std::string_view name) const override;
  [[nodiscard]] std::vector<content::HeldVersion> versions(std::string_view name) const override;
  void set_refused(std::string_view name, bool refuses, bool is_lasting) override;
  [[nodiscard]] bool is_refused(std::string_view name) const override;
  void refute(content::Refuted what, std::string_view name, content::NamedBlob blob,
              std::uint64_t time_ms) override;
  [[nodiscard]] std::optional<std::uint64_t> refuted_at(content::Refuted what,
                                                        std::string_view name) override;

  using Names = std::map<std::string, content::NamedBlob, std::less<>>;
  using Versions = PinRecords::Pins;
  /// These names stay known however many others are kept, until the next call. Each is announced
  /// unless the cluster has a value for it whose blob exists.
  /// @param versions  this node's share of versions(), oldest first
  /// @param flags  names that any node may set, with a size above 0; once set, they stay known too
  void hold(Names names, const Versions& versions, const std::set<std::string>& flags);
  /// The name in the index by which 0.4.0 finds the last pin.
  [[nodiscard]] static std::string last_pin_name(std::string_view name);
  /// Makes this the name's last pin.
  void pin(const std::string& name, const content::NamedBlob& root);
  /// Tells the members whether this node is paused, unless they know it.
  void announce_pause();
  /// Renews the names on disk that the cluster has observed anew, so that a restart of all nodes
  /// brings no older value back.
  void upkeep();

  [[nodiscard]] std::uint64_t key_of(std::string_view name) const;
  [[nodiscard]] const KeptNames& segments() const { return kept_segments_; }
  /// Names who is told the key of each segment that this node has fetched or is about to copy.
  void on_segment_kept(std::function<void(std::uint64_t)> kept) { segment_kept_ = std::move(kept); }

 private:
  void repeat_confirmed();
  using Slots = std::map<std::string, PinnedValue, std::less<>>;

  /// @param changes  nullopt: the table is at its limit
  void record_fact(const std::optional<NameChanges>& changes);
  void record_refutation(content::Refuted what, std::string_view name, std::uint64_t time_ms);
  void record_pins(const Versions& versions);
  /// Copies the logins that release 0.4.0 has kept among the other names.
  void adopt_logins();
  [[nodiscard]] std::vector<NodeId> registrars_of(std::uint64_t key) const;
  [[nodiscard]] std::optional<content::NamedBlob> indexed(std::uint64_t key) const;
  [[nodiscard]] PinSlots slots_at(std::uint64_t first_key) const;
  /// Announces or withdraws this node's pin of the name. @return the key of its slot, if any
  std::optional<std::uint64_t> update_slot(std::string_view name,
                                           const std::optional<PinnedValue>& own);
  void announce(const KeptName& name);
  void receive(const NodeId& from, const LookupMessage& message);
  void send(const LookupSend& send);
  /// True if the cluster's value counts instead of the one that this node holds.
  [[nodiscard]] bool outranks(std::string_view name, const content::NamedBlob& value,
                              const content::NamedBlob& held) const;
  /// Delivers the asker's outputs and sets its timer.
  void drain();
  boost::asio::awaitable<void> deliver_timeouts();
  /// Puts the journal's names back into the index, slowly, so that few nodes announce the same.
  boost::asio::awaitable<void> announce_kept_names(const KeptNames* kept);

  CoreLoop& core_;
  NameTable& table_;
  PinRecords pins_;
  NameFacts facts_;
  IdKey id_key_;
  bool is_shared_;
  bool has_told_full_ = false;
  KeptNames kept_;
  KeptNames kept_segments_;
  KeptNames kept_logins_;
  KeptNames refuted_;                             ///< what only this node needs to know
  std::map<std::uint64_t, TimePoint> confirmed_;  ///< keys, while an older value may be on its way
  std::uint64_t followed_count_ = 0;              ///< the index's writes at the last upkeep()
  std::function<void(std::uint64_t)> segment_kept_;
  Names held_;
  Slots slots_;  ///< by the name of the first slot
  ValidAnswers valid_;
  LookupRegistrar registrar_;
  LookupAsker asker_;
  std::map<std::uint64_t, Turn> turns_;
  boost::asio::steady_timer timer_;
};

}  // namespace waggle::node
