// The core's outputs are queued or posted, because executing them can produce its next input.
#include "node/objects/buckets/object_table_driver.hpp"

#include "base/crypto/siphash.hpp"
#include "base/io/async_driver.hpp"
#include "config/config.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/blobs/payload_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/objects/buckets/replica_copies_driver.hpp"
#include "node/objects/buckets/replica_restorer_driver.hpp"
#include "node/objects/buckets/upload_spools_driver.hpp"
#include "node/objects/buckets/upload_writers_driver.hpp"
#include "node/settings/core_config.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/state_files_driver.hpp"
#include "node/tables/journal_file_driver.hpp"
#include "node/tables/table_host_driver.hpp"
#include "table/table_core.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace waggle::node {
namespace {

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

}  // namespace

class ObjectTableDriver::Impl final : public TableHost, public std::enable_shared_from_this<Impl> {
 public:
  Impl(const boost::asio::any_io_executor& executor, const Deps& deps)
      : TableHost(executor, deps.core, deps.payload,
                  {table_config(deps.config, deps.core), AppKind::objects, app_services_version},
                  JournalFile(cache::posix_file_ops(), deps.config.node.data_dir)),
        loop_(deps.core),
        payload_(deps.payload),
        local_(deps.local),
        may_stand_alone_(may_stand_alone(deps.config)),
        calls_(executor, peer_network(), config().seed),
        restorer_({loop_, payload_, local_, calls_}),
        spools_(loop_, deps.writers, calls_),
        uploads_(deps.writers, calls_, payload_.calculators(), payload_.readers()),
        copies_(executor, loop_, deps.store, local_, restorer_,
                [this](objects::CopyId id, objects::CopyResult result) {
                  mutable_core().copy_finished(loop_.now(), id, result);
                  flush();
                }) {}
  ~Impl() override {
    loop_.inventory().set_piece_test({});
    local_.on_replica_lost({});
  }

  void start() {
    load();
    const auto& totals = core().table().totals();
    if (totals.objects > 0)
      logger(LogModule::objects)
          .info("local buckets contain {} objects, of which this node stores {}", totals.objects,
                totals.held_objects);
    loop_.inventory().set_knows_replicas(loop_.now(), false);
    loop_.inventory().set_piece_test(
        [this](const Digest& digest) { return !core().table().holders_of(digest).empty(); });
    local_.on_replica_lost([this](const Digest& digest) {
      input_later(
          [digest](objects::TableCore& core, TimePoint now) { core.piece_lost(now, digest); });
    });
  }

  [[nodiscard]] UploadWriters& uploads() { return uploads_; }

  void locate(std::string_view space, std::string_view key, const content::Piece& piece) {
    if (has(piece)) return;
    Distributor& distributor = loop_.distributor();
    std::vector<NodeId> holders = core().table().holders_of(piece.digest);
    if (holders.empty()) return;
    distributor.hint_holders(piece.digest, piece.size, std::move(holders));
    if (!distributor.inventory().holds().is_replica(piece.digest)) return;
    input_later([space = std::string(space), key = std::string(key)](
                    objects::TableCore& core, TimePoint now) { core.check_copy(now, space, key); });
  }

  // objects::Host
  void handle_transfer(const NodeId& from, objects::Message message) override {
    post_task(executor(), [weak = weak_from_this(), from, message = std::move(message)]() mutable {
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
    using Trust = ReplicaCopies::Trust;
    copies_.start(id, piece, std::move(sources), is_repair,
                  uploads_.has_stored(piece.digest) ? Trust::upload : Trust::none);
  }
  bool start_probe(objects::CopyId id, const content::Piece& piece,
                   const std::vector<NodeId>& sources) override {
    copies_.start(id, piece, sources, false, ReplicaCopies::Trust::replica);
    return true;
  }
  void cancel_copy(objects::CopyId id) override { copies_.cancel(id); }

 private:
  // Members of an older release have no table to wait for.
  [[nodiscard]] bool expects_members() const override {
    const gossip::Gossip& gossip = loop_.distributor().gossip();
    return gossip.live().size() <= 1 && gossip.expects_members() &&
           !(may_stand_alone_ && waited() >= multicast_timeout);
  }

  void before_timeout() override {
    spools_.drop_abandoned();
    check_disk();
  }

  PeerCalls::Network peer_network() {
    return {[this](const NodeId& to, objects::Message message) {
              mutable_core().send_transfer(loop_.now(), to, std::move(message));
              later([this] { flush(); });
            },
            [this](const NodeId& node) {
              return node != config().self && find_able(node) != nullptr &&
                     message_version(node) > 1;
            },
            [this](std::string_view placement) { return core().roster().candidates(placement); }};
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
    for (const Digest& digest : replicas) mutable_core().piece_lost(now, digest);
  }

  /// Lets the cache evict once the table can tell which blobs are replicas.
  void after_input() override {
    const TimePoint now = loop_.now();
    Inventory& inventory = loop_.inventory();
    const bool is_cache_empty =
        inventory.catalog().blob_count() == 0 && inventory.holds().damaged().empty();
    if (knows_replicas_ || !(core().is_synced() || is_cache_empty ||
                             (core().table().entries().empty() && waited() >= empty_table_timeout)))
      return;
    knows_replicas_ = true;
    inventory.set_knows_replicas(now, true);
    loop_.pump();
  }

  CoreLoop& loop_;
  PayloadDriver& payload_;
  LocalBlobs& local_;
  bool may_stand_alone_;
  PeerCalls calls_;
  ReplicaRestorer restorer_;
  UploadSpools spools_;
  UploadWriters uploads_;
  ReplicaCopies copies_;
  bool knows_replicas_ = false;
  bool are_replicas_lost_ = false;
  std::optional<TimePoint> unreadable_since_;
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

void ObjectTableDriver::cancel_handover() {
  impl_->input([](objects::TableCore& core, TimePoint now) { core.cancel_handover(now); });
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
  return impl_->lock(name, std::move(granted));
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
