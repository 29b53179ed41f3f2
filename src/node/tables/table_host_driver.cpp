// The core's outputs are queued or posted, because executing them can produce its next input.
#include "node/tables/table_host_driver.hpp"

#include "base/io/async_driver.hpp"
#include "config/config.hpp"
#include "node/blobs/payload_driver.hpp"
#include "node/system/state_files_driver.hpp"

#include <algorithm>
#include <random>

namespace waggle::node {

namespace {

/// How often the member list is read: while the node starts, with records, and without any.
constexpr Duration members_interval_starting = std::chrono::milliseconds(50);
constexpr Duration members_interval_in_use = std::chrono::milliseconds(250);
constexpr Duration members_interval_unused = std::chrono::seconds(2);

}  // namespace

objects::TableConfig table_config(const Config& config, CoreLoop& loop) {
  objects::TableConfig table;
  table.self = loop.distributor().self();
  table.id_key = IdKey::for_cluster(config.cluster.name);
  table.replicas = std::clamp<std::size_t>(config.objects.replicas, 1, objects::holders_max);
  table.repair_after = config.objects.repair_after;
  std::random_device random;
  table.seed = std::uniform_int_distribution<std::uint64_t>()(random);
  return table;
}

TableHost::TableHost(const boost::asio::any_io_executor& executor, CoreLoop& loop,
                     PayloadDriver& payload, const Settings& settings, JournalFile file)
    : loop_(loop),
      payload_(payload),
      settings_(settings),
      core_(settings.table, *this, loop.now()),
      file_(std::make_shared<JournalFile>(std::move(file))),
      timer_(executor, boost::asio::steady_timer::time_point::max()) {}

TableHost::~TableHost() {
  loop_.on_app(settings_.kind, [](const NodeId&, ByteView) {});
}

void TableHost::load() {
  file_->load([this](ByteView bytes) { return core_.load(bytes); });
  loop_.on_app(settings_.kind, [this](const NodeId& from, ByteView payload) {
    refresh_members(members_interval_in_use);
    core_.handle_message(loop_.now(), from, payload);
    flush();
  });
  wake_by(loop_.now());
}

std::uint64_t TableHost::wall_ms() const { return node::wall_ms(); }

void TableHost::later(std::function<void()> action) {
  post_task(executor(), [weak = std::weak_ptr(self_), action = std::move(action)] {
    if (!weak.expired()) action();
  });
}

content::ObjectTable::Lock TableHost::lock(std::string_view name, std::function<void()> granted) {
  struct Held {
    std::weak_ptr<TableHost> table;
    objects::LockId id{};
    ~Held() {
      if (const auto host = table.lock())
        host->input_later(
            [id = id](objects::TableCore& core, TimePoint now) { core.unlock(now, id); });
    }
  };
  const auto held = std::make_shared<Held>();
  held->table = self_;
  input([&](objects::TableCore& core, TimePoint now) {
    held->id = core.lock(now, name, deferred([weak = std::weak_ptr(held), granted] {
                           if (!weak.expired()) granted();
                         }));
  });
  return held;
}

void TableHost::input(const Input& apply) {
  refresh_members(std::chrono::milliseconds(10));
  apply(core_, loop_.now());
  flush();
}

std::uint8_t TableHost::message_version(const NodeId& node) const {
  const gossip::Member* member = loop_.distributor().gossip().find(node);
  const bool is_new = member != nullptr && member->version_max >= object_census_version;
  return is_new ? objects::Message::format_version : 1;
}

void TableHost::write_journal(objects::JournalWrite step) {
  constexpr objects::JournalResult failure{false, false, false};
  const auto finish = payload_.write_waits().guard<objects::JournalResult>(
      [weak = std::weak_ptr(self_)](objects::JournalResult result) {
        const auto self = weak.lock();
        if (!self) return;
        self->core_.journal_written(self->loop_.now(), result);
        self->flush();
      },
      failure);
  // A write that was given up may still be running.
  if (is_writing_ || loop_.inventory().disks().status_of(cache::home_disk).state == DiskState::hung)
    return later([finish, failure] { finish(failure); });
  is_writing_ = true;
  post_task(payload_.committers(), [weak = std::weak_ptr(self_), file = file_, finish,
                                    executor = timer_.get_executor(), step = std::move(step)] {
    post_task(executor, [weak, finish, result = file->write(step)] {
      if (const auto self = weak.lock()) self->is_writing_ = false;
      finish(result);
    });
  });
}

const gossip::Member* TableHost::find_able(const NodeId& node) const {
  const gossip::Member* member = loop_.distributor().gossip().find(node);
  const bool is_able = member != nullptr && gossip::is_live(member->state) && member->compatible &&
                       member->version_max >= settings_.version_min;
  return is_able ? member : nullptr;
}

void TableHost::refresh_members(Duration age_max) {
  const TimePoint now = loop_.now();
  if (members_read_ && now - *members_read_ < age_max) return;
  members_read_ = now;
  if (!started_) started_ = now;
  const gossip::Gossip& gossip = loop_.distributor().gossip();
  const std::uint64_t version = gossip.members_version();
  if (std::exchange(members_version_, version) == version && core_.is_synced()) return;
  std::vector<objects::Member> members;
  for (const NodeId& node : gossip.live()) {
    if (const auto* member = find_able(node))
      members.push_back({node, member->zone, member->draining});
  }
  const auto own = std::ranges::lower_bound(members, config().self, {}, &objects::Member::id);
  if (own == members.end() || own->id != config().self)
    members.insert(own, {config().self, {}, true});
  core_.set_members(now, std::move(members), expects_members());
}

Duration TableHost::members_interval() const {
  if (!core_.is_synced()) return members_interval_starting;
  return core_.table().entries().empty() ? members_interval_unused : members_interval_in_use;
}

void TableHost::flush() {
  while (!outbox_.empty()) {
    const Outgoing next = std::move(outbox_.front());
    outbox_.pop_front();
    if (find_able(next.to) == nullptr) continue;
    if (next.route == Route::datagram) {
      loop_.send_app(next.to, settings_.kind, next.message);
    } else {
      loop_.send_on_session(next.to, settings_.kind, next.message);
    }
  }
  after_input();
  wake_by(std::min(core_.deadline(), members_read_.value_or(TimePoint()) + members_interval()));
}

void TableHost::wake_by(TimePoint time) {
  if (wake_ <= time) return;
  wake_ = time;
  timer_.expires_after(time - loop_.now());
  on_timer(timer_, [weak = std::weak_ptr(self_)](boost::system::error_code cancelled) {
    const auto self = weak.lock();
    if (cancelled || !self) return;
    self->wake_ = objects::never;
    self->refresh_members(self->members_interval());
    self->before_timeout();
    self->core_.handle_timeout(self->loop_.now());
    self->flush();
  });
}

}  // namespace waggle::node
