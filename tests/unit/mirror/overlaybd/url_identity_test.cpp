// Which query parameters only sign a URL.
#include "mirror/overlaybd/url_identity.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::mirror;

TEST_SUITE("mirror/url_identity") {
  TEST_CASE("a URL's identity keeps every parameter but those of its signature") {
    CHECK(url_identity("https://h/k?X-Amz-Signature=1&versionId=7&X-Amz-Date=2") ==
          "https://h/k?versionId=7");
    CHECK(url_identity("https://h/k?Expires=1&Signature=2&Key-Pair-Id=3") == "https://h/k");
    CHECK(url_identity("https://h/k?sv=1&sp=r&sig=2") == "https://h/k");
    CHECK(url_identity("https://h/k?sv=1&sp=r") == "https://h/k?sv=1&sp=r");
  }

  TEST_CASE("each known scheme is removed, and the parameter beside it stays") {
    const std::vector<std::string> queries = {
        "X-Goog-Date=1&X-Goog-Signature=2",
        "AWSAccessKeyId=1&Expires=2&Signature=3&x-amz-security-token=4",
        "Policy=1&Signature=2&Key-Pair-Id=3",
        "URLPrefix=1&Expires=2&KeyName=3&Signature=4",
        "sv=1&ss=b&srt=o&si=2&sig=3",
        "OSSAccessKeyId=1&Expires=2&Signature=3&security-token=4",
        "AccessKeyId=1&Expires=2&Signature=3",
        "X-Tos-Date=1&X-Tos-Signature=2",
        "q-ak=1&q-sign-time=2;3&q-header-list=&q-signature=4",
        "hdnts=st%3D1~exp%3D2~hmac%3D3",
        "auth_key=1700000000-0-0-" + std::string(32, 'a')};
    for (const std::string& query : queries)
      CHECK(url_identity("https://h/k?" + query + "&v=1") == "https://h/k?v=1");
    CHECK(url_identity("https://z.b-cdn.net/k?token=1&expires=2") == "https://z.b-cdn.net/k");
    CHECK(url_identity("https://f1.backblazeb2.com/k?Authorization=1") ==
          "https://f1.backblazeb2.com/k");
  }

  TEST_CASE("a common name without the rest of its scheme may select content") {
    for (const std::string query :
         {"policy=1", "Signature=1", "sig=1", "token=1&expires=2", "verify=1-a", "auth_key=1",
          "Authorization=1", "temp_url_sig=1;file=2"})
      CHECK(url_identity("https://h/k?" + query) == "https://h/k?" + query);
  }

  TEST_CASE("a configured parameter counts by its exact name, on the hosts that its entry names") {
    const std::vector<std::string> settings = {"t", "*.cdn.test:key", "h:8443:mac"};
    CHECK(url_identity("https://a.CDN.test:1/k?t=1&T=2&key=3", settings) ==
          "https://a.CDN.test:1/k?T=2");
    CHECK(url_identity("https://h/k?t=1&key=2&mac=3", settings) == "https://h/k?key=2&mac=3");
    CHECK(url_identity("https://h:8443/k?mac=3", settings) == "https://h:8443/k");
  }

  TEST_CASE("with a hash as the ETag, the request ids of a signed URL do not count") {
    const std::string url = "https://h/k?X-Amz-Signature=1&trace=7f3a9c01";
    const std::string md5 = "9e107d9d372bb6826bd81d3542a419d6";
    CHECK(response_identity(url, '"' + md5 + '"') == "https://h/k");
    CHECK(response_identity(url, '"' + md5 + "-12\"") == "https://h/k");
    for (const std::string& etag : {std::string("\"5f3a-1c00\""), "W/\"" + md5 + '"',
                                    '"' + std::string(32, '0') + '"', std::string()})
      CHECK(response_identity(url, etag) == "https://h/k?trace=7f3a9c01");
    for (const std::string kept : {"x-oss-process=image%2Frotate%2C90", "w=100", "as=thumbnail"})
      CHECK(response_identity(url + "&" + kept, '"' + md5 + '"') == "https://h/k?" + kept);
    CHECK(response_identity("https://h/k?id=7", '"' + md5 + '"') == "https://h/k?id=7");
  }
}
