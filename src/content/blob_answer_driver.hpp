// The part of an answer that every way to a blob shares: waiting with a deadline, sending a range
// from a file or a reader, and the account that is given afterwards. OCI and /blobs add statuses,
// headers and error bodies.
#pragma once

#include "base/time.hpp"
#include "content/blob_reader_driver.hpp"
#include "content/failure.hpp"
#include "http/callback_gate_driver.hpp"
#include "http/server/http_server_driver.hpp"

#include <chrono>
#include <functional>
#include <string_view>

namespace waggle::mirror {

/// One answered request, for metrics and logs. The views hold during the callback only.
struct ServedRequest {
  std::string_view method;
  std::string_view target;  ///< without what must not be logged
  std::string_view request_id;
  unsigned status = 0;
  std::optional<content::Source> source;  ///< set when content was given out
  std::uint64_t body_bytes = 0;           ///< handed to the kernel
  bool cut = false;                       ///< the body could not be completed
  std::optional<Duration> first_byte;     ///< until the first body byte was there
  Duration longest_gap{};                 ///< between two reads after the first byte
  Duration duration{};
  std::uint64_t times =
      1;  ///< so many alike: body_bytes is their sum, the durations are their mean
  /// Set if the cluster did not serve it. The receiver adds protocol, status and time.
  std::optional<content::Failure> failure;
};
using ServedCallback = std::function<void(const ServedRequest&)>;

/// Causes of a content::Failure.
inline constexpr const char* client_gone_cause = "the client closed the connection";
[[nodiscard]] std::string cut_cause(std::uint64_t sent_bytes, boost::system::error_code error);

/// How long a client waits for a reader. By default only the reader's own deadlines apply.
struct Patience {
  content::Deadline first_byte = content::no_deadline;
  std::optional<Duration> gap{};  ///< for each later byte
  /// While upstream limits this reader's requests, a wait is extended by `gap`, for
  /// limits::upstream_pause_max at most: a client that gave up would meet the same quota.
  /// It is also extended at transfer.max_download, which a client that falls back would bypass.
  const content::BlobReader* limited = nullptr;
  /// From then on, the wait for the first byte ends with a timeout once the origin has failed, and
  /// the reader is canceled.
  content::Deadline if_origin_failed = content::no_deadline;
  /// A body of up to this size begins only when all of it is there, so that a failure gets a
  /// status.
  std::uint64_t whole_bytes_max = 0;
};

/// So often a body is read again after its file has failed; then the response is cut.
inline constexpr unsigned file_failures_max = 8;

struct SentBody {
  std::uint64_t bytes = 0;
  Duration longest_gap{};           ///< between two reads after the first byte
  boost::system::error_code error;  ///< if the response has begun, it was cut
  bool is_client_gone = false;      ///< the error is the client's
};

/// Sends a range of an open reader. After an error before the first byte the caller can still
/// answer. If a file fails while it is sent, the reader is asked for the rest.
/// @param begin  unless the response has begun, it is called with the source of the first bytes
///               once they are there, and must begin it
/// @param must_stop  if set, it is asked between parts; after true the rest is not sent
boost::asio::awaitable<SentBody> send_body(HttpExchange* exchange, content::BlobReader* reader,
                                           ByteRange range,
                                           std::function<void(content::Source)> begin,
                                           Patience patience = {},
                                           const std::function<bool()>* must_stop = nullptr);

/// One request on its way through a handler.
class BlobAnswer {
 protected:
  using SteadyTime = std::chrono::steady_clock::time_point;
  using error_code = boost::system::error_code;

  /// @param exchange  outlives the object
  /// @param first_byte  the longest wait for the first byte, and for any later one
  /// @param on_served  told in the end; outlives the object, and the server
  BlobAnswer(HttpExchange& exchange, Duration first_byte, const ServedCallback& on_served)
      : exchange_(exchange),
        first_byte_(first_byte),
        on_served_(on_served),
        patience_{start_ + first_byte, first_byte} {}
  virtual ~BlobAnswer() = default;
  BlobAnswer(const BlobAnswer&) = delete;
  BlobAnswer& operator=(const BlobAnswer&) = delete;

  /// The request's target without what must not be logged.
  [[nodiscard]] virtual std::string shown_target() const = 0;
  /// Sets the name and the digest of the content that was asked for.
  virtual void name_content(content::Failure& failure) const = 0;
  /// Headers of a 200 or 206 beside Content-Range.
  [[nodiscard]] virtual HeaderList content_headers() const = 0;
  /// The answer instead of a body that cannot be had. @pre nothing begun
  virtual boost::asio::awaitable<void> fail(error_code error) = 0;

  /// Runs `operation(callback)` and waits for its result until `deadline` or the client goes.
  template <typename T, typename Operation>
  boost::asio::awaitable<Result<T>> call(SteadyTime deadline, Operation operation) {
    CallbackGate<T> gate(exchange_.executor());
    exchange_.on_client_gone(gate.canceler());
    if (exchange_.client_gone()) co_return MirrorError::canceled;
    operation(gate.callback());
    co_return co_await gate.wait(deadline);
  }

  /// These two wait like call(), until the first byte is due.
  content::Async<content::BlobInfo> open_reader(content::BlobReader* reader);
  content::Async<content::BodyPart> read_part(content::BlobReader* reader, ByteRange rest);

  /// The body of an open reader; a failure after the first byte cuts. @pre size > 0
  boost::asio::awaitable<void> send_blob(content::BlobReader* reader, std::uint64_t size,
                                         std::optional<ByteRange> range);
  /// A multipart/byteranges body. @param open  gives a reader of one range
  /// @pre `ranges` is not empty @source RFC 9110 section 14.6
  boost::asio::awaitable<void> send_ranges(
      std::uint64_t size, std::vector<ByteRange> ranges,
      std::function<std::unique_ptr<content::BlobReader>(const RangeSpec&)> open);
  void begin(std::uint64_t size, const std::optional<ByteRange>& range);
  boost::asio::awaitable<bool> send(ByteView bytes);
  boost::asio::awaitable<void> respond(unsigned status, HeaderList headers, std::string body);
  /// @param error  of the reader; none if the client has gone
  void cut(error_code error = {});
  /// For report(). A client that has gone is reported as that instead.
  void note_failure(content::Failure::Kind kind, std::string cause);
  void note_first_byte() { served_.first_byte = std::chrono::steady_clock::now() - start_; }
  [[nodiscard]] SteadyTime first_byte_deadline() const { return patience_.first_byte; }
  void extend_first_byte(Duration time) {
    patience_.first_byte += time;
    if (patience_.if_origin_failed != content::no_deadline) patience_.if_origin_failed += time;
  }
  /// For a client without a fallback. From now on each wait lasts `silence_max`, and `first_byte`
  /// applies only if the origin has failed.
  void wait_longer(Duration silence_max);
  /// See Patience::whole_bytes_max.
  void send_whole_up_to(std::uint64_t bytes) { patience_.whole_bytes_max = bytes; }
  /// Ends the account and hands it over.
  void report();

  [[nodiscard]] error_code upstream_error() const {
    return reader_ != nullptr ? reader_->upstream_error() : error_code();
  }

  HttpExchange& exchange_;
  ServedRequest served_;
  const content::BlobReader* reader_ = nullptr;  ///< while one is open
  /// If set, it is asked between pieces of the body. After true nothing more is sent, and the
  /// connection stays open until the client leaves.
  std::function<bool()> must_stall_;

 private:
  [[nodiscard]] Patience patience() const;
  void offer_file(const content::BlobReader& reader);

  const Duration first_byte_;
  const ServedCallback& on_served_;
  const SteadyTime start_ = std::chrono::steady_clock::now();
  Patience patience_;
};

}  // namespace waggle::mirror
