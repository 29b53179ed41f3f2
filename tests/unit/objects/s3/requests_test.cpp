// What an S3 request says: its operation, signature, framing, digests and conditions.
#include "objects/s3/access_keys.hpp"
#include "objects/s3/body_checks.hpp"
#include "objects/s3/conditions.hpp"
#include "objects/s3/object_headers.hpp"
#include "objects/s3/virtual_hosts.hpp"
#include "signed_examples.hpp"

#include <doctest/doctest.h>

#include <tuple>

using namespace waggle;
using namespace waggle::mirror::s3;

namespace {

template <typename T>
std::string code_of(const std::variant<T, Error>& result) {
  return std::holds_alternative<Error>(result) ? std::get<Error>(result).code : "";
}

std::string replaced(std::string text, std::string_view from, std::string_view to) {
  return text.replace(text.find(from), from.size(), to);
}

/// The error code for the body "123456789", whose CRCs are the algorithms' check values.
std::string verdict(const Fields& headers, const Fields& trailers = {}, const char* sha256 = "") {
  BodyChecks::Options options;
  options.payload_sha256 = sha256;
  auto created = BodyChecks::create(headers, options);
  auto* checks = std::get_if<BodyChecks>(&created);
  if (checks == nullptr) return code_of(created);
  for (const char* block : {"1234", "", "56789"}) checks->update(as_bytes(block));
  return checks->finish(trailers).value_or(Error{}).code;
}

}  // namespace

TEST_SUITE("objects/s3/request") {
  TEST_CASE("the method and the query select the operation") {
    const std::tuple<const char*, const char*, Operation> cases[] = {
        {"GET", "/?x-id=ListBuckets", Operation::list_buckets},
        {"PUT", "/b/", Operation::create_bucket},
        {"GET", "/b/?list-type=2", Operation::list_objects_v2},
        {"POST", "/b?delete", Operation::delete_objects},
        {"GET", "http://node:30006/b/k?cache=1", Operation::get_object},
        {"PUT", "/b/k?x-id=PutObject", Operation::put_object},
        {"PUT", "/b/k?partNumber=1&uploadId=u", Operation::upload_part},
        {"POST", "/b/k?uploads=", Operation::create_multipart_upload},
        {"DELETE", "/b/k?uploadId=u", Operation::abort_multipart_upload}};
    for (const auto& [method, target, operation] : cases)
      CHECK(std::get<Request>(parse_request(method, target, {})).operation == operation);
  }

  TEST_CASE("an unknown operation is never taken for a PUT or a DELETE") {
    for (const char* target : {"/b/k?tagging", "/b/k?renameObject", "/b/k?partNumber=1",
                               "/b?versioning", "/b?uploadId=u", "/b/k?x-amz-copy-source=b/j"}) {
      for (const char* method : {"PUT", "DELETE"}) {
        const auto parsed = parse_request(method, target, {});
        const auto* request = std::get_if<Request>(&parsed);
        CHECK((request ? !request->unsupported.empty() : code_of(parsed) == "NotImplemented"));
      }
    }
    CHECK(std::get<Request>(parse_request("GET", "/b/k?acl", {})).operation == Operation::other);
    CHECK(std::get<Request>(parse_request("GET", "/b/k?17", {})).unsupported.empty());
  }

  TEST_CASE("no request for a store can delete the bucket or return credentials") {
    for (const auto& [method, target] : {std::pair{"DELETE", "/b?acl"},
                                         {"DELETE", "/b?unknown"},
                                         {"GET", "/b?session"},
                                         {"POST", "/b"},
                                         {"PATCH", "/b/k"}})
      CHECK(code_of(parse_request(method, target, {})) == "NotImplemented");
    CHECK(code_of(parse_request("DELETE", "/b?lifecycle", {})).empty());
    CHECK(code_of(parse_request("PUT", "/b/k?x-amz-meta-a=1%0D%0Ab:2", {})) == "InvalidArgument");
  }

  TEST_CASE("the bucket is what precedes the longest domain") {
    const std::vector<std::string> domains = {"test", "s3.test", "s3.localhost"};
    for (const char* host : {"a.b.localhost", "A.b.S3.test.:30006", "a.b.test:80"})
      CHECK(read_host(host, domains).bucket == "a.b");
    for (const char* host :
         {"", "localhost:1", "s3.test", "s3.localhost", "10.0.0.1:80", "[::1]:80", ".localhost",
          "a%2Fb.localhost", "b.other", "b.xlocalhost"})
      CHECK(read_host(host, domains).bucket.empty());
    CHECK(read_host("b.Other:80", domains).unknown_name == "b.other");
    const auto request = std::get<Request>(parse_request("GET", "//k/", {}, "b"));
    CHECK((request.name.bucket == "b" && request.name.key == "/k/"));
  }

  TEST_CASE("a key is decoded once, and is UTF-8 of at most 1024 bytes") {
    const Fields copy = {{"X-Amz-Copy-Source", "/s/x+y%2B?versionId=null"}};
    const auto request = std::get<Request>(parse_request("PUT", "/b//../a+%20%2541%C3%BC%", copy));
    CHECK(request.name.key == "/../a+ %41\xC3\xBC%");
    CHECK(request.copy_source->key == "x y+");
    CHECK(encode_target(request.name, {{"z", ""}, {"a", "/"}}) ==
          "/b//../a%2B%20%2541%C3%BC%25?a=%2F&z=");
    for (const char* target : {"/b/%AE%8A", "/b/a%00", "/b/%ED%A0%80", "/b/%C0%AF"})
      CHECK(code_of(parse_request("GET", target, {})) == "InvalidURI");
    CHECK(code_of(parse_request("GET", "//parts/b", {})) == "InvalidBucketName");
    CHECK(code_of(parse_request("GET", "/b/" + std::string(1024, 'k'), {})).empty());
    CHECK(code_of(parse_request("GET", "/b/" + std::string(1025, 'k'), {})) == "KeyTooLongError");
  }

  TEST_CASE("an ETag condition takes precedence over a date") {
    const std::string date = "Sun, 06 Nov 1994 08:49:37 GMT";
    const auto check = [](const Fields& headers) {
      return check_conditions(headers, "e", 784111778);
    };
    CHECK(waggle::mirror::http_date(784111777) == date);
    CHECK(waggle::mirror::parse_http_date("Sun Nov  6 08:49:37 1994") == 784111777);
    CHECK(check({{"If-Unmodified-Since", date}}) == ConditionResult::failed);
    CHECK(check({{"If-Unmodified-Since", date}, {"If-Match", "\"x\", \"e\""}}) ==
          ConditionResult::holds);
    CHECK(check({{"If-Match", "W/\"e\""}}) == ConditionResult::failed);
    CHECK(check({{"If-Modified-Since", date}}) == ConditionResult::holds);
    CHECK(check({{"If-Modified-Since", date}, {"If-None-Match", "W/\"e\""}}) ==
          ConditionResult::not_modified);
  }

  TEST_CASE("a local bucket keeps metadata and refuses what it cannot promise") {
    const Fields sent = {{"Content-Encoding", "gzip, aws-chunked"},
                         {"X-Amz-Meta-A", "1"},
                         {"x-amz-meta-a", "2"},
                         {"x-amz-acl", "private"}};
    CHECK(std::get<Fields>(stored_headers(sent)) == Fields{{"content-encoding", "gzip"},
                                                           {"content-type", "binary/octet-stream"},
                                                           {"x-amz-meta-a", "1,2"}});
    CHECK(!refuse_unsupported(Operation::put_object, sent));
    for (const char* name : {"If-None-Match", "x-amz-acl", "x-amz-tagging",
                             "x-amz-object-lock-mode", "x-amz-server-side-encryption-customer-key"})
      CHECK(refuse_unsupported(Operation::put_object, {{name, "*"}}).has_value());
    CHECK(code_of(stored_headers({{"x-amz-meta-a", std::string(8000, 'x')}})) ==
          "MetadataTooLarge");
    CHECK(!check_bucket_name("my-bucket.1"));
    for (const char* name : {"ab", "Abc", "a_b", "a..b", "a.-b", "ab-", "192.168.5.123"})
      CHECK(check_bucket_name(name).has_value());
  }
}

TEST_SUITE("objects/s3/signature") {
  TEST_CASE("the signer agrees with botocore") {
    Fields headers = {{"X-Amz-Meta-A", " two  words "}};
    sign_request({"PUT", "node:30006", "/b/a%20b%2B%25/../%C3%BC?uploadId=x%2Fy&partNumber=2",
                  empty_payload_hash, "eu-west-1", examples::signed_at},
                 {examples::access_key, examples::secret_key, "token"}, headers);
    CHECK(header_of(headers, "authorization") ==
          "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/eu-west-1/s3/aws4_request, "
          "SignedHeaders=host;x-amz-content-sha256;x-amz-date;x-amz-meta-a;x-amz-security-token, "
          "Signature=41ac3b9577f1c6c0a9b99c3be1a0030bf99078ab8d3c2948e5c2b82553410387");
  }

  TEST_CASE("a signature holds for its request only") {
    for (const auto& good :
         {examples::ranged_get(), examples::presigned_get(), examples::presigned_version_2_put()}) {
      CAPTURE(good.target);
      CHECK(code_of(good.verify()).empty());
      auto other = good;
      other.method = "DELETE";
      CHECK(code_of(other.verify()) == "SignatureDoesNotMatch");
      other = good;
      other.target.insert(1, "x");
      CHECK(code_of(other.verify()) == "SignatureDoesNotMatch");
      other = good;
      other.target += good.target.find('?') == std::string::npos ? "?uploadId=u" : "&uploadId=u";
      CHECK(code_of(other.verify()) == "SignatureDoesNotMatch");
      other = good;
      other.headers.emplace_back("X-Amz-Copy-Source", "b/secret");
      CHECK(std::get<Error>(other.verify()).status == 403);
      const auto no_keys = [](std::string_view) { return std::optional<std::string>(); };
      CHECK(code_of(authenticate({good.method, good.target, good.headers}, no_keys,
                                 examples::signed_at)) == "InvalidAccessKeyId");
    }
    CHECK(code_of(examples::SignedRequest{"GET", "/b/k", {}}.verify()) == "AccessDenied");
  }

  TEST_CASE("a signature holds for its time only") {
    const auto after = [](const examples::SignedRequest& request, std::int64_t seconds) {
      return code_of(request.verify(examples::signed_at + seconds));
    };
    CHECK(after(examples::ranged_get(), 900).empty());
    CHECK(after(examples::ranged_get(), 901) == "RequestTimeTooSkewed");
    CHECK(after(examples::ranged_get(), -901) == "RequestTimeTooSkewed");
    CHECK(after(examples::presigned_get(), 86400).empty());
    CHECK(after(examples::presigned_get(), 86401) == "AccessDenied");
    CHECK(after(examples::presigned_version_2_put(), 60).empty());
    CHECK(after(examples::presigned_version_2_put(), 61) == "AccessDenied");
  }

  TEST_CASE("chunks and trailers are decoded, and their signatures are checked") {
    const auto payload = std::get<Payload>(examples::chunked_put().verify());
    CHECK(payload.size == examples::chunked_payload_bytes);
    const std::string body = examples::chunked_body();
    const examples::Decoded expected{std::string(examples::chunked_payload_bytes, 'a'),
                                     {{"x-amz-checksum-crc32c", "sOO8/Q=="}},
                                     ""};
    for (const std::size_t step : {std::size_t{7}, body.size()})
      CHECK(examples::decode_in_steps(body, step, payload.chain) == expected);
    for (const char* part : {"aaaa", "=1c13", "=2ca2", "sOO8"}) {
      const std::string changed = replaced(body, part, part[0] == '=' ? "=0000" : "0000");
      CHECK(examples::decode_in_steps(changed, 4096, payload.chain).error_code ==
            "SignatureDoesNotMatch");
    }
  }

  TEST_CASE("a chunked body that is cut or malformed is refused") {
    const std::string body = "3\r\nabc\r\n0\r\n";
    CHECK(examples::decode_in_steps(body + "\r\n", 1).payload == "abc");
    for (std::size_t size = 0; size < body.size(); ++size)
      CHECK(examples::decode_in_steps(body.substr(0, size), 1).error_code == "IncompleteBody");
    for (const std::string& bad : {replaced(body, "3", "2"), replaced(body, "3", "-3"),
                                   replaced(body, "3", "10000000000000003"), std::string(1025, '0'),
                                   body + std::string(4097, '\n')})
      CHECK(examples::decode_in_steps(bad, 100).error_code == "InvalidRequest");
  }

  TEST_CASE("every digest of a body is compared") {
    const Fields digests = {
        {"Content-MD5", "JfnnlDI7RTiF9RgfG2JNCw=="},
        {"x-amz-checksum-crc32", "y/Q5Jg=="},
        {"x-amz-checksum-crc32c", "4waSgw=="},
        {"x-amz-checksum-crc64nvme", "rosUhgp5mIg="},
        {"x-amz-checksum-sha1", "98O8HYCOBHMq32eZZczDTKeuNEE="},
        {"X-Amz-Checksum-Sha256", "FeKw08M4keuw8e9gnsQZQgwg4yDOlMZfvIwzEkSOsiU="}};
    CHECK(verdict(digests).empty());
    for (const auto& [name, value] : digests)
      CHECK(verdict({{name, "A" + value.substr(1)}}) == "BadDigest");
    const Fields announced = {{"x-amz-trailer", "x-amz-checksum-crc32"}};
    CHECK(verdict(announced, digests).empty());
    CHECK(verdict(announced, {{"x-amz-checksum-crc32", "AAAAAA=="}}) == "BadDigest");
    CHECK(verdict(announced) == "MalformedTrailerError");
    CHECK(verdict({{"Content-MD5", ""}}) == "InvalidDigest");
    CHECK(verdict({{"x-amz-checksum-xxhash3", "AAAA"}}) == "NotImplemented");
    CHECK(verdict({}, {}, "15e2b0d3c33891ebb0f1ef609ec419420c20e320ce94c65fbc8c3312448eb225")
              .empty());
    CHECK(verdict({}, {}, empty_payload_hash.data()) == "XAmzContentSHA256Mismatch");
  }

  TEST_CASE("two CRCs combine to that of both texts") {
    for (const auto algorithm :
         {ChecksumAlgorithm::crc32, ChecksumAlgorithm::crc32c, ChecksumAlgorithm::crc64nvme}) {
      const auto crc = [&](const char* text) {
        Checksum checksum(algorithm);
        checksum.update(as_bytes(text));
        return checksum.finish();
      };
      CHECK(combine_crcs(algorithm, crc("1234"), crc("56789"), 5) == crc("123456789"));
    }
  }
}

TEST_SUITE("objects/s3/access_keys") {
  TEST_CASE("keys are read as people write them") {
    const AccessKeys expected = {{"a", "s/+=:#1"}, {"b", "s2"}};
    for (const char* text :
         {"\xEF\xBB\xBF# keys\r\na:s/+=:#1\r\n\r\nb s2 # second", "a = \"s/+=:#1\"\nb\ts2\n",
          "[default]\naws_access_key_id = a\naws_secret_access_key = s/+=:#1\ncli_pager = less\n"
          "; other\n[x]\naws_secret_access_key=s2\naws_access_key_id=b\n",
          "a=s/+=:#1\nexport AWS_ACCESS_KEY_ID=b\nexport "
          "AWS_SECRET_ACCESS_KEY=s2\nAWS_REGION=eu\n"})
      CHECK(parse_access_keys(text).keys == expected);
  }

  TEST_CASE("the name of a variable never becomes a key") {
    const AccessKeys expected = {{"u", "pw"}};
    for (const std::string text :
         {"ACCESS_KEY=u\nSECRET_KEY=pw\nDEBUG=1", "accessKey: u\nsecretKey: 'pw'",
          "access_key:u\nsecret_key:pw", "S3_ACCESS_KEY:u\nS3_SECRET_KEY:pw",
          "Access Key: u\nSecret Key: pw\nu:pw", "MINIO_ROOT_USER=u\nMINIO_ROOT_PASSWORD=pw",
          "\"u:pw\" # ci", "“u:pw”", "'u':'pw'",
          "AWS_ACCESS_KEY_ID=u\nAWS_SECRET_ACCESS_KEY=pw\nS3_BUCKET=b", "u:pw\nSECRET_KEY=x",
          "u:pw\nKEYS=v:x", "u:pw\n- v:x", "u:pw\nbucket:AKIAX:x"})
      CHECK_MESSAGE(parse_access_keys(text).keys == expected, text);
    CHECK(parse_access_keys("my-access-key:a\nci-user:b\ntop-secret:c").keys.size() == 3);
    CHECK(parse_access_keys("accesskey:secretkey").keys.size() == 1);
  }

  TEST_CASE("a key may be named like a variable, unless that is the half of a store's login") {
    const auto parsed = parse_access_keys("CI_USER=pw");
    CHECK(parsed.keys == AccessKeys{{"CI_USER", "pw"}});
    CHECK(parsed.problems.empty());
    CHECK(parsed.doubts.size() == 1);
    CHECK(parse_access_keys("MINIO_ROOT_USER=u\n#MINIO_ROOT_PASSWORD=pw").keys.empty());
  }

  TEST_CASE("the secret of a removed access key does not go to the next one") {
    const auto parsed =
        parse_access_keys("#ACCESS_KEY=a\nSECRET_KEY=sa\nACCESS_KEY=b\nSECRET_KEY=sb");
    CHECK(parsed.keys.empty());
    CHECK(parsed.problems.at(0).starts_with("line 2: "));
  }

  TEST_CASE("a secret that is an unfilled template is named") {
    for (const char* text :
         {"u:${SECRET}", "u=$SECRET", "u:<secret>", "SECRET_KEY=${S}\nACCESS_KEY=u"})
      CHECK_MESSAGE(parse_access_keys(text).doubts.size() == 1, text);
    CHECK(parse_access_keys("u:$3cret").doubts.empty());
  }

  TEST_CASE("in a file with a bad line, a removed key goes and prose adds none") {
    const AccessKeys in_use = {{"removed", "a"}, {"kept", "b"}};
    const AccessKeys expected = {{"kept", "b"}, {"new", "c"}};
    CHECK(parse_access_keys("our keys\nkept b\ntypo\nnew:c", in_use).keys == expected);
  }

  TEST_CASE("an error names the line and no secret") {
    for (const char* text :
         {"a:b\nhush", "a:b\na:hush", "\na hush hush", "[p]\naws_secret_access_key=hush"}) {
      const auto message = parse_access_keys(text).problems.at(0);
      CHECK(message.starts_with("line 2: "));
      CHECK(message.find("hush") == std::string::npos);
    }
  }
}
