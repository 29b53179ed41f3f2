// Only a holder can vouch for a record. The home's confirmation changes nothing but its age, so a
// home that is new, late or wrong cannot bring an outdated record back.
#include "node/objects/segments/record_lookup.hpp"

#include "base/assert.hpp"
#include "node/objects/segments/pack_format.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {
namespace {

constexpr int home_requests_max = 3;

}  // namespace

DirectoryMessage reply_with_record(TimePoint now, const content::Freshness& freshness,
                                   const DirectoryMessage& read, HeldRecord record) {
  DirectoryMessage reply{DirectoryMessage::Kind::reply, read.id};
  reply.body = std::move(record.body);
  if (!record.evidence) return reply;
  content::Subject subject;  // which a node of 0.3.0 does not send
  if (read.values.size() >= 3) subject = {read.values[1], read.values[2]};
  if (const auto voucher = freshness.vouch(subject, record.evidence->checked)) {
    reply.age = now - record.evidence->confirmed;
    reply.values = {voucher->fingerprint, voucher->is_certain ? 1U : 0U};
  }
  return reply;
}

RecordLookup::RecordLookup(const content::RecordQuery& query, content::Freshness& freshness,
                           DirectoryNode& directory, bool zones_use_origin)
    : query_(query),
      freshness_(freshness),
      directory_(directory),
      key_(directory_key(query.name)),
      stays_in_zone_(zones_use_origin && query.can_use_server) {}

std::shared_ptr<content::CachedRecord> RecordLookup::accepted(ByteView body) const {
  auto record = decode_record(body);
  if (!record || record->name != query_.name || (query_.accepts && !query_.accepts(*record)))
    return nullptr;
  return std::make_shared<content::CachedRecord>(*std::move(record));
}

void RecordLookup::offer_local(const std::optional<HeldRecord>& held) {
  WAGGLE_ASSERT(home_requests_ == 0);
  record_ = held ? accepted(held->body) : nullptr;
  evidence_ = held && record_ ? held->evidence : std::nullopt;
}

bool RecordLookup::is_satisfied() const {
  if (!record_ || !query_.confirmed_after) return record_ != nullptr;
  return evidence_ && evidence_->confirmed > *query_.confirmed_after &&
         !freshness_.is_outdated(query_.subject, evidence_->checked);
}

bool RecordLookup::needs_confirmation(TimePoint now) const {
  return home_requests_ == 0 && evidence_ && query_.age_max &&
         std::max(now - evidence_->confirmed, Duration::zero()) >= *query_.age_max;
}

std::optional<RecordLookup::Request> RecordLookup::next(TimePoint now) {
  using Kind = DirectoryMessage::Kind;
  using Reach = content::RecordQuery::Reach;
  const bool is_done = is_satisfied();
  if (query_.reach == Reach::node || (is_done && !needs_confirmation(now))) return std::nullopt;
  asked_at_ = now;
  asked_node_.reset();
  if (holders_.empty() && std::exchange(may_ask_home_, false)) {
    ++home_requests_;
    return Request{std::nullopt, {is_done ? Kind::ask : Kind::claim, 0, {key_}, useless_}};
  }
  if (holders_.empty() && query_.reach == Reach::members &&
      !std::exchange(has_asked_members_, true)) {
    for (const NodeId& member : directory_.others(members_asked_max)) {
      if (!tried_.contains(member)) holders_.append(member);
    }
  }
  asked_node_ = holders_.take();
  if (!asked_node_) return std::nullopt;
  tried_.insert(*asked_node_);
  return Request{asked_node_, {Kind::read, 0, {key_, query_.subject.item, query_.subject.bucket}}};
}

AwaitedPeer RecordLookup::awaited_peer() const {
  if (!asked_node_) return AwaitedPeer::none;
  return directory_.is_in_own_zone(*asked_node_) ? AwaitedPeer::in_zone
                                                 : AwaitedPeer::in_other_zone;
}

void RecordLookup::handle_reply(TimePoint now, std::optional<DirectoryMessage> reply) {
  if (!reply) {
    may_ask_home_ = false;
  } else if (asked_node_) {
    handle_holder(now, *asked_node_, *std::move(reply));
  } else {
    handle_home(now, *reply);
  }
}

void RecordLookup::handle_home(TimePoint now, const DirectoryMessage& reply) {
  const auto is_in_zone = [this](const NodeId& node) { return directory_.is_in_own_zone(node); };
  std::vector<NodeId> nodes = reply.nodes;
  if (stays_in_zone_ && std::erase_if(nodes, std::not_fn(is_in_zone)) > 0)
    has_skipped_zones_ = true;
  holders_ = HolderQueue(nodes);
  if (home_requests_ == 1) holders_.spread(directory_.self(), key_, is_in_zone);
  is_first_ = holders_.empty() && home_requests_ == 1;
  may_ask_home_ = !holders_.empty() && home_requests_ < home_requests_max;
  if (reply.age && !reply.values.empty())
    confirmation_ = {reply.values.front(), asked_at_ - *reply.age, now - *reply.age};
}

void RecordLookup::handle_holder(TimePoint now, const NodeId& holder, DirectoryMessage reply) {
  auto record = accepted(reply.body);
  content::Voucher voucher;  // which a node of 0.3.0 does not send
  if (reply.values.size() >= 2) voucher = {reply.values[0], reply.values[1] != 0};
  std::optional<content::Evidence> evidence;
  if (record && reply.age)
    evidence = freshness_.adopt(now, query_.subject, asked_at_, *reply.age, voucher);
  const bool is_wanted = evidence && evidence->confirmed > query_.confirmed_after;
  // An outdated object still spares the download of its bytes, if the store names it again.
  if (!record || (!is_wanted && query_.confirmed_after && !record->is_object())) {
    if (holders_.contains(holder)) return;  // it may still be waiting for its copy
    if (useless_.size() < DirectoryMessage::nodes_max) useless_.push_back(holder);
    return;
  }
  holders_.remove(holder);
  may_ask_home_ = false;
  if (record_ && !is_wanted) return;
  record->source = content::Source::peer;
  record_ = std::move(record);
  evidence_ = evidence;
  copy_ = std::move(reply.body);
}

content::RecordSearch RecordLookup::result(TimePoint now) {
  content::RecordSearch search{record_};
  search.has_skipped_zones = has_skipped_zones_;
  // Members before 0.3.0 do not wait for a claim.
  search.is_first = is_first_ && !is_satisfied() && directory_.do_all_members_take_part(now);
  if (!evidence_ || freshness_.is_outdated(query_.subject, evidence_->checked)) return search;
  content::Evidence evidence = *evidence_;
  if (confirmation_ && record_->is_object()) {
    if (std::ranges::count(record_->tags, confirmation_->tag) > 0) {
      evidence.confirmed = std::max(evidence.confirmed, confirmation_->earliest);
    } else if (confirmation_->tag != content::Confirmation::written ||
               freshness_.has_older_members()) {
      search.is_superseded = evidence.confirmed < confirmation_->latest;
    }
  }
  search.evidence = evidence;
  search.stored = evidence_;
  if (record_->source == content::Source::peer && !search.is_superseded) {
    const TimePoint stored = freshness_.time_to_store(query_.subject, evidence);
    record_->confirmed = stored;
    search.stored = {stored, stored};
  }
  return search;
}

}  // namespace waggle::node
