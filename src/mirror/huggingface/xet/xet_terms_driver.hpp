// The bytes of xet terms. The client verifies nothing, so a file's last term leaves only when all
// that left before it is known to be right. Design: docs/internals/xet.md.
#pragma once

#include "content/shared_lookups.hpp"
#include "http/server/http_server_driver.hpp"
#include "mirror/huggingface/xet/file_pass_driver.hpp"
#include "mirror/huggingface/xet/xet_grant.hpp"

#include <map>
#include <memory>
#include <string>

namespace waggle::mirror {

/// All calls on the node's thread. The object must outlive the coroutines of its callers.
class XetTerms {
 public:
  /// hf_xet repeats a request that is silent for 300 s.
  static constexpr Duration patience = std::chrono::seconds(280);
  /// For the terms of files that the cache does not store: once for all passes, and once for other
  /// reads.
  static constexpr std::uint64_t memory_bytes_max = 128 * limits::MiB;

  struct Deps {
    boost::asio::any_io_executor executor;
    boost::asio::any_io_executor workers;
    content::BlobStore& store;        ///< must outlive the object
    content::SharedLookups& lookups;  ///< likewise
    std::string path;                 ///< of the file that keeps the EarlyTerms
  };
  struct Term {
    TermParts parts;
    bool is_proven = false;
    std::shared_ptr<void> memory_share{};
  };

  /// Reads its file.
  explicit XetTerms(Deps deps);
  ~XetTerms();
  XetTerms(const XetTerms&) = delete;
  XetTerms& operator=(const XetTerms&) = delete;

  /// The time for a new plan's grant. MirrorError::rejected: the plan would continue a wrong
  /// download.
  /// @param grant  for the file, but still with the token's time
  [[nodiscard]] content::Async<std::uint64_t> stamp_plan(XetGrant grant, std::uint64_t offset);
  /// Begins to fetch a file whose terms will be asked for. Clients ask for a few at a time, each in
  /// another order, whereas nodes share a download best if they all begin it together.
  void prepare(const XetGrant& grant, const content::BlobRef& blob);
  /// See XetPlan::salt. It is the same in all plans of a file, until a client may have wrong chunks
  /// under it. @param grant  after stamp_plan()
  [[nodiscard]] std::string salt_of(const XetGrant& grant);
  [[nodiscard]] bool is_revoked(const XetGrant& grant) const;
  /// MirrorError::rejected: the file has had wrong bytes. @param client  the wait ends if it leaves
  [[nodiscard]] content::Async<Term> get(HttpExchange* client, XetGrant grant,
                                         content::BlobRef blob, std::uint64_t term);
  /// All of a range, as the reader gives it.
  [[nodiscard]] content::Async<Term> gather(HttpExchange* client,
                                            std::shared_ptr<content::BlobReader> reader,
                                            ByteRange range);
  [[nodiscard]] bool is_local(const Digest& digest) const;

 private:
  using Pass = std::shared_ptr<FilePass>;

  /// Null unless there is one that may still serve.
  [[nodiscard]] Pass find_pass(const std::string& key) const;
  Pass start_pass(const XetGrant& grant, const content::BlobRef& blob);
  content::Async<Term> read_alone(HttpExchange* client, content::BlobRef blob, std::uint64_t term);
  content::Async<Term> take_from(HttpExchange* client, XetGrant grant, Pass pass,
                                 std::uint64_t term);
  /// Runs while passes read, and stops those that no client wants any more.
  void watch_passes();
  /// True once the term is marked on disk, which this call begins.
  [[nodiscard]] bool mark(const std::string& key, TermChain chain, std::uint64_t term);
  void settle(const std::string& key, TermChain proven);
  void save_soon();
  boost::asio::awaitable<void> save();

  Deps deps_;
  Waits waits_;
  EarlyTerms early_;
  EarlyTerms saved_;
  bool is_saving_ = false;
  bool has_changed_ = false;
  std::map<std::string, Pass> passes_;
  boost::asio::steady_timer watch_timer_{deps_.executor};
  bool is_watching_ = false;
  std::map<std::string, std::uint64_t> salts_;  ///< of the files whose terms may leave unproven
  TimePoint swept_at_{};
  std::shared_ptr<std::uint64_t> gathered_bytes_ = std::make_shared<std::uint64_t>(0);
};

}  // namespace waggle::mirror
