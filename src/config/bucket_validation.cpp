// The keys below `objects`, apart from its listeners. Release 0.1 starts with any value in the keys
// that it knows, so only later keys can hold an error.
#include "base/endpoint.hpp"
#include "base/limits.hpp"
#include "base/text.hpp"
#include "config/validation.hpp"
#include "http/url.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::node {
namespace {

constexpr std::string_view lower_case_and_digits = "abcdefghijklmnopqrstuvwxyz0123456789";
constexpr Duration repair_delay_min = std::chrono::milliseconds(100);

bool has_only(std::string_view text, std::string_view marks) {
  return std::ranges::all_of(text, [&](char c) {
    return lower_case_and_digits.find(c) != std::string_view::npos ||
           marks.find(c) != std::string_view::npos;
  });
}

bool is_bucket_name(std::string_view name) {
  return name.size() >= 3 && name.size() <= 63 && has_only(name, ".-") &&
         has_only(name.substr(0, 1), {}) && has_only(name.substr(name.size() - 1), {});
}

void validate_store_endpoint(ConfigResult& result, const std::string& name, std::string& endpoint) {
  const std::string key = bucket_key(name, "endpoint");
  if (endpoint.empty()) {
    return result.fail(result.places.contains(key) ? key : bucket_key(name),
                       "needs an endpoint, such as https://s3.us-east-1.amazonaws.com");
  }
  const auto url = mirror::Url::parse(endpoint);
  if (url && !url->userinfo.empty()) {
    result.fail(key, "has a user in its URL; put the keys into a credentials_file");
  } else if (!url || endpoint.find_first_of("?#") != std::string::npos) {
    result.fail(key, "is not a URL such as https://s3.example.com or http://minio:9000");
  } else if (url->origin.host.ends_with(".amazonaws.com") &&
             url->origin.host.find(".s3.") != std::string::npos &&
             url->origin.host.find(".vpce.") == std::string::npos) {
    result.fail(key,
                "has a bucket in its host name; write https://s3.REGION.amazonaws.com, and "
                "the bucket's name in `bucket`");
  }
  while (endpoint.ends_with('/')) endpoint.pop_back();
}

/// Replaces "arn:aws:s3:::NAME" with the name, also with the "/*" that it has in a policy.
void resolve_bucket_arn(ConfigResult& result, const std::string& name, std::string& bucket) {
  if (mirror::glob_matches("arn:*:s3:::?*", bucket)) {
    bucket.erase(0, bucket.find(":::") + 3);
    if (bucket.ends_with("/*")) bucket.pop_back();
  } else if (mirror::glob_matches("arn:*:*", bucket)) {
    result.warn(bucket_key(name, "bucket"),
                "is an ARN, but not that of a bucket; write the bucket's name or the access "
                "point's alias");
  }
}

void validate_addressing(ConfigResult& result, const std::string& name,
                         const BucketConfig& bucket) {
  if (bucket.addressing != "virtual") return;
  const std::string key = bucket_key(name, "addressing");
  const auto url = mirror::Url::parse(bucket.endpoint);
  if (url && Endpoint::parse_address(url->origin.host, 0)) {
    result.fail(key, "virtual needs an endpoint with a host name, not an address");
  } else if (!has_only(bucket.bucket, ".-")) {
    result.fail(key, "virtual needs a bucket name of lower-case letters, digits, dots and hyphens");
  }
}

void validate_azure(ConfigResult& result, const std::string& name, BucketConfig& bucket) {
  const std::string key = bucket_key(name, "endpoint");
  bucket.endpoint = mirror::without_final_slashes(bucket.endpoint);
  const auto url = mirror::Url::parse(bucket.endpoint);
  if (!url || !url->userinfo.empty() || bucket.endpoint.find_first_of("?#") != std::string::npos ||
      mirror::glob_matches("*.dfs.core.*", url->origin.host) ||
      (url->target != "/" && mirror::glob_matches("*.blob.core.*", url->origin.host))) {
    result.fail(result.places.contains(key) ? key : bucket_key(name),
                "needs an endpoint such as https://ACCOUNT.blob.core.windows.net; the container "
                "belongs in `bucket`, and a SAS in a credentials_file");
  }
  if (bucket.addressing == "virtual")
    result.fail(bucket_key(name, "addressing"),
                "Azure has no virtual-hosted style; remove this key");
}

void remove_bucket_scheme(std::string& text) {
  for (const char* scheme : {"s3://", "gs://", "az://"}) {
    if (mirror::to_lower(text).starts_with(scheme)) text.erase(0, 5);
  }
}

void validate_bucket(ConfigResult& result, const std::string& name, BucketConfig& bucket) {
  if (!is_bucket_name(name)) {
    result.fail(bucket_key(name),
                "a bucket name has 3 to 63 lower-case letters, digits, dots and hyphens, with a "
                "letter or digit at both ends; set `bucket` if the store uses a different name");
  }
  for (const char* secret : {"sig=", "AccountKey=", "PRIVATE KEY"}) {
    if (bucket.credentials_file.find(secret) == std::string::npos) continue;
    result.fail(bucket_key(name, "credentials_file"),
                "has the secret itself; put it into a file, and give that file's path");
    bucket.credentials_file.clear();  // later messages quote the path
  }
  if (bucket.anonymous && (bucket.instance_role || !bucket.credentials_file.empty())) {
    result.fail(bucket_key(name, "anonymous"),
                std::string("sends no credentials, but ") +
                    (bucket.instance_role ? "instance_role" : "credentials_file") +
                    " is set too; remove one of the two");
  }
  if (bucket.provider == "gcs" && bucket.endpoint.empty())
    bucket.endpoint = "https://storage.googleapis.com";
  if (bucket.provider == "azure") {
    validate_azure(result, name, bucket);
  } else {
    validate_store_endpoint(result, name, bucket.endpoint);
  }
  resolve_bucket_arn(result, name, bucket.bucket);
  remove_bucket_scheme(bucket.bucket);
  if (bucket.bucket.ends_with('/')) bucket.bucket.pop_back();
  // Old buckets at AWS have capitals and underscores, and Ceph names a tenant with a colon.
  if (!has_only(mirror::to_lower(bucket.bucket), ".-_:") || bucket.bucket.starts_with('.')) {
    result.fail(bucket_key(name, "bucket"),
                in_quotes(bucket.bucket) + " is not a bucket name; write it without a key prefix");
  }
  validate_addressing(result, name, bucket);
  if (bucket.region.empty()) bucket.region = BucketConfig().region;
  if (!has_only(mirror::to_lower(bucket.region), "-_")) {
    result.fail(bucket_key(name, "region"),
                in_quotes(bucket.region) + " is not a region such as us-east-1");
  }
}

/// Empty if the item is "BUCKET" or "BUCKET/PREFIX".
std::string_view grant_item_problem(std::string_view item) {
  if (item.find('*') != std::string_view::npos)
    return "has a wildcard; write BUCKET, or BUCKET/PREFIX for all keys that begin with PREFIX";
  if (!is_bucket_name(item.substr(0, item.find('/'))))
    return "does not begin with a bucket name; write BUCKET or BUCKET/PREFIX";
  if (item.ends_with('/')) item.remove_suffix(1);
  for (const std::string_view segment : mirror::split_at(item, '/')) {
    if (segment.empty() || segment == "." || segment == "..")
      return "has //, or a . or .. segment, which a store may resolve to another prefix";
  }
  return {};
}

void validate_grant_items(ConfigResult& result, const std::string& key,
                          std::vector<std::string>& items) {
  for (std::string& item : items) {
    remove_bucket_scheme(item);
    if (const auto problem = grant_item_problem(item); !problem.empty())
      result.fail(key, in_quotes(item) + " " + std::string(problem));
  }
}

void validate_grant(ConfigResult& result, const std::string& name, GrantConfig& grant) {
  if (name.empty() || name.find_first_of(":/*, \t") != std::string::npos) {
    // The name is not shown, because it may be ACCESS:SECRET.
    result.errors.push_back({result.place_of(grant_key(name)), "objects.grants",
                             "a grant's name is one access key, without its secret or wildcards"});
    return;
  }
  validate_grant_items(result, grant_key(name, "read"), grant.read);
  validate_grant_items(result, grant_key(name, "write"), grant.write);
}

}  // namespace

void validate_objects(ConfigResult& result) {
  Config::Objects& objects = result.config.objects;
  const Config::Objects defaults;
  for (auto& [name, bucket] : objects.buckets) validate_bucket(result, name, bucket);
  for (auto& [name, grant] : objects.grants) validate_grant(result, name, grant);
  if (objects.replicas == 0) {
    objects.replicas = defaults.replicas;
    result.warn("objects.replicas", "must be at least 1; using the default, 2");
  } else if (objects.replicas > limits::object_holders_max) {
    objects.replicas = limits::object_holders_max;
    result.warn("objects.replicas", "is over the limit; using " + std::to_string(objects.replicas));
  }
  if (objects.repair_after < repair_delay_min) {
    result.fail("objects.repair_after",
                "must be at least 100ms; repair cannot be turned off, but a long delay such as 24h "
                "is allowed");
  }
  if (objects.upload_expiry < std::chrono::seconds(1)) {
    result.fail("objects.upload_expiry",
                "must be at least 1s; expiry cannot be turned off, but a long time such as 365d is "
                "allowed");
  }
  if (objects.bind.empty()) return;
  if (objects.access == "challenge" && objects.access_keys_file.empty()) {
    result.warn("objects.access", "refuses every request without an objects.access_keys_file");
  }
}

}  // namespace waggle::node
