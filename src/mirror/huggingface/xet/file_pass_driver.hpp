// Reads a file that is not proven yet from start to end, as an HTTP client would, and keeps its
// terms for xet clients, which ask in any order.
#pragma once

#include "base/io/waits_driver.hpp"
#include "content/blob_store.hpp"
#include "content/held_parts_driver.hpp"
#include "mirror/huggingface/xet/early_terms.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

namespace waggle::mirror {

using TermParts = std::shared_ptr<const content::HeldParts>;

/// The next element of a TermChain. @param workers  read the term's files
[[nodiscard]] content::Async<std::uint64_t> chain_term(boost::asio::any_io_executor workers,
                                                       TermParts term, std::uint64_t previous);

/// Owned by a shared_ptr. All calls on the node's thread.
class FilePass : public std::enable_shared_from_this<FilePass> {
 public:
  /// A pass ends when no client has waited or asked for a term of its repository for this long.
  static constexpr Duration unwanted_after = std::chrono::seconds(2);
  /// The same if it keeps terms in memory: it reads only a little ahead, and would have to fetch
  /// them again.
  static constexpr Duration idle_max = std::chrono::seconds(30);

  struct Deps {
    content::BlobStore& store;
    boost::asio::any_io_executor workers;
    Waits waits;  ///< notified after each change
    /// How far it reads ahead of the clients if the cache does not store the file.
    std::function<std::uint64_t()> memory_bytes_max;
    std::function<void(const FilePass&)> on_end;  ///< of the read
    std::string repository;
  };

  /// @pre blob.size > 0
  FilePass(Deps deps, content::BlobRef blob);
  void start(const boost::asio::any_io_executor& executor);
  /// Ends the read with MirrorError::canceled.
  void cancel();
  /// Destroys the reader, which must not outlive the store.
  void stop();

  /// A client waits for a term as long as it keeps the result.
  [[nodiscard]] std::shared_ptr<void> add_waiter() const { return waiters_; }
  [[nodiscard]] bool has_waiters() const { return waiters_.use_count() > 1; }
  [[nodiscard]] bool keeps(std::uint64_t term) const { return kept_.contains(term); }
  /// A client has few requests open, so its request for this file may be queued behind that one.
  void note_request(const std::string& repository) {
    if (is_reading() && repository == deps_.repository && !is_doubted_) asked_at_ = steady_now();
  }
  void note_own_request() {
    asked_at_ = steady_now();
    is_doubted_ = false;
  }
  /// A client has left while it waited. Only a request for this very file shows that it was
  /// another.
  void note_departure(const std::string& repository) {
    is_doubted_ = is_doubted_ || repository == deps_.repository;
  }
  [[nodiscard]] const std::string& repository() const { return deps_.repository; }
  /// Null if it no longer keeps the term.
  [[nodiscard]] TermParts take(std::uint64_t term);

  [[nodiscard]] const content::BlobRef& blob() const { return blob_; }
  [[nodiscard]] TermChain chain() const { return chain_; }
  [[nodiscard]] bool is_proven() const;
  [[nodiscard]] bool is_reading() const { return reader_ != nullptr; }
  [[nodiscard]] bool is_idle() const {
    const Duration time = in_memory_.empty() || is_doubted_ ? unwanted_after : idle_max;
    return !has_waiters() && steady_now() - std::max(taken_at_, asked_at_) >= time;
  }
  [[nodiscard]] boost::system::error_code error() const { return error_; }
  /// The error is, or may be, that the bytes have failed their digest.
  [[nodiscard]] bool is_wrong() const { return is_wrong_; }

 private:
  boost::asio::awaitable<void> run(std::shared_ptr<FilePass> self);
  content::Async<void> read_terms();
  content::Async<void> read_term(content::HeldParts* held, content::Source source);
  boost::asio::awaitable<void> wait_for_memory();
  [[nodiscard]] bool is_memory_full() const;

  Deps deps_;
  content::BlobRef blob_;
  std::uint64_t size_;
  std::unique_ptr<content::BlobReader> reader_;
  std::vector<std::uint64_t> chain_;
  std::map<std::uint64_t, TermParts> kept_;
  std::set<std::uint64_t> in_memory_;  ///< of the kept terms
  std::set<std::uint64_t> taken_;
  std::shared_ptr<int> waiters_ = std::make_shared<int>();
  TimePoint taken_at_ = steady_now();
  TimePoint asked_at_{};
  bool is_doubted_ = false;
  bool is_skipping_ = false;  ///< the clients only wait for later terms
  boost::system::error_code error_;
  bool is_wrong_ = false;
};

}  // namespace waggle::mirror
