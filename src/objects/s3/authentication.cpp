// Reads what a request claims about its signature, signs the request again, and compares.
#include "objects/s3/authentication.hpp"

#include "base/text.hpp"
#include "objects/s3/conditions.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace waggle::mirror::s3 {
namespace {

constexpr std::string_view payload_header = "x-amz-content-sha256";

Error access_denied(std::string message) { return {403, "AccessDenied", std::move(message)}; }

Error unknown_access_key() {
  return {403, "InvalidAccessKeyId", "The access key is not in objects.access_keys_file."};
}

Error wrong_signature() {
  return {403, "SignatureDoesNotMatch",
          "The signature does not match the request. Check the secret key."};
}

/// The parts of a Version 4 signature. The views point into the request.
struct SignatureClaim {
  bool is_presigned = false;
  std::string_view credential;  ///< "ACCESS_KEY/20130524/us-east-1/s3/aws4_request"
  std::string_view signed_headers;
  std::string_view signature;
  std::string_view payload_hash;
  std::optional<std::int64_t> time;
  std::string_view expires;

  [[nodiscard]] Error malformed(const char* problem) const {
    return {403,
            is_presigned ? "AuthorizationQueryParametersError" : "AuthorizationHeaderMalformed",
            problem};
  }
};

SignatureClaim claim_of_header(std::string_view parameters, const Fields& headers) {
  SignatureClaim claim;
  for (const std::string_view item : split_list(parameters, ',')) {
    const std::string_view value = item.substr(item.find('=') + 1);
    if (item.starts_with("Credential=")) claim.credential = value;
    if (item.starts_with("SignedHeaders=")) claim.signed_headers = value;
    if (item.starts_with("Signature=")) claim.signature = value;
  }
  const auto date = header_of(headers, "x-amz-date");
  const auto time = date.empty() ? header_of(headers, "date") : date;
  claim.time = parse_amz_date(time);
  if (!claim.time) claim.time = parse_http_date(time);
  // curl 7 sends no such header, and signs the hash of an empty body.
  claim.payload_hash = header_of(headers, payload_header);
  if (claim.payload_hash.empty()) claim.payload_hash = empty_payload_hash;
  return claim;
}

SignatureClaim claim_of_query(const Fields& query) {
  const auto value = [&](const char* name) { return parameter_of(query, name).value_or(""); };
  SignatureClaim claim;
  claim.is_presigned = true;
  claim.credential = value("X-Amz-Credential");
  claim.signed_headers = value("X-Amz-SignedHeaders");
  claim.signature = value("X-Amz-Signature");
  claim.payload_hash = parameter_of(query, "X-Amz-Content-Sha256").value_or(unsigned_payload);
  claim.time = parse_amz_date(value("X-Amz-Date"));
  claim.expires = value("X-Amz-Expires");
  return claim;
}

std::optional<Error> check_signature_time(const SignatureClaim& claim, std::int64_t now) {
  if (!claim.time) return access_denied("A signed request needs a valid X-Amz-Date or Date.");
  const std::int64_t age = now - *claim.time;
  if (age < -clock_skew_seconds_max || (!claim.is_presigned && age > clock_skew_seconds_max)) {
    return Error{403, "RequestTimeTooSkewed",
                 "The request's time is more than 15 minutes from the server's, " + amz_date(now) +
                     ". Check both clocks."};
  }
  if (!claim.is_presigned) return std::nullopt;
  unsigned long long seconds = 0;
  if (!parse_decimal(claim.expires, seconds) ||
      seconds > static_cast<unsigned long long>(presigned_seconds_max)) {
    return claim.malformed("X-Amz-Expires must be a number of seconds up to 604800.");
  }
  if (age > static_cast<std::int64_t>(seconds)) return access_denied("Request has expired");
  return std::nullopt;
}

std::optional<Error> check_signed_headers(const SignatureClaim& claim, const Fields& headers) {
  const auto list = split_list(claim.signed_headers, ';');
  const std::set<std::string_view> names(list.begin(), list.end());
  if (!names.contains("host")) return claim.malformed("The signed headers must include host.");
  for (const auto& field : headers) {
    const std::string name = to_lower(field.first);
    if (name.starts_with("x-amz-") && name != payload_header && !names.contains(name))
      return access_denied("The header " + name + " is not signed.");
  }
  return std::nullopt;
}

std::variant<Payload, Error> payload_of(const Fields& headers, std::string_view hash) {
  Payload payload;
  payload.is_aws_chunked = hash.starts_with("STREAMING-");
  if (hash.size() == empty_payload_hash.size() && from_hex(hash)) {
    payload.sha256 = to_lower(hash);
  } else if (!payload.is_aws_chunked && !hash.empty() && hash != unsigned_payload) {
    return Error{400, "InvalidArgument",
                 "x-amz-content-sha256 must be a SHA-256 in hex, UNSIGNED-PAYLOAD or STREAMING-*."};
  }
  const char* size_header =
      payload.is_aws_chunked ? "x-amz-decoded-content-length" : "content-length";
  if (const auto text = header_of(headers, size_header); !text.empty()) {
    unsigned long long size = 0;
    if (!parse_decimal(text, size))
      return Error{400, "InvalidArgument", std::string(size_header) + " must be a number."};
    payload.size = size;
  } else if (!payload.is_aws_chunked && header_of(headers, "transfer-encoding").empty()) {
    payload.size = 0;
  }
  return payload;
}

bool matches_signature(const ReceivedRequest& request, const SignatureClaim& claim,
                       const SigningKey& key) {
  const auto matches = [&](std::string path, std::string query) {
    const CanonicalRequest canonical{request.method, std::move(path), std::move(query),
                                     claim.signed_headers, claim.payload_hash};
    return is_same_signature(key.sign(signature_algorithm, canonical.hash(request.headers)),
                             claim.signature);
  };
  const TargetParts target = split_target(request.target);
  Fields query = decode_query(target.query);
  std::erase_if(query, [](const auto& field) { return field.first == "X-Amz-Signature"; });
  // Some clients, such as curl 7, sign the path or the query as they send it.
  return matches(encode_path(percent_decoded(target.path)), encode_query(query)) ||
         matches(std::string(target.path), encode_query(query)) ||
         matches(std::string(target.path), std::string(target.query));
}

std::variant<Payload, Error> verify_version_4(const ReceivedRequest& request,
                                              const SignatureClaim& claim,
                                              const SecretLookup& secret_of, std::int64_t now) {
  const auto slash = claim.credential.find('/');
  const std::string_view scope = claim.credential.substr(slash + 1);
  if (slash == std::string_view::npos || std::ranges::count(scope, '/') != 3 ||
      !scope.ends_with("/s3/aws4_request") || claim.signature.empty()) {
    return claim.malformed(
        "A signature and the credential KEY/DATE/REGION/s3/aws4_request are needed.");
  }
  if (auto error = check_signature_time(claim, now)) return *std::move(error);
  const std::string time = amz_date(*claim.time);
  if (scope.substr(0, scope.find('/')) != time.substr(0, 8))
    return claim.malformed("The credential's date is not the request's.");
  if (auto error = check_signed_headers(claim, request.headers)) return *std::move(error);
  const auto secret = secret_of(claim.credential.substr(0, slash));
  if (!secret) return unknown_access_key();
  const SigningKey key(*secret, time, scope);
  if (!matches_signature(request, claim, key)) return wrong_signature();

  std::string_view hash = claim.payload_hash;
  if (hash == unsigned_payload) hash = header_of(request.headers, payload_header);
  auto result = payload_of(request.headers, hash);
  auto* payload = std::get_if<Payload>(&result);
  if (payload != nullptr && payload->is_aws_chunked && !hash.starts_with("STREAMING-UNSIGNED-"))
    payload->chain = SignatureChain{key, std::string(claim.signature)};
  return result;
}

/// The x-amz-* headers, of which a presigned URL may carry some as parameters.
std::string version_2_headers(const Fields& headers, const Fields& query) {
  std::map<std::string, std::string> values;
  for (const Fields* fields : {&headers, &query}) {
    for (const auto& [name, value] : *fields) {
      if (!iequals(name.substr(0, 6), "x-amz-")) continue;
      const auto [entry, is_new] = values.try_emplace(to_lower(name), trim(value));
      const bool is_repeated = fields == &query && entry->second == trim(value);
      if (!is_new && !is_repeated) entry->second.append(",").append(trim(value));
    }
  }
  std::string text;
  for (const auto& [name, value] : values) text.append(name).append(":").append(value) += '\n';
  return text;
}

/// Every parameter that selects an operation or changes a response is signed; those of listings
/// are not.
std::string version_2_subresources(std::string_view method, Fields query) {
  std::erase_if(query, [&](const auto& field) {
    const std::string& name = field.first;
    if (selects_other_operation(method, name, field.second)) return false;
    for (const char* kept : {"delete", "location", "partNumber", "uploadId", "uploads", "versionId",
                             "versioning", "versions"}) {
      if (name == kept) return false;
    }
    return !name.starts_with("response-");
  });
  std::sort(query.begin(), query.end());
  std::string text;
  for (const auto& [name, value] : query) {
    text.append(text.empty() ? "?" : "&").append(name);
    if (!value.empty()) text.append("=").append(value);
  }
  return text;
}

std::variant<Payload, Error> verify_version_2(const ReceivedRequest& request, const Fields& query,
                                              const SecretLookup& secret_of, std::int64_t now) {
  const std::string_view expires = parameter_of(query, "Expires").value_or("");
  unsigned long long deadline = 0;
  if (!parse_decimal(expires, deadline))
    return access_denied("A presigned URL needs AWSAccessKeyId, Expires and Signature.");
  if (deadline < static_cast<unsigned long long>(now)) return access_denied("Request has expired");
  const auto secret = secret_of(parameter_of(query, "AWSAccessKeyId").value_or(""));
  if (!secret) return unknown_access_key();

  std::string text;
  for (const std::string_view line : {request.method, header_of(request.headers, "content-md5"),
                                      header_of(request.headers, "content-type"), expires}) {
    text.append(line) += '\n';
  }
  std::string path(split_target(request.target).path);
  if (!request.hosted_bucket.empty()) path.insert(0, request.hosted_bucket).insert(0, 1, '/');
  const std::string subresources = version_2_subresources(request.method, query);
  text.append(version_2_headers(request.headers, query)).append(path);
  const auto matches = [&](const char* slash) {
    return is_same_signature(sign_version_2(*secret, text + slash + subresources),
                             parameter_of(query, "Signature").value_or(""));
  };
  // boto3 signs "/bucket/" and sends "/bucket".
  const bool is_bucket = std::ranges::count(percent_decoded(path), '/') == 1;
  if (!matches("") && !(is_bucket && matches("/"))) return wrong_signature();
  return describe_payload(request.headers);
}

}  // namespace

std::variant<Payload, Error> authenticate(const ReceivedRequest& request,
                                          const SecretLookup& secret_of,
                                          std::int64_t unix_seconds) {
  const Fields query = decode_query(split_target(request.target).query);
  const std::string_view authorization = header_of(request.headers, "authorization");
  const std::string_view scheme = authorization.substr(0, authorization.find(' '));
  if (scheme == signature_algorithm) {
    const auto claim = claim_of_header(authorization.substr(scheme.size()), request.headers);
    return verify_version_4(request, claim, secret_of, unix_seconds);
  }
  const auto algorithm = parameter_of(query, "X-Amz-Algorithm");
  if (algorithm == signature_algorithm)
    return verify_version_4(request, claim_of_query(query), secret_of, unix_seconds);
  if (parameter_of(query, "AWSAccessKeyId"))
    return verify_version_2(request, query, secret_of, unix_seconds);
  if (algorithm || !authorization.empty())
    return access_denied("This kind of signature is not supported. Use AWS4-HMAC-SHA256.");
  return access_denied(
      "The request is not signed. Sign it with a key of objects.access_keys_file.");
}

std::string claimed_access_key(const ReceivedRequest& request) {
  std::string_view authorization = header_of(request.headers, "authorization");
  const std::string_view scheme = take_until(authorization, ' ');
  if (scheme == "AWS") return std::string(take_until(authorization, ':'));
  const Fields query = decode_query(split_target(request.target).query);
  std::string_view credential = claim_of_header(authorization, request.headers).credential;
  if (credential.empty()) credential = claim_of_query(query).credential;
  if (credential.empty()) credential = parameter_of(query, "AWSAccessKeyId").value_or("");
  return std::string(take_until(credential, '/'));
}

std::variant<Payload, Error> describe_payload(const Fields& headers) {
  return payload_of(headers, header_of(headers, payload_header));
}

}  // namespace waggle::mirror::s3
