// The target, headers and signature of an S3 request.
#include "base/text.hpp"
#include "objects/s3/access_keys.hpp"
#include "objects/s3/body_checks.hpp"
#include "objects/s3/conditions.hpp"
#include "objects/s3/multipart.hpp"
#include "target.hpp"
#include "unit/objects/s3/signed_examples.hpp"

namespace waggle::fuzz {
namespace {

using namespace waggle::mirror::s3;

std::vector<examples::SignedRequest> signed_requests() {
  return {examples::ranged_get(), examples::presigned_get(), examples::presigned_version_2_put(),
          examples::chunked_put()};
}

std::string method_and_path(const examples::SignedRequest& request) {
  return request.method + '\n' + mirror::percent_decoded(split_target(request.target).path);
}

void check_signature(const examples::SignedRequest& request) {
  const auto result = request.verify();
  if (std::holds_alternative<Error>(result)) return;
  bool was_signed = false;
  for (const auto& known : signed_requests())
    was_signed = was_signed || method_and_path(known) == method_and_path(request);
  expect(was_signed, "without the secret key, only what was signed passes");
}

void check_own_signature(const std::string& method, const Request& request) {
  examples::SignedRequest own{method, encode_target(request.name, request.query), {{"Host", "h"}}};
  const auto again = parse_request("HEAD", encode_target(request.name, {}), {});
  expect(again.index() == 0 && std::get<0>(again).name.bucket == request.name.bucket &&
             std::get<0>(again).name.key == request.name.key,
         "a name that is written is read as it was");
  sign_request({method, "h", own.target, unsigned_payload, "r", examples::signed_at},
               {examples::access_key, examples::secret_key, ""}, own.headers);
  expect(own.verify().index() == 0, "a request that is signed passes");
}

/// The method, the target, and names and values of headers.
void run(ByteView bytes) {
  Input input(bytes);
  examples::SignedRequest request;
  request.method = as_text(input.string());
  request.target = as_text(input.string());
  while (!input.empty()) {
    const std::string name(as_text(input.string()));
    request.headers.emplace_back(name, as_text(input.string()));
  }
  check_signature(request);
  const auto parsed = parse_request(request.method, request.target, request.headers);
  if (parsed.index() == 0) check_own_signature(request.method, std::get<0>(parsed));
  if (auto checks = BodyChecks::create(request.headers, {}); checks.index() == 0)
    (void)std::get<0>(checks).finish(request.headers);
  (void)check_conditions(request.headers, "e", examples::signed_at);
  (void)describe_upload(request.headers);
  (void)parse_access_keys(request.target);
}

std::vector<Bytes> seeds() {
  std::vector<Bytes> out;
  for (const auto& request : signed_requests()) {
    Bytes& seed = out.emplace_back();
    append_string(seed, as_bytes(request.method));
    append_string(seed, as_bytes(request.target));
    for (const auto& [name, value] : request.headers) {
      append_string(seed, as_bytes(name));
      append_string(seed, as_bytes(value));
    }
  }
  return out;
}

const Target target("sigv4", &run, &seeds);

}  // namespace
}  // namespace waggle::fuzz
