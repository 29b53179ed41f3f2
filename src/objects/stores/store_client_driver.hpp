// Signed requests to one bucket at a backing store. The client learns the bucket's region, the
// store's clock and its addressing style from refusals.
#pragma once

#include "http/client/upstream_driver.hpp"
#include "http/url.hpp"
#include "objects/s3/signer.hpp"
#include "objects/stores/backing_store_driver.hpp"
#include "objects/stores/credential_source_driver.hpp"
#include "objects/stores/store_messages.hpp"

#include <boost/asio/awaitable.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace waggle::mirror::s3 {

/// For requests that may take the store minutes: uploads, copies, listings.
inline constexpr Duration store_silence_max = std::chrono::minutes(10);

/// A request body that is produced while it is sent.
class UploadSource {
 public:
  virtual ~UploadSource() = default;
  [[nodiscard]] virtual std::uint64_t size() const = 0;
  /// As UpstreamTarget::body_source.
  virtual boost::asio::awaitable<Result<std::size_t>> read(MutableByteView buffer) = 0;
  /// Starts again from the first byte; false if that is impossible.
  [[nodiscard]] virtual bool rewind() = 0;
};

struct StoreRequest {
  std::string method;
  std::string key;  ///< empty: the bucket
  Fields query;
  Fields headers;
  Fields unsigned_headers;
  std::string payload_hash;  ///< empty: unsigned, or that of no bytes if there is no body
  std::string body;
  UploadSource* source = nullptr;  ///< in place of `body`; must outlive start()
  Duration silence_max{};          ///< see UpstreamTarget
  bool is_patient = false;         ///< likewise
  Demand demand{};                 ///< likewise
  /// In place of the node's credentials. Without an access key the request is not signed.
  std::optional<Credentials> caller{};
  unsigned retries_max = 0;  ///< after throttling or a server error; only for reads
  /// The object is wanted as it is stored, also if the store would decompress it. The response then
  /// has ObjectVersion::transcoded_mark.
  bool wants_stored_bytes = false;
};

/// Contract: owned by a shared_ptr; one thread.
class StoreClient : public std::enable_shared_from_this<StoreClient> {
 public:
  StoreClient(StoreConfig config, StoreServices services);

  [[nodiscard]] const StoreConfig& config() const { return config_; }
  /// See BackingStore::request(). The body of a refusal is StoreRefusal::error.
  [[nodiscard]] std::unique_ptr<UpstreamRequest> request(StoreRequest request);
  /// What a client is told about a request that got no complete response.
  [[nodiscard]] Error failure(boost::system::error_code error) const;
  [[nodiscard]] bool takes_writes();
  [[nodiscard]] std::string credentials_doubt();
  [[nodiscard]] bool is_unsigned() const { return credentials_->is_empty(); }
  void reread_credentials();
  /// Later requests fail, and the services are not used again.
  void stop();

 private:
  class Attempts;
  class Handle;

  /// What a request was signed with.
  struct Signing {
    Credentials credentials;
    std::string region;
    std::int64_t unix_seconds = 0;
    bool is_virtual = false;  ///< the bucket is in the host name
  };
  [[nodiscard]] Origin origin_for(bool is_virtual) const;
  /// True if a refusal in path style may be about the style, and probes should find that out.
  [[nodiscard]] bool doubts_path_style() const;
  void note_path_style_refused();
  [[nodiscard]] UpstreamTarget signed_target(const StoreRequest& request,
                                             const Signing& signing) const;
  /// @return true if the request has a chance with the region or the clock that the store names
  bool learn(const StoreRefusal& refusal, const UpstreamHead& head, const Signing& signing);
  /// The CAs for a source of credentials: those of its URL, the store's, and AWS_CA_BUNDLE.
  [[nodiscard]] std::vector<std::string> credential_authorities(const std::string& url) const;
  /// Logs at most one line for each `subject` in ten minutes.
  void warn(const std::string& subject, const std::string& message);
  void warn_refused(const StoreRequest& request, const StoreRefusal& refusal, bool is_signed);

  StoreConfig config_;
  StoreServices services_;
  Url endpoint_;  ///< its target is the path prefix, without a final slash
  std::string region_;
  std::int64_t clock_offset_seconds_ = 0;
  bool is_virtual_;
  /// What the store has shown about requests in path style.
  enum class PathStyle : std::uint8_t { unknown, accepted, refused };
  PathStyle path_style_ = PathStyle::unknown;
  TimePoint next_probe_;
  /// The store has declared an object as transcoded. Other stores are not offered gzip without
  /// cause, because a proxy in front of them might compress what is stored plain.
  bool is_transcoding_ = false;
  std::vector<std::string> ca_bundle_;  ///< AWS_CA_BUNDLE, if it is set
  std::shared_ptr<CredentialSource> credentials_;
  std::map<std::string, TimePoint> warned_;
};

/// A response with its whole body.
struct StoreReply {
  UpstreamHead head;
  std::string body;
};
/// Starts the request and reads its response. `request` must outlive the coroutine.
boost::asio::awaitable<Result<StoreReply>> read_store_reply(UpstreamRequest* request);
/// The error that a reply stands for; nullopt if it is a success. A 200 may hold an error too.
[[nodiscard]] std::optional<Error> error_in(const StoreReply& reply);

}  // namespace waggle::mirror::s3
