// Findings about registries, the Hugging Face Hub and the stores behind backed buckets.
#include "base/user_text.hpp"
#include "control/doctor/checks.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

namespace waggle::ops::doctor {
namespace {

std::string answers_http(unsigned status) { return " answers HTTP " + std::to_string(status); }

Finding judge_registry(const DoctorFacts::Registry& registry) {
  const std::string subject =
      "registry " + registry.name + (registry.origin.empty() ? "" : " (" + registry.origin + ")");
  if (registry.status == 0) {
    return {Level::fail, "upstream", "cannot reach " + subject + ": " + registry.problem,
            "check DNS, the firewall and the proxy settings, the registry's endpoint in "
            "upstream.registries, and upstream.allow"};
  }
  if (registry.status >= 500) {
    return {Level::warn, "upstream", subject + answers_http(registry.status),
            "check the registry's health; until it recovers, only cached images can be pulled"};
  }
  return {Level::ok, "upstream", subject + " is reachable", ""};
}

bool has_serious_failure(const DoctorFacts& facts, const std::string& registry) {
  return std::ranges::any_of(facts.upstream_failures, [&](const auto& failure) {
    return failure.is_serious && failure.registry == registry;
  });
}

void check_registries(const DoctorFacts& facts, Findings& out) {
  Findings pauses;
  for (const auto& registry : facts.registries) {
    if (registry.status == 429 || (registry.status == 503 && registry.retry_after)) {
      const std::string wait =
          registry.retry_after
              ? "; requests wait for " +
                    format_seconds(to_seconds(*registry.retry_after), UnitStyle::fixed)
              : "";
      pauses.push_back({Level::warn, "pause",
                        "registry " + registry.name + " is rate limiting this node (HTTP " +
                            std::to_string(registry.status) + ")" + wait,
                        "raise the registry's limit, or give waggled a credential with a higher "
                        "quota"});
    } else if (!has_serious_failure(facts, registry.name)) {
      out.push_back(judge_registry(registry));
    }
  }
  for (const auto& failure : facts.upstream_failures) {
    out.push_back(
        {failure.is_serious ? Level::fail : Level::warn, "upstream", failure.what, failure.to_do});
  }
  if (!facts.docker_config_problem.empty()) {
    out.push_back({Level::warn, "upstream", facts.docker_config_problem,
                   "make that file a valid Docker config.json that waggled's user (uid " +
                       std::to_string(facts.user_id) +
                       ") can read, or correct the path in upstream.docker_config"});
  }
  if (facts.registries.empty())
    out.push_back({Level::ok, "upstream", "no registry is configured", ""});
  if (pauses.empty())
    pauses.push_back({Level::ok, "pause", "no registry is rate limiting this node", ""});
  out.insert(out.end(), pauses.begin(), pauses.end());
}

/// @param key  the configuration key of the endpoint
std::string unreachable_advice(const DoctorFacts::Login& login, const std::string& key) {
  if (!login.to_do.empty()) return login.to_do;
  return "check " + key + ", DNS, the firewall and the proxy settings";
}

Finding judge_hub(const DoctorFacts::Login& hub) {
  const std::string subject = "the Hugging Face Hub at " + hub.endpoint;
  const std::string token = "the token in " + hub.credentials_file;
  if (hub.status == 0) {
    return {Level::fail, "huggingface", "cannot reach " + subject + ": " + hub.problem,
            unreachable_advice(hub, "huggingface.endpoint")};
  }
  if (hub.status == 401 || hub.status == 403) {
    return {Level::fail, "huggingface",
            subject + " refuses " + token + " (HTTP " + std::to_string(hub.status) + ")",
            "create an access token with read permission and write it to that file "
            "(huggingface.token_file); no reload is needed"};
  }
  if (hub.status == 429 || hub.status >= 500) {
    return {Level::warn, "huggingface", subject + answers_http(hub.status),
            "try again later; until the Hub recovers, only cached files can be downloaded"};
  }
  if (hub.status == 200) return {Level::ok, "huggingface", subject + " accepts " + token, ""};
  // A private mirror of the Hub need not have the route.
  return {Level::ok, "huggingface",
          subject + " is reachable, but cannot test tokens: it" + answers_http(hub.status), ""};
}

/// AccessDenied is not among these: a valid key may be allowed to read objects but not to list.
/// @source Amazon S3 API reference, "Error responses"
bool refuses_key(const DoctorFacts::Bucket& bucket) {
  constexpr std::array<std::string_view, 9> codes = {
      "AuthenticationFailed", "InvalidAccessKeyId",   "SignatureDoesNotMatch",
      "ExpiredToken",         "InvalidToken",         "InvalidTokenId",
      "InvalidSecurity",      "TokenRefreshRequired", "AllAccessDisabled"};
  return bucket.listing.status == 401 || bucket.error_code.starts_with("Authorization") ||
         std::ranges::find(codes, bucket.error_code) != codes.end();
}

Finding judge_bucket(const DoctorFacts::Bucket& bucket) {
  const DoctorFacts::Login& listing = bucket.listing;
  const std::string key = "objects.buckets." + bucket.name;
  const std::string subject =
      "the S3 store of bucket " + bucket.name + " (" + listing.endpoint + ")";
  const bool has_file = !listing.credentials_file.empty();
  const std::string set_key =
      has_file
          ? "write a valid access key and secret to " + listing.credentials_file + " (" + key +
                ".credentials_file), or another credential for GCS or Azure; no reload is needed"
          : "correct waggled's AWS_*, AZURE_* or GOOGLE_* variables or its role, or set " + key +
                ".credentials_file";
  if (bucket.lacks_credentials) {
    return {Level::fail, "buckets", "this node cannot get credentials for " + subject, set_key};
  }
  if (listing.status == 0) {
    return {Level::fail, "buckets", "cannot reach " + subject + ": " + listing.problem,
            unreachable_advice(listing, key + ".endpoint")};
  }
  const bool is_refused = listing.status == 403 || refuses_key(bucket);
  if (is_refused && bucket.is_anonymous) {
    return {Level::warn, "buckets",
            subject + " refuses a listing without credentials (" + bucket.error_code + ")",
            "if the bucket is not public, remove " + key +
                ".anonymous; if only its objects are, read them by their keys"};
  }
  if (is_refused && bucket.is_unsigned) {
    // The objects may be public although the listing is not.
    return {refuses_key(bucket) ? Level::fail : Level::warn, "buckets",
            subject + " refuses a listing (" + bucket.error_code +
                "), and no credentials are configured for it",
            "set " + key + ".credentials_file or instance_role; if the objects are public, set " +
                key + ".anonymous"};
  }
  if (is_refused && !bucket.credentials_doubt.empty()) {
    return {Level::fail, "buckets",
            subject + " refuses this node's credentials (" + bucket.error_code +
                "): " + bucket.credentials_doubt,
            set_key};
  }
  if (refuses_key(bucket)) {
    return {Level::fail, "buckets",
            subject + " refuses this node's access key (" + bucket.error_code + ")",
            set_key + "; for a public bucket, set " + key + ".anonymous instead"};
  }
  if (bucket.error_code == "NoSuchBucket") {
    return {Level::fail, "buckets", subject + " has no bucket " + bucket.name_at_store,
            "create the bucket, or correct " + key + ".bucket"};
  }
  if (listing.status == 403) {
    return {Level::ok, "buckets",
            subject + " is reachable; it denies listing, and other permissions are not tested", ""};
  }
  if (listing.status == 200)
    return {Level::ok, "buckets", subject + " accepts this node's requests", ""};
  return {Level::warn, "buckets",
          subject + answers_http(listing.status) + " (" + bucket.error_code + ")",
          "check the store's health, and the endpoint and region in " + key};
}

}  // namespace

void check_upstreams(const DoctorFacts& facts, Findings& out) {
  check_registries(facts, out);
  out.push_back(facts.hub ? judge_hub(*facts.hub)
                          : Finding{Level::ok, "huggingface", "no token is configured", ""});
  for (const auto& bucket : facts.buckets) out.push_back(judge_bucket(bucket));
  if (facts.buckets.empty())
    out.push_back({Level::ok, "buckets", "no backed bucket is configured", ""});
}

}  // namespace waggle::ops::doctor
