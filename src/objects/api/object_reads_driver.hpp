// Reads objects of local buckets, of backed buckets and at plain URLs: for GET and HEAD requests,
// for copies, and for `waggle warm`.
#pragma once

#include "content/blob_reader_driver.hpp"
#include "content/blob_writer.hpp"
#include "content/object_table.hpp"
#include "content/segments/object_source_driver.hpp"
#include "content/segments/object_version.hpp"
#include "content/shared_lookups.hpp"
#include "objects/api/backed_listings_driver.hpp"
#include "objects/api/backed_writes_driver.hpp"
#include "objects/api/s3_call_driver.hpp"
#include "objects/api/store_sources_driver.hpp"
#include "objects/s3/listing.hpp"
#include "objects/s3/signer.hpp"

#include <boost/asio/awaitable.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

namespace waggle::mirror {
class ObjectRecords;
class SharedObjects;
class UpstreamDriver;
}  // namespace waggle::mirror

namespace waggle::mirror::s3 {

class BackingStore;

/// The space of the ObjectTable whose keys are the names of the local buckets.
inline constexpr std::string_view bucket_space = "/buckets";

/// One version of an object, ready to be read.
struct OpenObject {
  std::uint64_t size = 0;
  std::string etag;  ///< as in the header, with quotes
  std::int64_t modified_seconds = 0;
  Fields headers;  ///< content type, user metadata and the like, with names in lower case
  content::Source source = content::Source::local;  ///< of this description
  /// Is told each blob that a body has read, when that blob is in this node's cache or about to be.
  using PieceListener = std::function<void(const content::Piece&)>;
  /// @pre the range lies inside the object. The listener may be empty.
  std::function<std::unique_ptr<content::BlobReader>(const ByteRange&, PieceListener)> read;
  SourcedVersion version{};  ///< null in a local bucket
};

[[nodiscard]] Error missing_key_error();
/// "s3://BUCKET/KEY"
[[nodiscard]] std::string display_name(const ObjectName& name);

/// All calls on the node's thread.
class ObjectReads {
 public:
  using UrlSources = std::function<ObjectSource(const std::string& url)>;

  /// All must outlive the object.
  ObjectReads(SharedObjects& shared, content::ObjectTable& table, const BackingStores& stores,
              UrlSources url_sources);

  /// Answers GetObject and HeadObject. @pre the bucket exists
  boost::asio::awaitable<void> serve(Call* call);
  /// As BackingStore::forward(). The cache learns from listings and keeps uploads.
  boost::asio::awaitable<void> forward(Call* call, BackingStore* store);
  /// @param first_byte  where reading will begin, if it will; this saves a round trip
  /// @param listed_etag  without quotes. If the cached version has another, the store is asked.
  boost::asio::awaitable<std::variant<OpenObject, Error>> open(
      ObjectName name, std::optional<RangeSpec> first_byte = std::nullopt,
      ReadPurpose purpose = ReadPurpose::client, std::string listed_etag = {});
  /// The same for an http(s) URL. Fails with the code NotShareable if the server tells no size or
  /// no strong ETag, or ignores ranges.
  boost::asio::awaitable<std::variant<OpenObject, Error>> open_url(
      std::string url, std::optional<RangeSpec> first_byte);
  /// The blobs of this version that the cluster has names for. Does no I/O. @param url  as for
  /// source_of()
  [[nodiscard]] std::vector<content::Piece> known_pieces(
      const ObjectName& name, const std::string& url, const ObjectVersion& version,
      const content::SharedLookups& lookups) const;
  /// Null in a local bucket. @param url  if it is not empty, it counts instead of the name
  [[nodiscard]] std::shared_ptr<const ObjectSource> source_of(const ObjectName& name,
                                                              const std::string& url) const;
  /// Reads an object from the holders of its pieces alone.
  [[nodiscard]] std::unique_ptr<content::BlobReader> read_pieces(
      const ObjectSource& source, const std::vector<content::Piece>& pieces,
      OpenObject::PieceListener on_piece);
  /// One page of the keys below a prefix, in either kind of bucket.
  boost::asio::awaitable<std::variant<Listing, Error>> list(ObjectName prefix, std::string token);
  /// Asks whether the store gives the object to these credentials. Fails with no_credential if it
  /// does not, and for a local bucket.
  boost::asio::awaitable<boost::system::error_code> check_reader(ObjectName name,
                                                                 Credentials caller);
  /// ObjectSource::identity of an object in a backed bucket; empty for other buckets.
  [[nodiscard]] std::string identity_of(const ObjectName& name) const;

  /// The place's name, with the name that its bucket has on this node.
  [[nodiscard]] std::string local_name_of(const content::Place& place) const;
  /// As content::RecordCache::remove(). The next read of such an object looks it up anew.
  boost::asio::awaitable<std::uint64_t> remove_records(
      std::function<bool(std::string_view)> matches);
  [[nodiscard]] ObjectRecords& records();
  /// True if clients see the bucket's ETags with a part count, which open() and list() leave out.
  [[nodiscard]] bool has_opaque_etags(std::string_view bucket) const;
  /// True if small objects of the bucket go into packs.
  [[nodiscard]] bool has_packs(std::string_view bucket) const;
  /// Returns when the descriptions and small objects that were read so far are on disk.
  boost::asio::awaitable<void> flush();
  /// For a job that has reserved room: its segments are stored even if the cache was full a moment
  /// ago.
  void expect_room();

 private:
  boost::asio::awaitable<void> serve_local(Call* call);
  /// The store has to answer.
  struct Bypass {
    std::string_view cause;  ///< empty if only its error is wanted
  };
  /// @return nullopt if the call is answered
  boost::asio::awaitable<std::optional<Bypass>> serve_cached(Call* call, BackingStore* store);

  SharedObjects& shared_;
  content::ObjectTable& table_;
  const BackingStores& stores_;
  UrlSources url_sources_;
  BackedListings listings_{shared_};
  BackedWrites writes_{shared_, stores_, listings_};
};

}  // namespace waggle::mirror::s3
