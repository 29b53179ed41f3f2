// Applies ConnectionTable and RequestQueue to all HTTP servers of one event loop, which share the
// process's descriptors and memory. Private to http_server_driver.
#pragma once

#include "http/server/client_limits.hpp"
#include "http/server/connection_table.hpp"
#include "http/server/request_queue.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>

namespace waggle::mirror {

/// Contract: all calls on the event loop's one thread.
class Admission {
 public:
  struct Ticket {
    ClientId id = 0;
    ConnectionTable::Verdict verdict = ConnectionTable::Verdict::serve;
  };

  /// The one instance of the executor's event loop.
  [[nodiscard]] static std::shared_ptr<Admission> of(const boost::asio::any_io_executor& executor);

  /// Replaces the limits that follow from the process's own.
  void fix_limits(ClientLimits limits) { fixed_limits_ = limits; }

  /// Decides about a new connection, after evicting others if that makes room. Unless the verdict
  /// is refuse_at_once, on_eviction() follows at once, and remove_connection() in the end.
  [[nodiscard]] Ticket add_connection(Port port, std::size_t weight);
  /// @param give_way  closes the connection and removes it; false if a request has just arrived
  void on_eviction(ClientId id, std::function<bool()> give_way);
  void set_state(ClientId id, ConnectionTable::State state);
  void remove_connection(ClientId id);
  /// Closes one connection in favour of a new one on `port`. False if none can be spared.
  bool evict_for(Port port);
  /// For a connection that was refused without add_connection().
  void count_refusal() { ++stats_.refused_connections; }

  /// A request that may start, now or after its wait, needs remove_request() in the end.
  [[nodiscard]] RequestQueue::Verdict add_request(ClientId id, Port port);
  /// False if the request must be refused or was canceled. It is removed then.
  /// @pre add_request() has just said `wait`
  boost::asio::awaitable<bool> wait_for_turn(boost::asio::any_io_executor executor, ClientId id);
  /// Ends the request's wait_for_turn(), if it has one.
  void cancel_wait(ClientId id);
  void note_sending(ClientId id);
  void park(ClientId id);
  void remove_request(ClientId id);

  /// The texts of the 503 responses.
  [[nodiscard]] std::string connection_refusal() const;
  [[nodiscard]] std::string request_refusal() const;
  [[nodiscard]] ClientStats stats();

 private:
  /// The limit on open files can be changed while the process runs.
  void read_limits();
  void start_waiting();

  ConnectionTable connections_;
  RequestQueue requests_;
  std::optional<ClientLimits> fixed_limits_;
  ClientStats stats_;  ///< the limits and the counters
  ClientId next_id_ = 0;
  std::unordered_map<ClientId, std::function<bool()>> evictors_;
  std::unordered_map<ClientId, std::function<void(bool)>> waiters_;  ///< told whether to start
};

}  // namespace waggle::mirror
