// A node that has run all the time was sent every write. After a start or a stall it has a gap,
// which a witness closes, or all members together.
#include "node/objects/writes/write_sync.hpp"

#include "base/assert.hpp"
#include "base/prng.hpp"
#include "base/queue.hpp"
#include "node/core/distributor.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace waggle::node {

WriteMembers WriteMembers::of(const gossip::Gossip& gossip) {
  WriteMembers members;
  for (const NodeId& node : gossip.live()) {
    const gossip::Member& member = *gossip.find(node);
    if (member.is_self) continue;
    if (member.compatible && member.version_max >= write_sync_version) {
      members.live.push_back(node);
    } else {
      members.has_older = true;
    }
  }
  members.has_left = [&gossip](const NodeId& node) {
    const gossip::Member* member = gossip.find(node);
    return member != nullptr &&
           (member->state == gossip::MemberState::left || member->version_max < write_sync_version);
  };
  members.address_of = [&gossip](const NodeId& node) {
    return gossip.find(node)->endpoints.front();
  };
  members.is_joining = gossip.expects_members() && gossip.live().size() <= 1;
  return members;
}

WriteSync::WriteSync(Config config, TimePoint now, std::uint64_t unix_ms,
                     std::optional<ByteView> file)
    : config_(std::move(config)),
      page_ids_max_(write_ids_within(std::min(config_.payload_bytes_max, MsgLimits().bin_bytes))),
      log_(freshness_, config_.entries_max),
      journal_(now, unix_ms, file.value_or(ByteView())),
      times_(config_.period_per_member),
      barrier_(log_, config_.writer, page_ids_max_, outbox_),
      leases_(log_, times_, config_.writer, page_ids_max_ / 2, outbox_),
      started_at_(now) {
  has_history_ = file && journal_.replay(*file, log_, freshness_, addresses_);
  if (file && !has_history_) freshness_.raise_floor(std::nullopt, freshness_.mark_time(now));
  may_lack_entries_ = has_history_ && !config_.is_journal_reliable &&
                      (config_.may_miss_a_run || (addresses_.empty() && !journal_.was_closed()));
  for (const auto& [member, address] : addresses_) missing_[member] = now;
  freshness_.set_gap(freshness_.mark_time(now));
}

void WriteSync::activate(TimePoint now) {
  if (std::exchange(is_active_, true)) return;
  last_input_ = now;
  begin_recovery(now);
  handle_timeout(now);
}

std::uint64_t WriteSync::write(TimePoint now, std::span<const content::SubjectId> ids) {
  WAGGLE_ASSERT(is_active_ && !ids.empty());
  notice_stall(now);
  refresh_members(now);
  append(now, ids);
  for (const content::SubjectId id : ids) {
    if (id == content::attempt_of(id) && attempts_.size() < repeated_attempts_max)
      attempts_.emplace_back(now + attempt_repeat_delay, id);
  }
  settle(now);
  return written_count_;
}

void WriteSync::wake(TimePoint now) {
  if (!is_active_) return;
  coverage_.recovering_since = now;
  coverage_.is_waking = !freshness_.has_gap();
  handle_timeout(now);
}

void WriteSync::begin_writing(TimePoint now) {
  if (std::exchange(writing_until_, now + linger_time) > now) return;
  for (const auto& [member, since] : missing_) barrier_.promise(member, earlier_leases_end());
  for (const NodeId& member : members_.live) {
    barrier_.promise(member, earlier_leases_end());
    // An idle member holds no lease, but the entry must outlive this node.
    if (leases_.is_listener(member)) barrier_.promise(member, now + times_.of_writer());
  }
  leases_.set_use(now, ReadLeases::Use::writing);
}

ReadLeases::Use WriteSync::use_at(TimePoint now) const {
  if (is_writing(now)) return ReadLeases::Use::writing;
  // Only leases from all members at once show that the log is complete. A gap that they have not
  // closed waits for a missing member.
  const bool is_catching_up = (freshness_.has_gap() || (!has_history_ && !members_.live.empty())) &&
                              now - gap_news_at_ < linger_time;
  const bool is_reading = is_catching_up || freshness_.last_read() > now - linger_time;
  return is_reading ? ReadLeases::Use::reading : ReadLeases::Use::idle;
}

void WriteSync::append(TimePoint now, std::span<const content::SubjectId> ids) {
  if (!ids.empty()) begin_writing(now);
  while (!ids.empty()) {
    const auto part = ids.first(std::min(ids.size(), page_ids_max_));
    learn(now, {{config_.writer, written_count_}, true, {part.begin(), part.end()}});
    written_count_ += part.size();
    ids = ids.subspan(part.size());
  }
}

void WriteSync::learn(TimePoint now, const WritePage& page) {
  const TimePoint at = freshness_.mark_time(now);
  const auto added = log_.apply(page, at);
  if (!added) return;
  journal_.add_page(*added, at);
  for (const content::SubjectId id : added->ids) {
    if (content::is_notice(id)) notices_.push_back(id);
  }
}

void WriteSync::handle_message(TimePoint now, const NodeId& from, const WriteMessage& message) {
  notice_stall(now);
  std::visit([&](const auto& body) { handle(now, from, body); }, message);
}

void WriteSync::handle(TimePoint now, const NodeId& from, const LeaseRequest& request) {
  if (!is_active_ || !std::ranges::binary_search(members_.live, from)) handle_timeout(now);
  // A member that has left still asks until its process ends.
  if (!std::ranges::binary_search(members_.live, from)) return;
  leases_.handle_request(from);
  const Duration time = is_writing(now) ? times_.of_writer() : times_.of_quiet();
  barrier_.promise(from, now + time);
  const LeaseGrant grant{request.token,
                         time,
                         {config_.writer, written_count_},
                         log_.root(),
                         view_,
                         is_active_,
                         has_history_ && !freshness_.has_gap(),
                         is_active_ && !missing_.empty()};
  outbox_.push_back({from, grant});
}

void WriteSync::handle(TimePoint now, const NodeId& from, const LeaseGrant& grant) {
  if (!is_active_ || !std::ranges::binary_search(members_.live, from)) return;
  // It counts on hearing of each write, even before it has asked for a lease.
  if (grant.is_active && is_writing(now)) barrier_.resume(now, from, now + times_.of_writer());
  if (grant.is_witness) gap_news_at_ = now;
  if (leases_.handle_grant(now, from, grant, view_)) settle(now);
}

void WriteSync::handle(TimePoint now, const NodeId& from, const WritePush& push) {
  const WritePage& page = push.page;
  if (page.after.writer == config_.writer) return;
  WritePosition position{page.after.writer, page.after.count + page.ids.size()};
  if (is_active_) {
    learn(now, page);
    position = log_.position(position.writer);
  }
  outbox_.push_back({from, WriteAck{position}});
}

void WriteSync::handle(TimePoint now, const NodeId& from, const WriteAck& ack) {
  if (ack.position.writer == config_.writer) barrier_.handle_ack(now, from, ack.position.count);
}

void WriteSync::handle(TimePoint, const NodeId& from, const CatchUpRequest& request) {
  CatchUpReply reply{request.token, {{request.last, 0}}};
  if (const auto behind = log_.first_ahead(request.first, request.last, request.known)) {
    reply.page = log_.page_after(*behind, page_ids_max_);
    reply.has_more =
        reply.page.after.count + reply.page.ids.size() < log_.position(behind->writer).count;
  }
  outbox_.push_back({from, std::move(reply)});
}

void WriteSync::handle(TimePoint now, const NodeId& from, const CatchUpReply& reply) {
  if (!is_active_) return;
  if (reply.page.after.writer != config_.writer) learn(now, reply.page);
  leases_.handle_reply(now, from, reply);
  settle(now);
}

void WriteSync::handle_timeout(TimePoint now) {
  notice_stall(now);
  refresh_members(now);
  forget_missing(now);
  barrier_.handle_timeout(now);
  if (!is_active_) return;
  std::set<content::SubjectId> due;
  for (; !attempts_.empty() && attempts_.front().first <= now; attempts_.pop_front())
    due.insert(attempts_.front().second);
  append(now, std::vector(due.begin(), due.end()));
  contact_missing(now);
  leases_.set_use(now, use_at(now));
  if (leases_.is_at_rest(now)) return;
  leases_.handle_timeout(now);
  settle(now);
}

void WriteSync::notice_stall(TimePoint now) {
  WAGGLE_ASSERT(!is_active_ || now >= last_input_);
  if (now - std::exchange(last_input_, now) >= stall_time_min && is_active_) begin_recovery(now);
}

void WriteSync::begin_recovery(TimePoint now) {
  resumed_at_ = gap_news_at_ = now;
  has_rejoined_ = false;
  freshness_.set_gap(freshness_.mark_time(now));
  coverage_ = {content::Coverage::State::recovering, TimePoint::max(), now, members_.has_older};
  freshness_.set_coverage(coverage_);
  barrier_.cancel();
  for (const NodeId& member : members_.live) {
    barrier_.promise(member, now + times_.of_writer());
    leases_.add(now, member);
  }
}

void WriteSync::refresh_members(TimePoint now) {
  if (config_.members_version) {
    const std::uint64_t version = config_.members_version();
    if (std::exchange(members_version_, version) == version && view_ != 0) return;
  }
  const std::vector<NodeId> before = std::exchange(members_, config_.members()).live;
  if (view_ != 0 && before == members_.live) return;
  gap_news_at_ = now;
  std::vector<NodeId> joined;
  view_ = mix_seed(config_.self.prefix());
  live_addresses_.clear();
  for (const NodeId& member : members_.live) {
    view_ ^= mix_seed(member.prefix());
    const Endpoint address = members_.address_of(member);
    live_addresses_.insert(address);
    if (std::exchange(addresses_[member], address) != address) journal_.add_member(member, address);
    if (std::ranges::binary_search(before, member)) continue;
    missing_.erase(member);
    joined.push_back(member);
    leases_.add(now, member);
    coverage_.recovering_since = now;
    coverage_.is_waking = false;
  }
  for (const NodeId& member : before) {
    if (std::ranges::binary_search(members_.live, member)) continue;
    const bool is_orderly = members_.has_left(member) && leases_.holds(now, member);
    leases_.remove(member);
    if (members_.has_left(member)) barrier_.release(member);
    if (is_orderly) {
      forget(member);
    } else {
      missing_[member] = now;
      leases_.cross_check(now);
    }
  }
  times_.set_member_count(members_.live.size() + missing_.size() + 1);
  for (const NodeId& member : joined)
    barrier_.promise(member, std::max(now + times_.of_writer(), earlier_leases_end()));
}

void WriteSync::forget(const NodeId& member) {
  addresses_.erase(member);
  journal_.add_member(member, std::nullopt);
}

void WriteSync::forget_missing(TimePoint now) {
  const auto forgotten_count = std::erase_if(missing_, [&](const auto& entry) {
    const auto& [member, since] = entry;
    // A node that was wiped comes back with another id.
    const bool is_gone =
        members_.has_left(member) || live_addresses_.contains(addresses_.at(member));
    const bool is_forgotten = now - since >= missing_time_max || (is_gone && !freshness_.has_gap());
    if (is_forgotten) forget(member);
    return is_forgotten;
  });
  times_.set_member_count(members_.live.size() + missing_.size() + 1);
  // Nobody is left who could tell what that member wrote during the gap.
  if (forgotten_count > 0 && is_active_ && freshness_.has_gap())
    append(now, std::array{content::attempt_of(content::Subject::everything)});
}

void WriteSync::contact_missing(TimePoint now) {
  // Without a gap, this node has met a member whose gossip knows the missing ones.
  if (now < contact_at_ || !freshness_.has_gap()) return;
  contact_at_ = now + contact_period;
  auto next = missing_.upper_bound(last_contacted_);
  for (std::size_t left = std::min(contacts_max, missing_.size()); left > 0; --left, ++next) {
    if (next == missing_.end()) next = missing_.begin();
    last_contacted_ = next->first;
    contacts_.push_back(addresses_.at(last_contacted_));
  }
}

bool WriteSync::is_searching(TimePoint now, const ReadLeases::Summary& leases) const {
  if (has_rejoined_ || leases.has_witness) return false;
  const Duration elapsed = now - resumed_at_;
  const bool knows_others = !missing_.empty() || leases.silent_count > 0;
  if (leases.leased_count > 0) return knows_others && elapsed < 2 * contact_period;
  if (knows_others) return elapsed < rejoin_time_max;
  // A node that was the last member does not wait long for its seeds.
  return members_.is_joining && elapsed < (has_history_ ? contact_period : rejoin_time_max);
}

void WriteSync::settle(TimePoint now) {
  using State = content::Coverage::State;
  const ReadLeases::Summary leases = leases_.summary(now);
  const bool is_recovering = leases.pending_count > 0 || is_searching(now, leases);
  const bool has_asked_all = leases.silent_count == 0 && missing_.empty() && !leases.misses_members;
  if (!is_recovering && (leases.has_witness || has_asked_all)) {
    if (std::exchange(may_lack_entries_, false) && !leases.has_steady_witness)
      append(now, std::array{content::attempt_of(content::Subject::everything)});
    freshness_.set_gap(std::nullopt);
    has_history_ = has_history_ || leases.leased_count > 0;
  }
  // A member that was still missing others when it answered may have found them since.
  const bool expects_news = freshness_.has_gap() && missing_.empty() && leases.silent_count == 0 &&
                            now - coverage_.recovering_since < LeaseTimes::writer_time_min;
  const bool has_majority = members_.live.size() + 1 > missing_.size();
  State state = has_majority && leases.silent_count == 0 ? State::current : State::partial;
  if (is_recovering || expects_news) state = State::recovering;
  if (coverage_.state != State::recovering && state == State::recovering)
    coverage_.recovering_since = now;
  coverage_.state = state;
  coverage_.until = std::min(leases.until, now + stall_time_min);
  coverage_.has_older_members = members_.has_older;
  coverage_.is_idle = leases_.use() == ReadLeases::Use::idle;
  coverage_.is_waking = coverage_.is_waking && state == State::recovering;
  coverage_.has_asked_majority = leases.active_count + 1 > missing_.size() + leases.silent_count;
  freshness_.set_coverage(coverage_);

  has_rejoined_ = has_rejoined_ || !is_recovering || now - resumed_at_ >= rejoin_time_max;
  if (has_rejoined_) barrier_.begin(now, written_count_);
}

std::optional<WriteSend> WriteSync::poll_send() { return take_front(outbox_); }

std::optional<content::SubjectId> WriteSync::poll_notice() { return take_front(notices_); }

std::optional<Endpoint> WriteSync::poll_contact() { return take_front(contacts_); }

std::uint64_t WriteSync::to_disk(TimePoint now, std::uint64_t unix_ms,
                                 std::optional<TimePoint> time) {
  journal_.reserve(freshness_.mark_time(now), unix_ms);
  return journal_.to_disk(time.value_or(TimePoint::min()));
}

std::optional<TimePoint> WriteSync::from_disk(TimePoint now, std::uint64_t node_ms) const {
  const TimePoint time = journal_.from_disk(node_ms);
  if (time == TimePoint::min() || time > freshness_.mark_time(now)) return std::nullopt;
  return time;
}

Bytes WriteSync::snapshot() { return journal_.snapshot(log_, freshness_, addresses_); }

}  // namespace waggle::node
