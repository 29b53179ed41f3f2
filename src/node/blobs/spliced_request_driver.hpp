// A request for chunks of a layer that leaves out the ranges which containers have already fetched.
#pragma once

#include "content/origin_driver.hpp"
#include "content/segments/range_records_driver.hpp"
#include "http/client/forwarding_request_driver.hpp"
#include "ops/metrics.hpp"

#include <memory>
#include <vector>

namespace waggle::node {

/// Its reader sees one response. If a record cannot be had after all, the body breaks off there.
class SplicedRequest final : public mirror::ForwardingRequest {
 public:
  /// @param records, metrics  must outlive the object
  /// @pre the source knows its size, and the range consists of whole records
  SplicedRequest(std::shared_ptr<const content::Origin> origin, const mirror::ByteRange& range,
                 mirror::RangeRecords& records, mirror::RangeSource source, ops::Metrics& metrics);

  boost::asio::awaitable<Result<mirror::UpstreamHead>> start() override;
  void cancel() override;
  [[nodiscard]] bool is_from_cache() const override { return record_ != nullptr; }

 private:
  boost::asio::awaitable<Result<std::size_t>> read(MutableByteView buffer,
                                                   std::size_t bytes_min) override;
  boost::asio::awaitable<Result<std::size_t>> read_record(MutableByteView buffer);
  /// Requests the first gap between records from `at_` on. @pre there is one
  boost::asio::awaitable<Result<mirror::UpstreamHead>> request_gap();
  [[nodiscard]] bool brings_gap(const Result<mirror::UpstreamHead>& head) const;
  [[nodiscard]] bool is_held(std::uint64_t offset) const;

  std::shared_ptr<const content::Origin> origin_;
  mirror::ByteRange range_;
  mirror::RangeRecords& records_;
  mirror::RangeSource source_;
  ops::Metrics& metrics_;
  std::vector<bool> held_;  ///< by record; empty: the origin's response is passed on as it is
  std::uint64_t at_;
  mirror::ByteRange gap_;                                ///< the latest that was requested
  std::shared_ptr<const content::CachedRecord> record_;  ///< of the latest read
  bool is_canceled_ = false;
};

}  // namespace waggle::node
