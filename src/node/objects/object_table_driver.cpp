// The core's outputs are queued or posted, because executing them can produce its next input.
#include "node/objects/object_table_driver.hpp"

#include "base/crypto/siphash.hpp"
#include "base/io/async_driver.hpp"
#include "config/config.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/blobs/payload_driver.hpp"
#include "node/core_loop_driver.hpp"
#include "node/objects/journal_file_driver.hpp"
#include "node/objects/replica_copies_driver.hpp"
#include "node/objects/replica_restorer_driver.hpp"
#include "node/objects/upload_spools_driver.hpp"
#include "node/objects/upload_writers_driver.hpp"
#include "node/settings/core_config.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/state_files_driver.hpp"
#include "objects/table/table_core.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <chrono>
#include <deque>
#include <random>
#include <utility>

namespace waggle::node {
namespace {

/// How often the member list is read: while the node starts, with records, and without any.
constexpr Duration members_interval_starting = std::chrono::milliseconds(50);
constexpr Duration members_interval_in_use = std::chrono::milliseconds(250);
constexpr Duration members_interval_unused = std::chrono::seconds(2);
/// So long a node without any record waits for a member's table before it evicts.
constexpr Duration empty_table_timeout = std::chrono::seconds(10);
constexpr Duration multicast_timeout = std::chrono::seconds(3);

/// True if the node may be a whole cluster: it needs no second one, and names no other.
bool may_stand_alone(const Config& config) {
  return config.objects.replicas == 1 &&
         std::ranges::all_of(join_hints(config), [](const JoinHint& hint) {
           return hint.kind == JoinHint::Kind::multicast;
         });
}

objects::TableConfig table_config(const Config& config, const gossip::Gossip& gossip) {
  objects::TableConfig table;
  for (const NodeId& node : gossip.live()) {
    if (gossip.find(node)->is_self) table.self = node;
  }
  table.id_key = IdKey::for_cluster(config.cluster.name);
  table.replicas = std::clamp<std::size_t>(config.objects.replicas, 1, objects::holders_max);
  table.repair_after = config.objects.repair_after;
  std::random_device random;
  table.seed = std::uniform_int_distribution<std::uint64_t>()(random);
  return table;
}

}  // namespace

class ObjectTableDriver::Impl final : public objects::Host,
                                      public std::enable_shared_from_this<Impl> {
 public:
  Impl(const boost::asio::any_io_executor& executor, const Deps& deps)
      : loop_(deps.core),
        payload_(deps.payload),
        local_(deps.local),
        may_stand_alone_(may_stand_alone(deps.config)),
        config_(table_config(deps.config, loop_.distributor().gossip())),
        core_(config_, *this, loop_.now()),
        file_(std::make_shared<JournalFile>(cache::posix_file_ops(), deps.config.node.data_dir)),
        calls_(executor, peer_network(), config_.seed),
        restorer_({loop_, payload_, local_, deps.files, calls_}),
        spools_(loop_, deps.writers, calls_),
        uploads_(deps.writers, calls_, payload_.calculators(), payload_.readers()),
        copies_(executor, loop_, deps.store, restorer_,
                [this](objects::CopyId id, objects::CopyResult result) {
                  core_.copy_finished(loop_.now(), id, result);
                  flush();
                }),
        timer_(executor, boost::asio::steady_timer::time_point::max()) {}
  ~Impl() override {
    loop_.on_app(AppKind::objects, [](const NodeId&, ByteView) {});
    loop_.inventory().set_piece_test({});
    local_.on_replica_lost({});
  }

  void start() {
    file_->load([this](ByteView bytes) { return core_.load(bytes); });
    const auto& totals = core_.table().totals();
    if (totals.objects > 0)
      logger(LogModule::objects)
          .info("local buckets contain {} objects, of which this node stores {}", totals.objects,
                totals.held_objects);
    loop_.on_app(AppKind::objects, [this](const NodeId& from, ByteView payload) {
      refresh_members(members_interval_in_use);
      core_.handle_message(loop_.now(), from, payload);
      flush();
    });
    loop_.inventory().set_knows_replicas(loop_.now(), false);
    loop_.inventory().set_piece_test(
        [this](const Digest& digest) { return !core_.table().holders_of(digest).empty(); });
    local_.on_replica_lost([this](const Digest& digest) {
      input_later(
          [digest](objects::TableCore& core, TimePoint now) { core.piece_lost(now, digest); });
    });
    wake_by(loop_.now());
  }

  [[nodiscard]] UploadWriters& uploads() { return uploads_; }
  [[nodiscard]] std::uint64_t agreed_ms() { return core_.agreed_ms(loop_.now()); }

  using Input = std::function<void(objects::TableCore&, TimePoint)>;
  /// Feeds the core, with the members as they are now.
  void input(const Input& apply) {
    refresh_members(std::chrono::milliseconds(10));
    apply(core_, loop_.now());
    flush();
  }
  void input_later(Input apply) {
    later([this, apply = std::move(apply)] { input(apply); });
  }
  /// A callback for the core, which runs `action` from the executor.
  [[nodiscard]] std::function<void()> deferred(std::function<void()> action) {
    return [this, action = std::move(action)] { later(action); };
  }

  [[nodiscard]] const objects::TableCore& core() const { return core_; }

  /// Gives the core a client's write. @param begin  gets the time and the core's callback
  template <typename Write>
  void write(Written done, const Write& begin) {
    input([&](objects::TableCore& core, TimePoint now) {
      begin(core, now, [this, done](std::optional<content::ObjectWriteFailure> failure) {
        later([done, failure = std::move(failure)] { done(failure); });
      });
    });
  }

  void locate(std::string_view space, std::string_view key, const content::Piece& piece) {
    if (has(piece)) return;
    Distributor& distributor = loop_.distributor();
    std::vector<NodeId> holders = core_.table().holders_of(piece.digest);
    if (holders.empty()) return;
    distributor.hint_holders(piece.digest, piece.size, std::move(holders));
    if (!distributor.inventory().holds().is_replica(piece.digest)) return;
    input_later([space = std::string(space), key = std::string(key)](
                    objects::TableCore& core, TimePoint now) { core.check_copy(now, space, key); });
  }

  // objects::Host
  [[nodiscard]] std::uint64_t wall_ms() const override { return node::wall_ms(); }
  void send(const NodeId& to, Route route, const Bytes& message) override {
    outbox_.push_back({to, route, message});
  }
  [[nodiscard]] std::uint8_t message_version(const NodeId& node) const override {
    const gossip::Member* member = loop_.distributor().gossip().find(node);
    const bool is_new = member != nullptr && member->version_max >= object_census_version;
    return is_new ? objects::Message::format_version : 1;
  }
  void handle_transfer(const NodeId& from, objects::Message message) override {
    post_task(timer_.get_executor(),
              [weak = weak_from_this(), from, message = std::move(message)]() mutable {
                if (const auto self = weak.lock()) self->route_transfer(from, std::move(message));
              });
  }
  [[nodiscard]] bool has(const content::Piece& piece) const override {
    return !are_replicas_lost_ && restorer_.is_stored(piece);
  }
  void hold(const Digest& digest) override { loop_.inventory().hold(digest, cache::Hold::replica); }
  void release(const Digest& digest, std::uint64_t object_bytes) override {
    loop_.inventory().release_hold(loop_.now(), digest, cache::Hold::replica, object_bytes);
  }
  void check_files() override {
    // Later, so that the core hears of the lost pieces first.
    local_.sweep([weak = weak_from_this()] {
      if (const auto self = weak.lock())
        self->input_later([](objects::TableCore& core, TimePoint now) { core.files_checked(now); });
    });
  }
  void start_copy(objects::CopyId id, const content::Piece& piece, std::vector<NodeId> sources,
                  bool is_repair) override {
    copies_.start(id, piece, std::move(sources), is_repair, uploads_.has_stored(piece.digest));
  }
  void cancel_copy(objects::CopyId id) override { copies_.cancel(id); }
  void write_journal(objects::JournalWrite step) override {
    constexpr objects::JournalResult failure{false, false, false};
    const auto finish = payload_.write_waits().guard<objects::JournalResult>(
        [weak = weak_from_this()](objects::JournalResult result) {
          const auto self = weak.lock();
          if (!self) return;
          self->core_.journal_written(self->loop_.now(), result);
          self->flush();
        },
        failure);
    // A write that was given up may still be running.
    if (is_writing_ || loop_.inventory().disk().state == DiskState::hung)
      return later([finish, failure] { finish(failure); });
    is_writing_ = true;
    post_task(payload_.committers(), [weak = weak_from_this(), file = file_, finish,
                                      executor = timer_.get_executor(), step = std::move(step)] {
      post_task(executor, [weak, finish, result = file->write(step)] {
        if (const auto self = weak.lock()) self->is_writing_ = false;
        finish(result);
      });
    });
  }

 private:
  struct Outgoing {
    NodeId to;
    Route route;
    Bytes message;
  };

  PeerCalls::Network peer_network() {
    return {[this](const NodeId& to, objects::Message message) {
              core_.send_transfer(loop_.now(), to, std::move(message));
              later([this] { flush(); });
            },
            [this](const NodeId& node) {
              return node != config_.self && find_able(node) != nullptr &&
                     message_version(node) > 1;
            },
            [this](std::string_view placement) { return core_.roster().candidates(placement); }};
  }

  void route_transfer(const NodeId& from, objects::Message message) {
    using Kind = objects::Message::Kind;
    loop_.distributor().count_download(from, message.bytes.size());
    if (message.kind == Kind::data) return calls_.handle_reply(from, std::move(message));
    if (message.kind == Kind::read_block || message.kind == Kind::read_midstates)
      return restorer_.serve(from, message);
    spools_.handle(from, std::move(message));
  }

  /// The replicas on a disk that stays unreadable count as lost, so that other nodes take them.
  void check_disk() {
    constexpr Duration unreadable_time_max = std::chrono::seconds(10);
    const TimePoint now = loop_.now();
    const Inventory& inventory = loop_.inventory();
    if (inventory.disk().is_readable()) {
      unreadable_since_.reset();
      are_replicas_lost_ = false;
      return;
    }
    if (!unreadable_since_) unreadable_since_ = now;
    if (now - *unreadable_since_ < unreadable_time_max || std::exchange(are_replicas_lost_, true))
      return;
    std::vector<Digest> replicas;
    for (const auto& [key, copy] : inventory.catalog().copies()) {
      if (!key.origin && inventory.holds().is_replica(key.digest)) replicas.push_back(key.digest);
    }
    for (const Digest& digest : replicas) core_.piece_lost(now, digest);
  }

  /// Lets the cache evict once the table can tell which blobs are replicas.
  void unlock_eviction() {
    const TimePoint now = loop_.now();
    Inventory& inventory = loop_.inventory();
    const bool is_cache_empty =
        inventory.catalog().blob_count() == 0 && inventory.holds().damaged().empty();
    if (knows_replicas_ || !(core_.is_synced() || is_cache_empty ||
                             (core_.table().entries().empty() && waited() >= empty_table_timeout)))
      return;
    knows_replicas_ = true;
    inventory.set_knows_replicas(now, true);
    loop_.pump();
  }

  /// Since the first input, because reading the journal and the cache may take long.
  [[nodiscard]] Duration waited() const { return loop_.now() - started_.value_or(loop_.now()); }

  template <typename Action>
  void later(Action action) {
    post_task(timer_.get_executor(), [weak = weak_from_this(), action = std::move(action)] {
      if (!weak.expired()) action();
    });
  }

  [[nodiscard]] const gossip::Member* find_able(const NodeId& node) const {
    const gossip::Member* member = loop_.distributor().gossip().find(node);
    const bool is_able = member != nullptr && gossip::is_live(member->state) &&
                         member->compatible && member->version_max >= app_services_version;
    return is_able ? member : nullptr;
  }

  void refresh_members(Duration age_max) {
    const TimePoint now = loop_.now();
    if (members_read_ && now - *members_read_ < age_max) return;
    members_read_ = now;
    if (!started_) started_ = now;
    const gossip::Gossip& gossip = loop_.distributor().gossip();
    std::vector<objects::Member> members;
    for (const NodeId& node : gossip.live()) {
      if (const auto* member = find_able(node))
        members.push_back({node, member->zone, member->draining});
    }
    const auto own = std::ranges::lower_bound(members, config_.self, {}, &objects::Member::id);
    if (own == members.end() || own->id != config_.self)
      members.insert(own, {config_.self, {}, true});
    // Members of an older release have no table to wait for.
    const bool expects_members = gossip.live().size() <= 1 && gossip.expects_members() &&
                                 !(may_stand_alone_ && waited() >= multicast_timeout);
    core_.set_members(now, std::move(members), expects_members);
  }

  [[nodiscard]] Duration members_interval() const {
    if (!core_.is_synced()) return members_interval_starting;
    return core_.table().entries().empty() ? members_interval_unused : members_interval_in_use;
  }

  /// Follows every input of the core.
  void flush() {
    while (!outbox_.empty()) {
      const Outgoing next = std::move(outbox_.front());
      outbox_.pop_front();
      if (find_able(next.to) == nullptr) continue;
      if (next.route == Route::datagram) {
        loop_.send_app(next.to, AppKind::objects, next.message);
      } else {
        loop_.send_on_session(next.to, AppKind::objects, next.message);
      }
    }
    unlock_eviction();
    wake_by(std::min(core_.deadline(), members_read_.value_or(TimePoint()) + members_interval()));
  }

  void wake_by(TimePoint time) {
    if (wake_ <= time) return;
    wake_ = time;
    timer_.expires_after(time - loop_.now());
    on_timer(timer_, [weak = weak_from_this()](boost::system::error_code cancelled) {
      const auto self = weak.lock();
      if (cancelled || !self) return;
      self->wake_ = objects::never;
      self->refresh_members(self->members_interval());
      self->spools_.drop_abandoned();
      self->check_disk();
      self->core_.handle_timeout(self->loop_.now());
      self->flush();
    });
  }

  CoreLoop& loop_;
  PayloadDriver& payload_;
  LocalBlobs& local_;
  bool may_stand_alone_;
  objects::TableConfig config_;
  objects::TableCore core_;
  std::shared_ptr<JournalFile> file_;  ///< shared with the write under way
  PeerCalls calls_;
  ReplicaRestorer restorer_;
  UploadSpools spools_;
  UploadWriters uploads_;
  ReplicaCopies copies_;
  boost::asio::steady_timer timer_;
  TimePoint wake_ = objects::never;
  std::optional<TimePoint> members_read_;
  std::optional<TimePoint> started_;
  bool knows_replicas_ = false;
  bool is_writing_ = false;
  bool are_replicas_lost_ = false;
  std::optional<TimePoint> unreadable_since_;
  std::deque<Outgoing> outbox_;
};

ObjectTableDriver::ObjectTableDriver(const boost::asio::any_io_executor& executor, const Deps& deps)
    : impl_(std::make_shared<Impl>(executor, deps)) {
  impl_->start();
}

ObjectTableDriver::~ObjectTableDriver() = default;

ObjectTableDriver::Status ObjectTableDriver::status() const { return impl_->core().status(); }

void ObjectTableDriver::refresh_status(std::function<void()> done) {
  impl_->input([&](objects::TableCore& core, TimePoint now) {
    core.refresh_status(now, impl_->deferred(std::move(done)));
  });
}

void ObjectTableDriver::begin_handover() {
  impl_->input([](objects::TableCore& core, TimePoint now) { core.begin_handover(now); });
}

objects::HandoverStatus ObjectTableDriver::handover() const { return impl_->core().handover(); }

std::vector<std::pair<std::string, std::string>> ObjectTableDriver::lost(
    std::size_t count_max) const {
  std::vector<std::pair<std::string, std::string>> names;
  for (const std::string& name : impl_->core().lost_names(count_max))
    names.emplace_back(objects::space_of(name), objects::key_of(name));
  return names;
}

content::BlobWriters& ObjectTableDriver::upload_writers() { return impl_->uploads(); }

bool ObjectTableDriver::is_deleted(std::string_view space, std::string_view key) const {
  const auto* entry = impl_->core().table().find(objects::make_name(space, key));
  return entry != nullptr && !entry->record.object;
}

void ObjectTableDriver::scan_deleted(std::string_view space,
                                     const std::function<void(std::string_view)>& visit) const {
  const objects::RecordTable::Entries& entries = impl_->core().table().entries();
  for (auto next = entries.lower_bound(objects::make_name(space, ""));
       next != entries.end() && objects::space_of(next->first) == space; ++next) {
    if (!next->second->record.object) visit(objects::key_of(next->first));
  }
}

std::vector<std::string> ObjectTableDriver::spaces() const {
  std::vector<std::string> names;
  for (const auto& [name, usage] : impl_->core().table().spaces()) names.push_back(name);
  return names;
}

ObjectTableDriver::Lock ObjectTableDriver::lock(std::string_view name,
                                                std::function<void()> granted) {
  struct Held {
    std::weak_ptr<Impl> table;
    objects::LockId id{};
    ~Held() {
      if (const auto impl = table.lock())
        impl->input_later(
            [id = id](objects::TableCore& core, TimePoint now) { core.unlock(now, id); });
    }
  };
  const auto held = std::make_shared<Held>();
  held->table = impl_;
  impl_->input([&](objects::TableCore& core, TimePoint now) {
    held->id = core.lock(now, name, impl_->deferred([weak = std::weak_ptr(held), granted] {
      if (!weak.expired()) granted();
    }));
  });
  return held;
}

bool ObjectTableDriver::is_responsible(std::string_view name) const {
  return impl_->core().roster().is_arbiter(objects::hash_of_name(name));
}

std::uint64_t ObjectTableDriver::now_ms() { return impl_->agreed_ms(); }

bool ObjectTableDriver::is_synced() const { return impl_->core().is_synced(); }

ObjectTableDriver::Object ObjectTableDriver::find(std::string_view space,
                                                  std::string_view key) const {
  return impl_->core().find(space, key);
}

void ObjectTableDriver::scan(std::string_view space, std::string_view first_key,
                             const Visitor& visit) const {
  impl_->core().scan(space, first_key, visit);
}

void ObjectTableDriver::locate(std::string_view space, std::string_view key,
                               const content::Piece& piece) {
  impl_->locate(space, key, piece);
}

void ObjectTableDriver::put(std::string space, std::string key, content::StoredObject object,
                            std::string_view placement, Written done) {
  impl_->write(std::move(done), [&](objects::TableCore& core, TimePoint now, Written written) {
    const auto spool = object.pieces.size() == 1
                           ? impl_->uploads().spool_of(object.pieces.front().digest)
                           : std::nullopt;
    core.put(now, space, key, std::move(object), placement, std::move(written), spool);
  });
}

void ObjectTableDriver::remove(std::string space, std::vector<std::string> keys, Written done) {
  impl_->write(std::move(done), [&](objects::TableCore& core, TimePoint now, Written written) {
    core.remove(now, space, keys, std::move(written));
  });
}

}  // namespace waggle::node
