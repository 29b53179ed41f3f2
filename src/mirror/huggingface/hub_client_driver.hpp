// The Hugging Face Hub as the cluster sees it: metadata and files, each fetched once, and served
// from what the cluster holds while the Hub is down. Design: docs/internals/huggingface.md.
#pragma once

#include "content/blob_store.hpp"
#include "content/shared_lookups.hpp"
#include "mirror/huggingface/hub_endpoint_driver.hpp"
#include "mirror/huggingface/hub_lookups_driver.hpp"
#include "mirror/huggingface/hub_route.hpp"
#include "mirror/huggingface/listed_hashes_driver.hpp"
#include "mirror/huggingface/offline/kept_calls_driver.hpp"
#include "mirror/huggingface/offline/stored_listings_driver.hpp"

#include <boost/asio/awaitable.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <string>

namespace waggle::mirror {

/// Every call ends with the Hub's answer, whatever its status, or with the error that kept the Hub
/// from answering. An answer is given only to callers with the token that it was given to.
/// All calls on the node's thread. The object must outlive its coroutines.
class HubClient {
 public:
  /// How long an answer about a commit holds for a client's token.
  static constexpr Duration token_valid_for = std::chrono::seconds(60);

  /// How long a command waits for the Hub before it takes the last known commit.
  static constexpr Duration command_wait = std::chrono::seconds(10);

  struct Settings {
    Duration revalidate{};  ///< how long an answer about a branch, or a refusal, holds
    std::function<void(const std::string&)> warn;  ///< writes a line to the log; required
    bool separates_repositories = false;           ///< huggingface.access is `challenge`
  };

  /// @param endpoint, shared, store  must outlive the object
  HubClient(HubEndpoint& endpoint, content::SharedLookups& shared, content::BlobStore& store,
            Settings settings);

  /// What a HEAD says: commit, hash and size. If its ETag is of no use, the hash is that of the
  /// listing or of hash_file(). A 200 that is not cacheable even so can only be proxied.
  /// @param patience  how long the caller waits, also for the end of a pause
  [[nodiscard]] boost::asio::awaitable<Result<HubAnswer>> describe(HubRoute file, HubCaller caller,
                                                                   Duration patience);
  /// A 200 has a body: see HubDocument::from_blob. Fails with too_large or rejected for an answer
  /// that can only be proxied. @param route  `info`, `tree`, or the call "refs"
  [[nodiscard]] boost::asio::awaitable<Result<HubAnswer>> document(HubRoute route, HubCaller caller,
                                                                   Duration patience);
  /// describe() or document() by the Hub itself, whatever the cluster has kept. Release 0.4.0 has
  /// kept
  /// its answers without xet ids.
  [[nodiscard]] boost::asio::awaitable<Result<HubAnswer>> refresh(HubRoute route, HubCaller caller,
                                                                  Duration patience);
  /// document() for a command that resolves a revision, and gives a slow Hub more time than a
  /// client.
  /// @param asks_afresh  even an answer that is younger than Settings::revalidate does not count
  [[nodiscard]] boost::asio::awaitable<Result<HubAnswer>> current_info(HubRoute info,
                                                                       HubCaller caller,
                                                                       Duration patience,
                                                                       bool asks_afresh);
  /// A 200 has the file's bytes, verified, and their sha256.
  /// @param described  what describe() said to this caller: a git id, and a size within the limit
  [[nodiscard]] boost::asio::awaitable<Result<HubAnswer>> git_file(HubRoute file, HubCaller caller,
                                                                   HubRecord described,
                                                                   Duration patience);
  /// describe() and git_file() in one request, for a file of a listing that the cluster does not
  /// know yet. nullopt: the caller needs those two; otherwise a 200, or a timeout.
  /// @param file  at a commit
  /// @param listed  the commit, git id and size
  [[nodiscard]] boost::asio::awaitable<std::optional<Result<HubAnswer>>> new_git_file(
      HubRoute file, HubCaller caller, HubRecord listed, Duration patience);
  /// For BlobStore::open. @param described  what describe() said to this caller: a digest
  [[nodiscard]] content::BlobRef lfs_file(const HubRoute& file, const HubCaller& caller,
                                          const HubRecord& described) const;
  /// @param file  at a commit
  [[nodiscard]] std::shared_ptr<const content::Origin> origin_of(const HubRoute& file,
                                                                 const HubCaller& caller) const;
  /// Has one node of the cluster run `download`, which stores a file that is not cacheable and
  /// describes it with its sha256. @param file  at a commit; describe() has approved the caller
  [[nodiscard]] boost::asio::awaitable<Result<HubAnswer>> hash_file(
      HubRoute file, HubCaller caller, decltype(HubQuestion::fetch) download);

  /// For a call that is proxied: how long the Hub gets before from_listing() should answer, which
  /// may be zero. nullopt if no listing is stored.
  [[nodiscard]] std::optional<Duration> wait_before_listing(const HubRoute& route,
                                                            const HubCaller& caller);
  /// The same for from_kept_call().
  [[nodiscard]] std::optional<Duration> wait_before_kept_call(const HubRoute& route,
                                                              const HubCaller& caller,
                                                              const std::string& target);
  /// The outcome of such a call. @param status  nullopt: the Hub has failed, or was too late
  void note_proxied(const boost::asio::any_io_executor& executor, const HubRoute& route,
                    const HubCaller& caller, std::optional<unsigned> status);
  /// What the stored listing says in the Hub's place, if anything. @param body  of the request
  [[nodiscard]] boost::asio::awaitable<std::optional<HubAnswer>> from_listing(HubRoute route,
                                                                              HubCaller caller,
                                                                              std::string body);
  /// The same from the Hub's last answer to a GET of this target.
  [[nodiscard]] boost::asio::awaitable<std::optional<HubAnswer>> from_kept_call(HubRoute route,
                                                                                HubCaller caller,
                                                                                std::string target);
  [[nodiscard]] KeptCalls& calls() { return calls_; }
  [[nodiscard]] StoredListings& listings() { return listings_; }
  /// For the repository's small blobs.
  [[nodiscard]] BlobOwner owner_of(const HubRoute& route, const HubCaller& caller) const;

  /// The name under which the sha256 of a git file of the route's repository is kept.
  [[nodiscard]] std::string git_name(const HubRoute& route, const std::string& sha1,
                                     std::uint64_t size) const;
  [[nodiscard]] std::optional<HubRecord> kept(const std::string& name) const;
  /// The kept result of hash_file().
  [[nodiscard]] std::optional<HubRecord> kept_hash(const HubRoute& file) const;
  /// What the cluster last knew that this caller may see.
  [[nodiscard]] std::optional<HubRecord> last_known(const HubRoute& route,
                                                    const HubCaller& caller) const;
  [[nodiscard]] HubEndpoint& endpoint() const { return endpoint_; }

 private:
  [[nodiscard]] std::string name_of(const HubRoute& route, const std::string& scope) const;
  [[nodiscard]] HubQuestion question_about(const HubRoute& route, const HubCaller& caller) const;
  [[nodiscard]] HubQuestion document_question(const HubRoute& route, const HubCaller& caller);
  /// True if something could stand in for the Hub's answer.
  [[nodiscard]] bool has_stand_in(const HubRoute& route, const HubCaller& caller) const;
  [[nodiscard]] std::optional<HubRecord> last_known_in(const HubRoute& route,
                                                       const std::string& scope) const;
  /// last_known(), if a node has its body.
  [[nodiscard]] std::optional<HubRecord> available_document(const HubRoute& route,
                                                            const HubCaller& caller) const;
  /// The entries of the route's commit, from the pages that clients have fetched.
  boost::asio::awaitable<std::optional<StoredListing>> cached_tree(HubRoute at, HubCaller caller);
  /// A 404 if that tree lacks the file.
  boost::asio::awaitable<std::optional<HubRecord>> known_absence(HubRoute file, HubCaller caller);
  /// True if the route's branch has moved, and the cluster has the listing's files at the new
  /// commit. A description leads clients to all files, so it also needs has_snapshot().
  boost::asio::awaitable<bool> has_newer_commit(HubRoute route, HubCaller caller,
                                                std::shared_ptr<const StoredListing> listing);
  /// True if the cluster has this description, its commit's tree, and the files added since
  /// `listing`.
  boost::asio::awaitable<bool> has_snapshot(HubRoute info, HubCaller caller,
                                            std::shared_ptr<const StoredListing> listing);
  /// True if the cluster can answer for this path at the route's revision, with the bytes if it
  /// exists.
  [[nodiscard]] bool has_file(const HubRoute& route, const std::string& path,
                              const HubCaller& caller) const;
  void warn_stale(const HubRoute& route, const std::string& cause);
  /// Keeps what an answer about a branch also says about its commit.
  void keep_implied(const HubRoute& route, const HubCaller& caller, const HubAnswer& answer);
  boost::asio::awaitable<Result<HubAnswer>> ask(HubRoute route, HubCaller caller,
                                                HubQuestion question, Duration patience);
  /// Without a fallback. @param has_fallback  the caller has one, so a pause must not hide the Hub
  boost::asio::awaitable<Result<HubAnswer>> ask_hub(HubRoute route, HubCaller caller,
                                                    HubQuestion question, Duration patience,
                                                    bool has_fallback);
  /// Loads the body that a 200 names, unless the cluster has lost it.
  boost::asio::awaitable<Result<HubAnswer>> with_body(Result<HubAnswer> answer, BlobOwner owner);
  boost::asio::awaitable<Result<HubAnswer>> fetch_document(HubRoute route, HubCaller caller);
  boost::asio::awaitable<Result<HubAnswer>> fetch_description(HubRoute file, HubCaller caller);
  [[nodiscard]] HubQuestion git_question(const HubRoute& file, const HubCaller& caller,
                                         const HubRecord& described,
                                         std::function<void()> on_described) const;
  /// git_file() for exactly the hash of `described`, which may be a sha256.
  boost::asio::awaitable<Result<HubAnswer>> small_file(HubRoute file, HubCaller caller,
                                                       HubRecord described, Duration patience);
  /// A file has contradicted its description. Release 0.4.0 has kept false ones of files without a
  /// sha256, so for a while the repository's answers about commits come from the Hub again.
  void doubt(const HubRoute& route);
  [[nodiscard]] bool is_doubted(const HubRoute& route) const;

  HubEndpoint& endpoint_;
  content::SharedLookups& shared_;
  content::BlobStore& store_;
  Settings settings_;
  HubLookups lookups_;
  StoredListings listings_;
  KeptCalls calls_;
  ListedHashes listed_hashes_;
  /// An ETag has looked like a sha1 and was none, so listings count for more than ETags.
  bool has_opaque_tags_ = false;
  std::map<std::string, TimePoint> doubted_until_;  ///< by typed repository
  RecentChecks<bool> newer_commits_;                ///< of has_newer_commit()
  std::optional<TimePoint> warned_at_;
};

}  // namespace waggle::mirror
