// Any failure leads to a new list, because the server may have forgotten the version meanwhile.
#include "k8s/list_watch.hpp"

#include "http/url.hpp"
#include "k8s/error.hpp"
#include "k8s/json_fields.hpp"

namespace waggle::k8s {

std::optional<ListWatch::Request> ListWatch::poll_request(TimePoint now) {
  if (is_asking_ || now < due_) return std::nullopt;
  is_asking_ = true;
  if (is_current()) {
    due_ = now + retry_policy.delay_min;  // if the server ends it at once
    return Request{path_ + "allowWatchBookmarks=true&resourceVersion=" + version_, true};
  }
  std::string target = path_ + "limit=" + std::to_string(page_objects_max);
  if (next_page_.empty()) sink_.begin_list();
  if (!next_page_.empty()) target += "&continue=" + mirror::encode_component(next_page_);
  return Request{std::move(target)};
}

void ListWatch::handle_page(TimePoint now, const Result<std::string>& body) {
  is_asking_ = false;
  if (!body) return fail(now, body.error());
  const nlohmann::json page = parse_json(*body);
  const std::string version = metadata_in(page, "resourceVersion");
  if (version.empty()) return fail(now, K8sError::malformed);
  for (const nlohmann::json& object : field_in(page, "items")) sink_.put(object);
  error_ = {};
  next_page_ = metadata_in(page, "continue");
  if (!next_page_.empty()) return;
  sink_.end_list();
  version_ = version;
}

bool ListWatch::handle_event(std::string_view line) {
  const nlohmann::json event = parse_json(line);
  const nlohmann::json& object = field_in(event, "object");
  const std::string type = text_in(event, "type");
  version_ = type == "ERROR" ? "" : metadata_in(object, "resourceVersion");
  if (version_.empty()) return false;
  if (type == "ADDED" || type == "MODIFIED") sink_.put(object);
  if (type == "DELETED") sink_.erase(object);
  backoff_.reset();
  return true;
}

void ListWatch::handle_watch_end(TimePoint now, const boost::system::error_code& error) {
  is_asking_ = false;
  if (error || !is_current()) return fail(now, error);
  backoff_.reset();
}

void ListWatch::fail(TimePoint now, const boost::system::error_code& error) {
  error_ = error;
  version_.clear();
  next_page_.clear();
  due_ = now + backoff_.next_delay();
}

}  // namespace waggle::k8s
