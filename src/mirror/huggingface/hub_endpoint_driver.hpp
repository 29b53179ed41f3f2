// Requests to the Hugging Face Hub: its address, its redirects, and the pauses that it asks for.
#pragma once

#include "content/shared_lookups.hpp"
#include "http/client/upstream_driver.hpp"
#include "http/url.hpp"
#include "mirror/huggingface/hub_record.hpp"

#include <boost/asio/awaitable.hpp>

#include <functional>
#include <memory>
#include <string>

namespace waggle::mirror {

/// Clients do not time API calls out, and a large listing or commit takes long.
inline constexpr Duration hub_api_silence_max = std::chrono::minutes(5);

/// A client without a time limit waits out a pause of this length. A longer one is passed on.
inline constexpr Duration hub_pause_wait_max = std::chrono::seconds(70);

/// Who asks the Hub.
struct HubCaller {
  std::string authorization;  ///< the header's value; empty: nobody
  /// The client sent it, so the Hub is asked again from time to time whether it still holds.
  bool is_clients = false;
  /// Stored listings answer in the Hub's place, the pinned ones first.
  bool is_offline = false;
  /// An operator may use the listing of a repository that was public, though the Hub has closed it.
  bool keeps_public_access = false;
  /// A longer pause of the Hub is passed on, even if the caller would wait as long for an answer.
  Duration pause_max = Duration::max();
  /// It asks only about files at or below this path, so a listing of just those may answer it.
  std::string folder{};
  Demand demand{};  ///< of the client for which it asks

  /// A hash that stands for the token in names. Callers of one scope share the Hub's answers.
  [[nodiscard]] std::string scope() const;
  /// The scope of pauses for a request. The Hub limits API calls apart from downloads.
  [[nodiscard]] std::string quota_of(std::string_view target) const {
    return target.starts_with("/api/") ? scope() + " api" : scope();
  }
};

/// A response with what the redirects before it said.
struct HubResponse {
  HubRecord record;
  UpstreamHead head;                         ///< of the last response
  std::unique_ptr<UpstreamRequest> request;  ///< for its body
  bool has_linked_tag = false;               ///< the hash is from X-Linked-Etag
};

/// All calls on the node's thread. The object must outlive its coroutines.
class HubEndpoint {
 public:
  using HeadCounter = std::function<void(const Result<UpstreamHead>&)>;

  /// @param url  without a trailing slash
  /// @param upstream, lookups  must outlive the object
  HubEndpoint(std::string url, UpstreamDriver& upstream, content::SharedLookups& lookups,
              HeadCounter count);

  [[nodiscard]] const std::string& url() const { return url_; }
  [[nodiscard]] UpstreamDriver& upstream() const { return upstream_; }
  /// `text` as a path below the endpoint if it is a URL or a path there; else nullopt.
  [[nodiscard]] std::optional<std::string> own_path(std::string_view text) const;

  /// Sends a HEAD or GET and follows redirects; a HEAD ends as soon as the file is described. The
  /// token goes to the Hub's own origin only. A 429 starts a pause. 408 and 5xx fail as
  /// unavailable.
  [[nodiscard]] boost::asio::awaitable<Result<HubResponse>> ask(std::string method,
                                                                std::string target,
                                                                HubCaller caller);

  /// Tells all nodes that the Hub wants no request of this scope for a while.
  void pause(const std::string& scope, std::optional<Duration> retry_after);
  /// What is left of the scope's pause, which any node may have begun; zero if there is none.
  [[nodiscard]] Duration pause_left(const std::string& scope) const;
  /// For how long no request may be sent. No client waits out a long pause, so that one holds
  /// requests back only for a second, and the Hub may then say otherwise.
  [[nodiscard]] Duration hold_left(const std::string& scope) const;
  /// The Hub has served a request of this scope.
  void end_long_pause(const std::string& scope);

 private:
  struct Pause {
    Duration length{};
    Duration left{};
  };

  [[nodiscard]] Pause pause_of(const std::string& scope) const;
  void keep_pause(const std::string& scope, Duration length);

  std::string url_;
  UpstreamDriver& upstream_;
  content::SharedLookups& lookups_;
  HeadCounter count_;
};

}  // namespace waggle::mirror
