// A refusal is also recorded for `waggle explain`.
#include "mirror/huggingface/hub_reply_driver.hpp"

#include "base/files/json_text.hpp"
#include "mirror/huggingface/hub_text.hpp"

#include <nlohmann/json.hpp>

#include <utility>

namespace waggle::mirror {

namespace asio = boost::asio;

std::string hub_error_body(unsigned /*status*/, std::string_view message) {
  const nlohmann::json body = {{"error", message}};
  return dump_json(body);
}

HubReply::HubReply(HubClient& hub, const HubHandlerConfig& config, HttpExchange& exchange,
                   HubRoute route)
    : BlobAnswer(exchange, hub_patience, config.on_served),
      hub_(hub),
      config_(config),
      route_(std::move(route)) {
  set_caller(std::string(exchange.request().header("Authorization")));
  caller_.pause_max = hub_pause_wait_max;
  caller_.demand = exchange.demand();
}

void HubReply::set_caller(std::string authorization) {
  caller_.is_clients = !authorization.empty();
  caller_.authorization = std::move(authorization);
  const auto& client = exchange_.request().client;
  if (!caller_.is_clients && route_.kind != HubRoute::Kind::other && client &&
      client->is_loopback())
    caller_.authorization = config_.node_authorization();
}

asio::awaitable<void> HubReply::pass_on_refusal(const Result<HubAnswer>& answer) {
  if (!answer) return fail(answer.error());
  const HubRecord& record = answer->record;
  HeaderList headers;
  if (record.status == 429) headers = pause_headers(caller_.quota_of(route_.target()));
  if (!record.error_code.empty()) headers.emplace_back("X-Error-Code", record.error_code);
  if (!record.commit.empty()) headers.emplace_back("X-Repo-Commit", record.commit);
  served_.source = answer->source;
  return refuse(record.status, std::move(headers), hub_refusal_message(record, route_));
}

HeaderList HubReply::pause_headers(const std::string& quota) const {
  const auto left = hub_.endpoint().pause_left(quota);
  const std::string seconds = std::to_string(left / std::chrono::seconds(1) + 1);
  return {{"Retry-After", seconds}, {"RateLimit", "\"api\";r=0;t=" + seconds}};
}

asio::awaitable<void> HubReply::fail(error_code error) {
  served_.source.reset();
  const std::string& hub = hub_.endpoint().url();
  const auto refusal = refusal_of(error, "", "the address that " + hub + " redirects to");
  if (refusal) return refuse(502, {}, "waggle: " + refusal->message + "; " + refusal->hint);
  if (error == MirrorError::rejected)
    return refuse(502, {}, "waggle: the bytes from " + hub + " do not match the file's hash");
  const error_code cause = reader_ != nullptr ? upstream_error() : error;
  if (is_passing(cause)) served_.source = content::Source::upstream;
  if (cause == MirrorError::rate_limited)
    return refuse(429, pause_headers(caller_.scope()),
                  "waggle: " + hub + " limits the request rate");
  return refuse(504, {},
                "waggle: no node has this file, and " + hub + " failed: " + error.message() +
                    (cause == MirrorError::timeout ? "; see upstream.idle_timeout" : ""));
}

asio::awaitable<void> HubReply::refuse(unsigned status, HeaderList headers,
                                       const std::string& message) {
  note_failure(status >= 500 ? content::Failure::Kind::failed : content::Failure::Kind::refused,
               message.starts_with("waggle: ") ? message.substr(8) : message);
  headers.emplace_back("Content-Type", "application/json; charset=utf-8");
  headers.emplace_back("X-Error-Message", message);
  headers.emplace_back("X-Waggle-Source", to_text(served_.source.value_or(content::Source::local)));
  return respond(status, std::move(headers), hub_error_body(status, message));
}

std::string HubReply::shown_target() const {
  const std::string& target = exchange_.request().target;
  return target.substr(0, target.find('?'));
}

void HubReply::name_content(content::Failure& failure) const {
  if (route_.kind == HubRoute::Kind::other) return;
  failure.name = route_.display_name();
  failure.digest = file_.digest;
}

}  // namespace waggle::mirror
