// The core's outputs are queued or posted, because executing them can produce its next input.
#include "node/objects/object_table_driver.hpp"

#include "base/crypto/siphash.hpp"
#include "node/blobs/payload_driver.hpp"
#include "node/config/config.hpp"
#include "node/core_loop_driver.hpp"
#include "node/objects/journal_file_driver.hpp"
#include "node/objects/replica_copies_driver.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/state_files_driver.hpp"
#include "objects/table_core.hpp"

#include <boost/asio/post.hpp>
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
        config_(table_config(deps.config, loop_.distributor().gossip())),
        core_(config_, *this, loop_.now()),
        file_(std::make_shared<JournalFile>(cache::posix_file_ops(), deps.config.node.data_dir)),
        copies_(executor, loop_, deps.store,
                [this](objects::CopyId id, objects::CopyResult result) {
                  core_.copy_finished(loop_.now(), id, result);
                  flush();
                }),
        timer_(executor, boost::asio::steady_timer::time_point::max()) {}
  ~Impl() override {
    loop_.on_app(AppKind::objects, [](const NodeId&, ByteView) {});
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
    wake_by(loop_.now());
  }

  [[nodiscard]] const objects::TableCore& core() const { return core_; }

  /// Gives the core a client's write. @param input  gets the time and the core's callback
  template <typename Input>
  void write(Written done, const Input& input) {
    refresh_members(std::chrono::milliseconds(10));
    input(core_, loop_.now(),
          [this, done = std::move(done)](std::optional<content::ObjectWriteFailure> failure) {
            later([done, failure = std::move(failure)] { done(failure); });
          });
    flush();
  }

  void locate(std::string_view space, std::string_view key, const content::Piece& piece) {
    if (has(piece)) return;
    Distributor& distributor = loop_.distributor();
    std::vector<NodeId> holders = core_.table().holders_of(piece.digest);
    if (holders.empty()) return;
    distributor.hint_holders(piece.digest, piece.size, std::move(holders));
    if (!distributor.is_held(piece.digest)) return;
    later([this, space = std::string(space), key = std::string(key)] {
      core_.check_copy(loop_.now(), space, key);
      flush();
    });
  }

  // objects::Host
  [[nodiscard]] std::uint64_t wall_ms() const override { return node::wall_ms(); }
  void send(const NodeId& to, Route route, const Bytes& message) override {
    outbox_.push_back({to, route, message});
  }
  [[nodiscard]] bool has(const content::Piece& piece) const override {
    return loop_.distributor().size_here(piece.digest) == piece.size;
  }
  void hold(const Digest& digest) override { loop_.distributor().hold(digest); }
  void release(const Digest& digest) override { loop_.distributor().release_hold(digest); }
  void start_copy(objects::CopyId id, const content::Piece& piece,
                  std::vector<NodeId> sources) override {
    copies_.start(id, piece, std::move(sources));
  }
  void cancel_copy(objects::CopyId id) override { copies_.cancel(id); }
  void write_journal(objects::JournalWrite step) override {
    boost::asio::post(payload_.committers(),
                      [weak = weak_from_this(), file = file_, executor = timer_.get_executor(),
                       step = std::move(step)] {
                        boost::asio::post(executor, [weak, result = file->write(step)] {
                          const auto self = weak.lock();
                          if (!self) return;
                          self->core_.journal_written(self->loop_.now(), result);
                          self->flush();
                        });
                      });
  }

 private:
  struct Outgoing {
    NodeId to;
    Route route;
    Bytes message;
  };

  template <typename Action>
  void later(Action action) {
    boost::asio::post(timer_.get_executor(), [weak = weak_from_this(), action = std::move(action)] {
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
    const bool expects_members = gossip.live().size() <= 1 && gossip.expects_members();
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
        loop_.send_objects(next.to, next.message);
      }
    }
    wake_by(std::min(core_.deadline(), members_read_.value_or(TimePoint()) + members_interval()));
  }

  void wake_by(TimePoint time) {
    if (wake_ <= time) return;
    wake_ = time;
    timer_.expires_after(time - loop_.now());
    timer_.async_wait([weak = weak_from_this()](boost::system::error_code cancelled) {
      const auto self = weak.lock();
      if (cancelled || !self) return;
      self->wake_ = objects::never;
      self->refresh_members(self->members_interval());
      self->core_.handle_timeout(self->loop_.now());
      self->flush();
    });
  }

  CoreLoop& loop_;
  PayloadDriver& payload_;
  objects::TableConfig config_;
  objects::TableCore core_;
  std::shared_ptr<JournalFile> file_;  ///< shared with the write under way
  ReplicaCopies copies_;
  boost::asio::steady_timer timer_;
  TimePoint wake_ = objects::never;
  std::optional<TimePoint> members_read_;
  std::deque<Outgoing> outbox_;
};

ObjectTableDriver::ObjectTableDriver(const boost::asio::any_io_executor& executor, const Deps& deps)
    : impl_(std::make_shared<Impl>(executor, deps)) {
  impl_->start();
}

ObjectTableDriver::~ObjectTableDriver() = default;

ObjectTableDriver::Status ObjectTableDriver::status() const { return impl_->core().status(); }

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
    core.put(now, space, key, std::move(object), placement, std::move(written));
  });
}

void ObjectTableDriver::remove(std::string space, std::vector<std::string> keys, Written done) {
  impl_->write(std::move(done), [&](objects::TableCore& core, TimePoint now, Written written) {
    core.remove(now, space, keys, std::move(written));
  });
}

}  // namespace waggle::node
