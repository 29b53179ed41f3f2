// The credentials of one backing store, kept current.
#pragma once

#include "base/backoff.hpp"
#include "base/time.hpp"
#include "http/client/upstream_driver.hpp"
#include "objects/stores/cloud_credentials.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace waggle::mirror::s3 {

/// Reads the plan's file of credentials, and sends no request: a usable role counts as empty
/// credentials. A problem begins with the path.
[[nodiscard]] CredentialsOrProblem inspect_credentials_file(const CredentialPlan& plan);

/// A file is read again after a second. Temporary credentials are refreshed in the background when
/// they are used near their end. While that fails, the last ones stay in use.
/// Contract: owned by a shared_ptr; one thread.
class CredentialSource : public std::enable_shared_from_this<CredentialSource> {
 public:
  /// Gets the credentials, or MirrorError::unavailable while is_unavailable(), or else
  /// no_credential.
  using Waiter = std::function<void(Result<Credentials>)>;
  /// Returns the files of the CAs to trust for a URL, beside the system's.
  using Authorities = std::function<std::vector<std::string>(const std::string& url)>;

  /// @param warn  is told once about each new problem
  CredentialSource(boost::asio::any_io_executor executor, CredentialPlan plan,
                   std::function<void(const std::string&)> warn, Authorities authorities);

  /// The credentials if nothing has to be waited for. Empty ones: do not sign.
  [[nodiscard]] std::optional<Result<Credentials>> current();
  /// Calls `waiter` when the running refresh ends. @pre current() has just returned nullopt
  void await_refresh(Waiter waiter) { waiters_.push_back(std::move(waiter)); }
  /// The store has refused `used`, so current() looks for newer ones.
  /// @param is_invalid  the refusal is not merely for a lack of permission
  void note_refused(const Credentials& used, bool is_invalid);
  void note_accepted(const Credentials& used) {
    if (!was_accepted_ && held_ && held_->credentials == used) was_accepted_ = true;
  }
  /// The next current() reads the source's files.
  void reread_file() { next_read_ = {}; }
  /// Ends a running refresh; `warn` and `authorities` are not called again.
  void stop();
  [[nodiscard]] const std::string& description() const { return active().description; }
  /// True if the last refresh failed because its server was throttling, failing or unreachable.
  [[nodiscard]] bool is_unavailable() const { return is_unavailable_; }
  [[nodiscard]] bool has_expired() const;
  /// True if current() has last found that there is nothing to sign with.
  [[nodiscard]] bool is_empty() const { return held_ && held_->credentials == Credentials(); }
  /// doubt_about() the credentials that were last read from a file or a variable, with their
  /// source.
  [[nodiscard]] std::string doubt() const;

 private:
  struct Reply {
    unsigned status = 0;
    std::string body;
    std::string problem;  ///< not empty: there is no response
    boost::system::error_code error;
  };

  /// Where the first credentials of a refresh come from.
  [[nodiscard]] const CredentialPlan& active() const { return role_ ? role_->source : plan_; }
  /// True if credentials come from requests, and not straight from a file or the environment.
  [[nodiscard]] bool is_fetched() const { return role_ || !plan_.url.empty(); }
  void read_files();
  static boost::asio::awaitable<void> refresh(std::shared_ptr<CredentialSource> self);
  /// Retries briefly if the server throttles or fails.
  boost::asio::awaitable<Reply> ask(std::string method, UpstreamTarget target);
  boost::asio::awaitable<Reply> ask_once(std::string method, UpstreamTarget target);
  /// @param secret  is left out of a problem
  boost::asio::awaitable<CredentialsOrProblem> ask_sts(UpstreamTarget target, std::string secret);
  boost::asio::awaitable<CredentialsOrProblem> assume_role(std::string form, Credentials source);
  boost::asio::awaitable<CredentialsOrProblem> assume_web_identity();
  boost::asio::awaitable<CredentialsOrProblem> ask_container_endpoint();
  boost::asio::awaitable<CredentialsOrProblem> ask_metadata_service();
  boost::asio::awaitable<CredentialsOrProblem> fetch_access_token();
  boost::asio::awaitable<CredentialsOrProblem> ask_token_server(UpstreamTarget target);
  void accept(CredentialsOrProblem fetched);
  void note_problem(std::string problem);
  [[nodiscard]] Result<Credentials> held() const;

  boost::asio::any_io_executor executor_;
  CredentialPlan plan_;
  std::function<void(const std::string&)> warn_;
  Authorities authorities_;
  std::optional<RoleChain> role_;  ///< does not change during a refresh
  std::string role_text_;          ///< the files from which role_ was planned
  /// Its own clients, by origin: the node's must keep refusing the metadata address.
  std::map<std::string, UpstreamDriver> upstreams_;
  std::unique_ptr<UpstreamRequest> request_;
  std::optional<ExpiringCredentials> held_;
  std::string problem_;  ///< of the last attempt
  TimePoint next_read_;
  TimePoint next_refresh_;
  TimePoint next_forced_refresh_;
  Backoff backoff_{BackoffPolicy{std::chrono::seconds(1), std::chrono::seconds(30)}};
  bool is_refreshing_ = false;
  bool was_refused_ = false;
  bool was_accepted_ = false;  ///< since the last refusal that forced a refresh
  bool is_unavailable_ = false;
  bool is_stopped_ = false;
  std::vector<Waiter> waiters_;
};

}  // namespace waggle::mirror::s3
