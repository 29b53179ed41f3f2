// The variables by which the SDKs of the clouds take an identity other than the machine's. A core.
#pragma once

#include "http/field_names.hpp"

#include <string_view>

namespace waggle::mirror {

/// Regions, proxies, CAs and the addresses of services are not among them. @param name  as it is
/// set
[[nodiscard]] inline bool is_identity_variable(std::string_view name) {
  return matches_field(
             name, {"AWS_ACCESS_KEY*", "AWS_SECRET_*", "AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN",
                    "AWS_ROLE_*", "AWS_WEB_IDENTITY_*", "AWS_CONTAINER_*", "AWS_PROFILE",
                    "AWS_DEFAULT_PROFILE", "AWS_SHARED_CREDENTIALS_FILE", "AWS_CONFIG_FILE"}) ||
         matches_field(name, {"AZURE_CLIENT_*", "AZURE_TENANT_ID", "AZURE_FEDERATED_TOKEN_FILE",
                              "AZURE_USERNAME", "AZURE_PASSWORD", "AZURE_STORAGE_*",
                              "IDENTITY_ENDPOINT", "IDENTITY_HEADER", "MSI_*"}) ||
         matches_field(name, {"GOOGLE_APPLICATION_CREDENTIALS", "GOOGLE_CREDENTIALS",
                              "GOOGLE_OAUTH_ACCESS_TOKEN", "CLOUDSDK_AUTH_*"}) ||
         matches_field(name, {"ALIBABA_CLOUD_ACCESS_KEY_*", "ALIBABA_CLOUD_SECURITY_TOKEN",
                              "ALIBABA_CLOUD_ROLE_*", "ALIBABA_CLOUD_OIDC_*"});
}

}  // namespace waggle::mirror
