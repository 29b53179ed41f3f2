// Where an object without a known sha256 is read, and a range of one version of it as a stream.
#pragma once

#include "base/time.hpp"
#include "content/origin_control_driver.hpp"
#include "content/origin_driver.hpp"
#include "content/read_report.hpp"
#include "content/segments/object_version.hpp"
#include "content/versions/resolution.hpp"
#include "http/client/upstream_driver.hpp"

#include <boost/asio/awaitable.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace waggle::mirror {

/// The version that a request to an S3 server asks for. Empty fields are not sent.
struct WantedVersion {
  std::string etag;  ///< for If-Match
  std::string id;    ///< see ObjectVersion::id()
  Demand demand{};   ///< see UpstreamTarget
};

/// Immutable. It may hold a signed URL or a client's credential, which only hashes of leave the
/// node.
struct ObjectSource {
  /// Names the object. It is the same for everybody who may read it.
  std::string identity;
  /// The identity and the credential. Whoever has the same text may have the server's answer.
  std::string question;
  std::optional<Duration> revalidate;  ///< how long that answer holds; nullopt: for good
  Duration stale_if_error{};           ///< how much longer, while the server fails
  content::ContentLabel label;         ///< its name for users, and its protocol
  content::Supply supply;
  content::Subject subject;
  std::string server;                         ///< see content::Origin::id()
  content::OriginControl* control = nullptr;  ///< outlives all requests
  /// An S3 server has HEAD and honours If-Match. A signed URL is good for GET only.
  bool is_s3 = false;
  /// Other nodes ask with other signatures, so each of them gets its own answer from the server.
  bool is_personal = false;
  /// Even small reads are kept, because other nodes will read them too.
  bool always_shares = false;
  /// Small objects and tails go into records, and segments displace no images and models.
  bool is_dataset = false;
  bool is_unread = false;  ///< see content::CachedRecord::is_unread

  /// The hash of the question.
  [[nodiscard]] Digest name() const { return sha256_of(as_bytes(question)); }

  /// A GET that is not started yet, or without a range a HEAD. A range that is open from 0 is not
  /// sent.
  std::function<std::unique_ptr<UpstreamRequest>(const std::optional<RangeSpec>& range,
                                                 const WantedVersion& wanted)>
      request;
  /// content::Subject::changed_by() the object, if its subject is writable.
  std::function<std::vector<content::SubjectId>()> changed_subjects;
  /// Is told every response, and every count of body bytes.
  std::function<void(const Result<UpstreamHead>&)> on_response;
  std::function<void(std::uint64_t)> on_bytes;
  /// Is told the digest of each segment that this node has fetched.
  std::function<void(const Digest&)> on_segment;

  /// True if the server has lately shown a request quota.
  [[nodiscard]] bool has_quota() const {
    return control->advise(server, limits::blob_bytes_max).wants_one_request;
  }
};

struct SourcedVersion {
  std::shared_ptr<const ObjectSource> source;
  std::shared_ptr<KnownVersion> known;
  Excerpt excerpt{};

  /// Names this version of the object in the cluster.
  [[nodiscard]] std::string name() const { return known->tag + source->identity; }
};

/// A GET for a range of this version. It is not started yet.
/// @param by_id  it names ObjectVersion::id(), which still works after an overwrite
[[nodiscard]] std::unique_ptr<UpstreamRequest> request_of(const SourcedVersion& object,
                                                          const ByteRange& range,
                                                          bool by_id = false);
/// MirrorError::changed if the server has another version or none.
[[nodiscard]] boost::system::error_code check_response(const Result<UpstreamHead>& head,
                                                       const ObjectVersion& version,
                                                       const ByteRange& range);

/// Bytes for one client alone. Retries failed requests briefly and throttled ones for longer, and
/// resumes a body that breaks off. It never delivers a byte of another version. One read() at a
/// time.
class RangeStream {
 public:
  /// @param started  null, or a request whose response to this range and version has begun
  RangeStream(SourcedVersion object, const ByteRange& range,
              std::unique_ptr<UpstreamRequest> started = nullptr);

  /// At least one byte; fails with MirrorError::changed if the server has another version or none.
  /// @pre !is_complete()
  boost::asio::awaitable<Result<std::size_t>> read(MutableByteView buffer);
  /// The client has bytes from another source, so a failure could no longer get a status.
  void set_patient() { is_patient_ = true; }
  /// From now on the first failure is final.
  void forbid_retries() { may_retry_ = false; }
  /// After MirrorError::changed: the next read() asks for the version by its id.
  /// @return false if the server has given it none, or if that has failed too
  [[nodiscard]] bool retry_by_id();
  [[nodiscard]] bool is_complete() const { return rest_.first > rest_.last; }
  [[nodiscard]] const ByteRange& rest() const { return rest_; }
  void cancel();

 private:
  boost::asio::awaitable<boost::system::error_code> start();

  SourcedVersion object_;
  ByteRange rest_;
  std::unique_ptr<UpstreamRequest> request_;
  std::optional<Duration> retry_after_;
  bool is_throttled_ = false;  ///< the last response was 429 or 503
  bool may_retry_ = true;
  bool is_patient_ = false;
  bool by_id_ = false;
  bool has_bytes_ = false;
  bool is_canceled_ = false;
};

}  // namespace waggle::mirror
