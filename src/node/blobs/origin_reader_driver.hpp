// Readers that ask the origin for one client alone: when there is no digest, when chunks cannot be
// proven or stored, for `mirror.lazy_reads: upstream`, and for the size of an unknown blob.
#pragma once

#include "base/bytes.hpp"
#include "content/blob_reader_driver.hpp"
#include "content/origin_driver.hpp"
#include "content/read_report.hpp"
#include "ops/metrics.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <memory>
#include <optional>
#include <string>

namespace waggle::node {

/// Requests exactly the client's range. If the origin answers with the whole body, the bytes before
/// the range are skipped; if it sends less, the rest is requested again.
class OriginReader final : public content::BlobReader {
 public:
  /// @param metrics  must outlive the reader
  /// @param beside   another reader that is kept open for as long as this one; may be null
  OriginReader(boost::asio::any_io_executor strand, ops::Metrics& metrics,
               std::shared_ptr<const content::Origin> origin, ops::Protocol protocol,
               const std::optional<mirror::RangeSpec>& range,
               std::unique_ptr<content::BlobReader> beside, content::ReadReport report = {});
  /// The content has a digest, so a body that breaks off can be resumed.
  void allow_resume() { state_->is_immutable = true; }
  /// Fails if the origin ignores the range, instead of skipping the bytes before it.
  void require_range() { state_->requires_range = true; }
  /// Cancels.
  ~OriginReader() override;
  content::Async<content::BlobInfo> open(content::Deadline deadline) override;
  content::Async<content::BodyPart> next(mirror::ByteRange rest,
                                         content::Deadline deadline) override;
  [[nodiscard]] std::string refused() const override { return state_->refused; }
  [[nodiscard]] boost::system::error_code upstream_error() const override { return error_; }

 private:
  /// A request runs in a coroutine of its own, because not each of its steps can be canceled at
  /// once. This outlives the reader until then.
  struct State {
    ops::Metrics& metrics;
    std::shared_ptr<const content::Origin> origin;
    std::optional<mirror::RangeSpec> range;
    ops::Protocol protocol;
    std::unique_ptr<mirror::UpstreamRequest> request;
    std::string refused;
    std::optional<std::uint64_t> size;
    std::uint64_t at = 0;  ///< the next byte of the body
    Bytes buffer;
    bool is_immutable = false;
    bool requires_range = false;
    content::ReadReport* report = nullptr;  ///< null once the reader is destroyed
  };
  static content::Async<content::BlobInfo> request(std::shared_ptr<State> state);
  static Result<void> adopt(State& state, const mirror::UpstreamHead& head);
  static content::Async<content::BodyPart> read(std::shared_ptr<State> state,
                                                mirror::ByteRange rest);
  /// Runs `work` and reports its failure.
  template <typename T>
  content::Async<T> run_reported(content::Async<T> work, content::Deadline deadline);

  boost::asio::any_io_executor strand_;
  std::shared_ptr<State> state_;
  std::unique_ptr<content::BlobReader> beside_;
  content::ReadReport report_;
  boost::system::error_code error_;  ///< of the last operation
};

/// Asks the origin for a blob's size and fetches nothing. Reads fail.
class SizeReader final : public content::BlobReader {
 public:
  /// @param metrics  must outlive the executor's work
  SizeReader(boost::asio::any_io_executor strand, ops::Metrics& metrics,
             std::shared_ptr<const content::Origin> origin)
      : strand_(std::move(strand)), metrics_(metrics), origin_(std::move(origin)) {}
  content::Async<content::BlobInfo> open(content::Deadline deadline) override;
  content::Async<content::BodyPart> next(mirror::ByteRange, content::Deadline) override {
    co_return mirror::MirrorError::unavailable;
  }

 private:
  boost::asio::any_io_executor strand_;
  ops::Metrics& metrics_;
  std::shared_ptr<const content::Origin> origin_;
};

}  // namespace waggle::node
