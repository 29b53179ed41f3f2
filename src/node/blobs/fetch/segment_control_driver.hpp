// The node's OriginControl: tells the exchange about each request for a segment.
#pragma once

#include "content/origin_control_driver.hpp"
#include "transfer/exchange.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <functional>
#include <map>
#include <memory>

namespace waggle::node {

/// Runs an input on the core at the present time, then drains it.
using CoreInput = std::function<void(const std::function<void(TimePoint, transfer::Exchange&)>&)>;

/// All calls on the executor's thread. Requests may outlive the object.
class SegmentControl final : public content::OriginControl {
 public:
  SegmentControl(boost::asio::any_io_executor executor, CoreInput input);
  ~SegmentControl() override { stop(); }

  [[nodiscard]] content::OriginAdvice advise(const std::string& origin,
                                             std::uint64_t bytes) override;
  void container_misses(bool uses_origin, std::optional<Duration> took) override;
  [[nodiscard]] std::unique_ptr<mirror::UpstreamRequest> govern(
      content::SegmentRequest purpose, std::unique_ptr<mirror::UpstreamRequest> request) override;

  /// The exchange's StartFetch. Unknown ids are ignored.
  void start(FetchId id);
  /// The exchange gets no further input.
  void stop();

 private:
  class Request;
  struct Shared {
    CoreInput input;
    std::map<FetchId, Request*> requests;
  };

  boost::asio::any_io_executor executor_;
  std::shared_ptr<Shared> shared_;
};

}  // namespace waggle::node
