// The epoch is a name in the index, and only a node with complete records announces it.
#include "node/names/name_doubts_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"
#include "base/text.hpp"
#include "base/user_text.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/names/name_table_driver.hpp"
#include "node/system/state_files_driver.hpp"
#include "node/system/state_writer_driver.hpp"

namespace waggle::node {

namespace {

constexpr std::string_view epoch_name = "records-epoch";
constexpr std::string_view doubt_name = "records-doubt";
constexpr Duration members_check_period = std::chrono::seconds(10);

std::string drained_name_of(const NodeId& node) { return "drained:" + node.to_string(); }

std::string read_known_members(const std::string& path) {
  const auto text = read_file(path, 8 * limits::MiB, PipeTimeouts{});
  return text ? *text : "";
}

}  // namespace

NameDoubts::NameDoubts(CoreLoop& core, const NameTable& table, content::NameService& index,
                       StateWriter& writer, std::string path)
    : core_(core),
      table_(table),
      index_(index),
      writer_(writer),
      path_(std::move(path)),
      started_ms_(wall_ms()),
      known_(core.now(), read_known_members(path_)) {
  spawn(writer.executor(), follow_members());
}

std::string NameDoubts::doubt() {
  const Distributor& distributor = core_.distributor();
  for (const gossip::CloneSeen& clone : distributor.gossip().clones(core_.now())) {
    if (clone.id == distributor.self())
      return "a clone at " + clone.other.to_string() + " has this node's ID (see `waggle doctor`)";
  }
  update();
  const auto other = doubter();
  if (!known_.is_new() || !other || other->id == distributor.self() ||
      other->epoch == known_.epoch())
    return known_.doubt();
  return "the member " + printable_text(distributor.gossip().find(other->id)->name) +
         " has not reached all nodes since it started";
}

void NameDoubts::announce_drained() {
  index_.publish(drained_name_of(core_.distributor().self()), {Digest(), 1, ""});
}

std::string NameDoubts::absent() {
  update();
  return known_.absent();
}

boost::asio::awaitable<void> NameDoubts::follow_members() {
  const gossip::Gossip& gossip = core_.distributor().gossip();
  for (;;) {
    const auto stamp = [&] {
      return std::tuple(gossip.live().size(), known_.is_complete() || table_.has_caught_up(),
                        core_.is_ready(), shared_epoch(), doubter());
    };
    update();
    const auto has_news = [&, seen = stamp()] { return stamp() != seen; };
    co_await core_.waits().until(has_news, members_check_period);
  }
}

void NameDoubts::update() {
  using State = KnownMembers::Sighting::State;
  std::vector<KnownMembers::Sighting> members;
  for (const gossip::Member& member : core_.distributor().gossip().members()) {
    State state = member.state == gossip::MemberState::left ? State::left : State::failed;
    if (state == State::left && is_drained(member.id)) state = State::drained;
    if (gossip::is_live(member.state)) state = State::live;
    if (member.is_self && !member.draining && is_drained(member.id))
      index_.publish(drained_name_of(member.id), {});
    if (!member.is_self) members.push_back({member.id, member.name, state});
  }
  const auto tell = [&] {
    return known_.update(core_.now(), members, shared_epoch(), table_.has_caught_up());
  };
  bool has_changed = tell();
  if (known_.is_complete() && shared_epoch() == 0 && core_.is_ready()) {
    const std::uint64_t epoch = known_.epoch() != 0 ? known_.epoch() : wall_ms();
    index_.publish(epoch_name, {Digest(), 0, std::to_string(epoch)});
    has_changed = tell() || has_changed;
  }
  if (core_.is_ready()) share_doubt();
  if (!has_changed) return;
  writer_.run(
      [path = path_, text = known_.encode()] { return write_file_atomically(path, text, 0600); });
}

void NameDoubts::share_doubt() {
  const NodeId& self = core_.distributor().self();
  const auto other = doubter();
  const bool doubts = !known_.is_complete() && !known_.doubt().empty();
  if (doubts && !other)
    index_.publish(doubt_name,
                   {Digest(), 0, self.to_string() + " " + std::to_string(known_.epoch())});
  if (!doubts && other && other->id == self) index_.publish(doubt_name, {});
  // A node that joins gets no name whose author has restarted or gone. The size makes it news.
  if (known_.is_complete() && std::exchange(answered_, other) != other && other &&
      other->id != self && other->epoch == known_.epoch()) {
    const std::uint64_t count = index_.resolve(epoch_name).value_or(content::NamedBlob()).size;
    index_.publish(epoch_name, {Digest(), count + 1, std::to_string(known_.epoch())});
  }
}

std::optional<NameDoubts::Doubter> NameDoubts::doubter() const {
  const content::NamedBlob named = index_.resolve(doubt_name).value_or(content::NamedBlob());
  std::string_view text = named.media_type;
  const auto id = NodeId::parse(mirror::take_until(text, ' '));
  unsigned long long epoch = 0;
  const Distributor& distributor = core_.distributor();
  if (!id || !mirror::parse_decimal(text, epoch) ||
      (*id != distributor.self() && !distributor.is_live(*id)))
    return std::nullopt;
  return Doubter{*id, epoch};
}

bool NameDoubts::is_drained(const NodeId& node) const {
  return index_.resolve(drained_name_of(node)).value_or(content::NamedBlob()).size > 0;
}

std::uint64_t NameDoubts::shared_epoch() const {
  const auto named = index_.resolve(epoch_name);
  unsigned long long epoch = 0;
  return named && mirror::parse_decimal(named->media_type, epoch) ? epoch : 0;
}

}  // namespace waggle::node
