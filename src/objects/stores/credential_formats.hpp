// The forms in which AWS credentials arrive, and which source a node takes them from.
// No message quotes its input, which holds secrets.
#pragma once

#include "objects/s3/signer.hpp"
#include "objects/stores/provider.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace waggle::mirror::s3 {

struct ExpiringCredentials {
  Credentials credentials;
  std::optional<std::int64_t> expires;  ///< Unix seconds
  std::string doubt{};                  ///< about something that is perhaps not as it was meant
};
/// The credentials, or what is wrong.
using CredentialsOrProblem = std::variant<ExpiringCredentials, std::string>;

/// Reads AWS's INI format, one [BUCKET:]ACCESS:SECRET line, AWS_ACCESS_KEY_ID=... lines, or JSON.
/// @param profile  empty: `default`, or the file's only profile with a key
[[nodiscard]] CredentialsOrProblem parse_credentials_file(std::string_view bytes,
                                                          std::string_view profile);
/// The JSON of credential_process, `aws sts`, the container endpoint and the metadata service.
[[nodiscard]] CredentialsOrProblem parse_credentials_json(std::string_view json);
/// The response to AssumeRole or AssumeRoleWithWebIdentity, also if it is an error.
[[nodiscard]] CredentialsOrProblem parse_sts_response(std::string_view xml);

/// When to fetch new credentials: 15 minutes before their end, or after half of what is left.
[[nodiscard]] std::int64_t refresh_delay_seconds(std::int64_t seconds_left);

/// What a profile with `role_arn` may draw on.
struct RoleSettings {
  std::string config_file;  ///< AWS_CONFIG_FILE, which has further profiles; may be empty
  std::string region;       ///< of STS
  std::string sts_url;
  bool uses_instance_role = false;
  std::map<std::string, std::string> environment;
};

/// A request for an OAuth 2.0 access token, beside CredentialPlan::url and form. Without a form it
/// is a GET.
struct TokenPlan {
  Fields headers;
  std::string file_member;  ///< set: CredentialPlan::file is JSON, and this member has the token
  std::string private_key;  ///< set: a JWT that is signed with it ends the form
  std::string key_id;
  std::string issuer;
  std::string impersonation_url;  ///< set: the token only serves to get another one there
};

/// Where a store's credentials come from.
struct CredentialPlan {
  enum class Kind : std::uint8_t { fixed, file, web_identity, container, instance, oauth };
  Kind kind = Kind::fixed;
  std::string description;  ///< for messages
  /// Of `fixed`. An empty access key stands for unsigned requests.
  CredentialsOrProblem fixed;
  std::string file;  ///< the credentials, the web identity token, or the container's token
  std::string profile;
  std::string url;
  std::string form;           ///< the request without its token
  std::string authorization;  ///< for the container endpoint
  RoleSettings roles;
  Provider provider = Provider::s3;
  std::string account;  ///< of Azure Storage
  TokenPlan token;
  std::string warning;  ///< about a variable that has no effect
};

/// The first source that is set; docs/reference/credentials.md has the order.
/// @param environment  the AWS_* variables
[[nodiscard]] CredentialPlan plan_credentials(
    const std::string& credentials_file, bool uses_instance_role, const std::string& region,
    const std::map<std::string, std::string>& environment);

/// How a profile with `role_arn` gets its credentials.
struct RoleChain {
  CredentialPlan source;           ///< never of the kind `file`
  std::vector<std::string> forms;  ///< AssumeRole requests, each signed with the result before it
  std::string problem;             ///< not empty: the profile cannot be used
};

/// nullopt if the plan's profile names no role.
/// @param credentials  the bytes of the credentials file
/// @param config       the bytes of RoleSettings::config_file
/// @source AWS SDKs and Tools Reference Guide, "Assume role credential provider"
[[nodiscard]] std::optional<RoleChain> plan_role(const CredentialPlan& plan,
                                                 std::string_view credentials,
                                                 std::string_view config);

}  // namespace waggle::mirror::s3
