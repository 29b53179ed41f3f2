// Finds the stored listing that may answer a caller in the Hub's place, and decides how long the
// Hub gets first. Design: docs/internals/huggingface.md.
#pragma once

#include "content/shared_lookups.hpp"
#include "content/small_blobs_driver.hpp"
#include "mirror/huggingface/hub_endpoint_driver.hpp"
#include "mirror/huggingface/offline/listing_choice.hpp"
#include "mirror/huggingface/offline/stored_listing.hpp"

#include <boost/asio/awaitable.hpp>

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace waggle::mirror {

using ListingBlob = content::HeldVersion;

/// All calls on the node's thread. The object must outlive its coroutines.
class StoredListings {
 public:
  /// In place of a caller's scope, for a repository that is neither private nor gated.
  static constexpr const char* public_scope = "public";
  /// For a request that has a fallback: most of a client's 10 s.
  static constexpr Duration hub_wait_max = std::chrono::seconds(6);

  /// @param shared, store  must outlive the object
  StoredListings(std::string hub_url, content::SharedLookups& shared, content::BlobStore& store)
      : hub_url_(std::move(hub_url)), shared_(shared), store_(store) {}

  /// The name of the listing for the route's repository and revision.
  /// @param folder  see StoredListing::folder
  [[nodiscard]] std::string name_of(const HubRoute& route, const std::string& scope,
                                    const std::string& folder = {}) const;
  /// The name of the refusal that closes the listing of this name; empty if it is no listing's.
  [[nodiscard]] static std::string refusal_name_for(const std::string& listing_name);
  /// The blobs of the latest listing and then of the others, as far as a node has them. None
  /// if the Hub has refused this caller since. No I/O.
  [[nodiscard]] std::vector<ListingBlob> find(const HubRoute& route, const HubCaller& caller) const;
  /// True if find() has a listing of only the caller's folder.
  [[nodiscard]] bool has_folder(const HubRoute& route, const HubCaller& caller) const;
  /// By the content::VersionChoice. Null if none can be read.
  /// @param blobs  from find()
  /// @param head  the branch's last known commit. A whole listing of it goes first: a branch
  ///              can move back.
  [[nodiscard]] boost::asio::awaitable<std::shared_ptr<const StoredListing>> choose(
      std::vector<ListingBlob> blobs, BlobOwner owner, std::string head = {});
  /// Null if it cannot be read.
  [[nodiscard]] boost::asio::awaitable<std::shared_ptr<const StoredListing>> load(
      content::NamedBlob blob, BlobOwner owner);
  /// A refusal by the Hub closes the repository's listings and kept answers to the caller, until
  /// the Hub gives it a file again. @param has_kept_answers  about the repository, for this caller
  void note_answer(const HubRoute& route, const HubCaller& caller, const HubRecord& record,
                   bool has_kept_answers);
  /// The Hub has told the caller that the repository is public, which ends such refusals too.
  void note_public(const HubRoute& route, const HubCaller& caller);
  [[nodiscard]] bool is_refused(const HubRoute& route, const std::string& scope) const;

  /// The listing that has this name at present, if a node has it. No I/O.
  [[nodiscard]] std::optional<content::NamedBlob> named(const std::string& name) const;
  void rename(const std::string& name, const content::NamedBlob& blob) {
    shared_.keep(name, blob, content::SharedLookups::Reach::cluster);
  }

  /// How long the next request waits for the Hub. During an outage only one in a while waits at
  /// all. @param answered_at  when the Hub last answered any request
  /// @param answer_time  of its recent answers: a slow Hub is not a dead one
  [[nodiscard]] Duration take_wait(TimePoint now, TimePoint answered_at, Duration answer_time);
  /// The Hub has failed, or has not answered within that time.
  void note_failure(TimePoint now) { failed_at_ = tried_at_ = now; }

 private:
  [[nodiscard]] std::vector<ListingBlob> find_in(const HubRoute& route, const std::string& scope,
                                                 const std::string& folder = {}) const;
  [[nodiscard]] bool exists(const content::NamedBlob& blob) const;
  [[nodiscard]] std::string refusal_name(const HubRoute& route, const std::string& scope) const;

  std::string hub_url_;
  content::SharedLookups& shared_;
  content::BlobStore& store_;
  std::deque<std::pair<Digest, std::shared_ptr<const StoredListing>>> loaded_;  ///< oldest first
  RecentChecks<std::size_t> choices_;  ///< indexes into the blobs of choose()
  std::optional<TimePoint> failed_at_;
  TimePoint tried_at_{};
};

}  // namespace waggle::mirror
