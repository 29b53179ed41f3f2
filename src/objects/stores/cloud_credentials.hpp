// The forms in which credentials for GCS and Azure arrive, and which source a node takes them from.
// No message quotes its input, which holds secrets.
#pragma once

#include "objects/stores/credential_formats.hpp"

namespace waggle::mirror::s3 {

inline constexpr const char* gcs_read_scope =
    "https://www.googleapis.com/auth/devstorage.read_only";

/// What decides about one bucket's credentials.
struct CredentialSettings {
  Provider provider = Provider::s3;
  std::string endpoint;
  std::string credentials_file;
  bool uses_instance_role = false;
  std::string region;
  bool is_anonymous = false;
};

/// plan_credentials() for any provider; docs/guide/cloud-buckets.md has the order.
[[nodiscard]] CredentialPlan plan_store_credentials(
    const CredentialSettings& settings, const std::map<std::string, std::string>& environment);
/// plan_role() for any provider: nullopt unless the file's credentials must be exchanged for
/// others.
[[nodiscard]] std::optional<RoleChain> plan_exchange(const CredentialPlan& plan,
                                                     std::string_view credentials,
                                                     std::string_view config);
/// parse_credentials_file() for any provider. For Azure it reads a SAS, a URL with one, an account
/// key or a connection string.
[[nodiscard]] CredentialsOrProblem parse_store_credentials(const CredentialPlan& plan,
                                                           std::string_view bytes);

/// Why a store may refuse credentials from a file or a variable at that time, and what to do; or
/// empty.
[[nodiscard]] std::string doubt_about(const ExpiringCredentials& given, std::int64_t unix_seconds);

/// The JWT of a service account; empty if its key is no RSA key. @source RFC 7523
[[nodiscard]] std::string signed_assertion(const CredentialPlan& plan, std::int64_t unix_seconds);
/// Also if it is an error. @source RFC 6749 section 5
[[nodiscard]] CredentialsOrProblem parse_token_response(std::string_view json,
                                                        std::int64_t unix_seconds);

}  // namespace waggle::mirror::s3
