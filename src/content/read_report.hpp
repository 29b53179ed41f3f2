// How a reader that is not a swarm's tells the node's activity record what it downloaded: the body
// of an object, or a request that goes straight to the origin. All on the node's one thread.
#pragma once

#include "base/digest.hpp"
#include "base/error.hpp"
#include "content/blob_store.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace waggle::content {

/// Content as users know it.
struct ContentLabel {
  std::string name;  ///< see Origin::name()
  Protocol protocol = Protocol::object;
  std::optional<Digest> digest{};
  std::optional<std::uint64_t> size{};
};

struct ReadResult {
  bool has_begun = false;  ///< read_began() was called
  std::uint64_t served_bytes = 0;
  boost::system::error_code error;
};

/// Reads of equal name and digest that overlap, or follow each other closely, are one download.
class ReadObserver {
 public:
  virtual ~ReadObserver() = default;
  /// A read needs the network.
  virtual void read_began(const ContentLabel& label) = 0;
  /// Bytes have come from the origin, perhaps ahead of any read.
  virtual void upstream_bytes(const ContentLabel& label, std::uint64_t bytes) = 0;
  /// Bytes have come from a peer in a message, without a swarm.
  virtual void peer_bytes(const ContentLabel& label, std::uint64_t bytes) = 0;
  virtual void read_ended(const ContentLabel& label, const ReadResult& result) = 0;
  /// The blob is a part of the named content.
  virtual void part_stored(const ContentLabel& label, const Digest& digest) = 0;
};

/// The account of one read, which its destructor ends. Does nothing without an observer.
class ReadReport {
 public:
  ReadReport() = default;
  ReadReport(std::weak_ptr<ReadObserver> observer, ContentLabel label)
      : observer_(std::move(observer)), label_(std::move(label)) {}
  ReadReport(ReadReport&&) noexcept = default;
  ReadReport& operator=(ReadReport&&) = delete;
  ~ReadReport() {
    if (const auto observer = observer_.lock()) observer->read_ended(label_, result_);
  }

  [[nodiscard]] const ContentLabel& label() const { return label_; }
  void set_size(std::uint64_t size) { label_.size = size; }
  /// May be called repeatedly.
  void needs_network() {
    if (std::exchange(result_.has_begun, true)) return;
    if (const auto observer = observer_.lock()) observer->read_began(label_);
  }
  void received_from_upstream(std::uint64_t bytes) const {
    if (const auto observer = observer_.lock()) observer->upstream_bytes(label_, bytes);
  }
  void received_from_peer(std::uint64_t bytes) const {
    if (const auto observer = observer_.lock()) observer->peer_bytes(label_, bytes);
  }
  void served(Source source, std::uint64_t bytes) {
    if (source != Source::local) needs_network();
    result_.served_bytes += bytes;
  }
  void failed(boost::system::error_code error) { result_.error = error; }

 private:
  std::weak_ptr<ReadObserver> observer_;
  ContentLabel label_;
  ReadResult result_;
};

}  // namespace waggle::content
