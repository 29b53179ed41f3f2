// Listening, accepting and stopping. All listeners, TCP or unix, are descriptors of one generic
// protocol.
#include "http/server/http_server_driver.hpp"

#include "base/crypto/random_source.hpp"
#include "base/io/async_driver.hpp"
#include "base/io/descriptor_driver.hpp"
#include "base/io/socket_address_driver.hpp"
#include "base/text.hpp"
#include "http/callback_gate_driver.hpp"
#include "http/cidr.hpp"
#include "http/server/http_connection_driver.hpp"
#include "http/server/server_certificate_driver.hpp"

#include <boost/asio/basic_socket_acceptor.hpp>
#include <boost/asio/post.hpp>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <map>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;
using Protocol = asio::generic::stream_protocol;
using Acceptor = asio::basic_socket_acceptor<Protocol>;

constexpr int listen_backlog = 65'535;  ///< the kernel lowers it to net.core.somaxconn
/// One turn of a busy event loop is long, so a single accept per turn would let the backlog fill.
constexpr int accepts_per_turn = 64;
/// When descriptors have run out, so that the new connection's request also finds some.
constexpr int evictions_per_shortage = 8;
constexpr Duration accept_retry_delay = std::chrono::milliseconds(50);

bool is_descriptor_shortage(error_code error) {
  return error == boost::system::errc::too_many_files_open ||
         error == boost::system::errc::too_many_files_open_in_system;
}

bool has_backlog(int listener) {
  pollfd state{listener, POLLIN, 0};
  return ::poll(&state, 1, 0) > 0;
}

/// nullopt for sockets that have no IP address.
std::optional<Endpoint> name_of(int descriptor, decltype(&::getsockname) function) {
  SocketAddress name;
  if (function(descriptor, name.get(), &name.size) != 0) return std::nullopt;
  return endpoint_of(*name.get());
}

Result<int> open_tcp_listener(const Endpoint& endpoint) {
  // A dual-stack listener on a machine without IPv6 is an IPv4 one.
  const bool v4 = endpoint.is_v4();
  Descriptor descriptor(
      ::socket(v4 ? AF_INET : AF_INET6, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (descriptor.get() < 0 && errno == EAFNOSUPPORT && !v4 && endpoint.is_unspecified()) {
    return open_tcp_listener(Endpoint::v4(0, 0, 0, 0, endpoint.port));
  }
  if (descriptor.get() < 0) return last_system_error();
  const int on = 1;
  const int off = 0;
  ::setsockopt(descriptor.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  if (!v4) ::setsockopt(descriptor.get(), IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
  SocketAddress address = to_socket_address(endpoint);
  if (::bind(descriptor.get(), address.get(), address.size) != 0 ||
      ::listen(descriptor.get(), listen_backlog) != 0) {
    return last_system_error();
  }
  return descriptor.release();
}

/// True when `path` is a socket nobody listens on any more.
bool is_stale_socket(const sockaddr_un& address) {
  struct stat status {};
  if (::lstat(address.sun_path, &status) != 0 || !S_ISSOCK(status.st_mode)) return false;
  const Descriptor probe(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  return ::connect(probe.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) !=
             0 &&
         errno == ECONNREFUSED;
}

Result<int> open_unix_listener(const std::string& path, unsigned mode) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof(address.sun_path))
    return error_code(ENAMETOOLONG, boost::system::system_category());
  std::memcpy(address.sun_path, path.data(), path.size());
  if (is_stale_socket(address)) ::unlink(path.c_str());
  Descriptor descriptor(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (descriptor.get() < 0) return last_system_error();
  // Nobody can connect before listen(), so the permissions are in place in time.
  if (::bind(descriptor.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0 ||
      ::chmod(path.c_str(), static_cast<mode_t>(mode)) != 0 ||
      ::listen(descriptor.get(), listen_backlog) != 0) {
    return last_system_error();
  }
  return descriptor.release();
}

}  // namespace

std::string_view HttpRequest::header(std::string_view name) const {
  for (const auto& [key, value] : headers) {
    if (iequals(key, name)) return value;
  }
  return {};
}

const HttpRequest& HttpExchange::request() const { return connection_.request; }
asio::any_io_executor HttpExchange::executor() const { return connection_.socket.get_executor(); }
asio::awaitable<Result<std::string>> HttpExchange::read_body(std::size_t bytes_max) {
  return connection_.read_body(bytes_max);
}
asio::awaitable<Result<std::size_t>> HttpExchange::read_some(MutableByteView buffer) {
  return connection_.read_some(buffer);
}
void HttpExchange::begin(HttpResponseHead head) { connection_.begin(std::move(head)); }
bool HttpExchange::begun() const { return connection_.begun; }
asio::awaitable<Result<void>> HttpExchange::write(ByteView bytes) {
  return connection_.write(bytes);
}
asio::awaitable<Result<void>> HttpExchange::write_file(int descriptor, std::uint64_t offset,
                                                       std::uint64_t size) {
  connection_.note_sending();
  return connection_.write_file(descriptor, offset, size);
}
asio::awaitable<Result<void>> HttpExchange::write_frames(int descriptor, std::uint64_t offset,
                                                         std::uint64_t size,
                                                         std::uint64_t frame_bytes,
                                                         std::string frame_head) {
  connection_.note_sending();
  return connection_.write_frames(descriptor, offset, size, frame_bytes, std::move(frame_head));
}
asio::awaitable<Result<void>> HttpExchange::respond(HttpResponseHead head, std::string body) {
  return connection_.respond(std::move(head), std::move(body));
}
std::uint64_t HttpExchange::body_bytes_left() const { return connection_.body_bytes_left(); }
bool HttpExchange::repeats() const { return connection_.repeats; }
void HttpExchange::offer(FileOffer offer) { connection_.offer = std::move(offer); }
void HttpExchange::cut() { connection_.cut = true; }
void HttpExchange::park() { connection_.park(); }
Demand HttpExchange::demand() const {
  return [weak = connection_.weak_from_this(), number = connection_.answered_count] {
    const auto connection = weak.lock();
    if (!connection || connection->answered_count != number || connection->client_gone)
      return false;
    connection->park();
    return true;
  };
}
void HttpExchange::disconnect() { connection_.close(); }
void HttpExchange::cut_without_reset() { connection_.client_checks_length = true; }
void HttpExchange::on_client_gone(std::function<void()> callback) {
  connection_.client_gone_callback = std::move(callback);
}
bool HttpExchange::client_gone() const { return connection_.client_gone; }

struct HttpServer::Impl : std::enable_shared_from_this<HttpServer::Impl> {
  explicit Impl(asio::any_io_executor executor_in)
      : executor(std::move(executor_in)), drained(executor) {}

  asio::any_io_executor executor;
  std::shared_ptr<HttpServerShared> shared = std::make_shared<HttpServerShared>();
  std::vector<Cidr> allow;
  std::function<bool(const Endpoint&)> is_also_allowed;
  error_code config_error;
  std::vector<std::shared_ptr<Acceptor>> acceptors;
  std::vector<Endpoint> endpoints;
  std::vector<std::string> unix_paths;
  std::map<std::uint64_t, std::shared_ptr<HttpConnection>> connections;
  Descriptor spare{::eventfd(0, EFD_CLOEXEC)};  ///< given up to refuse a client when none is left
  bool is_paused = false;
  asio::steady_timer drained;

  Result<void> accept_on(int descriptor) {
    Descriptor owned(descriptor);
    int family = AF_INET;
    socklen_t size = sizeof(family);
    if (::getsockopt(descriptor, SOL_SOCKET, SO_DOMAIN, &family, &size) != 0)
      return last_system_error();
    auto acceptor = std::make_shared<Acceptor>(executor);
    error_code error;
    acceptor->assign(Protocol(family, 0), descriptor, error);
    if (error) return error;
    static_cast<void>(owned.release());
    if (const auto name = name_of(descriptor, &::getsockname)) endpoints.push_back(*name);
    acceptors.push_back(acceptor);
    spawn(executor, accept_loop(shared_from_this(), acceptor));
    return boost::system::in_place_value;
  }

  static asio::awaitable<void> accept_loop(std::shared_ptr<Impl> self,
                                           std::shared_ptr<Acceptor> acceptor) {
    while (!self->shared->stopping && !self->is_paused) {
      auto [error, socket] = co_await acceptor->async_accept(no_throw);
      if (!error) {  // the last may be one that came while the server stopped
        self->start(std::move(socket));
        self->accept_more(*acceptor);
        continue;
      }
      if (error == asio::error::operation_aborted || !acceptor->is_open()) co_return;
      if (is_descriptor_shortage(error) && self->relieve_shortage(acceptor->native_handle()))
        continue;
      asio::steady_timer pause(self->executor, accept_retry_delay);
      co_await pause.async_wait(no_throw);
    }
  }

  /// @pre async_accept() has made the listener non-blocking
  void accept_more(Acceptor& acceptor) {
    error_code error;
    const Protocol protocol = acceptor.local_endpoint(error).protocol();
    for (int count = 1; count < accepts_per_turn && !error && !is_paused; ++count) {
      Descriptor accepted(::accept4(acceptor.native_handle(), nullptr, nullptr, SOCK_CLOEXEC));
      if (!accepted.is_open()) return;
      Protocol::socket socket(executor);
      socket.assign(protocol, accepted.get(), error);
      if (error) return;
      static_cast<void>(accepted.release());
      start(std::move(socket));
    }
  }

  /// Frees descriptors for a client in the backlog, or refuses it. False if it did neither.
  bool relieve_shortage(int listener) {
    if (is_paused || !has_backlog(listener)) return false;  // accept fails without a client too
    Admission& admission = *shared->admission;
    int evicted = 0;
    while (evicted < evictions_per_shortage && admission.evict_for(shared->config.port)) ++evicted;
    if (evicted > 0) return true;
    spare.reset();
    Descriptor client(::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC));
    const bool is_accepted = client.is_open();
    if (is_accepted) {
      admission.count_refusal();
      shared->refuse_at_once(client.get(),
                             "too many open files: raise the limit of waggled (LimitNOFILE)");
    }
    client.reset();
    spare.reset(::eventfd(0, EFD_CLOEXEC));
    return is_accepted;
  }

  void start(Protocol::socket socket) {
    const int descriptor = socket.native_handle();
    Admission& admission = *shared->admission;
    const Admission::Ticket ticket = admission.add_connection(
        shared->config.port, shared->config.certificate ? tls_connection_weight : 1);
    if (ticket.verdict == ConnectionTable::Verdict::refuse_at_once)
      return shared->refuse_at_once(descriptor, admission.connection_refusal());
    const auto client = name_of(descriptor, &::getpeername);
    const int on = 1;
    if (client) ::setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    const bool allowed = is_allowed(client, name_of(descriptor, &::getsockname));
    const ClientId id = ticket.id;
    auto connection =
        std::make_shared<HttpConnection>(std::move(socket), shared, client, allowed, ticket);
    // The server closes a connection, which removes this function, before it lets go of it.
    admission.on_eviction(id, [evicted = connection.get()] { return evicted->give_way(); });
    if (is_paused) connection->retire();
    connections.emplace(id, connection);
    spawn(executor, run(shared_from_this(), connection, id));
  }

  static asio::awaitable<void> run(std::shared_ptr<Impl> self,
                                   std::shared_ptr<HttpConnection> connection, std::uint64_t id) {
    co_await connection->run();
    self->connections.erase(id);
    if (self->connections.empty()) self->drained.cancel();
  }

  bool is_allowed(const std::optional<Endpoint>& client,
                  const std::optional<Endpoint>& local) const {
    if (!client || shared->config.allow_all || client->is_loopback()) return true;
    // A process of this machine that dials one of its addresses is seen with that same address.
    if (local && local->address == client->address) return true;
    return std::ranges::any_of(allow, [&](const Cidr& block) { return block.contains(*client); }) ||
           (is_also_allowed && is_also_allowed(*client));
  }

  void stop_accepting() {
    shared->stopping = true;
    error_code ignored;
    for (const auto& acceptor : acceptors) acceptor->close(ignored);
    acceptors.clear();
    for (const auto& path : unix_paths) ::unlink(path.c_str());
    unix_paths.clear();
  }

  std::vector<std::shared_ptr<HttpConnection>> snapshot() const {
    std::vector<std::shared_ptr<HttpConnection>> all;
    for (const auto& [id, connection] : connections) all.push_back(connection);
    return all;
  }
};

HttpServer::HttpServer(asio::any_io_executor executor, HttpServerConfig config, HttpHandler handler)
    : impl_(std::make_shared<Impl>(std::move(executor))) {
  std::signal(SIGPIPE, SIG_IGN);  // sendfile(2) has no MSG_NOSIGNAL
  for (const std::string& text : config.allow) {
    const auto block = Cidr::parse(text);
    if (block) {
      impl_->allow.push_back(*block);
    } else {
      impl_->config_error = block.error();
    }
  }
  impl_->shared->admission = Admission::of(impl_->executor);
  if (config.client_limits) impl_->shared->admission->fix_limits(*config.client_limits);
  SystemRandomSource random;
  Bytes salt(sizeof(std::uint64_t));
  random.fill(salt);
  impl_->shared->request_salt = load_le<std::uint64_t>(salt);
  if (config.file_lanes > 0) impl_->shared->lanes = std::make_unique<FileLanes>(config.file_lanes);
  if (config.certificate) {
    const TlsTerminator::Timeouts timeouts{config.header_timeout, config.write_timeout};
    impl_->shared->tls = std::make_unique<TlsTerminator>(
        impl_->executor, std::max<std::size_t>(config.file_lanes, 1), timeouts);
  }
  impl_->shared->config = std::move(config);
  impl_->shared->handler = std::move(handler);
}

HttpServer::~HttpServer() {
  impl_->stop_accepting();
  for (const auto& connection : impl_->snapshot()) connection->close();
  impl_->connections.clear();
  impl_->shared->lanes.reset();
  impl_->shared->tls.reset();
}

void HttpServer::set_host_names(std::vector<std::string> names) {
  impl_->shared->config.browsers.host_names = std::move(names);
}

void HttpServer::allow_also(std::function<bool(const Endpoint&)> is_allowed) {
  impl_->is_also_allowed = std::move(is_allowed);
}

void HttpServer::reread_certificate() {
  if (const auto& certificate = impl_->shared->config.certificate) certificate->reread();
}

Result<Endpoint> HttpServer::listen(const Endpoint& endpoint,
                                    const std::function<void(int)>& on_bound) {
  if (impl_->config_error) return impl_->config_error;
  const auto descriptor = open_tcp_listener(endpoint);
  if (!descriptor) return descriptor.error();
  const auto accepting = impl_->accept_on(*descriptor);
  if (!accepting) return accepting.error();
  if (on_bound) on_bound(*descriptor);
  return impl_->endpoints.back();
}

Result<void> HttpServer::listen_unix(const std::string& path, unsigned mode) {
  if (impl_->config_error) return impl_->config_error;
  const auto descriptor = open_unix_listener(path, mode);
  if (!descriptor) return descriptor.error();
  impl_->unix_paths.push_back(path);
  return impl_->accept_on(*descriptor);
}

Result<void> HttpServer::adopt(int descriptor) {
  if (impl_->config_error) return impl_->config_error;
  return impl_->accept_on(descriptor);
}

void HttpServer::shed_remote_clients() {
  impl_->shared->sheds_remote_clients = true;
  if (impl_->shared->lanes) impl_->shared->lanes->recall();
}

void HttpServer::pause() {
  impl_->is_paused = true;
  error_code ignored;
  for (const auto& acceptor : impl_->acceptors) acceptor->cancel(ignored);
  if (impl_->shared->lanes) impl_->shared->lanes->recall();
  for (const auto& [id, connection] : impl_->connections) connection->retire();
}

void HttpServer::resume(std::function<void()> on_finished) {
  impl_->shared->on_finished = std::move(on_finished);
  if (!std::exchange(impl_->is_paused, false)) return;
  for (const auto& acceptor : impl_->acceptors)
    spawn(impl_->executor, Impl::accept_loop(impl_, acceptor));
}

bool HttpServer::is_finishing() const {
  return std::ranges::any_of(impl_->connections,
                             [](const auto& entry) { return entry.second->is_finishing(); });
}

asio::awaitable<void> HttpServer::stop(Duration deadline) {
  const auto impl = impl_;
  impl->stop_accepting();
  co_await asio::post(impl->executor, asio::use_awaitable);  // who was accepted by now has begun
  if (impl->shared->lanes) impl->shared->lanes->recall();
  for (const auto& connection : impl->snapshot()) connection->close_when_idle();
  if (impl->connections.empty()) co_return;
  impl->drained.expires_after(deadline);
  co_await impl->drained.async_wait(no_throw);
  for (const auto& connection : impl->snapshot()) connection->close();
  while (!impl->connections.empty()) {
    impl->drained.expires_at(std::chrono::steady_clock::time_point::max());
    co_await impl->drained.async_wait(no_throw);
  }
}

std::vector<Endpoint> HttpServer::endpoints() const { return impl_->endpoints; }
std::size_t HttpServer::connection_count() const { return impl_->connections.size(); }
ClientStats HttpServer::client_stats() const { return impl_->shared->admission->stats(); }

Duration HttpServer::idle_time() const {
  if (std::ranges::any_of(impl_->connections,
                          [](const auto& entry) { return entry.second->is_responding(); }))
    return Duration::zero();
  const auto& last = impl_->shared->last_response;
  return last ? steady_now() - *last : Duration::max();
}

}  // namespace waggle::mirror
