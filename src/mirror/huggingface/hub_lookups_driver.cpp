// One coroutine for each open question; callers wait for it with deadlines of their own.
#include "mirror/huggingface/hub_lookups_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/retries.hpp"
#include "http/callback_gate_driver.hpp"

#include <boost/asio/this_coro.hpp>

#include <chrono>
#include <utility>
#include <vector>

namespace waggle::mirror {

namespace asio = boost::asio;

struct HubLookups::Flight {
  struct Waiter {
    TimePoint deadline;
    content::Callback<HubAnswer> done;
  };

  void answer(const Result<HubAnswer>& value) {
    result = value;
    for (const Waiter& waiter : std::exchange(waiting, {})) waiter.done(value);
  }
  /// Answers 429 to those who cannot wait until `end`.
  void turn_away(TimePoint end) {
    HubAnswer throttled;
    throttled.record.status = 429;
    throttled.record.message = limit_message;
    std::erase_if(waiting, [&](const Waiter& waiter) {
      if (waiter.deadline <= end) waiter.done(throttled);
      return waiter.deadline <= end;
    });
  }

  HubQuestion question;
  std::vector<Waiter> waiting;
  std::optional<Result<HubAnswer>> result;  ///< set while its body is being stored
  std::string limit_message{};              ///< of the last 429
  bool is_replaced = false;                 ///< by a later flight, whose answer is newer
};

asio::awaitable<Result<HubAnswer>> HubLookups::ask(HubQuestion question, Duration patience) {
  const auto executor = co_await asio::this_coro::executor;
  const TimePoint deadline = steady_now() + std::min(patience, question.pause_max);
  const std::string key = question.name + (question.is_forced ? " forced" : "");
  std::shared_ptr<Flight> flight = flights_[key];
  if (flight && flight->result) {
    if (!question.is_forced) co_return *flight->result;
    // The branch may have moved while that answer has waited for the disk.
    std::exchange(flight, nullptr)->is_replaced = true;
  }
  // A job may be waiting out a long pause, about which the Hub can have changed its mind.
  const Duration pause = flight ? endpoint_.pause_left(question.quota) : Duration::zero();
  if (steady_now() + pause > deadline && endpoint_.hold_left(question.quota) == Duration::zero()) {
    const auto own = std::make_shared<Flight>(Flight{std::move(question), {}, {}});
    co_return co_await fetch_with_retries(own);
  }
  const bool is_new = !flight;
  if (is_new) flight = flights_[key] = std::make_shared<Flight>(Flight{question, {}, {}});
  CallbackGate<HubAnswer> gate(executor);
  flight->waiting.push_back({deadline, gate.callback()});
  if (is_new) spawn(executor, run(flight));
  const TimePoint end = steady_now() + patience;
  auto answer =
      co_await gate.wait_while(&question.demand, std::chrono::steady_clock::now() + patience);
  if (answer.error() == MirrorError::timeout) {
    failed_at_ = steady_now();
    // The request has ended because the client that began it has left.
    if (!is_new && steady_now() < end && has_ended(flight->question.demand))
      co_return co_await ask(std::move(question), end - steady_now());
  }
  // Another scope's failure says nothing about this caller.
  const bool is_refused = answer && answer->record.status != 200;
  if (is_refused && flight->question.scope != question.scope) {
    const auto own = std::make_shared<Flight>(Flight{std::move(question), {}, {}});
    co_return co_await fetch_with_retries(own);
  }
  co_return answer;
}

bool HubLookups::is_hub_failing() const {
  return failed_at_ && steady_now() - *failed_at_ < std::chrono::seconds(30);
}

void HubLookups::note_failure() { failed_at_ = steady_now(); }

void HubLookups::note_answered() {
  failed_at_.reset();
  answered_at_ = steady_now();
}

asio::awaitable<void> HubLookups::run(std::shared_ptr<Flight> flight) {
  const HubQuestion& question = flight->question;
  while (!flight->waiting.empty()) {
    const TimePoint asked_at = steady_now();
    const auto answer = co_await attempt(flight);
    const bool is_download = question.wait_max > content::SharedLookups::usual_wait;
    if (!is_download && answer && *answer && (*answer)->source != content::Source::local)
      answer_time_ = std::max<Duration>(steady_now() - asked_at, answer_time_ * 3 / 4);
    if (answer) {
      flight->answer(*answer);
      break;
    }
    for (Duration left; (left = endpoint_.pause_left(question.quota)) > Duration::zero();) {
      flight->turn_away(steady_now() + left);
      if (flight->waiting.empty()) break;
      co_await sleep_for(std::min<Duration>(left, std::chrono::milliseconds(100)));
    }
    flight->turn_away(steady_now());
  }
  if (!flight->is_replaced) flights_.erase(question.name + (question.is_forced ? " forced" : ""));
}

asio::awaitable<std::optional<Result<HubAnswer>>> HubLookups::attempt(
    std::shared_ptr<Flight> flight) {
  using Shared = std::optional<content::SharedAnswer>;
  const HubQuestion& question = flight->question;
  Shared known;
  if (!question.is_forced) {
    CallbackGate<Shared> turn(co_await asio::this_coro::executor);
    shared_.begin(question.name, question.wait_max,
                  [done = turn.callback()](Shared answer) { done(std::move(answer)); });
    known = (co_await turn.wait(std::chrono::steady_clock::time_point::max())).value();
  }
  if (const auto record = known ? HubRecord::from_name(known->value) : std::nullopt) {
    if (record->status == 429) {
      // The pause itself arrives by gossip.
      co_await sleep_for(std::min<Duration>(known->valid_for, std::chrono::milliseconds(100)));
      co_return std::nullopt;
    }
    if (record->needs_message()) {
      auto own = co_await question.fetch();
      if (own && own->record.status == record->status) co_return own;
      if (own && own->record.is_about_content()) co_return co_await adopt(flight, std::move(own));
    }
    if (record->is_about_content())
      shared_.keep(question.name, known->value, content::SharedLookups::Reach::node);
    if (!known->is_local) answered_at_ = steady_now();
    const auto source = known->is_local ? content::Source::local : content::Source::peer;
    co_return Result<HubAnswer>(HubAnswer{*record, nullptr, source});
  }
  auto answer = co_await fetch_with_retries(flight);
  co_return co_await adopt(std::move(flight), std::move(answer));
}

asio::awaitable<std::optional<Result<HubAnswer>>> HubLookups::adopt(std::shared_ptr<Flight> flight,
                                                                    Result<HubAnswer> answer) {
  const HubQuestion& question = flight->question;
  const bool is_throttled = answer && answer->record.status == 429;
  if (answer && answer->body) {
    // This node need not wait for the disk. Other nodes are told once they can read the body.
    shared_.keep(question.name, answer->record.to_name(), content::SharedLookups::Reach::node);
    flight->answer(answer);
    co_await store_small_blob(&store_, question.owner, answer->body, answer->record.digest.value());
  }
  if (!flight->is_replaced) share(question, answer);
  if (!is_throttled) co_return answer;
  flight->limit_message = answer->record.message;
  co_return std::nullopt;
}

asio::awaitable<Result<HubAnswer>> HubLookups::fetch_with_retries(std::shared_ptr<Flight> flight) {
  // Clients and jobs repeat a call that keeps failing, and a stand-in may be waiting.
  for (Retries retries({.delay_min = std::chrono::milliseconds(50), .retries_max = 3});;) {
    if (endpoint_.hold_left(flight->question.quota) > Duration::zero()) {
      HubAnswer paused;
      paused.record.status = 429;
      co_return paused;
    }
    auto answer = co_await flight->question.fetch();
    const auto error = answer ? boost::system::error_code() : answer.error();
    std::optional<Duration> delay;
    if (is_passing(error) && error != MirrorError::timeout)
      delay = retries.after(steady_now(), Setback::brief);
    // A refusal is remembered, and its client may not have sent such a request at all.
    if (answer && answer->record.is_refusal())
      delay = retries.after(steady_now(), Setback::refusal);
    if (!delay) {
      failed_at_ = steady_now();
      // Bytes that contradict a kept hash are an answer too: the hash must be asked for again.
      if (!error || error == MirrorError::rejected) note_answered();
      co_return answer;
    }
    co_await sleep_for(*delay);
  }
}

void HubLookups::share(const HubQuestion& question, const Result<HubAnswer>& answer) {
  if (!answer || (question.is_for_all_scopes && answer->record.status != 200))
    return shared_.finish(question.name, std::nullopt);
  const HubRecord& record = answer->record;
  content::SharedAnswer shared{record.to_name(), refusals_valid_for_};
  // Long enough for the nodes that ask at the same time.
  if (record.is_refusal())
    shared.valid_for = std::min<Duration>(shared.valid_for, std::chrono::milliseconds(500));
  if (record.status == 429) {
    shared.valid_for = endpoint_.hold_left(question.quota);
  } else if (record.is_about_content() || shared_.last(question.name)) {
    // A refusal replaces what was kept, so that it also holds while the Hub is down.
    shared_.keep(question.name, shared.value, content::SharedLookups::Reach::cluster);
  }
  if (record.is_about_content()) shared.valid_for = question.valid_for;
  shared_.finish(question.name, shared);
}

}  // namespace waggle::mirror
