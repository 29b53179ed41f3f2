// What a node passes on between a client and a backing store, and what it reads in the store's
// refusals.
#pragma once

#include "objects/s3/s3_request.hpp"
#include "objects/s3/signer.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::mirror::s3 {

/// The client's headers that may change the store's answer, with names in lower case: all but those
/// about the connection, the body's framing and the client's identity, and incidental_headers(). It
/// includes those that a presigned URL carries in its query, and the request's copy source in place
/// of the client's.
[[nodiscard]] Fields headers_for_store(const Fields& client_headers, const Request& request = {});
/// The other headers that go to the store: those of SDKs and tracers, and Accept-Encoding if an
/// object is read. They must not be signed, because proxies and Google's front end rewrite them.
[[nodiscard]] Fields incidental_headers(const Fields& client_headers, Operation operation);
/// True if a GET or HEAD has a header, also in its query, that only the store can evaluate.
[[nodiscard]] bool has_unknown_read_header(const Fields& client_headers, const Request& request);
/// x-amz-rename-source in the form that the client chose. @param bucket  as the store names it
[[nodiscard]] std::string rename_source_for_store(const Request& request,
                                                  const std::string& bucket);
/// The query without the parameters that stand for headers.
[[nodiscard]] Fields query_for_store(Fields query);
/// Replaces the client's digests with the Content-MD5 of a body that the node has changed.
void replace_body_digests(Fields& headers, Fields& query, std::string_view body);
/// All but the headers about the connection and the store as a server; never Content-Length.
[[nodiscard]] Fields headers_for_client(const Fields& store_headers);

/// Gives another vendor's user metadata the names of S3. @param prefix  in lower case
void rename_metadata(Fields& store_headers, std::string_view prefix);
/// GCS knows the names of S3 only in a request that is signed with an HMAC key.
void use_google_names(Fields& headers, Fields& query);

/// @source RFC 9110 section 12.5.3
[[nodiscard]] bool accepts_gzip(const Fields& client_headers);
/// True if the store says that it decompresses this object for clients that do not accept gzip.
/// @source Google Cloud Storage, "Transcoding of gzip-compressed files"
[[nodiscard]] bool declares_transcoding(const Fields& store_headers);
/// True if the response to a request that did not accept gzip may be about decompressed bytes.
[[nodiscard]] bool may_be_transcoded(unsigned status, const Fields& store_headers);
/// True if a store or a source of credentials may accept the same request a moment later.
[[nodiscard]] bool is_transient_failure(unsigned status, std::string_view body = {});

/// The headers of one PutObject, divided among the requests of a multipart upload. Digests of the
/// whole body go to none.
struct MultipartHeaders {
  Fields create;
  Fields part;
  Fields complete;
};
/// @param put_headers  from headers_for_store()
[[nodiscard]] MultipartHeaders split_for_multipart(const Fields& put_headers);

/// The text of the root's first child of that name; empty if there is none.
[[nodiscard]] std::string root_text(std::string_view xml, const char* name);

/// A store's 301, 307, 400, 401 or 403.
struct StoreRefusal {
  /// Has only the code and the message: the rest may show the node's key and its signed request.
  Error error;
  bool is_about_credentials = false;  ///< `error` has a message of our own then
  bool is_about_addressing = false;   ///< the store takes only virtual-hosted requests
  std::string region;                 ///< that the store names for the bucket, or empty
};
/// True if an error page shows a token or a SAS, as that of a gateway which quotes the request.
[[nodiscard]] bool quotes_credentials(std::string_view page, const Credentials& credentials);
[[nodiscard]] bool is_store_refusal(unsigned status);
/// @param body  empty for HEAD
[[nodiscard]] StoreRefusal read_store_refusal(unsigned status, const Fields& headers,
                                              std::string_view body);
/// Why a refused request for this entry of objects.buckets had no credentials, and what to do.
[[nodiscard]] std::string unsigned_advice(const std::string& name, bool is_anonymous);
/// False if `host` is an address, or the bucket's name cannot be part of a host name.
[[nodiscard]] bool has_virtual_host(const std::string& host, const std::string& bucket);
/// AWS's S3 host for `region` if `host` is that of another region; otherwise `host`.
[[nodiscard]] std::string regional_host(const std::string& host, const std::string& region);

/// Frames a body as aws-chunked with unsigned chunks and one trailing checksum. The length is known
/// in advance, because every chunk but the last has chunk_bytes.
/// @source AWS, "Checking object integrity for data uploads in Amazon S3": trailing checksums
class TrailerFraming {
 public:
  static constexpr std::size_t chunk_bytes = std::size_t{128} * 1024;
  static constexpr std::string_view payload_hash = "STREAMING-UNSIGNED-PAYLOAD-TRAILER";

  /// nullopt for a trailer whose value has no known length.
  [[nodiscard]] static std::optional<TrailerFraming> create(std::string_view trailer_name,
                                                            std::uint64_t body_bytes);
  void add_headers(Fields& headers) const;
  [[nodiscard]] std::uint64_t framed_bytes() const;
  /// What precedes a chunk's bytes; CRLF follows them.
  [[nodiscard]] static std::string chunk_head(std::uint64_t size);
  /// What follows the last chunk; nullopt if `trailers` lack a value of the right length.
  [[nodiscard]] std::optional<std::string> ending(const Fields& trailers) const;

 private:
  std::string name_;
  std::size_t value_bytes_ = 0;
  std::uint64_t body_bytes_ = 0;
};

}  // namespace waggle::mirror::s3
