// A blocking HTTP connection to one of waggled's mirrors. It uses no proxy and follows no redirect,
// so a token goes nowhere else. Unlike UpstreamDriver it waits out a stalled body: the mirror
// stalls while the cluster changes fetchers or proves a file.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "http/url.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

namespace waggle::cli {

struct MirrorAccess {
  mirror::Url url;
  std::string token;  ///< sent as a bearer token; empty: none
  /// For each connect, read and write. The mirror itself waits up to 70 s for the Hub.
  std::chrono::seconds timeout{120};
  /// If so, a refused connection means a restart, and otherwise a wrong address.
  bool has_answered = false;

  /// "http://127.0.0.1:30002"
  [[nodiscard]] std::string shown() const { return "http://" + url.origin.authority(); }
};

struct MirrorHead {
  unsigned status = 0;
  std::map<std::string, std::string> headers;  ///< by lower-case name

  /// Empty if there is none.
  [[nodiscard]] std::string header(const std::string& name) const;
};

class MirrorConnection {
 public:
  /// @param is_cancelled  asked while waiting; true fails the call with operation_aborted
  explicit MirrorConnection(MirrorAccess access, std::function<bool()> is_cancelled = {});
  ~MirrorConnection();
  MirrorConnection(const MirrorConnection&) = delete;
  MirrorConnection& operator=(const MirrorConnection&) = delete;

  /// Sends a GET or HEAD and reads the head of the answer. Connects if it has to.
  /// @param target  below the URL's path  @param offset  of the first byte wanted
  [[nodiscard]] Result<MirrorHead> request(const std::string& method, const std::string& target,
                                           std::uint64_t offset = 0);
  /// The next bytes of the body, valid until the next call; empty at its end.
  [[nodiscard]] Result<ByteView> read();

 private:
  class Stream;
  std::unique_ptr<Stream> stream_;
};

}  // namespace waggle::cli
