// While no copy is lacking, or nothing has changed, a question costs two datagrams.
#include "table/repair/census.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <set>

namespace waggle::objects {
namespace {

constexpr Duration census_interval_min = std::chrono::seconds(2);
constexpr Duration census_interval_per_holder = std::chrono::milliseconds(20);
/// Of the other holders whose report is not known to be outdated, a round asks so many.
constexpr std::size_t census_turns_max = 4;
/// The id of a report that answers no question, and only announces a change.
constexpr std::uint64_t unasked_id = 0;
constexpr Duration census_interval_per_name = std::chrono::microseconds(50);
constexpr Duration census_retry_delay = std::chrono::milliseconds(400);
constexpr Duration census_check_interval = std::chrono::milliseconds(100);
constexpr std::uint32_t census_attempts_max = 5;
constexpr std::uint64_t held_count_slack = 2000;
constexpr std::size_t names_per_report_max = 16'384;

/// The positions in a report's `values`.
enum ReportField : std::uint8_t {
  field_synced,
  field_replicas,
  field_hash,
  field_count,
  field_held
};

}  // namespace

void Census::members_changed(const Roster::Change& change) {
  for (const NodeId& node : change.departed) {
    reports_.erase(node);
    questions_.erase(node);
    changed_.erase(node);
  }
  if (!change.joined.empty()) next_round_ = context_.now();
}

void Census::refresh(std::function<void()> done) { queued_.push_back(std::move(done)); }

void Census::handle(const NodeId& from, const Message& message, bool is_synced) {
  if (message.kind == Message::Kind::report && message.id == unasked_id) {
    if (roster_.is_live(from)) changed_.insert(from);
    return;
  }
  if (message.kind == Message::Kind::report) return take_report(from, message);
  const Request request{message.id, message.value(0)};
  if (message.number == 0) return answer(from, request, is_synced);
  if (!checking_.empty()) {
    const auto known = checking_.find(from);
    if (known == checking_.end() || known->second.id != request.id) unchecked_[from] = request;
    return;
  }
  checking_[from] = request;
  context_.host().check_files();
}

void Census::files_checked(bool is_synced) {
  for (const auto& [node, request] : checking_) answer(node, request, is_synced);
  checking_ = std::exchange(unchecked_, {});
  if (!checking_.empty()) context_.host().check_files();
}

void Census::answer(const NodeId& to, const Request& request, bool is_synced) {
  const std::set<std::uint64_t>& lacking = store_.lacking();
  Message report{Message::Kind::report, request.id};
  report.values = {is_synced ? 1U : 0U, context_.config().replicas, store_.lacking_hash(),
                   lacking.size(), store_.table().totals().held_objects};
  if (!is_synced || lacking.empty() || store_.lacking_hash() == request.known_hash ||
      to == context_.self())
    return context_.send(to, std::move(report), Host::Route::datagram);
  std::size_t count = 0;
  for (const std::uint64_t name : lacking) {
    report.hashes.push_back(name);
    if (++count % names_per_report_max != 0 && count < lacking.size()) continue;
    context_.send(to, report);
    report.number = static_cast<std::uint32_t>(count);
    report.hashes.clear();
  }
}

void Census::take_report(const NodeId& from, const Message& message) {
  const auto question = questions_.find(from);
  if (message.id != round_id_ || question == questions_.end()) return;
  const std::uint64_t count = message.value(field_count);
  std::vector<std::uint64_t>& received = question->second.received;
  // A holder cannot report on records that it has lost. Writes under way explain a small
  // difference.
  const std::uint64_t named = question->second.named_count;
  const bool knows_its_records =
      message.value(field_held) + std::min(named / 2, held_count_slack) >= named;
  if (message.value(field_synced) == 0 || !knows_its_records ||
      count > 2 * context_.config().limits.objects_max) {
    reports_.erase(from);
  } else if (count > 0 && message.hashes.empty()) {  // as it reported before
    const auto known = reports_.find(from);
    if (known == reports_.end() && from != context_.self()) return;
    if (known != reports_.end()) known->second.replicas = message.value(field_replicas);
  } else {
    if (message.number == 0) received.clear();
    if (message.number != received.size()) return;
    received.insert(received.end(), message.hashes.begin(), message.hashes.end());
    question->second.retry_at = context_.now() + census_retry_delay;
    if (received.size() < count) return;
    std::ranges::sort(received);
    next_round_ += census_interval_per_name * std::ssize(received);
    reports_[from] = {message.value(field_replicas), message.value(field_hash),
                      std::move(received)};
  }
  questions_.erase(question);
}

void Census::advance(bool is_synced) {
  const TimePoint now = context_.now();
  if (!questions_.empty() && now >= next_check_) {
    next_check_ = now + census_check_interval;
    std::erase_if(questions_, [&](const auto& entry) {
      const auto& [node, question] = entry;
      if (question.retry_at > now || question.unanswered < census_attempts_max) return false;
      reports_.erase(node);
      return true;
    });
    for (auto& [node, question] : questions_) {
      if (question.retry_at <= now) ask(node, question);
    }
  }
  if (questions_.empty()) {
    for (const auto& done : std::exchange(waiting_, {})) done();
  }
  // A request replaces a round that nobody waits for.
  if (!waiting_.empty() || (queued_.empty() && (!questions_.empty() || deadline() > now))) return;
  announce_change(is_synced);
  begin_round();
}

// The first announcement of a run tells that the node may have other settings and copies.
void Census::announce_change(bool is_synced) {
  const TimePoint now = context_.now();
  if (!is_synced || now < announce_at_ || announced_hash_ == store_.lacking_hash()) return;
  announced_hash_ = store_.lacking_hash();
  if (store_.table().totals().held_objects == 0) return;
  announce_at_ = now + census_interval_per_holder * static_cast<Duration::rep>(roster_.size());
  std::vector<NodeId> others;
  for (const Member& member : roster_.members()) {
    if (member.id != context_.self() && !context_.is_legacy(member.id)) others.push_back(member.id);
  }
  context_.send_to_others(others, {Message::Kind::report, unasked_id}, Host::Route::datagram);
}

void Census::keep_due_questions() {
  std::set<NodeId> due = std::exchange(changed_, {});
  due.insert(context_.self());
  for (std::size_t seen = 0, count = 0; seen < reports_.size() && count < census_turns_max;
       ++seen) {
    const auto position = static_cast<std::ptrdiff_t>(turn_++ % reports_.size());
    if (due.insert(std::next(reports_.begin(), position)->first).second) ++count;
  }
  std::erase_if(questions_, [&](const auto& entry) {
    return reports_.contains(entry.first) && !due.contains(entry.first);
  });
}

void Census::begin_round() {
  waiting_ = std::exchange(queued_, {});
  round_id_ = context_.next_id();
  questions_.clear();
  for (const auto& [holders, count] : store_.table().holder_sets()) {
    for (const NodeId& node : holders) {
      if (roster_.is_live(node) && !context_.is_legacy(node)) questions_[node].named_count += count;
    }
  }
  std::erase_if(reports_, [this](const auto& entry) { return !questions_.contains(entry.first); });
  if (waiting_.empty()) keep_due_questions();
  next_round_ = context_.now() +
                std::max(census_interval_min, census_interval_per_holder * std::ssize(questions_));
  for (auto& [node, question] : questions_) ask(node, question);
}

void Census::ask(const NodeId& node, Question& question) {
  ++question.unanswered;
  question.retry_at = context_.now() + census_retry_delay;
  Message message{Message::Kind::census, round_id_, waiting_.empty() ? 0U : 1U};
  if (const auto known = reports_.find(node); known != reports_.end())
    message.values = {known->second.lacking_hash};
  context_.send(node, std::move(message), Host::Route::datagram);
}

TimePoint Census::deadline() const {
  if (!questions_.empty()) return next_check_;
  if (!waiting_.empty() || !queued_.empty()) return context_.now();
  return store_.table().holder_sets().empty() ? never : next_round_;
}

CopyState Census::state_of(const NodeId& node, std::optional<std::uint64_t> name_hash) const {
  if (!roster_.is_live(node)) return CopyState::absent;
  if (node == context_.self())
    return name_hash && store_.lacking().contains(*name_hash) ? CopyState::absent : CopyState::good;
  const auto report = reports_.find(node);
  if (report == reports_.end())
    return context_.is_legacy(node) ? CopyState::good : CopyState::unconfirmed;
  return name_hash && std::ranges::binary_search(report->second.lacking, *name_hash)
             ? CopyState::absent
             : CopyState::good;
}

std::vector<std::uint64_t> Census::lacking_names() const {
  std::vector<std::uint64_t> names(store_.lacking().begin(), store_.lacking().end());
  for (const auto& [node, report] : reports_)
    names.insert(names.end(), report.lacking.begin(), report.lacking.end());
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return names;
}

std::optional<std::size_t> Census::replicas_of(const NodeId& node) const {
  if (node == context_.self()) return context_.config().replicas;
  const auto report = reports_.find(node);
  return report == reports_.end() ? std::nullopt : std::optional(report->second.replicas);
}

}  // namespace waggle::objects
