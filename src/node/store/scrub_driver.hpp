// The scrub: verifies every blob once in each period. A blob's digest decides when in the period it
// is due, and a file keeps the time up to which all are done, so a restart loses no progress.
#pragma once

#include "base/time.hpp"
#include "cache/catalog.hpp"
#include "node/store/verify_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace waggle::node {

/// All calls on the executor's thread.
class ScrubDriver {
 public:
  /// @param payload, catalog  must outlive the object
  ScrubDriver(const boost::asio::any_io_executor& executor, PayloadDriver& payload,
              const cache::Catalog& catalog, VerifyDriver::Callbacks callbacks, std::string path);

  /// @pre period >= 1 s
  void start(Duration period);

 private:
  void step();
  void step_after(Duration delay);
  /// The blobs that are due from `done_ms_` to before `end_ms`, which lie in one period.
  [[nodiscard]] std::vector<VerifyDriver::Blob> due_until(std::uint64_t end_ms) const;
  void save();

  PayloadDriver& payload_;
  const cache::Catalog& catalog_;
  std::string path_;
  VerifyDriver verify_;
  boost::asio::steady_timer timer_;
  std::uint64_t period_ms_ = 0;
  Duration pause_{};                          ///< between steps that find nothing due
  std::uint64_t done_ms_ = 0;                 ///< Unix time
  std::optional<std::uint64_t> checking_ms_;  ///< the end of the stretch that is being verified
};

}  // namespace waggle::node
