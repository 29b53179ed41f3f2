// Translates between S3's reads and those of Azure Blob Storage. A core.
// Source: Microsoft's REST reference for Get Blob, List Blobs and "Authorize with Shared Key".
#pragma once

#include "objects/s3/signer.hpp"
#include "objects/stores/azure_walk.hpp"

#include <optional>
#include <string>
#include <vector>

namespace waggle::mirror::s3 {

/// Begins a marker or token that carries AzureWalk::position(), and names no key.
inline constexpr std::string_view azure_marker_prefix = "waggle-azure-marker.";

/// From the endpoint's path, as for Azurite, or else from its host name.
[[nodiscard]] std::string azure_account(const std::string& endpoint);
/// Appends x-ms-version, and with an account key the signature of a request without a body.
void sign_azure_request(const RequestToSign& request, const Credentials& credentials,
                        Fields& headers);
/// Azure takes a backslash for a slash and resolves dot segments, so such a key would name another
/// blob.
[[nodiscard]] bool is_azure_blob_name(std::string key);
/// S3's error for one of Azure. @param code  x-ms-error-code
[[nodiscard]] Error azure_error(unsigned status, std::string_view code);

/// One page of ListObjects, of either version. It takes several pages of List Blobs if those are
/// empty, or lie before the key to start after: Azure's markers are opaque.
class AzureListing {
 public:
  explicit AzureListing(Fields s3_query);

  /// Set if the query is wrong.
  [[nodiscard]] const std::optional<Error>& error() const { return error_; }
  /// The query of the next request to Azure; nullopt once the page is complete.
  [[nodiscard]] std::optional<Fields> next_query() const;
  /// False for a response that is no listing, or that does not advance.
  [[nodiscard]] bool add_page(std::string_view xml);
  [[nodiscard]] std::string to_xml(const std::string& bucket) const;

 private:
  [[nodiscard]] std::string asked(std::string_view name) const {
    return std::string(parameter_of(query_, name).value_or(""));
  }
  [[nodiscard]] std::string token() const {
    return asked(is_version_2_ ? "continuation-token" : "marker");
  }

  Fields query_;
  bool is_version_2_;
  std::optional<std::size_t> keys_max_;  ///< nullopt: the parameter is malformed
  std::optional<Error> error_;
  AzureWalk walk_;
};

}  // namespace waggle::mirror::s3
