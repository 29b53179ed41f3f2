// The forms in which AWS credentials arrive, and which source a node takes them from.
// No message quotes its input, which holds secrets.
#pragma once

#include "objects/s3/signer.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

namespace waggle::mirror::s3 {

struct ExpiringCredentials {
  Credentials credentials;
  std::optional<std::int64_t> expires;  ///< Unix seconds
  std::string doubt{};                  ///< about a line that was perhaps not read as it was meant
};
/// The credentials, or what is wrong.
using CredentialsOrProblem = std::variant<ExpiringCredentials, std::string>;

/// Reads AWS's INI format, one [BUCKET:]ACCESS:SECRET line, AWS_ACCESS_KEY_ID=... lines, or JSON.
/// @param profile  empty: `default`, or the file's only profile with a key
[[nodiscard]] CredentialsOrProblem parse_credentials_file(std::string_view bytes,
                                                          std::string_view profile);
/// The JSON of credential_process, `aws sts`, the container endpoint and the metadata service.
[[nodiscard]] CredentialsOrProblem parse_credentials_json(std::string_view json);
/// The response to AssumeRoleWithWebIdentity, also if it is an error.
[[nodiscard]] CredentialsOrProblem parse_sts_response(std::string_view xml);

/// When to fetch new credentials: 15 minutes before their end, or after half of what is left.
[[nodiscard]] std::int64_t refresh_delay_seconds(std::int64_t seconds_left);

/// Where a store's credentials come from.
struct CredentialPlan {
  enum class Kind : std::uint8_t { fixed, file, web_identity, container, instance };
  Kind kind = Kind::fixed;
  std::string description;  ///< for messages
  /// Of `fixed`. An empty access key stands for unsigned requests.
  CredentialsOrProblem fixed;
  std::string file;  ///< the credentials, the web identity token, or the container's token
  std::string profile;
  std::string url;
  std::string form;           ///< the STS request without its token
  std::string authorization;  ///< for the container endpoint
};

/// The first source that is set; docs/reference/configuration.md has the order.
/// @param environment  the AWS_* variables
[[nodiscard]] CredentialPlan plan_credentials(
    const std::string& credentials_file, bool uses_instance_role, const std::string& region,
    const std::map<std::string, std::string>& environment);

}  // namespace waggle::mirror::s3
