// Requests to upstream registries: TLS, proxies, redirects, credentials, connection reuse and the
// rules about which addresses may be talked to. Whether to retry, and how many bytes to want, is
// the caller's business.
#pragma once

#include "base/bytes.hpp"
#include "base/digest.hpp"
#include "base/error.hpp"
#include "base/time.hpp"
#include "http/auth/auth_challenge.hpp"
#include "http/auth/credential_provider.hpp"
#include "http/client/receive_windows.hpp"
#include "http/client/upstream_failures.hpp"
#include "http/demand.hpp"
#include "http/range.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace waggle {
class RateLimit;
}

namespace waggle::mirror {

/// upstream.registries of the configuration.
struct RegistryConfig {
  std::string endpoint;  ///< "https://registry-1.docker.io", "http://proxy/v2/hub" (see
                         ///< RegistryEndpoint); empty: https://<registry>
  std::string username;
  std::string password;
  std::string ca_file;  ///< PEM; trusted beside the system's in requests to this registry and where
                        ///< it redirects to
  bool insecure = false;      ///< no certificate check at the endpoint itself
  std::string password_file;  ///< read again when the registry refuses `password`; may be empty
};
inline constexpr std::uint64_t password_file_bytes_max = 64 * 1024;

struct UpstreamConfig {
  std::map<std::string, RegistryConfig> registries;  ///< by registry name as in `ns`
  std::string docker_config;                         ///< path of a docker config.json; empty: none
  std::vector<CredentialProvider> credential_providers;
  std::vector<std::string> certs_dirs;  ///< where runtimes keep CAs and client certificates
  Duration connect_timeout = std::chrono::seconds(3);  ///< TCP, proxy, TLS each; DNS twice
  Duration idle_timeout = std::chrono::seconds(10);    ///< until the head is complete; then between
                                                       ///< two reads, limits::upstream_body_gap at
                                                       ///< most
  std::vector<std::string> allow = {"*"};              ///< host globs
  std::vector<std::string> allow_local;                ///< `host[:port]` globs
  std::vector<std::string> other_endpoints;  ///< URLs that are allowed as registries' endpoints are
  std::string https_proxy;  ///< "http://[user:password@]host:port", used for https origins
  std::string http_proxy;   ///< the same for http origins
  std::string no_proxy;     ///< as in NO_PROXY
  std::string user_agent = "waggle/" WAGGLE_VERSION;
  /// For TLS handshakes and UpstreamRequest::read_batch(); 0: the driver's executor does these too.
  /// reconfigure() does not change it.
  std::size_t io_threads = 0;
};

/// Fills https_proxy, http_proxy and no_proxy from the environment (either case).
void read_proxy_environment(UpstreamConfig& config);

struct UpstreamTarget {
  std::string registry;        ///< as in `ns`
  std::string repository;      ///< for the token's scope
  std::string path_and_query;  ///< "/v2/library/busybox/blobs/sha256:..."
  std::string accept;          ///< empty: none sent
  std::string authorization;   ///< the caller's own, sent instead of ours; empty: ours
  std::optional<RangeSpec> range;
  /// An absolute URL instead of registry, repository and path: asked with `authorization` or
  /// without any, never with a credential of this node.
  std::string url;
  /// The answer is wanted as the caller would get it: with its authorization or none, never ours.
  bool as_client = false;
  /// Logs in as the caller could: with `authorization` or anonymously, at the token server if the
  /// registry has one. No credential of this node is used.
  bool without_node_login = false;
  /// `authorization` is used only if the registry accepts no credential of this node.
  bool node_credentials_first = false;
  /// With `url`: the first response is final, whatever it is, and UpstreamHead::headers is set.
  bool is_raw = false;
  /// With `url`: files of further CAs. Unreadable ones are skipped.
  std::vector<std::string> ca_files;
  /// Further request headers. Names must be tokens. `accept-encoding`, in lower case, replaces the
  /// default `identity`.
  std::vector<std::pair<std::string, std::string>> headers;
  std::string body;
  /// With `is_raw`, in place of `body`: fills the buffer with the next of `body_size` bytes, and
  /// returns how many. An error ends the request with that error, and the server gets no whole
  /// body.
  std::function<boost::asio::awaitable<Result<std::size_t>>(MutableByteView)> body_source;
  std::uint64_t body_size = 0;
  /// Not zero: how long the server may be silent, before the head and within the body. For work
  /// that takes the server long, such as a copy. Without `url`, DNS may take as long, and a host
  /// that lately timed out gets a full attempt to connect.
  Duration silence_max{};
  /// For a GET or HEAD whose client has no fallback. A response may take
  /// limits::upstream_head_patience times the idle timeout; further requests race a late one, in
  /// case its connection is dead. A body may trickle if the server's others do too.
  bool is_patient = false;
  /// A patient request times out like any other once this has ended.
  Demand demand{};
  /// Retry-After neither holds this request back nor pauses others: the caller's client retries.
  bool ignores_pauses = false;
  /// The content never changes, so this range may go straight to where the same request was lately
  /// redirected. The registry then does not check the credential again.
  bool reuses_redirect = false;
  /// The body of a 429 is read and kept for UpstreamDriver::limit_text().
  bool keeps_limit_text = false;
  /// Without `url`: the client can ask the registry itself, so the request fails with
  /// resolve_failed once the name service counts as silent. The lookup goes on.
  bool can_fall_back = false;
  std::string user_agent{};  ///< empty: UpstreamConfig::user_agent
};

/// Head of the final answer, whatever its status (see error_of_status()).
struct UpstreamHead {
  unsigned status = 0;
  std::optional<std::uint64_t> content_length;
  std::optional<ContentRange> content_range;
  std::string content_type;
  std::string content_encoding;  ///< lower case
  std::string docker_content_digest;
  std::string etag;
  std::string link;
  std::string filters;                  ///< OCI-Filters-Applied
  std::string date;                     ///< the server's clock, as HTTP writes it
  std::string www_authenticate;         ///< of a 401 that our credentials could not answer
  std::optional<Duration> retry_after;  ///< 429 and 503; an unreadable one counts as 60 s
  bool redirected = false;              ///< somebody else than the registry answered
  std::string url;             ///< who did; may hold a signature: never log, store or share it
  std::string authorization;   ///< what was sent there; the same holds
  bool logged_in = false;      ///< the registry had asked who we are, now or earlier
  bool paused = false;         ///< a 429 of our own: the host asked for a pause, nothing was sent
  bool login_refused = false;  ///< a 401 or 403 of the registry after every login was tried
  bool credential_refused = false;  ///< and it rejected a credential of this node
  bool is_counted = false;          ///< the metrics have the request already, or none was sent
  std::vector<std::pair<std::string, std::string>> headers;  ///< all, of a raw request
  std::string refusal_body{};  ///< of a 401 or 403, which read_some() gives only for a raw request

  /// The first of `headers` with that name, in any letter case; empty if there is none.
  [[nodiscard]] std::string_view header(std::string_view name) const;
};
/// The request's error, or that of its status (see error_of_status()); success for 2xx.
[[nodiscard]] boost::system::error_code error_of(const Result<UpstreamHead>& head);
/// The answer to a HEAD is about the method, so a GET may succeed: the server has no HEAD, or a
/// redirect led to a URL that is signed for GET.
[[nodiscard]] bool refuses_head_method(const UpstreamHead& head);

/// One request. Contract: start() once, then read_some() until it returns 0; one operation at a
/// time.
class UpstreamRequest {
 public:
  /// Cancels. A connection whose body was read to its end goes back to the pool.
  virtual ~UpstreamRequest() = default;

  /// Connects (or reuses), sends, follows redirects, authenticates, and waits for the head of the
  /// final answer. When a redirect's target says 401 or 403 (its signature has expired) the
  /// registry is asked once more. A host that said 429 or 503 with Retry-After is not asked
  /// until its pause ends (UpstreamHead::paused). A 408, or a 429 without it, is retried briefly.
  virtual boost::asio::awaitable<Result<UpstreamHead>> start() = 0;
  /// Body bytes as they arrive; 0 = the body is complete. MirrorError::short_body when the other
  /// side ended early, timeout when it fell silent or trickles (RateFloor).
  virtual boost::asio::awaitable<Result<std::size_t>> read_some(MutableByteView buffer) = 0;
  /// As read_some(), for a body that comes fast: an I/O thread reads it, and returns only with
  /// `bytes_min` bytes, a full buffer or the body's end, or after 20 ms with what has come. A
  /// download limit may shorten the batch.
  /// @pre bytes_min > 0
  virtual boost::asio::awaitable<Result<std::size_t>> read_batch(MutableByteView buffer,
                                                                 std::size_t /*bytes_min*/) {
    return read_some(buffer);
  }
  /// Ends the running operation with MirrorError::canceled; safe to call at any time on the
  /// executor's thread.
  virtual void cancel() = 0;
  /// Body bytes that have arrived and nobody has read; after cancel() those that nobody will. Under
  /// TLS as it encrypts them.
  [[nodiscard]] virtual std::uint64_t unread() const = 0;
  /// After start() failed because a host was refused or could not be connected: that host:port.
  /// Empty otherwise.
  [[nodiscard]] virtual std::string refused() const = 0;
  /// True if the bytes of the latest read did not come from the server.
  [[nodiscard]] virtual bool is_from_cache() const { return false; }
};

struct UpstreamServices;

/// Contract: all calls on the executor's one thread; its context must accept work from other
/// threads (DNS runs on its own) and must outlive the driver and its requests.
class UpstreamDriver {
 public:
  UpstreamDriver(boost::asio::any_io_executor executor, UpstreamConfig config);
  ~UpstreamDriver();
  UpstreamDriver(const UpstreamDriver&) = delete;
  UpstreamDriver& operator=(const UpstreamDriver&) = delete;

  /// "scheme://host:port" after endpoint mapping; part of a cold swarm's key. docker.io and names
  /// with a scheme-less endpoint are handled. Fails with refused_host, or malformed for text that
  /// is no host[:port].
  [[nodiscard]] Result<std::string> origin_of(std::string_view registry) const;

  /// The same for an absolute URL: where its request goes. A host that names a registry of the
  /// configuration goes to that registry's endpoint. Errors as above; malformed also for a URL with
  /// a user name in it.
  [[nodiscard]] Result<std::string> origin_of_url(std::string_view url) const;

  /// The files of the CAs that are trusted for the URL beside the system's.
  [[nodiscard]] std::vector<std::string> ca_files_of(std::string_view url) const;

  /// Whether upstream.registries has a section for the registry.
  [[nodiscard]] bool is_configured(std::string_view registry) const;
  /// The error that a request to the registry would fail with before anything is sent: the policy,
  /// or a certificate or proxy failure of the last seconds. Success when there is none.
  /// @param can_fall_back  see UpstreamTarget; a silent name service then counts too
  [[nodiscard]] boost::system::error_code known_failure(const std::string& registry,
                                                        const std::string& repository,
                                                        bool can_fall_back = false);

  /// What the registry last asked for when it refused the repository; nullopt when it has not.
  [[nodiscard]] std::optional<AuthChallenge> last_challenge(const std::string& registry,
                                                            const std::string& repository) const;

  /// Like pause_left(), but also after requests that ignore pauses.
  [[nodiscard]] Duration retry_after_left(const std::string& origin) const;
  /// The body of the registry's last 429 to callers with this Authorization; may be empty.
  [[nodiscard]] std::string limit_text(const std::string& registry,
                                       const std::string& authorization) const;

  /// A client was served from the repository, so no credential is missing for it.
  void note_served(const std::string& registry, const std::string& repository);

  /// Called once for each new failure that makes clients fall back.
  void on_failure(UpstreamFailures::Listener listener);
  [[nodiscard]] std::vector<UpstreamFailure> recent_failures() const;
  /// Settings that cannot be used: proxies and the Docker config.json.
  [[nodiscard]] std::vector<std::string> settings_problems() const;
  /// What was wrong with the Docker config.json when it was last read; empty if nothing was.
  [[nodiscard]] std::string credential_problem() const;

  /// Opens a connection to the registry while the caller finds out whether it has to ask there: the
  /// next request need not wait for TCP and TLS. Nothing is sent; what goes wrong that request
  /// says.
  void connect_ahead(std::string_view registry);
  [[nodiscard]] std::unique_ptr<UpstreamRequest> get(UpstreamTarget target);
  [[nodiscard]] std::unique_ptr<UpstreamRequest> head(UpstreamTarget target);
  /// Any method, for raw targets.
  [[nodiscard]] std::unique_ptr<UpstreamRequest> request(std::string method, UpstreamTarget target);
  /// Creates head(target) on demand, under the present settings. May outlive the driver.
  using DeferredRequest = std::function<std::unique_ptr<UpstreamRequest>()>;
  [[nodiscard]] DeferredRequest deferred_head(UpstreamTarget target);

  /// Called when a registry asked for a pause under a credential that other nodes may use, too: not
  /// a caller's own, not a token. A redirect's target is no registry.
  /// @param credential  a hash of the user name; 0: none was used
  using PauseListener =
      std::function<void(const std::string& origin, std::uint64_t credential, Duration remaining)>;
  void on_pause(PauseListener listener);
  /// Another node was asked for one. A tenth at most is added, as to own ones.
  void pause(const std::string& origin, std::uint64_t credential, Duration remaining);
  /// The longest remaining pause of "scheme://host:port" under any credential; zero if none.
  [[nodiscard]] Duration pause_left(const std::string& origin) const;

  /// Charges the bodies of later requests to `limit`, and delays their reads to keep its rate. The
  /// delay counts toward no timeout of the request. Heads and logins never wait.
  void limit_downloads(std::shared_ptr<RateLimit> limit);
  /// Keeps the bodies of later requests from queueing at the link: see ReceiveWindows.
  void share_link(std::function<LinkUse()> link_use);

  /// Replaces credentials, endpoints and rules; running requests finish under the old ones.
  void reconfigure(UpstreamConfig config);

  struct Stats {
    std::uint64_t connects = 0;  ///< TCP connections made
    std::uint64_t requests = 0;  ///< HTTP requests sent, redirects and token requests included
    std::uint64_t redirects = 0;
    std::size_t idle_connections = 0;
  };
  [[nodiscard]] Stats stats() const;

 private:
  std::unique_ptr<UpstreamServices> services_;
};

}  // namespace waggle::mirror
