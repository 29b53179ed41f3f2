// Listening, dialling, handshakes, and the table of sessions.
#include "transfer/io/tcp_driver.hpp"

#include "base/assert.hpp"
#include "base/io/async_driver.hpp"
#include "base/io/congestion_driver.hpp"
#include "base/io/socket_address_driver.hpp"
#include "transfer/io/connect_race_driver.hpp"
#include "transfer/io/connection_keeper_driver.hpp"
#include "transfer/io/session_inbox_driver.hpp"
#include "transfer/io/session_loop_driver.hpp"
#include "transfer/session/handshake.hpp"
#include "transfer/session/key_rotation.hpp"
#include "transfer/session/seen_handshakes.hpp"
#include "transfer/session/session_crypt.hpp"

#include <boost/asio/awaitable.hpp>
#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/v6_only.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>
#include <boost/asio/write.hpp>

#include <sys/auxv.h>
#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <sys/socket.h>
#include "transfer/io/piece_queue_driver.hpp"

namespace waggle::transfer {
namespace {

// libsodium's answer is about its own AES-GCM, which version 1.0.18 lacks on Arm.
bool has_aes_instructions() {
#if defined(__x86_64__)
  return __builtin_cpu_supports("aes") != 0 && __builtin_cpu_supports("pclmul") != 0;
#elif defined(__aarch64__)
  return (getauxval(AT_HWCAP) & (HWCAP_AES | HWCAP_PMULL)) == (HWCAP_AES | HWCAP_PMULL);
#else
  return false;
#endif
}

}  // namespace

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

/// A connection that is no session yet, with the one deadline it works against.
struct Connection {
  explicit Connection(tcp::socket connected)
      : socket(std::move(connected)), timer(socket.get_executor()) {}

  void close() {
    error_code ignored;
    socket.close(ignored);
    timer.cancel();
  }

  /// Why its reads and writes ended: our own reason when it was us who closed it.
  [[nodiscard]] error_code reason(error_code seen) const { return closed_for ? closed_for : seen; }

  tcp::socket socket;
  asio::steady_timer timer;
  TimePoint began = steady_now();
  bool armed = false;
  error_code closed_for;
};
using ConnectionPtr = std::shared_ptr<Connection>;

/// An incoming connection whose handshake is not over.
struct HalfOpen {
  ConnectionPtr connection;
  std::array<std::byte, 16> address;
  bool proven = false;  ///< it has shown that it holds a cluster key
};

/// One event loop each, so that a socket stays on its thread.
struct TcpDriver::Threads {
  std::deque<asio::thread_pool> loops;
};

class TcpDriver::Core : public std::enable_shared_from_this<TcpDriver::Core> {
 public:
  Core(asio::any_io_executor executor, TcpConfig config, KeyRing keys, const Identity& identity,
       RandomSource& random, TcpCallbacks callbacks)
      : executor_(std::move(executor)),
        self_(identity.node_id()),
        random_(random),
        callbacks_(std::move(callbacks)),
        rotation_(keys, config.move_window, random),
        path_timer_(executor_) {
    const bool aes = config.allow_aes && has_aes_instructions();
    const std::uint32_t aegis = is_built_in(PayloadCipher::aegis_128l) ? capability::aegis : 0;
    const auto connections = static_cast<std::uint32_t>(config.connections_per_peer);
    handshake_ = HandshakeConfig::make(config.cluster_name, std::move(keys), identity,
                                       (aes ? capability::aes_gcm | aegis : 0) | capability::wide |
                                           (config.has_offers ? capability::offers : 0) |
                                           connections << capability::connections_shift);
    shared_ = std::make_shared<TcpShared>();
    shared_->frames = std::make_shared<FramePool>(config.tuning.spare_bytes_max);
    shared_->config = std::move(config);
  }

  /// Once, before any other call. Open sessions run on `threads`, or on the strand if it is empty.
  void make_loops(Threads& threads);
  boost::system::result<void> start();
  boost::system::result<void> rebind(const std::vector<Endpoint>& bind,
                                     const std::vector<Endpoint>& own);
  void stop();
  [[nodiscard]] std::vector<Endpoint> local_endpoints() const;
  void dial(const NodeId& expected, std::vector<Endpoint> endpoints);
  void set_keys(KeyRing keys);
  [[nodiscard]] std::vector<std::size_t> sessions_by_key() const;
  [[nodiscard]] SessionHandle* find(SessionId id) const {
    const auto found = sessions_.find(id);
    return found == sessions_.end() ? nullptr : found->second.get();
  }
  [[nodiscard]] std::shared_ptr<SessionHandle> session_with(const NodeId& peer) const {
    const auto found = by_peer_.find(peer);
    return found == by_peer_.end() ? nullptr : sessions_.at(found->second);
  }
  void send_control(SessionId id, Bytes message);
  void send_payload(SessionId id, const PayloadHeader& header, PayloadSource source,
                    Duration link_time);
  [[nodiscard]] std::size_t connection_count() const;
  [[nodiscard]] TcpShared& shared() const { return *shared_; }
  [[nodiscard]] std::size_t session_count() const { return sessions_.size(); }
  [[nodiscard]] std::size_t half_open_count() const { return half_open_.size(); }

 private:
  using Self = std::shared_ptr<Core>;
  struct Listener {
    Endpoint endpoint;  ///< as configured
    std::shared_ptr<tcp::acceptor> acceptor;
  };
  /// A move (to another key) and a redial (on another path) replace the session that is open, and
  /// a join adds a connection to it; a connect gives up when there is one.
  enum class DialFor : std::uint8_t { connect, move, redial, join };
  struct Dial {
    NodeId expected;
    DialFor reason = DialFor::connect;
    DialPlan plan;
    // Of a redial.
    std::shared_ptr<SessionHandle> replaced = nullptr;
    Redial redial{};
    std::optional<Endpoint> reached = std::nullopt;  ///< the last address that accepted
  };
  error_code listen(const Endpoint& endpoint);
  asio::awaitable<void> accept(Self self, std::shared_ptr<tcp::acceptor> acceptor);
  void admit(tcp::socket socket);
  /// Room for one more from there: the oldest stranger goes. False when all have proven a key.
  [[nodiscard]] bool make_room(const std::array<std::byte, 16>& address);
  asio::awaitable<void> answer(Self self, ConnectionPtr connection, Endpoint remote,
                               std::uint64_t number);
  [[nodiscard]] DialPlan plan_for(std::vector<Endpoint> addresses, int segment_bytes = 0) const {
    return {std::move(addresses), shared_->config.tuning.paths.dial_stagger,
            shared_->config.dial_timeout, segment_bytes};
  }
  /// Counts it among the running dials, which run_dial() undoes.
  void begin_dial(const NodeId& expected);
  asio::awaitable<void> run_dial(Self self, Dial dial);
  /// Connects, shakes hands and opens. No error: a session with that peer is open.
  asio::awaitable<error_code> try_addresses(Dial* dial);
  asio::awaitable<error_code> greet(ConnectionPtr connection, const Dial* dial, Endpoint remote);
  /// @param number  of the half-open connection; 0 for a dial
  /// @param dial  null for an incoming connection
  asio::awaitable<error_code> shake(ConnectionPtr connection, std::shared_ptr<Handshake> handshake,
                                    std::uint64_t number, const Dial* dial);
  /// False if the open session with `peer` makes the dial pointless.
  [[nodiscard]] bool is_wanted(const Dial& dial, const NodeId& peer);
  /// Something is about to be sent on the session.
  void watch_path(SessionHandle& session);
  void check_paths_after(Duration delay);
  /// Reads the connections of the sessions that send, and starts the redials that are due.
  void check_paths();
  void redial_failed(const Dial& dial, error_code error);
  /// Dials again what is_movable(), until nothing is.
  asio::awaitable<void> move_sessions(Self self);
  void start_moving();
  asio::awaitable<void> linger(Self self, std::shared_ptr<SessionHandle> session);
  /// @param dial  null for an incoming connection
  error_code open(Connection& connection, const SessionSecrets& secrets, const Dial* dial,
                  const Endpoint& remote);
  [[nodiscard]] NewConnection take_over(Connection& connection, const SessionSecrets& secrets);
  error_code join(Connection& connection, const SessionSecrets& secrets, bool outgoing);
  void adjust_connections(const std::shared_ptr<SessionHandle>& session);
  asio::awaitable<void> dial_connection(Self self, std::shared_ptr<SessionHandle> session);
  [[nodiscard]] bool has_room_for_connection() const {
    return connection_count() < sessions_.size() + limits::further_connections_max;
  }
  [[nodiscard]] bool replaces(const SessionHandle& old, bool outgoing, TimePoint began) const;
  void supersede(const std::shared_ptr<SessionHandle>& old, const SecretKey& psk, const Dial* dial);
  /// False for a session that is closed and only waits to be reported.
  [[nodiscard]] bool has_session(const NodeId& peer) const {
    const auto found = by_peer_.find(peer);
    return found != by_peer_.end() && !sessions_.at(found->second)->closed();
  }
  /// This side dialled it under a key that is no longer the one that seals.
  [[nodiscard]] bool is_movable(const SessionHandle& session) const {
    return session.outgoing() && !session.closed() && !rotation_.is_primary(session.psk());
  }
  [[nodiscard]] bool is_movable(const NodeId& peer) const {
    const auto found = by_peer_.find(peer);
    return found != by_peer_.end() && is_movable(*sessions_.at(found->second));
  }
  [[nodiscard]] std::vector<NodeId> movable_peers() const;
  /// Calls ended() from the event loop.
  void end_soon(SessionId id, error_code reason);
  void ended(SessionId id, error_code reason);
  void deliver(std::vector<SessionEvent>& events);
  void deliver(SessionEvent& event);
  void report_handshake(error_code error, bool outgoing);

  asio::any_io_executor executor_;
  NodeId self_;
  RandomSource& random_;
  TcpCallbacks callbacks_;
  bool stopped_ = false;  ///< after it no callback is made
  HandshakeConfig handshake_;
  std::shared_ptr<TcpShared> shared_;
  std::vector<std::shared_ptr<SessionLoop>> loops_;  ///< until stop()
  std::vector<Listener> listeners_;
  std::set<std::shared_ptr<ConnectRace>> races_;
  std::set<ConnectionPtr> connections_;          // handshakes under way, both directions
  std::map<std::uint64_t, HalfOpen> half_open_;  // by number: oldest first
  std::uint64_t last_half_open_ = 0;
  SeenHandshakes seen_;
  std::set<NodeId> dialling_;
  std::size_t dial_count_ = 0;
  std::map<SessionId, std::shared_ptr<SessionHandle>> sessions_;
  std::map<NodeId, SessionId> by_peer_;
  std::uint64_t last_session_ = 0, last_connection_ = 0;
  std::shared_ptr<ConnectionKeeper> keeper_;
  std::shared_ptr<PieceQueue> pieces_;
  KeyRotation rotation_;
  std::set<std::shared_ptr<SessionHandle>> lingering_;
  PathQuarantine quarantine_;
  asio::steady_timer path_timer_;
  std::optional<TimePoint> paths_due_;  ///< unset while path_timer_ does not run
};

namespace {

Endpoint from_asio(const tcp::endpoint& endpoint) {
  return endpoint_of(*endpoint.data()).value_or(Endpoint{});
}

/// Options are advice: a kernel without one of them still carries the session.
void tune(tcp::socket& socket, const TcpConfig& config) {
  const TcpTuning& tuning = config.tuning;
  const auto set = [&socket](int level, int name, auto value) {
    static_cast<void>(::setsockopt(socket.native_handle(), level, name, &value, sizeof(value)));
  };
  set(IPPROTO_TCP, TCP_NODELAY, 1);
  set(IPPROTO_TCP, TCP_NOTSENT_LOWAT, tuning.unsent_bytes_max);
  // BBR sends at the rate it has seen, whatever is lost. A node passes chunks on to dozens at once:
  // on a narrow link their flows then lose a fifth of what they send.
  avoid_bbr(socket.native_handle());
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, static_cast<int>(tuning.keepalive_idle.count()));
  set(IPPROTO_TCP, TCP_KEEPINTVL, static_cast<int>(tuning.keepalive_interval.count()));
  set(IPPROTO_TCP, TCP_KEEPCNT, tuning.keepalive_probes);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, static_cast<unsigned>(tuning.unacknowledged_timeout.count()));
  if (config.dscp == 0) return;
  const int traffic_class = config.dscp << 2U;  // RFC 3168: the lower two bits are ECN's
  set(IPPROTO_IP, IP_TOS, traffic_class);
  set(IPPROTO_IPV6, IPV6_TCLASS, traffic_class);
}

error_code open_acceptor(tcp::acceptor& acceptor, const tcp::endpoint& local, bool dual_stack) {
  error_code error;
  acceptor.open(local.protocol(), error);
  if (!error) acceptor.set_option(tcp::acceptor::reuse_address(true), error);
  if (!error && local.address().is_v6()) acceptor.set_option(asio::ip::v6_only(!dual_stack), error);
  if (!error) acceptor.bind(local, error);
  if (!error) acceptor.listen(tcp::acceptor::max_listen_connections, error);
  return error;
}

void disarm(Connection& connection) {
  connection.armed = false;
  connection.timer.cancel();
}

void arm(const ConnectionPtr& connection, Duration timeout) {
  connection->armed = true;
  connection->timer.expires_after(
      std::chrono::duration_cast<std::chrono::steady_clock::duration>(timeout));
  on_timer(connection->timer, [connection](error_code error) {
    if (error || !connection->armed) return;
    connection->closed_for = TransferError::handshake_timeout;
    connection->close();
  });
}

}  // namespace

void TcpDriver::Core::make_loops(Threads& threads) {
  shared_->inbox =
      std::make_shared<SessionInbox>(executor_, shared_->config.tuning.inbox,
                                     [weak = weak_from_this()](std::vector<SessionEvent>& events) {
                                       if (const auto self = weak.lock()) self->deliver(events);
                                     });
  pieces_ = std::make_shared<PieceQueue>(executor_, [this](SessionId id) { return find(id); });
  keeper_ = std::make_shared<ConnectionKeeper>(
      executor_, shared_->config.tuning.connections,
      [this](const std::shared_ptr<SessionHandle>& session) { adjust_connections(session); });
  for (std::size_t i = 0; i < shared_->config.socket_threads; ++i) {
    asio::thread_pool& thread = threads.loops.emplace_back(1);
    post_task(thread,
              [] { static_cast<void>(::pthread_setname_np(::pthread_self(), "sessions")); });
    loops_.push_back(std::make_shared<SessionLoop>(executor_, thread.get_executor(), shared_));
  }
  if (loops_.empty())
    loops_.push_back(std::make_shared<SessionLoop>(executor_, executor_, shared_));
}

boost::system::result<void> TcpDriver::Core::start() {
  WAGGLE_ASSERT(listeners_.empty() && !stopped_);
  for (const Endpoint& endpoint : shared_->config.bind) {
    if (const error_code error = listen(endpoint)) {
      listeners_.clear();
      return error;
    }
  }
  for (const Listener& listener : listeners_)
    spawn(executor_, accept(shared_from_this(), listener.acceptor));
  return {};
}

boost::system::result<void> TcpDriver::Core::rebind(const std::vector<Endpoint>& bind,
                                                    const std::vector<Endpoint>& own) {
  if (stopped_) return {};
  std::erase_if(listeners_, [&](const Listener& listener) {
    if (std::ranges::count(bind, listener.endpoint) > 0) return false;
    error_code ignored;
    listener.acceptor->close(ignored);
    return true;
  });
  boost::system::result<void> result;
  for (const Endpoint& endpoint : bind) {
    if (std::ranges::count(listeners_, endpoint, &Listener::endpoint) > 0) continue;
    if (const error_code error = listen(endpoint)) {
      result = error;
    } else {
      spawn(executor_, accept(shared_from_this(), listeners_.back().acceptor));
    }
  }
  for (const auto& [id, session] : sessions_) {
    const auto local = session->local();
    if (local && !local->is_loopback() &&
        std::ranges::count(own, local->address, &Endpoint::address) == 0)
      session->path().strand();
  }
  check_paths_after(Duration());
  return result;
}

error_code TcpDriver::Core::listen(const Endpoint& endpoint) {
  auto acceptor = std::make_shared<tcp::acceptor>(executor_);
  const bool everywhere = endpoint.is_unspecified();
  error_code error = open_acceptor(*acceptor, to_asio(endpoint), everywhere);
  // On a host without IPv6, "[::]" still means everywhere.
  if (everywhere && error == asio::error::address_family_not_supported)
    error = open_acceptor(*acceptor, {tcp::v4(), endpoint.port}, false);
  if (!error) listeners_.push_back({endpoint, std::move(acceptor)});
  return error;
}

void TcpDriver::Core::stop() {
  if (stopped_) return;
  stopped_ = true;
  for (const Listener& listener : listeners_) {
    error_code ignored;
    listener.acceptor->close(ignored);
  }
  path_timer_.cancel();
  for (const auto& race : races_) race->cancel();
  for (const auto& connection : connections_) connection->close();
  for (const auto& [id, session] : sessions_) session->close_silently();
  for (const auto& session : lingering_) session->close_silently();
  keeper_->stop();
  pieces_->stop();
  sessions_.clear();
  by_peer_.clear();
  loops_.clear();
  shared_->inbox->close();
}

std::vector<Endpoint> TcpDriver::Core::local_endpoints() const {
  std::vector<Endpoint> out;
  for (const Listener& listener : listeners_) {
    error_code error;
    const tcp::endpoint local = listener.acceptor->local_endpoint(error);
    if (!error) out.push_back(from_asio(local));
  }
  return out;
}

asio::awaitable<void> TcpDriver::Core::accept([[maybe_unused]] Self self,
                                              std::shared_ptr<tcp::acceptor> acceptor) {
  asio::steady_timer pause(executor_);
  while (acceptor->is_open()) {
    auto [error, socket] = co_await acceptor->async_accept(no_throw);
    if (!acceptor->is_open()) break;
    if (!error) {
      admit(std::move(socket));
    } else if (error != asio::error::connection_aborted) {
      pause.expires_after(shared_->config.tuning.accept_backoff);
      co_await pause.async_wait(no_throw);
    }
  }
}

void TcpDriver::Core::admit(tcp::socket socket) {
  error_code error;
  const tcp::endpoint remote = socket.remote_endpoint(error);
  if (error) return;  // gone already
  const Endpoint endpoint = from_asio(remote);
  // Whoever has a session may be about to add a connection, or to move it during a rotation.
  const bool may_move = (handshake_.keys.size() > 1 || shared_->config.connections_per_peer > 1) &&
                        std::ranges::any_of(sessions_, [&](const auto& entry) {
                          return entry.second->remote().address == endpoint.address;
                        });
  if (sessions_.size() >= shared_->config.sessions_max && !may_move) {
    return report_handshake(TransferError::too_many_sessions, false);
  }
  if (!make_room(endpoint.address)) {
    return report_handshake(TransferError::too_many_handshakes, false);
  }
  auto connection = std::make_shared<Connection>(std::move(socket));
  connections_.insert(connection);
  const std::uint64_t number = ++last_half_open_;
  half_open_.emplace(number, HalfOpen{connection, endpoint.address});
  spawn(executor_, answer(shared_from_this(), std::move(connection), endpoint, number));
}

// An honest dialler sends its proof with the connection, so it is a stranger for a moment only:
// whoever connects and says nothing holds its place until somebody else comes, and can lock nobody
// out.
bool TcpDriver::Core::make_room(const std::array<std::byte, 16>& address) {
  const auto close_stranger = [&](const auto& among) {
    const auto oldest = std::ranges::find_if(
        half_open_, [&](const auto& entry) { return !entry.second.proven && among(entry.second); });
    if (oldest == half_open_.end()) return false;
    oldest->second.connection->closed_for = TransferError::too_many_handshakes;
    oldest->second.connection->close();
    half_open_.erase(oldest);
    return true;
  };
  const auto from_there = [&](const HalfOpen& other) { return other.address == address; };
  const auto count = std::ranges::count_if(
      half_open_, [&](const auto& entry) { return from_there(entry.second); });
  if (static_cast<std::size_t>(count) >= shared_->config.half_open_per_address_max) {
    return close_stranger(from_there);
  }
  if (half_open_.size() < shared_->config.half_open_max) return true;
  return close_stranger([](const HalfOpen&) { return true; });
}

asio::awaitable<void> TcpDriver::Core::answer([[maybe_unused]] Self self, ConnectionPtr connection,
                                              Endpoint remote, std::uint64_t number) {
  tune(connection->socket, shared_->config);
  arm(connection, shared_->config.handshake_timeout);
  auto handshake = std::make_shared<Handshake>(Handshake::responder(handshake_, random_, &seen_));
  error_code error = co_await shake(connection, handshake, number, nullptr);
  disarm(*connection);
  connections_.erase(connection);
  half_open_.erase(number);
  if (stopped_) co_return;
  if (!error) error = open(*connection, handshake->finish(), nullptr, remote);
  if (error) report_handshake(error, false);
}

void TcpDriver::Core::dial(const NodeId& expected, std::vector<Endpoint> endpoints) {
  if (stopped_ || has_session(expected) || dialling_.contains(expected)) return;
  if (quarantine_.contains(steady_now(), expected)) endpoints.clear();
  if (dial_count_ >= limits::dials_max || endpoints.empty()) {
    const auto reason =
        endpoints.empty() ? TransferError::unreachable : TransferError::too_many_dials;
    post_task(executor_, [self = shared_from_this(), expected, reason] {
      const auto& failed = self->callbacks_.on_dial_failed;
      if (!self->stopped_ && failed) failed(expected, reason);
    });
    return;
  }
  begin_dial(expected);
  spawn(executor_,
        run_dial(shared_from_this(), {expected, DialFor::connect, plan_for(std::move(endpoints))}));
}

void TcpDriver::Core::begin_dial(const NodeId& expected) {
  if (!expected.is_zero()) dialling_.insert(expected);
  ++dial_count_;
}

asio::awaitable<void> TcpDriver::Core::run_dial([[maybe_unused]] Self self, Dial dial) {
  const error_code error = co_await try_addresses(&dial);
  if (stopped_) co_return;
  dialling_.erase(dial.expected);
  --dial_count_;
  if (error && !has_session(dial.expected) && callbacks_.on_dial_failed) {
    callbacks_.on_dial_failed(dial.expected, error);
  } else if (error && dial.replaced) {
    redial_failed(dial, error);
  }
}

asio::awaitable<error_code> TcpDriver::Core::try_addresses(Dial* dial) {
  error_code error = TransferError::unreachable;
  while (error && !stopped_ && !dial->plan.addresses.empty()) {
    ConnectRace::AddressSource advertised;
    if (callbacks_.addresses_of && dial->reason != DialFor::join)
      advertised = std::bind_front(callbacks_.addresses_of, dial->expected);
    const auto race = std::make_shared<ConnectRace>(executor_, dial->plan, std::move(advertised));
    races_.insert(race);
    auto winner = co_await race->run();
    races_.erase(race);
    if (!winner) co_return dial->reached ? error : winner.error();
    if (stopped_) break;
    dial->reached = winner->address;
    std::erase(dial->plan.addresses, winner->address);
    const auto connection = std::make_shared<Connection>(std::move(winner->socket));
    error = co_await greet(connection, dial, winner->address);
    // The peer's own dial may have won meanwhile.
    if (dial->reason == DialFor::connect && has_session(dial->expected)) break;
  }
  co_return error;
}

asio::awaitable<error_code> TcpDriver::Core::greet(ConnectionPtr connection, const Dial* dial,
                                                   Endpoint remote) {
  const NodeId& expected = dial->expected;
  if (!is_wanted(*dial, expected)) co_return error_code();
  connections_.insert(connection);
  tune(connection->socket, shared_->config);
  arm(connection, shared_->config.handshake_timeout);
  const bool joins = dial->reason == DialFor::join;
  const auto who = expected.is_zero() ? std::nullopt : std::optional<NodeId>(expected);
  const auto joined = joins ? session_with(expected) : nullptr;
  const auto token =
      joins ? std::optional(joined ? joined->token() : SessionToken()) : std::nullopt;
  auto handshake =
      std::make_shared<Handshake>(Handshake::initiator(handshake_, random_, who, token));
  error_code error = co_await shake(connection, handshake, 0, dial);
  disarm(*connection);
  if (!error && !stopped_) error = open(*connection, handshake->finish(), dial, remote);
  if (error && !stopped_ && !joins) report_handshake(error, true);
  if (error == TransferError::duplicate_session) error = {};  // the other session serves as well
  connections_.erase(connection);
  co_return error;
}

bool TcpDriver::Core::is_wanted(const Dial& dial, const NodeId& peer) {
  if (dial.reason == DialFor::join || !has_session(peer)) return true;
  if (dial.reason == DialFor::move) return is_movable(peer);
  if (session_with(peer) != dial.replaced || !dial.reached) return false;
  dial.replaced->observe_path();
  return dial.replaced->path().wants(dial.redial, *dial.reached);
}

void TcpDriver::Core::watch_path(SessionHandle& session) {
  session.path().note_send(steady_now());
  check_paths_after(shared_->config.tuning.paths.sample_interval);
}

void TcpDriver::Core::check_paths_after(Duration delay) {
  const TimePoint due = steady_now() + delay;
  if (stopped_ || (paths_due_ && *paths_due_ <= due)) return;
  paths_due_ = due;
  path_timer_.expires_after(delay);
  on_timer(path_timer_, [weak = weak_from_this()](error_code error) {
    if (const auto self = weak.lock(); self && !error) self->check_paths();
  });
}

void TcpDriver::Core::check_paths() {
  paths_due_.reset();
  const TimePoint now = steady_now();
  bool is_any_watched = false;
  for (const auto& [id, session] : sessions_) {
    if (session->closed()) continue;
    const bool is_watched = session->path().is_watched(now);
    is_any_watched = is_any_watched || is_watched;
    if (is_watched) session->observe_path();
    const NodeId& peer = session->peer();
    // Half of the dials stay free for peers without a session.
    if (dialling_.contains(peer) || dial_count_ >= limits::dials_max / 2) continue;
    const auto redial = session->path().plan(
        now, callbacks_.addresses_of ? callbacks_.addresses_of(peer) : std::vector<Endpoint>());
    if (!redial) continue;
    begin_dial(peer);
    // Posted: a dial that fails at once must not change sessions_ inside this loop.
    post_task(executor_, [self = shared_from_this(),
                          dial = Dial{peer, DialFor::redial, redial->plan, session, *redial}] {
      spawn(self->executor_, self->run_dial(self, dial));
    });
  }
  const PathTuning& tuning = shared_->config.tuning.paths;
  if (!sessions_.empty())
    check_paths_after(is_any_watched ? tuning.sample_interval : tuning.idle_interval);
}

void TcpDriver::Core::redial_failed(const Dial& dial, error_code error) {
  SessionHandle& session = *dial.replaced;
  if (session.closed()) return;
  session.observe_path();
  const bool was_answered = dial.reached && error != TransferError::handshake_timeout;
  if (!session.path().handle_failure(steady_now(), dial.redial, was_answered)) return;
  if (session.path().has_failed_trial())
    quarantine_.add(steady_now(), session.peer(), shared_->config.tuning.paths.quarantine);
  session.reset_on_close();
  session.close(asio::error::timed_out);
}

asio::awaitable<error_code> TcpDriver::Core::shake(ConnectionPtr connection,
                                                   std::shared_ptr<Handshake> handshake,
                                                   std::uint64_t number, const Dial* dial) {
  std::array<std::byte, handshake_message_bytes_max> buffer{};
  auto reply = handshake->start();
  for (;;) {
    if (!reply) co_return reply.error();
    // The dialler proves itself last: here it can still step back without the peer ever seeing two
    // sessions.
    if (dial != nullptr && handshake->peer() && !is_wanted(*dial, *handshake->peer())) {
      co_return TransferError::duplicate_session;
    }
    if (const auto half_open = half_open_.find(number); half_open != half_open_.end()) {
      half_open->second.proven = handshake->proven();
    }
    if (!reply->empty()) {
      const auto [error, size] =
          co_await asio::async_write(connection->socket, asio::buffer(*reply), no_throw);
      if (error) co_return connection->reason(error);
    }
    const std::size_t wanted = handshake->wanted();
    // The timer may have closed the socket between the last operation and its completion.
    if (wanted == 0) co_return connection->closed_for;
    const auto [error, size] = co_await asio::async_read(
        connection->socket, asio::buffer(buffer.data(), wanted), no_throw);
    if (error) co_return connection->reason(error);
    reply = handshake->receive(ByteView(buffer).first(wanted));
  }
}

bool TcpDriver::Core::replaces(const SessionHandle& old, bool outgoing, TimePoint began) const {
  // Unless two dials have crossed, the dialler has given the old session up.
  if (old.outgoing() == outgoing || old.path().precedes(began)) return true;
  const bool mine_survives = self_ < old.peer();
  return outgoing == mine_survives;
}

error_code TcpDriver::Core::open(Connection& connection, const SessionSecrets& secrets,
                                 const Dial* dial, const Endpoint& remote) {
  const bool outgoing = dial != nullptr;
  if (!rotation_.is_valid(secrets.psk)) return TransferError::key_retired;
  if (quarantine_.contains(steady_now(), secrets.peer)) return asio::error::timed_out;
  if (secrets.joins) return join(connection, secrets, outgoing);
  std::shared_ptr<SessionHandle> replaced;
  if (const auto found = by_peer_.find(secrets.peer); found != by_peer_.end()) {
    const std::shared_ptr<SessionHandle> old = sessions_.at(found->second);
    if (old->closed()) {
      ended(old->id(), old->reason());
      if (stopped_) return {};
    } else if ((!outgoing || old != dial->replaced) &&
               !replaces(*old, outgoing, connection.began)) {
      return TransferError::duplicate_session;
    } else {
      replaced = old;
    }
  }
  if (!replaced && sessions_.size() >= shared_->config.sessions_max) {
    return TransferError::too_many_sessions;
  }
  const SessionId id{++last_session_};
  const auto session = std::make_shared<SessionHandle>(
      id, take_over(connection, secrets), outgoing, remote, shared_,
      [weak = weak_from_this()](SessionId which, error_code reason) {
        if (const auto self = weak.lock()) self->end_soon(which, reason);
      });
  if (outgoing && dial->replaced) session->path().take_over(dial->replaced->path(), dial->redial);
  check_paths_after(shared_->config.tuning.paths.idle_interval);
  sessions_.emplace(id, session);
  by_peer_[secrets.peer] = id;
  if (callbacks_.on_session_open) {
    callbacks_.on_session_open(id, secrets.peer, outgoing, remote);
  }
  if (replaced && !stopped_) supersede(replaced, secrets.psk, dial);
  if (outgoing && !rotation_.is_primary(secrets.psk)) start_moving();
  return {};
}

NewConnection TcpDriver::Core::take_over(Connection& connection, const SessionSecrets& secrets) {
  return {ConnectionId{++last_connection_}, Descriptor(connection.socket.release()), secrets,
          *std::ranges::min_element(loops_, {}, &SessionLoop::connection_count)};
}

error_code TcpDriver::Core::join(Connection& connection, const SessionSecrets& secrets,
                                 bool outgoing) {
  const auto session = session_with(secrets.peer);
  if (!session || session->token() != secrets.joins || session->outgoing() != outgoing)
    return TransferError::duplicate_session;
  // The peer may have begun to use a connection that this side has dialled.
  if ((!outgoing && !has_room_for_connection()) ||
      !session->add_connection(take_over(connection, secrets)))
    return TransferError::too_many_sessions;
  return {};
}

void TcpDriver::Core::adjust_connections(const std::shared_ptr<SessionHandle>& session) {
  for (std::size_t missing = session->adjust_connections(); missing > 0; --missing)
    spawn(executor_, dial_connection(shared_from_this(), session));
}

asio::awaitable<void> TcpDriver::Core::dial_connection([[maybe_unused]] Self self,
                                                       std::shared_ptr<SessionHandle> session) {
  if (!stopped_ && has_room_for_connection()) {
    Dial dial{session->peer(), DialFor::join,
              plan_for(std::vector(1, session->remote()), session->path().segment_bytes())};
    co_await try_addresses(&dial);
  }
  session->dial_ended();
}

void TcpDriver::Core::send_control(SessionId id, Bytes message) {
  SessionHandle* const session = find(id);
  if (session == nullptr) return;
  watch_path(*session);
  session->send_control(std::move(message));
}

void TcpDriver::Core::send_payload(SessionId id, const PayloadHeader& header, PayloadSource source,
                                   Duration link_time) {
  const auto found = sessions_.find(id);
  if (found == sessions_.end()) return;
  keeper_->watch(found->second);
  watch_path(*found->second);
  if (link_time > Duration()) return pieces_->add({id, header, std::move(source), link_time});
  found->second->send_payload(header, std::move(source));
}

std::size_t TcpDriver::Core::connection_count() const {
  std::size_t count = 0;
  for (const auto& loop : loops_) count += loop->connection_count();
  return count;
}

// The dialler leaves the old socket to the other side: would it close it now, its end could be seen
// there before the last message of the handshake.
void TcpDriver::Core::supersede(const std::shared_ptr<SessionHandle>& old, const SecretKey& psk,
                                const Dial* dial) {
  if (old->closed()) return;  // a callback closed it: its report is on its way
  const bool is_redial = dial != nullptr && dial->replaced == old;
  const bool moved = is_redial || old->psk() != psk;
  error_code reason = moved ? TransferError::session_moved : TransferError::duplicate_session;
  if (is_redial && dial->redial.cause != Redial::Cause::improvement) {
    reason = asio::error::timed_out;
    old->reset_on_close();
  }
  if (is_redial || (moved && old->outgoing())) {
    old->abandon();
    lingering_.insert(old);
    spawn(executor_, linger(shared_from_this(), old));
  } else {
    old->close_silently();
  }
  ended(old->id(), reason);
}

asio::awaitable<void> TcpDriver::Core::linger([[maybe_unused]] Self self,
                                              std::shared_ptr<SessionHandle> session) {
  asio::steady_timer timer(executor_, limits::session_linger);
  co_await timer.async_wait(no_throw);
  session->close_silently();
  lingering_.erase(session);
}

void TcpDriver::Core::set_keys(KeyRing keys) {
  rotation_.set_keys(keys);
  handshake_.keys = std::move(keys);
  for (const auto& [id, session] : sessions_) {
    if (!rotation_.is_valid(session->psk())) session->close(TransferError::key_retired);
  }
  start_moving();
}

std::vector<std::size_t> TcpDriver::Core::sessions_by_key() const {
  std::vector<std::size_t> counts;
  for (const SecretKey& psk : rotation_.psks()) {
    counts.push_back(static_cast<std::size_t>(std::ranges::count_if(
        sessions_, [&](const auto& entry) { return entry.second->psk() == psk; })));
  }
  return counts;
}

std::vector<NodeId> TcpDriver::Core::movable_peers() const {
  std::vector<NodeId> peers;
  for (const auto& [id, session] : sessions_) {
    if (is_movable(*session)) peers.push_back(session->peer());
  }
  return peers;
}

void TcpDriver::Core::start_moving() {
  if (stopped_ || rotation_.is_running() || !rotation_.begin_round(movable_peers())) return;
  spawn(executor_, move_sessions(shared_from_this()));
}

// A peer that is skipped or cannot be reached is tried again in the next round.
asio::awaitable<void> TcpDriver::Core::move_sessions(Self self) {
  asio::steady_timer pause(executor_);
  while (!stopped_) {
    const std::optional<KeyRotation::Move> move = rotation_.next_move();
    if (!move) {
      if (rotation_.begin_round(movable_peers())) continue;
      break;
    }
    const NodeId peer = move->peer;
    pause.expires_after(move->delay);
    co_await pause.async_wait(no_throw);
    if (stopped_) break;
    if (!is_movable(peer) || dialling_.contains(peer) || dial_count_ >= limits::dials_max) continue;
    begin_dial(peer);
    Dial dial{peer, DialFor::move, plan_for(std::vector(1, session_with(peer)->remote()))};
    co_await run_dial(self, std::move(dial));
  }
}

void TcpDriver::Core::deliver(std::vector<SessionEvent>& events) {
  const auto all = [&] {
    for (SessionEvent& event : events) deliver(event);
  };
  pieces_->pass_pieces();
  if (!callbacks_.on_batch) return all();
  callbacks_.on_batch(all);
}

void TcpDriver::Core::deliver(SessionEvent& event) {
  const SessionId id = event.session;
  SessionHandle* const session = find(id);
  if (session == nullptr || session->closed()) return;  // also when a callback has closed it
  if (auto* control = std::get_if<ControlReceived>(&event.what)) {
    if (callbacks_.on_control)
      callbacks_.on_control(id, std::move(control->message), control->is_checked);
  } else if (auto* payload = std::get_if<PayloadReceived>(&event.what)) {
    if (callbacks_.on_payload) callbacks_.on_payload(id, payload->header, payload->data);
  } else if (const auto* left = std::get_if<PayloadLeft>(&event.what)) {
    if (left->failed && callbacks_.on_payload_unavailable)
      callbacks_.on_payload_unavailable(id, left->header, left->failed);
    if (!left->failed && callbacks_.on_payload_sent) callbacks_.on_payload_sent(id, left->header);
  } else if (const auto* gone = std::get_if<ConnectionEnded>(&event.what)) {
    session->connection_ended(gone->connection);
  } else if (const auto* wanted = std::get_if<ConnectionsWanted>(&event.what)) {
    session->peer_wants_connections(wanted->count);
    adjust_connections(sessions_.at(id));
  } else {
    session->close(std::get<SessionEnded>(event.what).reason);
  }
}

void TcpDriver::Core::end_soon(SessionId id, error_code reason) {
  post_task(executor_, [self = shared_from_this(), id, reason] { self->ended(id, reason); });
}

void TcpDriver::Core::ended(SessionId id, error_code reason) {
  const auto found = sessions_.find(id);
  if (found == sessions_.end()) return;
  const std::shared_ptr<SessionHandle> session = found->second;
  sessions_.erase(found);
  shared_->inbox->expect(id, 0);
  const auto peer = by_peer_.find(session->peer());
  if (peer != by_peer_.end() && peer->second == id) by_peer_.erase(peer);
  if (callbacks_.on_session_closed) {
    callbacks_.on_session_closed(id, session->peer(), reason);
  }
}

void TcpDriver::Core::report_handshake(error_code error, bool outgoing) {
  if (callbacks_.on_handshake_failed) {
    callbacks_.on_handshake_failed(error, outgoing);
  }
}

TcpDriver::TcpDriver(asio::any_io_executor executor, TcpConfig config, KeyRing keys,
                     const Identity& identity, RandomSource& random, TcpCallbacks callbacks)
    : threads_(std::make_unique<Threads>()),
      core_(std::make_shared<Core>(std::move(executor), std::move(config), std::move(keys),
                                   identity, random, std::move(callbacks))) {
  core_->make_loops(*threads_);
}

TcpDriver::~TcpDriver() {
  core_->stop();
  for (asio::thread_pool& thread : threads_->loops) thread.join();
}

boost::system::result<void> TcpDriver::start() { return core_->start(); }
boost::system::result<void> TcpDriver::rebind(const std::vector<Endpoint>& bind,
                                              const std::vector<Endpoint>& own) {
  return core_->rebind(bind, own);
}
void TcpDriver::stop() { core_->stop(); }
std::vector<Endpoint> TcpDriver::local_endpoints() const { return core_->local_endpoints(); }

void TcpDriver::dial(const NodeId& expected, std::vector<Endpoint> endpoints) {
  core_->dial(expected, std::move(endpoints));
}

void TcpDriver::send_control(SessionId session, Bytes message) {
  core_->send_control(session, std::move(message));
}

void TcpDriver::send_payload(SessionId session, const PayloadHeader& header, PayloadSource source,
                             Duration link_time) {
  core_->send_payload(session, header, std::move(source), link_time);
}

bool TcpDriver::has_offers(SessionId session) const {
  const auto* const found = core_->find(session);
  return found != nullptr && found->has_offers();
}

bool TcpDriver::is_wide(SessionId session) const {
  const auto* const found = core_->find(session);
  return found != nullptr && found->is_wide();
}

PacketCounts TcpDriver::packet_counts(SessionId id) const {
  const auto* session = core_->find(id);
  return session != nullptr ? session->packet_counts() : PacketCounts();
}

bool TcpDriver::is_link_busy(SessionId id) const {
  const auto* session = core_->find(id);
  return session != nullptr && session->is_link_busy();
}

SendSample TcpDriver::sent_to(const NodeId& peer) const {
  const auto session = core_->session_with(peer);
  return session ? session->sent() : SendSample();
}

std::optional<Endpoint> TcpDriver::remote_of(const NodeId& peer) const {
  const auto session = core_->session_with(peer);
  return session && !session->closed() ? std::optional(session->remote()) : std::nullopt;
}

std::size_t TcpDriver::recall_payload(SessionId session, const SwarmTag& tag, ChunkIndex chunk) {
  auto* const found = core_->find(session);
  return found == nullptr ? 0 : found->recall_payload(tag, chunk);
}

void TcpDriver::expect_payload(SessionId session, std::size_t frames) {
  if (core_->find(session) != nullptr) core_->shared().inbox->expect(session, frames);
}

void TcpDriver::close(SessionId session) {
  if (auto* const found = core_->find(session)) found->close(TransferError::closed_locally);
}

std::size_t TcpDriver::queued_bytes(SessionId session) const {
  const auto* const found = core_->find(session);
  return found == nullptr ? 0 : found->queued_bytes();
}

void TcpDriver::set_keys(KeyRing keys) { core_->set_keys(std::move(keys)); }
std::vector<std::size_t> TcpDriver::sessions_by_key() const { return core_->sessions_by_key(); }
std::size_t TcpDriver::session_count() const { return core_->session_count(); }
std::size_t TcpDriver::connection_count() const { return core_->connection_count(); }
std::size_t TcpDriver::half_open_count() const { return core_->half_open_count(); }
std::uint64_t TcpDriver::sent_bytes() const { return core_->shared().sent_bytes; }
std::uint64_t TcpDriver::received_bytes() const { return core_->shared().received_bytes; }

PayloadSource payload_of(std::shared_ptr<const Bytes> bytes, std::size_t begin) {
  return [bytes = std::move(bytes), begin](std::size_t offset,
                                           MutableByteView out) -> boost::system::result<ByteView> {
    WAGGLE_ASSERT(begin + offset + out.size() <= bytes->size());
    return ByteView(*bytes).subspan(begin + offset, out.size());
  };
}

}  // namespace waggle::transfer
