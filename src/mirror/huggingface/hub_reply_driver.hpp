// What all responses of the Hub port share: who asks, and errors in the Hub's form.
#pragma once

#include "content/blob_answer_driver.hpp"
#include "mirror/huggingface/hub_client_driver.hpp"

#include <functional>
#include <string>
#include <vector>

namespace waggle::mirror {

/// huggingface_hub neither times API calls out nor repeats them. A download that stalls it resumes
/// by itself, whereas version 0.36 fails for good if the connection is closed.
inline constexpr Duration hub_patience = hub_api_silence_max;

struct HubHandlerConfig {
  /// The Authorization header for loopback callers that send none; may return nothing. Required.
  std::function<std::string()> node_authorization;
  ServedCallback on_served;
  std::function<std::vector<Endpoint>()> listeners;  ///< required
};

[[nodiscard]] std::string hub_error_body(unsigned status, std::string_view message);

class HubReply : protected BlobAnswer {
 protected:
  /// @param hub, config, exchange  must outlive the object
  HubReply(HubClient& hub, const HubHandlerConfig& config, HttpExchange& exchange, HubRoute route);

  /// Sets `caller_`. Without a token of its own, a loopback client reads repositories with the
  /// node's.
  void set_caller(std::string authorization);
  /// @pre `answer` is no 200 with a body
  boost::asio::awaitable<void> pass_on_refusal(const Result<HubAnswer>& answer);
  /// The client learns how long the pause of this quota lasts.
  [[nodiscard]] HeaderList pause_headers(const std::string& quota) const;
  /// Never 404: clients take that as final, but after a 504 they try their own cache.
  boost::asio::awaitable<void> fail(error_code error) override;
  boost::asio::awaitable<void> refuse(unsigned status, HeaderList headers,
                                      const std::string& message);

  HubClient& hub_;
  const HubHandlerConfig& config_;
  HubRoute route_;
  HubCaller caller_;
  HubRecord file_;  ///< once it is described

 private:
  [[nodiscard]] std::string shown_target() const override;
  void name_content(content::Failure& failure) const override;
};

}  // namespace waggle::mirror
