// Reads the process's limits, closes the connections that the table names, and wakes the requests
// that the queue names.
#include "http/server/admission_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/process_limits_driver.hpp"
#include "http/open_files_driver.hpp"

#include <boost/asio/execution/context.hpp>
#include <boost/asio/execution_context.hpp>
#include <boost/asio/query.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <utility>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

class AdmissionService final : public asio::execution_context::service {
 public:
  using key_type = AdmissionService;  // NOLINT(readability-identifier-naming): Asio's name
  explicit AdmissionService(asio::execution_context& context) : service(context) {}
  [[nodiscard]] const std::shared_ptr<Admission>& admission() const { return admission_; }

 private:
  void shutdown() override {}

  std::shared_ptr<Admission> admission_ = std::make_shared<Admission>();
};

}  // namespace

std::shared_ptr<Admission> Admission::of(const asio::any_io_executor& executor) {
  asio::execution_context& context = asio::query(executor, asio::execution::context);
  return asio::use_service<AdmissionService>(context).admission();
}

void Admission::read_limits() {
  static const std::uint64_t memory_bytes = usable_memory_bytes();
  stats_.limits = fixed_limits_.value_or(ClientLimits::of(open_files_max(), memory_bytes));
  connections_.set_limit(stats_.limits.connections);
  requests_.set_limit(stats_.limits.requests);
  start_waiting();
}

Admission::Ticket Admission::add_connection(Port port, std::size_t weight) {
  read_limits();
  while (!connections_.fits(port, weight)) {
    if (!evict_for(port)) break;
  }
  const ClientId id = next_id_++;
  const auto verdict = connections_.add(steady_now(), id, port, weight);
  if (verdict != ConnectionTable::Verdict::serve) count_refusal();
  return {id, verdict};
}

void Admission::on_eviction(ClientId id, std::function<bool()> give_way) {
  evictors_.emplace(id, std::move(give_way));
}

void Admission::set_state(ClientId id, ConnectionTable::State state) {
  connections_.set_state(steady_now(), id, state);
}

void Admission::remove_connection(ClientId id) {
  connections_.remove(id);
  evictors_.erase(id);
}

bool Admission::evict_for(Port port) {
  const TimePoint now = steady_now();
  while (const auto id = connections_.victim(now, port)) {
    const std::function<bool()> give_way = evictors_.at(*id);  // a copy: it removes itself
    if (give_way()) {
      ++stats_.evicted_connections;
      return true;
    }
    connections_.set_state(now, *id, ConnectionTable::State::expected);
  }
  return false;
}

RequestQueue::Verdict Admission::add_request(ClientId id, Port port) {
  start_waiting();
  const auto verdict = requests_.add(steady_now(), id, port);
  if (verdict == RequestQueue::Verdict::refuse) ++stats_.refused_requests;
  return verdict;
}

asio::awaitable<bool> Admission::wait_for_turn(asio::any_io_executor executor, ClientId id) {
  asio::steady_timer timer(executor);
  std::optional<bool> may_start;
  waiters_.emplace(id, [&](bool decision) {
    may_start = decision;
    timer.cancel();
  });
  while (!may_start) {
    const Duration left = requests_.deadline(id) - steady_now();
    if (left > Duration::zero()) {
      timer.expires_after(std::min(left, RequestQueue::slow_after));
      co_await timer.async_wait(no_throw);
      if (!may_start) start_waiting();
    } else {
      ++stats_.refused_requests;
      cancel_wait(id);
    }
  }
  co_return *may_start;
}

void Admission::cancel_wait(ClientId id) {
  const auto waiter = waiters_.extract(id);
  if (!waiter) return;
  requests_.remove(id);
  waiter.mapped()(false);
}

void Admission::note_sending(ClientId id) {
  requests_.note_sending(id);
  start_waiting();
}

void Admission::park(ClientId id) {
  requests_.park(id);
  start_waiting();
}

void Admission::remove_request(ClientId id) {
  requests_.remove(id);
  start_waiting();
}

void Admission::start_waiting() {
  if (waiters_.empty()) return;
  const TimePoint now = steady_now();
  requests_.handle_timeout(now);
  while (const auto id = requests_.poll_start(now)) waiters_.extract(*id).mapped()(true);
}

std::string Admission::connection_refusal() const {
  return "too many connections: the limits on open files and memory of waggled allow " +
         std::to_string(stats_.limits.connections) +
         " on all ports together; use fewer, or raise those limits";
}

std::string Admission::request_refusal() const {
  return "too many requests at once: the limits on open files and memory of waggled allow " +
         std::to_string(stats_.limits.requests) + " on all ports together, and a port " +
         std::to_string(RequestQueue::slow_unanswered_max) + " without a response; try again later";
}

ClientStats Admission::stats() {
  read_limits();
  ClientStats stats = stats_;
  for (const Port port : all_ports) stats.connections.at(index_of(port)) = connections_.used(port);
  stats.running_requests = requests_.running_count();
  stats.waiting_requests = requests_.waiting_count();
  return stats;
}

}  // namespace waggle::mirror
