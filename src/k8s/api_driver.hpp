// The Kubernetes API as a pod reaches it: service account token, its CA, small requests and
// watches. Everything is optional: a node without it works.
#pragma once

#include "base/error.hpp"
#include "base/time.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::k8s {

struct ApiConfig {
  std::string host;  ///< address or name
  std::string port = "443";
  std::string token_file = "/var/run/secrets/kubernetes.io/serviceaccount/token";
  std::string ca_file = "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt";
  Duration timeout = std::chrono::seconds(10);  ///< of a whole request; of a watch's first answer
  bool only_metadata = false;  ///< lists and watches leave out the rest of each object
};
/// From KUBERNETES_SERVICE_HOST and _PORT; nullopt outside of a pod.
[[nodiscard]] std::optional<ApiConfig> api_of_this_pod();

struct ApiAnswer {
  unsigned status = 0;
  std::string body;  ///< at most 16 MiB
};

/// Each request has a connection of its own and reads the token anew, for it rotates.
/// Contract: all calls and callbacks on the executor's one thread; after the destructor none runs.
class ApiDriver {
 public:
  using Callback = std::function<void(Result<ApiAnswer>)>;

  ApiDriver(boost::asio::any_io_executor executor, ApiConfig config);
  ~ApiDriver();
  ApiDriver(const ApiDriver&) = delete;
  ApiDriver& operator=(const ApiDriver&) = delete;

  /// @param method  GET, POST (application/json) or PATCH (application/merge-patch+json)
  /// K8sError by status for anything but 2xx; the system's error when there was no answer.
  void async_request(std::string method, std::string path, std::string body, Callback done);

  /// Waits until something changes behind a list's path after `version`, or the server ends the
  /// watch (5 minutes), and a second at least. Errors as above: ask again later.
  void async_watch(std::string path, std::string version, std::function<void(Result<void>)> done);

  /// Passes on each event of a watch, one line of JSON, until `on_event` returns false or the
  /// server ends the watch. @param target  of a list, with a query that has the resource version
  void async_events(std::string target, std::function<bool(std::string_view)> on_event,
                    std::function<void(Result<void>)> done);

  /// The present token; empty when it cannot be read.
  [[nodiscard]] std::string token() const;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace waggle::k8s
