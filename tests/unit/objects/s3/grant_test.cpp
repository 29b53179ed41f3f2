// What an access key with a grant may do.
#include "objects/s3/grant.hpp"

#include "objects/s3/authentication.hpp"
#include "objects/s3/xml.hpp"

#include <doctest/doctest.h>

using namespace waggle::mirror::s3;

namespace {

/// 200, or the status of the refusal. @param line  "METHOD TARGET"
unsigned trainer_gets(std::string_view line, const Fields& headers = {},
                      BucketKind kind = BucketKind::backed) {
  const Grant grant({"data", "all", "b/r/", "b/rw/", "b/b/"}, {"all/", "b/w/", "b/rw/", "b/b/"});
  const std::string_view method = line.substr(0, line.find(' '));
  const auto parsed = parse_request(method, line.substr(method.size() + 1), headers);
  if (const auto* error = std::get_if<Error>(&parsed)) return error->status;
  const auto refusal = grant.check(method, std::get<Request>(parsed), headers, kind);
  return refusal ? refusal->status : 200;
}

void check_all_get(unsigned status, std::initializer_list<std::string> lines) {
  for (const std::string& line : lines) {
    CAPTURE(line);
    CHECK(trainer_gets(line) == status);
  }
}

}  // namespace

TEST_SUITE("objects/grant") {
  TEST_CASE("rights apply to a bucket or a prefix, and writing includes reading") {
    check_all_get(
        200, {"GET /data/k", "HEAD /b/r/k", "PUT /b/w/k", "DELETE /all/k", "POST /b/w/k?uploads",
              "GET /b/w/k?uploadId=1", "GET /b/w/k", "HEAD /b/w/k"});
    check_all_get(403, {"GET /data2/k", "GET /b/r", "PUT /data/k", "DELETE /b/r/k?uploadId=1",
                        "GET /b/r/k?uploadId=1", "GET /b/w/k?uploadId=1&torrent",
                        "POST /b/w/k?uploads&delete"});
    check_all_get(404, {"HEAD /b/r", "HEAD /b/w"});
  }

  TEST_CASE("a listing needs one prefix within the grant") {
    check_all_get(200, {"GET /data", "GET /b?prefix=w/", "GET /b?prefix=r/&delimiter=/",
                        "GET /b?versions&prefix=r/x"});
    check_all_get(403, {"GET /b", "GET /b?prefix=r", "GET /b?uploads", "GET /b?prefix=r/&prefix=",
                        "GET /b?prefix=r/&Prefix=x", "GET /b?prefix=r/../",
                        "GET /b?versioning&versions", "GET /b?versioning=1"});
  }

  TEST_CASE("a key that a store could resolve to another place is refused") {
    check_all_get(200, {"GET /b/r//k", "GET /b/r/./k", "GET /b/r/a..b", "GET /data/.zattrs"});
    check_all_get(403, {"GET /b/r/../k", "GET /b/r/%2E%2E", "GET /b/r/..%5Ck", "GET /b/r/..%20/k",
                        "GET /b//r/k", "GET /data/../b/k", "DELETE /all//", "PUT /all/.?acl",
                        "GET /b/r/k?versionId=../k"});
  }

  TEST_CASE("only a grant on the whole bucket creates or deletes it, and none configures it") {
    check_all_get(200, {"HEAD /b", "GET /b?location", "PUT /b", "DELETE /all", "GET /data?cors"});
    check_all_get(403, {"HEAD /c", "PUT /data", "DELETE /b", "GET /b?cors", "GET /all?policy",
                        "PUT /all?replication", "DELETE /all?policy", "POST /b?delete&other",
                        "POST /b?delete&uploads"});
    CHECK(trainer_gets("PUT /b", {}, BucketKind::absent) == 403);
    CHECK(trainer_gets("PUT /all", {}, BucketKind::absent) == 200);
  }

  TEST_CASE("an object's subresources are refused unless they are known") {
    check_all_get(200, {"GET /b/r/k?tagging", "PUT /b/w/k?tagging", "PUT /b/w/k?acl",
                        "POST /b/r/k?select&select-type=2"});
    check_all_get(403, {"PUT /b/r/k?tagging", "PUT /b/r/k?acl", "POST /b/r/k?select&uploads",
                        "PUT /all/k?compose", "PUT /all/k?symlink", "POST /all/k?restore"});
  }

  TEST_CASE("the source of a copy must be readable, and that of a rename writable too") {
    CHECK(trainer_gets("PUT /b/w/k", {{"X-Amz-Copy-Source", "data/k"}}) == 200);
    for (const char* source : {"b/k", "b/r/k?versionId=../../k", "b/r/../k", "other/k"})
      CHECK(trainer_gets("PUT /b/w/k", {{"X-Amz-Copy-Source", source}}) == 403);
    for (const char* source : {"/rw/k", "b/rw/k", "w/k", "b/b/k"})
      CHECK(trainer_gets("PUT /b/w/k?renameObject", {{"X-Amz-Rename-Source", source}}) == 200);
    for (const char* source : {"r/k", "b/r/k", "b/k", "/b/k"})
      CHECK(trainer_gets("PUT /b/w/k?renameObject", {{"X-Amz-Rename-Source", source}}) == 403);
    check_all_get(
        403, {"PUT /b/w/k?x-amz-copy-source=b/k", "PUT /b/w/k?renameObject&x-amz-rename-source=k"});
  }

  TEST_CASE("unknown extension headers do not go to a store") {
    for (const char* name : {"X-Amz-Meta-Snowball-Auto-Extract", "x-minio-force-delete",
                             "x-goog-unknown", "x_amz_copy_source", "X-HTTP-Method-Override"}) {
      CHECK(trainer_gets("PUT /all/k", {{name, "1"}}) == 403);
      CHECK(trainer_gets(std::string("PUT /all/k?") + name + "=1") == 403);
      CHECK(trainer_gets("PUT /all/k", {{name, "1"}}, BucketKind::local) == 200);
    }
    for (const char* name : {"X-Amz-Meta-Mtime", "cf-copy-destination-if-none-match",
                             "x-goog-if-generation-match", "X-Forwarded-For"})
      CHECK(trainer_gets("PUT /all/k", {{name, "1"}}) == 200);
  }

  TEST_CASE("a batch that parsers could read differently is not plain") {
    const std::string object = "<Object><Key>a</Key></Object>";
    const std::string plain = "<Delete>\n" + object + "<Quiet>true</Quiet></Delete>\n";
    CHECK(is_plain_delete_request(R"(<?xml version="1.0" encoding="UTF-8"?>)" + plain));
    CHECK_FALSE(is_plain_delete_request(R"(<?xml version="1.0" encoding="UTF-7"?>)" + plain));
    CHECK_FALSE(is_plain_delete_request(plain + plain));
    for (const char* more : {"<Object><Key>a</Key><Key>b</Key></Object>", "<n:Object/>",
                             "<Object><Key>a<!---->b</Key></Object>", "<Quiet><Object/></Quiet>",
                             "<Object><Key>a<i/>b</Key></Object>"})
      CHECK_FALSE(is_plain_delete_request("<Delete>" + object + more + "</Delete>"));
  }

  TEST_CASE("a refused key leaves the batch and joins the store's result") {
    const std::string kept =
        "<Object><Key> a&#13;&amp;</Key><VersionId>1</VersionId><ETag>e</ETag></Object>";
    const std::string batch = "<Delete><Object><Key>b</Key></Object>" + kept + "</Delete>";
    auto request = std::get<DeleteRequest>(parse_delete_request(batch));
    request.objects.front().error = Error{403, "AccessDenied", "no"};
    CHECK(without_refused_deletions(batch, request).ends_with("<Delete>" + kept + "</Delete>"));
    for (const char* result : {"<DeleteResult/>", ""}) {
      CHECK(with_refused_deletions(result, request)
                .ends_with("<Error><Key>b</Key><Code>AccessDenied</Code><Message>no</Message></"
                           "Error></DeleteResult>"));
    }
    CHECK(with_refused_deletions("<Error/>", request) == "<Error/>");
  }

  TEST_CASE("every form of signature names its access key") {
    const auto key_of = [](const char* target, const char* authorization) {
      const Fields headers = {{"Authorization", authorization}};
      return claimed_access_key({"GET", target, headers});
    };
    CHECK(key_of("/", "AWS4-HMAC-SHA256 Credential=k/20260101/r/s3/aws4_request, Signature=0") ==
          "k");
    CHECK(key_of("/", "AWS k:0") == "k");
    CHECK(key_of("/?X-Amz-Credential=k%2F20260101", "") == "k");
    CHECK(key_of("/?AWSAccessKeyId=k", "") == "k");
    CHECK(key_of("/", "").empty());
  }
}
