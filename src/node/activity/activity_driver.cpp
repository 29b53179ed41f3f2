// One timer does all periodic work. Streams read from the event log at their own pace.
#include "node/activity/activity_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/text.hpp"
#include "http/server/http_server_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/state_files_driver.hpp"
#include "ops/api_response_driver.hpp"
#include "ops/http_api.hpp"
#include "ops/metrics.hpp"

#include <optional>
#include <string>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr Duration activity_tick = std::chrono::seconds(1);
constexpr std::uint64_t keep_alive_ticks = 15;
/// A stream writes at most this often, so that a burst of downloads costs few writes.
constexpr Duration event_batch_time = std::chrono::milliseconds(50);
constexpr std::size_t problem_bytes_max = 1024;

/// Set while an event's line is logged, so that the line does not become a second event.
thread_local bool is_logging_event = false;

double activity_unix_seconds() { return static_cast<double>(wall_ms()) / 1000; }

void log_event(const ops::Event& event, std::string_view note) {
  LogModule module = event.protocol ? LogModule::transfer : LogModule::node;
  if (event.type == ops::EventType::member) module = LogModule::gossip;
  const bool is_info = event.level == ops::EventLevel::info;
  is_logging_event = true;
  logger(module).write(is_info ? Logger::Level::info : Logger::Level::warn, "{}{}",
                       fmt::make_format_args(event.message, note));
  is_logging_event = false;
}

void count_event(ops::Metrics& metrics, const ops::Event& event) {
  if (event.type == ops::EventType::fallback) metrics.count_fallback();
  if (event.type == ops::EventType::download_completed)
    metrics.count_download(ops::DownloadOutcome::completed);
  // A download that its client abandons is no failure of this node.
  if (event.type == ops::EventType::download_failed && event.level != ops::EventLevel::info)
    metrics.count_download(ops::DownloadOutcome::failed);
}

/// The id after which the client wants events; nullopt if it names one that is no number.
std::optional<std::uint64_t> stream_start(const mirror::HttpRequest& http,
                                          const ops::ApiRequest& request, std::uint64_t last_id) {
  std::optional<std::string_view> text;
  for (const auto& [name, value] : request.parameters) {
    if (name == "after") text = value;
  }
  if (const auto header = http.header("Last-Event-ID"); !header.empty()) text = header;
  if (!text) return last_id;
  unsigned long long id = 0;
  if (!mirror::parse_decimal(*text, id)) return std::nullopt;
  return id > last_id ? 0 : id;  // an id from before a restart
}

}  // namespace

ActivityDriver::ActivityDriver(const asio::any_io_executor& executor, CoreLoop& core,
                               ops::Metrics& metrics)
    : core_(core),
      metrics_(metrics),
      tick_timer_(executor, std::chrono::steady_clock::now()),
      news_(executor, asio::steady_timer::time_point::max()),
      activity_(environment()) {
  listen_for_problems();
  schedule_tick();
}

ActivityDriver::~ActivityDriver() { on_logged_problem({}); }

Activity::Environment ActivityDriver::environment() {
  return {[this] { return core_.now(); }, activity_unix_seconds, log_event,
          [this](const ops::Event& event) {
            count_event(metrics_, event);
            if (streams_.count() > 0) news_.cancel();
          }};
}

void ActivityDriver::listen_for_problems() {
  on_logged_problem([this, executor = news_.get_executor(),
                     weak = std::weak_ptr(queued_problems_)](const LogLine& line) {
    const auto queued = weak.lock();
    if (is_logging_event || !queued || *queued >= EventLog::warnings_max) return;
    ++*queued;
    ops::Event event;
    event.level = line.level == "warning" ? ops::EventLevel::warning : ops::EventLevel::error;
    event.message = line.message.substr(0, problem_bytes_max);
    post_task(executor, [this, weak, event = std::move(event)] {
      if (weak.expired()) return;
      --*queued_problems_;
      activity_.publish(event);
    });
  });
}

ops::Traffic ActivityDriver::traffic() const {
  return {
      {metrics_.total_bytes(content::Source::local), metrics_.total_bytes(content::Source::peer),
       metrics_.total_bytes(content::Source::upstream)},
      core_.distributor().exchange().stats().upload_bytes +
          core_.distributor().message_upload_bytes(),
      metrics_.unsaved_bytes()};
}

void ActivityDriver::schedule_tick() {
  const auto now = std::chrono::steady_clock::now();
  // The intervals stay equal, but ticks that a stall has missed are not made up for.
  const auto next = tick_timer_.expiry() + activity_tick;
  tick_timer_.expires_at(next > now ? next : now + activity_tick);
  on_timer(tick_timer_,
           [this, weak = std::weak_ptr(queued_problems_)](const boost::system::error_code& error) {
             if (error || weak.expired() || is_stopped_) return;
             tick();
             schedule_tick();
           });
}

void ActivityDriver::tick() {
  Distributor& distributor = core_.distributor();
  activity_.downloads()->tick([&distributor](SwarmId swarm, const Digest& digest) {
    if (distributor.exchange().status(swarm)) return Downloads::SwarmState::running;
    return distributor.inventory().size_here(digest) ? Downloads::SwarmState::complete_here
                                                     : Downloads::SwarmState::closed;
  });
  const gossip::Gossip& gossip = distributor.gossip();
  const auto find = [&gossip](const NodeId& id) { return gossip.find(id); };
  for (ops::Event& event : members_.update(gossip.live(), find))
    activity_.publish_and_log(std::move(event));
  constexpr std::uint64_t history_ticks = TrafficHistory::interval / activity_tick;
  if (++ticks_ % history_ticks == 0) history_.add(activity_unix_seconds(), traffic());
  if (ticks_ % keep_alive_ticks == 0) news_.cancel();
}

void ActivityDriver::stop() {
  activity_.downloads()->end_all();
  is_stopped_ = true;
  news_.cancel();
}

asio::awaitable<void> ActivityDriver::serve_events(mirror::HttpExchange* exchange,
                                                   const ops::ApiRequest* request) {
  const auto after = stream_start(exchange->request(), *request, activity_.events().last_id());
  ops::ApiResponse refusal;
  refusal.status = after ? 503 : 400;
  if (!after) {
    refusal.body = ops::error_body("EVENT_ID_INVALID", "`after` or Last-Event-ID is not a number",
                                   "use the id of an event, or 0 for all that are kept");
  } else if (is_stopped_) {
    refusal.body =
        ops::error_body("DRAINING", "this node is shutting down", "ask again after its restart");
  } else if (streams_.count() >= streams_max) {
    refusal.body = ops::error_body(
        "TOO_MANY_STREAMS", std::to_string(streams_max) + " event streams are open, the limit",
        "close one, or poll /api/v1/recent");
  }
  if (!refusal.body.empty()) co_return co_await respond(exchange, std::move(refusal));
  mirror::HttpResponseHead head;
  head.headers = {{"Content-Type", "text/event-stream"},
                  {"Cache-Control", "no-store"},
                  {"X-Waggle-Source", "local"}};
  exchange->begin(std::move(head));
  if (exchange->request().is_head()) co_return;
  const Tally::Share stream = streams_.take(1);
  exchange->on_client_gone([this] { news_.cancel(); });
  co_await stream_events(exchange, request, *after);
  exchange->on_client_gone(nullptr);
}

asio::awaitable<void> ActivityDriver::stream_events(mirror::HttpExchange* exchange,
                                                    const ops::ApiRequest* request,
                                                    std::uint64_t after) {
  // The first comment sends the response's head.
  for (std::uint64_t keep_alive_due = 0; !exchange->client_gone();) {
    std::string text;
    for (const ops::Event& event : request->redact(activity_.events().after(after)))
      text += "id: " + std::to_string(event.id) + "\ndata: " + ops::event_json(event) + "\n\n";
    after = activity_.events().last_id();
    if (ticks_ >= keep_alive_due) {
      text += ": keep-alive\n\n";
      keep_alive_due = (ticks_ / keep_alive_ticks + 1) * keep_alive_ticks;
    }
    if (text.empty()) {
      if (is_stopped_) co_return;
      (void)co_await news_.async_wait(no_throw);
      continue;
    }
    const auto written = co_await exchange->write(as_bytes(text));
    if (!written) co_return exchange->cut();
    if (!is_stopped_) co_await sleep_for(event_batch_time);
  }
}

}  // namespace waggle::node
