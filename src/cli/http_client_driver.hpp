// The blocking HTTP client of `waggle`, for the ops API, waggled's listeners and S3 servers. It
// uses no proxy and follows no redirect, so a token goes nowhere else.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "http/url.hpp"
#include "objects/s3/signer.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::cli {

struct ApiReply {
  unsigned status = 0;
  std::string body;
};

/// The users' socket, if there is one and the caller may not open the operator's; else that one.
[[nodiscard]] std::string default_api(const std::string& operator_socket);

/// One request, at most 10 s. @param api  "/run/waggle/waggle.sock" or "http://127.0.0.1:30004"
/// Errors: whatever the system says of connecting, reading and writing; malformed for an `api` of
/// neither form. @param authorization  the header's value; sent over a unix socket only
/// @param is_cancelled  asked while waiting; true fails the call with operation_aborted
[[nodiscard]] Result<ApiReply> call_api(const std::string& api, const std::string& method,
                                        const std::string& path,
                                        const std::string& authorization = {},
                                        const std::function<bool()>& is_cancelled = {});

/// GETs a stream, such as one of server-sent events. After the status 200, `take` gets an empty
/// piece and then each piece of the body, until it returns false or nothing arrives for 45 s. The
/// body of any other status is returned. Errors as for call_api.
[[nodiscard]] Result<ApiReply> stream_api(const std::string& api, const std::string& path,
                                          const std::string& last_event_id,
                                          const std::function<bool(std::string_view)>& take,
                                          const std::function<bool()>& is_cancelled);

struct MirrorAccess {
  mirror::Url url;
  std::string token;  ///< sent as a bearer token; empty: none
  /// For each connect, read and write. The mirror itself waits up to 70 s for the Hub.
  std::chrono::seconds timeout{120};
  /// If so, a refused connection means a restart, and otherwise a wrong address.
  bool has_answered = false;
  /// Set: requests are signed with Signature Version 4.
  std::optional<mirror::s3::Credentials> credentials{};
  std::string region{};
  /// Objects come as they are stored, also from a store that would decompress them.
  bool accepts_gzip = false;

  /// "http://127.0.0.1:30002"
  [[nodiscard]] std::string shown() const {
    return (url.origin.tls ? "https://" : "http://") + url.origin.authority();
  }
};

/// The bytes of `memory`, then `file_bytes` of a file. It owns neither.
struct MirrorBody {
  std::vector<ByteView> memory{};
  int file = -1;
  std::uint64_t file_offset = 0;
  std::uint64_t file_bytes = 0;
  /// If set, is told how many bytes this attempt has sent so far.
  std::function<void(std::uint64_t)> on_sent{};
  /// So many further bytes come from `produce`. An empty piece breaks the request off.
  std::uint64_t produced_bytes = 0;
  std::function<ByteView()> produce{};

  [[nodiscard]] std::uint64_t size() const;
};

/// POSTs a body, for as long as that takes. Errors as for call_api.
[[nodiscard]] Result<ApiReply> upload_to_api(const std::string& api, const std::string& path,
                                             MirrorBody body);

struct MirrorRequest {
  std::string method;
  std::string target;  ///< below the URL's path
  mirror::s3::Fields headers{};
  MirrorBody body{};
};

struct MirrorHead {
  unsigned status = 0;
  std::map<std::string, std::string> headers;  ///< by lower-case name

  /// Empty if there is none.
  [[nodiscard]] std::string header(const std::string& name) const;
};

class HttpStream;

/// A connection to one of waggled's listeners, or to an S3 server. Unlike UpstreamDriver it waits
/// out a stalled body: the mirror stalls while the cluster changes fetchers or verifies a file.
class MirrorConnection {
 public:
  /// @param is_cancelled  asked while waiting; true fails the call with operation_aborted
  explicit MirrorConnection(MirrorAccess access, std::function<bool()> is_cancelled = {});
  ~MirrorConnection();
  MirrorConnection(const MirrorConnection&) = delete;
  MirrorConnection& operator=(const MirrorConnection&) = delete;

  /// Sends the request and reads the head of the answer. Connects if it has to.
  /// Fails with BaseError::truncated if the body's file cannot be read.
  [[nodiscard]] Result<MirrorHead> request(const MirrorRequest& request);
  /// The next bytes of the body, valid until the next call; empty at its end.
  [[nodiscard]] Result<ByteView> read();

 private:
  MirrorAccess access_;
  std::unique_ptr<HttpStream> stream_;
};

}  // namespace waggle::cli
