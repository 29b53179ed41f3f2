// Objects as the protocol handlers read them: those of a server, shared in segments, and those
// whose blobs are known.
#pragma once

#include "content/segments/object_body_driver.hpp"
#include "content/segments/object_versions_driver.hpp"
#include "content/segments/segment_fetches_driver.hpp"
#include "http/server/http_server_driver.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace waggle::mirror {

/// All calls on the executor's thread. Bodies must be destroyed before the object.
class SharedObjects {
 public:
  using PieceListener = std::function<void(const content::Piece&)>;

  struct Settings {
    bool is_shared = true;  ///< mirror.share_unproven
    /// For metrics.
    std::function<void(const Result<UpstreamHead>&)> on_response;
    std::function<void(content::Protocol, content::Source, std::uint64_t)> on_bytes;
    std::weak_ptr<content::ReadObserver> observer;
  };

  SharedObjects(const boost::asio::any_io_executor& executor, const SegmentFetches::Deps& deps,
                Settings settings);

  [[nodiscard]] bool is_shared() const { return settings_.is_shared; }
  [[nodiscard]] ObjectVersions& versions() { return versions_; }

  /// Completes a source with the counting and the control of its traffic.
  [[nodiscard]] std::shared_ptr<const ObjectSource> counted(ObjectSource source) const;
  /// Counts bytes of an object that is kept in the object table itself.
  void count_inline(std::uint64_t bytes) const {
    settings_.on_bytes(content::Protocol::object, content::Source::local, bytes);
  }

  [[nodiscard]] std::unique_ptr<ObjectBody> read(const SourcedVersion& object,
                                                 const ByteRange& range, PieceListener on_piece);
  /// @param pieces  the object's blobs, in order
  /// @param locate  is called before a piece is opened
  [[nodiscard]] std::unique_ptr<ObjectBody> read(
      content::ContentLabel label, std::shared_ptr<const std::vector<content::Piece>> pieces,
      const ByteRange& range, PieceListener locate, PieceListener on_piece);

 private:
  boost::asio::any_io_executor executor_;
  content::BlobStore& store_;
  content::OriginControl& control_;
  Settings settings_;
  SegmentFetches fetches_;
  ObjectVersions versions_;
};

struct SentBody {
  std::uint64_t bytes = 0;
  boost::system::error_code error;  ///< if the response has begun, it was cut
  bool is_client_gone = false;      ///< the error is the client's
};

/// Sends the body as a response. `begin` is called with the source of the first bytes once they are
/// there, and must begin the response. After an earlier error the caller can still answer.
boost::asio::awaitable<SentBody> send_object_body(HttpExchange* exchange,
                                                  std::unique_ptr<ObjectBody> body,
                                                  std::function<void(content::Source)> begin);

}  // namespace waggle::mirror
