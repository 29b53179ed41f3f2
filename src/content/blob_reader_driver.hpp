// A client's access to the bytes of one blob or object. Handlers get readers from the BlobStore and
// from SharedObjects. Everything runs on the node's one thread.
#pragma once

#include "base/bytes.hpp"
#include "base/io/async_driver.hpp"
#include "content/blob_reader.hpp"
#include "http/error.hpp"
#include "http/server/lasting_file.hpp"

#include <optional>
#include <string>

namespace waggle::content {

using Deadline = std::chrono::steady_clock::time_point;
inline constexpr Deadline no_deadline = Deadline::max();
template <typename T>
using Async = boost::asio::awaitable<Result<T>>;

/// Bytes in a file or in the reader's memory. Valid until the reader's next operation.
struct BodyPart {
  std::uint64_t size = 0;
  int descriptor = -1;  ///< below 0: the bytes are in `memory`
  std::uint64_t file_offset = 0;
  ByteView memory{};
  Source source = Source::local;  ///< only of an object; a blob's is in its BlobInfo

  static BodyPart of(ByteView bytes) { return {bytes.size(), -1, 0, bytes}; }
};

/// True if an operation ended because of its deadline or cancel(), and not because of the content.
inline bool is_interruption(const boost::system::error_code& error) {
  return error == mirror::MirrorError::timeout || error == mirror::MirrorError::canceled;
}

/// One operation at a time. One that ends with MirrorError::timeout may be repeated.
/// A blob's reader may be destroyed during an operation, which then ends with
/// MirrorError::canceled. An implementation must therefore not touch `this` after that error.
class BlobReader {
 public:
  BlobReader() = default;
  BlobReader(const BlobReader&) = delete;
  BlobReader& operator=(const BlobReader&) = delete;
  virtual ~BlobReader();

  /// Finds out the size and where the bytes come from. Must succeed before a blob is read.
  virtual Async<BlobInfo> open(Deadline deadline) = 0;
  /// The first bytes of `rest`: at least one, and only such as may be given out (verified, not in
  /// the held tail). @pre rest.last < size
  virtual Async<BodyPart> next(mirror::ByteRange rest, Deadline deadline) = 0;
  /// Ends the current wait and all later ones with MirrorError::canceled.
  virtual void cancel();
  /// Urgency::prefetch, for the reader of an object.
  virtual void set_prefetch(bool /*is_prefetch*/) {}
  /// Ends Urgency::ahead.
  virtual void client_arrived() {}

  /// True if the last part came from a blob whose digest is proven.
  [[nodiscard]] virtual bool is_proven() const { return false; }
  /// A descriptor whose file holds exactly the proven blob, for sendfile after open(). It stays
  /// open as long as the reader lives. nullopt: read through next().
  [[nodiscard]] virtual std::optional<int> complete_file_descriptor() const { return {}; }
  /// The same file for what the client asks next. nullopt: it has to ask through a new reader.
  [[nodiscard]] virtual std::optional<mirror::LastingFile> lasting_file() const { return {}; }
  /// So many bytes of that file went to the client.
  virtual void file_bytes_sent(std::uint64_t /*bytes*/) {}
  /// After refused_host or refused_address: what was refused, as host:port; empty when that is what
  /// the client named.
  [[nodiscard]] virtual std::string refused() const { return {}; }
  /// What upstream said last of this content, when it did not deliver: the better answer once a
  /// deadline has passed. Success when it said nothing.
  [[nodiscard]] virtual boost::system::error_code upstream_error() const { return {}; }
  /// True while transfer.max_download holds the node back. An operation that has timed out may then
  /// be repeated.
  [[nodiscard]] virtual bool is_at_download_limit() const { return false; }
  /// True if it only waits for a download that an earlier reader has begun.
  [[nodiscard]] virtual bool waits_for_others() const { return false; }

  /// Spawns `work`. Once the reader is canceled or destroyed, `work` does not begin and `done` is
  /// not called, so both may refer to the reader and its owner.
  template <typename T>
  void start(const boost::asio::any_io_executor& executor, Async<T> work, Callback<T> done) {
    spawn(executor, run<T>(waiting(), std::move(work), std::move(done)));
  }

 protected:
  /// Suspends until wake(). Errors: timeout, canceled.
  boost::asio::awaitable<boost::system::error_code> wait(Deadline deadline);
  void wake();
  [[nodiscard]] bool is_canceled() const { return waiting_ && waiting_->is_canceled; }

  /// Wraps a callback so that it does nothing once the reader is canceled or destroyed.
  template <typename Action>
  auto unless_canceled(Action action) {
    return [weak = std::weak_ptr(waiting()), action = std::move(action)](const auto& argument) {
      if (const auto state = weak.lock(); state && !state->is_canceled) action(argument);
    };
  }

  /// Runs `operation(callback)` and waits for its result. If an earlier call has timed out, its
  /// operation ends first.
  template <typename T, typename Operation>
  Async<T> call(Deadline deadline, Operation operation) {
    while (is_calling_) {
      if (const auto error = co_await wait(deadline)) co_return error;
    }
    is_calling_ = true;
    const auto result = std::make_shared<Result<T>>(mirror::MirrorError::canceled);
    operation(unless_canceled([this, result](const Result<T>& value) {
      *result = value;
      is_calling_ = false;
      wake();
    }));
    while (is_calling_) {
      if (const auto error = co_await wait(deadline)) co_return error;
    }
    co_return *result;
  }

 private:
  /// Created on first use, so that a cache hit needs no timer.
  struct Waiting {
    std::optional<boost::asio::steady_timer> timer;
    bool is_canceled = false;
  };
  const std::shared_ptr<Waiting>& waiting();

  template <typename T>
  static boost::asio::awaitable<void> run(std::shared_ptr<Waiting> state, Async<T> work,
                                          Callback<T> done) {
    if (state->is_canceled) co_return;
    const Result<T> result = co_await std::move(work);
    if (!state->is_canceled) done(result);
  }

  std::shared_ptr<Waiting> waiting_;
  bool is_calling_ = false;
};

/// The base of readers that read through another one.
class WrappingReader : public BlobReader {
 public:
  Async<BodyPart> next(mirror::ByteRange rest, Deadline deadline) override {
    return inner_->next(rest, deadline);
  }
  void cancel() override {
    BlobReader::cancel();
    if (inner_) inner_->cancel();
  }
  [[nodiscard]] std::optional<int> complete_file_descriptor() const override {
    return inner_ ? inner_->complete_file_descriptor() : std::nullopt;
  }
  [[nodiscard]] bool is_proven() const override { return inner_ && inner_->is_proven(); }
  void client_arrived() override {
    if (inner_) inner_->client_arrived();
  }
  void file_bytes_sent(std::uint64_t bytes) override { inner_->file_bytes_sent(bytes); }
  [[nodiscard]] std::string refused() const override { return inner_ ? inner_->refused() : ""; }
  [[nodiscard]] boost::system::error_code upstream_error() const override {
    return inner_ ? inner_->upstream_error() : boost::system::error_code();
  }
  [[nodiscard]] bool is_at_download_limit() const override {
    return inner_ && inner_->is_at_download_limit();
  }
  [[nodiscard]] bool waits_for_others() const override {
    return inner_ && inner_->waits_for_others();
  }

 protected:
  std::unique_ptr<BlobReader> inner_;  ///< may be null until open() has succeeded
};

/// Gives what is known beforehand: an error, a size, or also the bytes.
class FixedReader final : public BlobReader {
 public:
  explicit FixedReader(Result<BlobInfo> info, std::string bytes = {})
      : info_(info), bytes_(std::move(bytes)) {}
  Async<BlobInfo> open(Deadline) override { co_return info_; }
  Async<BodyPart> next(mirror::ByteRange rest, Deadline) override;

 private:
  Result<BlobInfo> info_;
  std::string bytes_;
};

/// Collects the bytes in [begin, end). @pre the reader is open, and its parts are in memory
Async<std::string> read_text(BlobReader* reader, std::uint64_t begin, std::uint64_t end,
                             Deadline deadline);

}  // namespace waggle::content
