// Follows a collection of the Kubernetes API: lists it in pages, then watches it. A core.
#pragma once

#include "base/backoff.hpp"
#include "base/error.hpp"
#include "base/time.hpp"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace waggle::k8s {

/// One request at a time. Contract: a list request is followed by handle_page, and a watch by any
/// number of handle_event and one handle_watch_end.
/// @source  "Efficient detection of changes" in Kubernetes' API concepts
class ListWatch {
 public:
  static constexpr BackoffPolicy retry_policy{std::chrono::seconds(1), std::chrono::seconds(30)};
  /// A page is parsed on the event loop, so it is small.
  static constexpr unsigned page_objects_max = 100;

  class Sink {
   public:
    virtual ~Sink() = default;
    virtual void begin_list() = 0;
    virtual void put(const nlohmann::json& object) = 0;
    virtual void erase(const nlohmann::json& object) = 0;
    /// Only the objects since begin_list() exist.
    virtual void end_list() = 0;
  };
  struct Request {
    std::string target;
    bool is_watch = false;
  };

  /// @param path  of the collection, perhaps with a query  @param sink  must outlive the object
  ListWatch(const std::string& path, Sink& sink)
      : path_(path + (path.contains('?') ? "&" : "?")), sink_(sink) {}

  [[nodiscard]] std::optional<Request> poll_request(TimePoint now);
  void handle_page(TimePoint now, const Result<std::string>& body);
  /// @param line  of the watch's answer  @return false if the watch is of no further use
  [[nodiscard]] bool handle_event(std::string_view line);
  void handle_watch_end(TimePoint now, const boost::system::error_code& error);

  /// True while the sink has all objects, and their changes are followed.
  [[nodiscard]] bool is_current() const { return !version_.empty(); }
  /// Of the latest request.
  [[nodiscard]] const boost::system::error_code& error() const { return error_; }

 private:
  void fail(TimePoint now, const boost::system::error_code& error);

  std::string path_;
  Sink& sink_;
  std::string version_;    ///< from which a watch continues; empty: a list is needed
  std::string next_page_;  ///< of a list that has begun
  bool is_asking_ = false;
  TimePoint due_{};
  Backoff backoff_{retry_policy};
  boost::system::error_code error_;
};

/// Keeps what `read` makes of each object. A new list takes effect only when it is complete.
template <typename Value>
class ObjectMap final : public ListWatch::Sink {
 public:
  using Values = std::map<std::string, Value>;
  using Read = std::function<std::pair<std::string, Value>(const nlohmann::json&)>;

  explicit ObjectMap(Read read) : read_(std::move(read)) {}

  void begin_list() override { listed_.emplace(); }
  void put(const nlohmann::json& object) override {
    auto [key, value] = read_(object);
    Values& values = listed_ ? *listed_ : values_;
    const auto [entry, is_new] = values.try_emplace(std::move(key), value);
    if (!listed_ && (is_new || entry->second != value)) has_news_ = true;
    entry->second = std::move(value);
  }
  void erase(const nlohmann::json& object) override {
    if (values_.erase(read_(object).first) > 0) has_news_ = true;
  }
  void end_list() override {
    values_ = std::exchange(listed_, std::nullopt).value_or(Values());
    has_news_ = true;
  }

  [[nodiscard]] const Values& values() const { return values_; }
  /// True if values() may have changed since the last call. False before the first list.
  [[nodiscard]] bool take_news() { return std::exchange(has_news_, false); }

 private:
  Read read_;
  Values values_;
  std::optional<Values> listed_;
  bool has_news_ = false;
};

}  // namespace waggle::k8s
