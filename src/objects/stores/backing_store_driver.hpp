// The server behind one backed bucket, in the terms of S3: signed requests to it, and requests that
// are passed on.
#pragma once

#include "base/time.hpp"
#include "http/client/upstream_driver.hpp"
#include "objects/api/s3_call_driver.hpp"
#include "objects/s3/listing.hpp"
#include "objects/s3/signer.hpp"
#include "objects/stores/provider.hpp"

#include <boost/asio/awaitable.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace waggle::mirror::s3 {

/// Where a request to a store names the bucket.
enum class Addressing : std::uint8_t { detect, path, virtual_hosted };

/// One entry of `objects.buckets`.
struct StoreConfig {
  std::string name;  ///< that clients use
  std::string endpoint;
  std::string bucket;  ///< at the store; never empty
  std::string region = "us-east-1";
  std::string credentials_file;
  bool uses_instance_role = false;
  std::optional<Duration> revalidate = std::chrono::seconds(1);  ///< nullopt: never
  bool is_read_only = false;
  Addressing addressing = Addressing::detect;
  /// How long after `revalidate` cached objects are served while the store fails.
  Duration stale_if_error{};
  bool keeps_uploads = true;  ///< what clients upload is also cached
  Provider provider = Provider::s3;
  bool is_anonymous = false;  ///< requests carry no credentials, whatever the environment offers
};

/// All calls on the node's thread. Requests may outlive the call that made them, not the store.
class BackingStore {
 public:
  virtual ~BackingStore() = default;

  [[nodiscard]] virtual const StoreConfig& config() const = 0;
  /// False for Azure, and for GCS without an HMAC key.
  [[nodiscard]] virtual bool takes_writes() { return true; }
  /// See CredentialSource::doubt().
  [[nodiscard]] virtual std::string credentials_doubt() { return {}; }
  /// True if requests carry no credentials, because none are configured or the bucket is anonymous.
  [[nodiscard]] virtual bool is_unsigned() const { return false; }
  /// The next request reads the credentials file again.
  virtual void reread_credentials() = 0;
  /// A GET or HEAD that is not started yet. start() gets credentials, signs, and returns the first
  /// response whatever its status, with UpstreamHead::headers. It repeats the request by itself for
  /// expired credentials, a wrong region or a skewed clock. See StoreRequest::wants_stored_bytes.
  /// @param demand  see UpstreamTarget
  [[nodiscard]] virtual std::unique_ptr<UpstreamRequest> request(std::string method,
                                                                 std::string key, Fields query,
                                                                 Fields headers, Demand demand) = 0;
  /// The same for a GET of the object's first byte that is signed with a caller's credentials, or
  /// with none. A HEAD would not prove the right to read: it needs no `kms:Decrypt`.
  [[nodiscard]] virtual std::unique_ptr<UpstreamRequest> read_as(Credentials caller,
                                                                 std::string key) = 0;
  /// One page of the keys below `prefix`, or an error that can be shown to a user. Throttling,
  /// server errors and malformed pages are retried for about 7 s.
  virtual boost::asio::awaitable<std::variant<Listing, Error>> list(std::string prefix,
                                                                    std::string token) = 0;
  /// Sends the client's request to the store, and the response to the client; both bodies are
  /// streamed. @pre a copy source is a bucket at the same endpoint, named as the store does
  virtual boost::asio::awaitable<void> forward(Call* call) = 0;
};

struct StoreServices {
  boost::asio::any_io_executor executor;
  UpstreamDriver* upstream = nullptr;                            ///< outlives the stores
  std::map<std::string, std::string> environment;                ///< the cloud SDKs' variables
  std::function<void(const Result<UpstreamHead>&)> on_response;  ///< for metrics
  std::function<void(const std::string&)> warn;                  ///< writes a log line
};

[[nodiscard]] std::unique_ptr<BackingStore> open_backing_store(StoreConfig config,
                                                               StoreServices services);

}  // namespace waggle::mirror::s3
