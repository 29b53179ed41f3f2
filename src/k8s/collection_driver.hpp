// A collection of the Kubernetes API, kept current in memory.
#pragma once

#include "base/io/async_driver.hpp"
#include "k8s/api_driver.hpp"
#include "k8s/list_watch.hpp"

#include <boost/asio/any_io_executor.hpp>

namespace waggle::k8s {

/// All calls on the executor's thread.
template <typename Value>
class Collection {
 public:
  /// @param path  see ListWatch
  Collection(const boost::asio::any_io_executor& executor, const ApiConfig& config,
             const std::string& path, ObjectMap<Value>::Read read)
      : objects_(std::move(read)), core_(path, objects_), api_(executor, config) {}

  /// Call it every second or so.
  void upkeep() {
    auto request = core_.poll_request(steady_now());
    if (!request) return;
    if (request->is_watch) {
      return api_.async_events(
          std::move(request->target),
          [this](std::string_view line) { return core_.handle_event(line); },
          [this](const Result<void>& end) { core_.handle_watch_end(steady_now(), end.error()); });
    }
    api_.async_request("GET", request->target, {}, [this](const Result<ApiAnswer>& page) {
      core_.handle_page(steady_now(), page ? Result<std::string>(page->body) : page.error());
      upkeep();
    });
  }

  [[nodiscard]] ObjectMap<Value>& objects() { return objects_; }
  [[nodiscard]] const ListWatch& state() const { return core_; }

 private:
  ObjectMap<Value> objects_;
  ListWatch core_;
  ApiDriver api_;  ///< last: its callbacks touch the rest
};

}  // namespace waggle::k8s
