// The input is tried as a page of Azure's listing, a position in one, a token response and a
// credentials file.
#include "objects/stores/azure_messages.hpp"
#include "objects/stores/cloud_credentials.hpp"
#include "target.hpp"

namespace waggle::fuzz {
namespace {

namespace s3 = mirror::s3;

void check_sendable(const s3::CredentialsOrProblem& parsed) {
  const auto* found = std::get_if<s3::ExpiringCredentials>(&parsed);
  if (found == nullptr) return;
  const s3::Credentials& sent = found->credentials;
  expect(
      (sent.access_key + sent.bearer_token + sent.sas).find_first_of("\r\n ") == std::string::npos,
      "a credential cannot end its header or target");
}

void run(ByteView bytes) {
  s3::AzureListing listing({{"list-type", "2"}, {"encoding-type", "url"}});
  // The same page answers the probes and the listings of gaps.
  for (int count = 0; count < 8 && listing.next_query() && listing.add_page(as_text(bytes));
       ++count)
    expect(s3::parse_listing(listing.to_xml("bucket")).has_value(), "the page is one of S3");
  s3::AzureWalk walk("prefix/", "", 1, "");
  if (const auto query = walk.resume(as_text(bytes)) ? walk.next_query() : std::nullopt)
    expect(query->prefix.starts_with("prefix/"), "a token cannot leave the prefix");
  check_sendable(s3::parse_token_response(as_text(bytes), 0));
  s3::CredentialPlan plan;
  for (const auto provider : {s3::Provider::gcs, s3::Provider::azure}) {
    plan.provider = provider;
    const auto chain = s3::plan_exchange(plan, as_text(bytes), "");
    expect(!chain || !chain->problem.empty() || !chain->source.url.empty(), "a plan has a server");
  }
  check_sendable(s3::parse_store_credentials(plan, as_text(bytes)));
}

std::vector<Bytes> seeds() {
  return {bytes_of("<EnumerationResults><Blobs><BlobPrefix><Name>d/</Name></BlobPrefix><Blob>"
                   "<Name Encoded=\"true\">a%01</Name><Properties><Etag>0x8D</Etag>"
                   "<Last-Modified>Mon, 01 Jan 2024 00:00:00 GMT</Last-Modified>"
                   "<Content-Length>3</Content-Length></Properties></Blob></Blobs>"
                   "<NextMarker>2!8</NextMarker></EnumerationResults>"),
          bytes_of(R"({"access_token":"a.b","expires_in":"3599","expires_on":5})"),
          bytes_of(R"({"type":"external_account","credential_source":{"file":"t","format":{}}})"),
          bytes_of(R"({"tenant":"t","appId":"a","password":"p"})"),
          bytes_of("AccountName=a;SharedAccessSignature=sv=1&sig=a%2B")};
}

const Target target("cloud_formats", &run, &seeds);

}  // namespace
}  // namespace waggle::fuzz
