// Registrars are ranked by rendezvous hashing among the members that speak the protocol.
#include "node/names/cluster_lookups_driver.hpp"

#include "base/io/async_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/names/name_table_driver.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/state_files_driver.hpp"

#include <algorithm>
#include <random>
#include <utility>

namespace waggle::node {

namespace asio = boost::asio;

/// Such a name stands for a pin, and not for whoever happens to hold its blob.
constexpr std::string_view pin_name_prefix = "pinned-";
/// Of the slots for pinned or mounted versions, and of those for versions that are only cached.
constexpr const char* kept_slots_prefix = "pinned:";
constexpr const char* cached_slots_prefix = "cached:";

using HeldReason = content::HeldVersion::Reason;

std::string pause_name_of(const NodeId& node) { return "paused:" + node.to_string(); }

ClusterLookups::ClusterLookups(const asio::any_io_executor& executor, CoreLoop& core,
                               NameTable& table, StateWriter& writer, const Settings& settings)
    : core_(core),
      table_(table),
      pins_(table.records(), core.distributor().self()),
      facts_(table.records()),
      id_key_(IdKey::for_cluster(settings.cluster_name)),
      is_shared_(settings.is_shared),
      kept_(writer, settings.journal_path, limits::names_per_origin_max),
      kept_segments_(writer, settings.journal_path + "-segments", segment_names_max),
      kept_logins_(writer, settings.journal_path + "-logins", login_names_max),
      refuted_(writer, settings.journal_path + "-refuted", refuted_downloads_max),
      timer_(executor, asio::steady_timer::time_point::max()) {
  if (kept_logins_.all().empty()) adopt_logins();
  core_.on_app(AppKind::lookups, [this](const NodeId& from, ByteView payload) {
    if (const auto message = LookupMessage::decode(payload)) receive(from, *message);
    drain();
  });
  core_.distributor().set_pause_test([this](const NodeId& node) {
    return indexed(key_of(pause_name_of(node))).value_or(content::NamedBlob()).size > 0;
  });
  spawn(executor, deliver_timeouts());
  if (!is_shared_) return;
  spawn(executor, announce_kept_names(&kept_));
  spawn(executor, announce_kept_names(&kept_segments_));
}

ClusterLookups::~ClusterLookups() { core_.distributor().set_pause_test({}); }

// The file has only hashes of names, so a login is recognised by its value: a digest, no size, and
// a domain at most. Another name of that shape does no harm, because it is never looked up there.
void ClusterLookups::adopt_logins() {
  for (const auto& [key, name] : kept_.all()) {
    if (name.value.size == 0 && name.value.digest != Digest() &&
        name.value.media_type.find_first_of(", /") == std::string::npos)
      kept_logins_.insert(name, true);
  }
}

void ClusterLookups::begin(std::string_view name, Duration wait_max, Turn turn) {
  const std::uint64_t key = key_of(name);
  if (auto answer = valid_.find(steady_now(), key)) {
    answer->is_local = true;
    return turn(std::move(answer));
  }
  turns_[key] = std::move(turn);
  asker_.begin(steady_now(), key, registrars_of(key), wait_max);
  drain();
}

void ClusterLookups::finish(std::string_view name,
                            const std::optional<content::SharedAnswer>& answer) {
  const std::uint64_t key = key_of(name);
  if (answer) valid_.insert(steady_now(), key, *answer);
  asker_.finish(steady_now(), key, registrars_of(key), answer);
  // A call without begin() has also ended another caller's lookup of the name.
  if (const auto waiting = turns_.extract(key)) waiting.mapped()(answer);
  drain();
}

void ClusterLookups::keep(std::string_view name, const content::NamedBlob& value, Reach reach) {
  const KeptName kept{key_of(name), wall_ms(), value};
  if (name.starts_with(login_prefix)) {
    if (has_room_for_logins()) kept_logins_.insert(kept, true);
    return;
  }
  KeptNames& names = name.starts_with(segment_prefix) ? kept_segments_ : kept_;
  const auto known = names.all().find(kept.key);
  const bool is_new = known == names.all().end() || known->second.value != value;
  const bool is_segment = &names == &kept_segments_;
  // A name may return to a value, which then has to outrank the one between on other nodes' disks.
  const bool is_back =
      !is_new && !is_segment && is_shared_ && indexed(kept.key).value_or(value) != value;
  if ((is_new || is_back) && reach != Reach::index) names.insert(kept);
  if (is_segment && segment_kept_ && (is_new || reach == Reach::cluster)) segment_kept_(kept.key);
  if (is_segment && !core_.inventory().announces_parts()) return;
  if (is_shared_ && reach != Reach::node && indexed(kept.key) != value) announce(kept);
}

void ClusterLookups::confirm(std::string_view name, const content::NamedBlob& value, Reach reach) {
  keep(name, value, reach);
  if (!is_shared_) return;
  kept_.insert({key_of(name), wall_ms(), value});
  confirmed_[key_of(name)] = steady_now();
}

void ClusterLookups::repeat_confirmed() {
  constexpr Duration gossip_delay_max = std::chrono::seconds(4);
  for (const auto& [key, time] : confirmed_) {
    const auto own = kept_.all().find(key);
    if (own != kept_.all().end() && indexed(key).value_or(own->second.value) != own->second.value &&
        core_.distributor().gossip().name_clock_ms(key) < own->second.observed_ms)
      announce(own->second);
  }
  std::erase_if(confirmed_,
                [&](const auto& entry) { return steady_now() - entry.second > gossip_delay_max; });
}

void ClusterLookups::announce_pause() {
  const std::string name = pause_name_of(core_.distributor().self());
  const content::NamedBlob value{Digest(), core_.is_paused() ? 1U : 0U, ""};
  if (indexed(key_of(name)).value_or(content::NamedBlob()).size != value.size)
    keep(name, value, Reach::index);
}

void ClusterLookups::upkeep() {
  if (table_.is_current() && !table_.is_failing()) facts_.written();
  repeat_confirmed();
  const gossip::Gossip& gossip = core_.distributor().gossip();
  if (!is_shared_ || std::exchange(followed_count_, gossip.name_write_count()) == followed_count_)
    return;
  std::vector<KeptName> renewed;
  for (const auto& [key, name] : kept_.all()) {
    const std::uint64_t observed_ms = gossip.name_clock_ms(key);
    if (const auto value = observed_ms > name.observed_ms ? indexed(key) : std::nullopt)
      renewed.push_back({key, observed_ms, *value});
  }
  for (const KeptName& name : renewed) kept_.insert(name);
}

void ClusterLookups::record_fact(const std::optional<NameChanges>& changes) {
  if (changes) return table_.change(*changes);
  if (std::exchange(has_told_full_, true)) return;
  logger(LogModule::cache)
      .warn("the cluster has the limit of {} refusals or refutations; further ones can be evicted",
            NameRecords::refusals_max);
}

void ClusterLookups::set_refused(std::string_view name, bool refuses, bool is_lasting) {
  SharedLookups::set_refused(name, refuses, is_lasting);
  if (is_lasting || facts_.refusal(name)) record_fact(facts_.set_refused(name, refuses));
}

// The older table has the hints, and the refusals of members that write no records.
bool ClusterLookups::is_refused(std::string_view name) const {
  const auto recorded = facts_.refusal(name);
  if (recorded && (*recorded || !table_.has_old_members())) return *recorded;
  return SharedLookups::is_refused(name);
}

void ClusterLookups::refute(content::Refuted what, std::string_view name, content::NamedBlob blob,
                            std::uint64_t time_ms) {
  if (what != content::Refuted::download) SharedLookups::refute(what, name, blob, time_ms);
  record_refutation(what, name, time_ms);
}

void ClusterLookups::record_refutation(content::Refuted what, std::string_view name,
                                       std::uint64_t time_ms) {
  if (is_shared_ && what != content::Refuted::download)
    return record_fact(facts_.refute(name, time_ms));
  refuted_.insert({key_of(name), time_ms, {}}, true);
}

std::optional<std::uint64_t> ClusterLookups::refuted_at(content::Refuted what,
                                                        std::string_view name) {
  const auto own = refuted_.all().find(key_of(name));
  auto time_ms =
      own != refuted_.all().end() ? std::optional(own->second.observed_ms) : std::nullopt;
  if (what != content::Refuted::download) time_ms = std::max(time_ms, facts_.refutation(name));
  const auto older = SharedLookups::refuted_at(what, name);
  if (older > time_ms) record_refutation(what, name, *older);
  return std::max(time_ms, older);
}

std::string ClusterLookups::last_pin_name(std::string_view name) {
  return std::string(pin_name_prefix).append(name);
}

void ClusterLookups::pin(const std::string& name, const content::NamedBlob& root) {
  keep(last_pin_name(name), root, Reach::cluster);
  if (is_shared_ && root.size > 0 && !pins_.is_full())
    table_.change({pins_.pin(name, root, table_.agreed_ms())});
}

void ClusterLookups::record_pins(const Versions& versions) {
  if (!is_shared_ || !table_.is_current()) return;
  Versions pinned = versions;
  std::erase_if(pinned,
                [](const auto& entry) { return entry.second.reason != HeldReason::pinned; });
  table_.change(pins_.reconcile(
      pinned, [this](const NodeId& node) { return core_.distributor().is_live(node); }));
}

void ClusterLookups::hold(Names names, const Versions& versions,
                          const std::set<std::string>& flags) {
  Slots slots;
  for (const auto& [name, version] : versions) {
    slots[(version.is_kept() ? kept_slots_prefix : cached_slots_prefix) + name] = {version.root,
                                                                                   version.time_ms};
  }
  for (const auto& [name, value] : std::exchange(held_, std::move(names))) {
    // Another holder of the blob still stands for the name.
    if (!held_.contains(name) && last(name) == value &&
        (name.starts_with(pin_name_prefix) || core_.distributor().holders_of(value.digest).empty()))
      keep(name, {}, Reach::cluster);
  }
  for (const auto& [name, value] : std::exchange(slots_, std::move(slots))) {
    if (!slots_.contains(name)) update_slot(name, std::nullopt);
  }
  if (!core_.is_ready()) return;
  record_pins(versions);
  std::vector<std::uint64_t> keys;
  // First, so that no member knows a held name without the flag that restricts it.
  for (const std::string& name : flags) {
    const auto value = last(name);
    if (value) keep(name, *value, value->size > 0 ? Reach::cluster : Reach::node);
    // A refusal that 0.4.0 has noted gets its record.
    if (value && value->size > 0 && table_.is_current() && !facts_.refusal(name))
      set_refused(name, true, true);
    if (is_shared_) keys.push_back(key_of(name));
  }
  for (const auto& [name, value] : held_) {
    const auto current = last(name);
    keep(name, current && outranks(name, *current, value) ? *current : value, Reach::cluster);
    if (is_shared_) keys.push_back(key_of(name));
  }
  for (const auto& [name, value] : slots_) {
    if (const auto key = update_slot(name, value)) keys.push_back(*key);
  }
  core_.distributor().hold_names(core_.now(), std::move(keys));
  core_.pump();
}

std::optional<std::uint64_t> ClusterLookups::update_slot(std::string_view name,
                                                         const std::optional<PinnedValue>& own) {
  if (!is_shared_) return std::nullopt;
  const Distributor& distributor = core_.distributor();
  const std::uint64_t first_key = key_of(name);
  const auto write = slots_at(first_key).update(
      distributor.self(), own, [&](const NodeId& node) { return distributor.is_live(node); });
  if (!write) return std::nullopt;
  const std::uint64_t key = first_key + write->slot;
  if (indexed(key) != write->record) announce({key, wall_ms(), write->record});
  return key;
}

PinSlots ClusterLookups::slots_at(std::uint64_t first_key) const {
  PinSlots::Records records;
  for (std::size_t slot = 0; is_shared_ && slot < records.size(); ++slot)
    records.at(slot) = indexed(first_key + slot);
  return PinSlots(records);
}

std::vector<content::HeldVersion> ClusterLookups::versions(std::string_view name) const {
  auto versions = is_shared_ ? pins_.of(name) : std::vector<content::HeldVersion>();
  // A pin of 0.4.0 has no record, and counts as the last one while such a node is up.
  const content::NamedBlob named = last(last_pin_name(name)).value_or(content::NamedBlob());
  if (named.size > 0 &&
      (versions.empty() || (std::ranges::count(versions, named, &content::HeldVersion::root) == 0 &&
                            table_.has_old_members())))
    versions.push_back({named, wall_ms(), HeldReason::pinned});
  for (const auto& [prefix, reason] : {std::pair(kept_slots_prefix, HeldReason::mounted),
                                       {cached_slots_prefix, HeldReason::cached}}) {
    const std::string first = std::string(prefix).append(name);
    const auto own = slots_.find(first);
    for (const PinnedValue& value :
         slots_at(key_of(first))
             .values(own == slots_.end() ? std::nullopt : std::optional(own->second)))
      versions.push_back({value.blob, value.created_ms, reason});
  }
  return content::in_order(std::move(versions));
}

bool ClusterLookups::outranks(std::string_view name, const content::NamedBlob& value,
                              const content::NamedBlob& held) const {
  if (name.starts_with(ordered_prefix)) return value.media_type >= held.media_type;
  return value.size > 0 && core_.distributor().known_size(value.digest).has_value();
}

std::optional<content::NamedBlob> ClusterLookups::last(std::string_view name) const {
  const std::uint64_t key = key_of(name);
  if (name.starts_with(login_prefix)) {
    const auto login = kept_logins_.all().find(key);
    return login == kept_logins_.all().end() ? std::nullopt : std::optional(login->second.value);
  }
  auto value = is_shared_ ? indexed(key) : std::nullopt;
  const KeptNames& names = name.starts_with(segment_prefix) ? kept_segments_ : kept_;
  // The index may have an older segment than the directory has told this node.
  if (const auto known = names.all().find(key);
      known != names.all().end() &&
      (!value || (&names == &kept_segments_ &&
                  known->second.observed_ms > core_.distributor().gossip().name_clock_ms(key))))
    value = known->second.value;
  const auto held = held_.find(name);
  if (held != held_.end() && value && name.starts_with(pin_name_prefix) &&
      !core_.distributor().is_available(value->digest))
    return held->second;
  return held == held_.end() || (value && outranks(name, *value, held->second)) ? value
                                                                                : held->second;
}

std::uint64_t ClusterLookups::key_of(std::string_view name) const {
  return siphash(id_key_, as_bytes(name));
}

std::vector<NodeId> ClusterLookups::registrars_of(std::uint64_t key) const {
  if (!is_shared_) return {};
  const gossip::Gossip& gossip = core_.distributor().gossip();
  std::vector<NodeId> able;
  for (const NodeId& node : gossip.registrar_candidates()) {
    if (gossip.find(node)->version_max >= app_services_version) able.push_back(node);
  }
  Bytes subject;
  append_le(subject, key);
  return hrw_top(id_key_, able, "lookup:", subject, 3);
}

std::optional<content::NamedBlob> ClusterLookups::indexed(std::uint64_t key) const {
  auto record = core_.distributor().gossip().find_name(key);
  if (!record) return std::nullopt;
  return content::NamedBlob{record->digest, record->size, std::move(record->media_type)};
}

void ClusterLookups::announce(const KeptName& name) {
  const gossip::NameRecord record{name.key, name.value.digest, name.value.size,
                                  name.value.media_type};
  core_.distributor().announce_name(core_.now(), record, name.observed_ms);
  core_.pump();
}

void ClusterLookups::receive(const NodeId& from, const LookupMessage& message) {
  if (!message.is_for_registrar()) return asker_.handle(steady_now(), from, message);
  for (const LookupSend& reply : registrar_.handle(steady_now(), from, message)) send(reply);
}

void ClusterLookups::send(const LookupSend& send) {
  const gossip::Member* member = core_.distributor().gossip().find(send.to);
  if (member != nullptr && member->is_self) return receive(send.to, send.message);
  core_.send_app(send.to, AppKind::lookups, send.message.encode());
}

void ClusterLookups::drain() {
  while (const auto next = asker_.poll_send()) send(*next);
  while (const auto turn = asker_.poll_turn()) {
    if (turn->answer) valid_.insert(steady_now(), turn->key, *turn->answer);
    if (const auto waiting = turns_.extract(turn->key)) waiting.mapped()(turn->answer);
  }
  const auto next = asker_.poll_timeout();
  const auto wake = next ? asio::steady_timer::time_point(next->time_since_epoch())
                         : asio::steady_timer::time_point::max();
  if (timer_.expiry() != wake) timer_.expires_at(wake);
}

asio::awaitable<void> ClusterLookups::deliver_timeouts() {
  for (;;) {
    co_await timer_.async_wait(no_throw);
    asker_.handle_timeout(steady_now());
    drain();
  }
}

asio::awaitable<void> ClusterLookups::announce_kept_names(const KeptNames* kept) {
  constexpr std::size_t names_per_round = 128;
  std::vector<std::uint64_t> keys;
  for (const auto& [key, name] : kept->all()) keys.push_back(key);
  std::shuffle(keys.begin(), keys.end(), std::minstd_rand(std::random_device()()));
  // The directory has the segments for which the index has no room.
  if (kept == &kept_segments_) keys.resize(std::min(keys.size(), limits::names_per_origin_max));
  while (!keys.empty()) {
    co_await sleep_for(std::chrono::milliseconds(100));
    for (std::size_t count = 0; core_.is_ready() && count < names_per_round && !keys.empty();) {
      const auto name = kept->all().find(keys.back());
      keys.pop_back();
      if (name == kept->all().end() || indexed(name->first) == name->second.value) continue;
      // An announcement always wins, so an older observation must not be made one.
      if (core_.distributor().gossip().name_clock_ms(name->first) >= name->second.observed_ms)
        continue;
      announce(name->second);
      ++count;
    }
  }
}

}  // namespace waggle::node
