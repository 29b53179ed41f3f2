// HEAD first, GET where its answer is incomplete.
#include "mirror/oci/tag_lookup_driver.hpp"

#include "base/limits.hpp"
#include "http/client/bounded_body_driver.hpp"
#include "mirror/oci/api_paths.hpp"
#include "mirror/oci/oci.hpp"

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

std::string media_type_of(const UpstreamHead& head) {
  return head.content_type.substr(0, head.content_type.find_first_of("; "));
}

Result<ResolvedTag> describe_manifest(const UpstreamHead& head, ByteView manifest) {
  const std::string type = manifest_media_type(manifest);
  if (type == "application/octet-stream") return MirrorError::rejected;  // a sign-in page
  if (type.ends_with("+prettyjws")) return MirrorError::signed_manifest;
  const auto named = Digest::parse(head.docker_content_digest);
  const bool is_other_algorithm = named && named->algorithm() != DigestAlgorithm::sha256;
  return ResolvedTag{is_other_algorithm ? *named : sha256_of(manifest), manifest.size(), type,
                     content::Source::upstream};
}

asio::awaitable<Result<ResolvedTag>> fetch_and_hash(std::unique_ptr<UpstreamRequest> request,
                                                    HeadObserver observe) {
  const auto head = co_await request->start();
  observe(head);
  if (const auto error = error_of(head)) co_return error;
  std::string manifest;
  const auto error = co_await append_body(request.get(), &manifest, limits::manifest_bytes_max);
  if (error == MirrorError::too_large) co_return error;
  if (error) co_return MirrorError::rejected;
  co_return describe_manifest(*head, as_bytes(manifest));
}

asio::awaitable<Result<ResolvedTag>> run_tag_lookup(std::unique_ptr<UpstreamRequest> by_head,
                                                    std::unique_ptr<UpstreamRequest> by_get,
                                                    HeadObserver observe) {
  const auto head = co_await by_head->start();
  observe(head);
  const auto error = error_of(head);
  // Only the answer to a GET has the text of a rate limit.
  if (error && (!head || (!refuses_head_method(*head) && head->status != 429))) co_return error;
  const auto digest = Digest::parse(head->docker_content_digest);
  if (!error && digest && head->content_length.value_or(0) > 0)
    co_return ResolvedTag{*digest, *head->content_length, media_type_of(*head),
                          content::Source::upstream};
  auto fetched = co_await fetch_and_hash(std::move(by_get), std::move(observe));
  const bool is_explained = fetched || is_unauthorized(fetched.error()) ||
                            fetched.error() == MirrorError::too_large ||
                            fetched.error() == MirrorError::signed_manifest ||
                            fetched.error() == MirrorError::rate_limited;
  if (!is_explained && !error) co_return MirrorError::rejected;
  co_return fetched;
}

}  // namespace

UpstreamTarget tag_target(const TagRequest& request) {
  return {request.registry, request.repository, manifest_path(request.repository, request.tag),
          manifest_accept, request.authorization};
}

asio::awaitable<Result<ResolvedTag>> look_up_tag(UpstreamDriver& upstream,
                                                 const UpstreamTarget& target,
                                                 HeadObserver observe) {
  return run_tag_lookup(upstream.head(target), upstream.get(target), std::move(observe));
}

}  // namespace waggle::mirror
