// Credentials in their forms, the order of their sources, and what passes to and from a store.
#include "objects/stores/credential_formats.hpp"
#include "objects/stores/store_messages.hpp"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <variant>

namespace waggle::mirror::s3 {
namespace {

/// "access secret token", or the problem.
std::string shown_credentials(const CredentialsOrProblem& parsed) {
  if (const auto* problem = std::get_if<std::string>(&parsed)) return *problem;
  const Credentials& found = std::get<ExpiringCredentials>(parsed).credentials;
  return found.access_key + " " + found.secret_key + " " + found.session_token;
}

std::string field_names(const Fields& fields) {
  std::string names;
  for (const auto& [name, value] : fields) names += name + " ";
  return names;
}

}  // namespace

TEST_SUITE("objects/stores") {
  // The addresses are those of botocore.
  TEST_CASE("role endpoints follow the partition and the SDK's variables") {
    const auto sts = [](const char* region, const char* fips) {
      return plan_credentials("", false, region, {{"AWS_USE_FIPS_ENDPOINT", fips}}).roles.sts_url;
    };
    CHECK(sts("eusc-de-east-1", "") == "https://sts.eusc-de-east-1.amazonaws.eu");
    CHECK(sts("us-isob-east-1", "false") == "https://sts.us-isob-east-1.sc2s.sgov.gov");
    CHECK(sts("us-west-2", "true") == "https://sts-fips.us-west-2.amazonaws.com");
    CHECK(sts("us-gov-west-1", "true") == "https://sts.us-gov-west-1.amazonaws.com");
    CHECK(
        plan_credentials("", true, "", {{"AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", "ipv6"}}).url ==
        "http://[fd00:ec2::254]");
    const std::map<std::string, std::string> both = {
        {"AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://127.0.0.1/full"},
        {"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "/relative"}};
    CHECK(plan_credentials("", true, "", both).url == "http://169.254.170.2/relative");
    CHECK(plan_credentials("", false, "", both).warning.find("Pod Identity") != std::string::npos);
  }

  TEST_CASE("a credentials file is read as people save it") {
    for (const char* text : {
             "[default]\naws_access_key_id = AK\naws_secret_access_key = s/e+c=\n",
             "\xEF\xBB\xBF[default]\r\naws_access_key_id=AK\r\naws_secret_access_key=s/e+c=\r\n",
             "[b]\naws_access_key_id=B\n[default]\naws_access_key_id=AK # a\nsecret_key: s/e+c=",
             "[default]\nregion=x\n[profile a]\naws_access_key_id=AK\naws_secret_access_key=s/e+c=",
             "AK:s/e+c=",
             "# the store\n \"AK:s/e+c=\" \r\n",
             "'AK':'s/e+c='",
             "“AK:s/e+c=” # the store",
             "MINIO_ROOT_USER=AK\nMINIO_ROOT_PASSWORD=s/e+c=",
             "export AWS_ACCESS_KEY_ID=\"AK\"\nexport AWS_SECRET_ACCESS_KEY='s/e+c='\n",
             R"({"Version": 1, "AccessKeyId": "AK", "SecretAccessKey": "s/e+c="})",
             R"({"Credentials": {"AccessKeyId": "AK", "SecretAccessKey": "s/e+c="}})",
         }) {
      CAPTURE(text);
      CHECK(shown_credentials(parse_credentials_file(text, "")) == "AK s/e+c= ");
    }
  }

  TEST_CASE("a profile is never guessed, and no problem quotes the file") {
    const std::string two =
        "[a]\naws_access_key_id=A\naws_secret_access_key=hidden\n"
        "[b]\naws_access_key_id=B\naws_secret_access_key=S\naws_session_token=T\n";
    CHECK(shown_credentials(parse_credentials_file(two, "b")) == "B S T");
    CHECK(shown_credentials(parse_credentials_file(two, "c")).starts_with("has no key in profile"));
    CHECK(shown_credentials(parse_credentials_file(two, "")).starts_with("has several profiles"));
    for (const char* text : {"", "hidden", "hidden:", "a b:hidden", "{\"AccessKeyId\": hidden}",
                             "aws_access_key_id = hidden", "aws_access_key_id: hidden",
                             "aws_secret_access_key = hidden", "a:hidden\nb:hidden"}) {
      CAPTURE(text);
      const auto parsed = parse_credentials_file(text, "");
      CHECK(std::holds_alternative<std::string>(parsed));
      CHECK(shown_credentials(parsed).find("hidden") == std::string::npos);
    }
  }

  TEST_CASE("temporary credentials carry their token and their end") {
    const auto from_sts = parse_sts_response(
        "<AssumeRoleWithWebIdentityResponse xmlns='https://sts.amazonaws.com/doc/2011-06-15/'>"
        "<AssumeRoleWithWebIdentityResult><Credentials><SessionToken>T</SessionToken>"
        "<SecretAccessKey>S</SecretAccessKey><Expiration>2001-09-09T01:46:40Z</Expiration>"
        "<AccessKeyId>A</AccessKeyId></Credentials></AssumeRoleWithWebIdentityResult>"
        "</AssumeRoleWithWebIdentityResponse>");
    REQUIRE(shown_credentials(from_sts) == "A S T");
    CHECK(std::get<ExpiringCredentials>(from_sts).expires == 1'000'000'000);
    const auto from_role = parse_credentials_json(R"({"AccessKeyId": "A", "SecretAccessKey": "S",
        "Token": "T", "Expiration": "2001-09-09T03:46:40.250+02:00"})");
    REQUIRE(shown_credentials(from_role) == "A S T");
    CHECK(std::get<ExpiringCredentials>(from_role).expires == 1'000'000'000);
    CHECK(
        shown_credentials(parse_sts_response(
            "<ErrorResponse><Error><Code>C</Code><Message>M</Message></Error></ErrorResponse>")) ==
        "is the error C: M");
    CHECK(refresh_delay_seconds(3600) == 2700);
    CHECK(refresh_delay_seconds(900) == 450);
    CHECK(refresh_delay_seconds(-5) == 1);
  }

  TEST_CASE("the first source that is set counts, and a role only if it is asked for") {
    using Kind = CredentialPlan::Kind;
    std::map<std::string, std::string> set = {{"AWS_ACCESS_KEY_ID", "A\n"},
                                              {"AWS_SECRET_ACCESS_KEY", "S"},
                                              {"AWS_SHARED_CREDENTIALS_FILE", "/shared"},
                                              {"AWS_WEB_IDENTITY_TOKEN_FILE", "/token"},
                                              {"AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://c"}};
    const auto without = [&](const char* variable) {
      set.erase(variable);
      return plan_credentials("", true, "eu-west-1", set);
    };
    CHECK(plan_credentials("/own", true, "r", set).file == "/own");
    CHECK(shown_credentials(without("").fixed) == "A S ");
    CHECK(without("AWS_ACCESS_KEY_ID").file == "/shared");
    CHECK(without("AWS_SHARED_CREDENTIALS_FILE").url == "https://sts.eu-west-1.amazonaws.com");
    CHECK(without("AWS_WEB_IDENTITY_TOKEN_FILE").kind == Kind::container);
    CHECK(plan_credentials("", false, "r", set).url.empty());
    CHECK(shown_credentials(plan_credentials("", false, "r", set).fixed) == "  ");
    CHECK(without("AWS_CONTAINER_CREDENTIALS_FULL_URI").kind == Kind::instance);
  }

  TEST_CASE("a role is traced to its first credentials") {
    const auto traced = [](const std::string& rest, const char* config = "") {
      const auto chain = plan_role(plan_credentials("/own", false, "r", {}),
                                   "[default]\nrole_arn = arn:aws:iam::1:role/r\n" + rest, config);
      if (!chain) return std::string("no role");
      if (!chain->problem.empty()) return chain->problem;
      return shown_credentials(chain->source.fixed) + std::to_string(chain->forms.size());
    };
    const std::string keys = "aws_access_key_id = A\naws_secret_access_key = S\n";
    CHECK(traced("source_profile = b\n[b]\n" + keys) == "A S 1");
    CHECK(traced("source_profile = default\n" + keys) == "A S 1");
    CHECK(traced("source_profile = b\n[c]\n" + keys,
                 "[profile b]\nrole_arn = x\nsource_profile = c\n") == "A S 2");
    CHECK(traced(keys) == "no role");
    CHECK(traced("source_profile = default\n").ends_with("cycle of source_profile"));
    CHECK(traced("source_profile = b\n").ends_with("does not exist"));
    CHECK(traced("credential_source = Ec2InstanceMetadata\n").ends_with("instance_role: true"));
    CHECK(traced("").starts_with("profile [default] needs source_profile"));
  }

  TEST_CASE("the client's signature and framing do not reach the store") {
    const Fields passed = headers_for_store({{"Authorization", "a"},
                                             {"Cookie", "c"},
                                             {"X-Amz-Date", "d"},
                                             {"X-Amz-Security-Token", "t"},
                                             {"Content-Length", "1"},
                                             {"X-Amz-Trailer", "x"},
                                             {"Content-Encoding", "gzip, aws-chunked"},
                                             {"Content-MD5", "m"},
                                             {"If-None-Match", "*"},
                                             {"X-Amz-Meta-A", "b"}});
    CHECK(field_names(passed) == "content-encoding content-md5 if-none-match x-amz-meta-a ");
    CHECK(header_of(passed, "content-encoding") == "gzip");
    const MultipartHeaders split = split_for_multipart(passed);
    CHECK(field_names(split.create) == "content-encoding x-amz-meta-a ");
    CHECK(split.part.empty());
    CHECK(field_names(split.complete) == "if-none-match ");
  }

  TEST_CASE("headers of SDKs and tracers neither change a request nor bypass the cache") {
    const Fields usual{{"Host", "h"},
                       {"Accept", "*/*"},
                       {"Accept-Encoding", "gzip"},
                       {"Referer", "r"},
                       {"amz-sdk-request", "1"},
                       {"traceparent", "t"},
                       {"x-amz-api-version", "v"}};
    CHECK(field_names(headers_for_store(usual)) == "x-amz-api-version ");
    CHECK(field_names(incidental_headers(usual, Operation::list_objects)) ==
          "amz-sdk-request traceparent ");
    CHECK(accepts_gzip(incidental_headers(usual, Operation::get_object)));
    CHECK_FALSE(accepts_gzip({{"Accept-Encoding", "br, gzip;q=0.0"}}));
    CHECK_FALSE(has_unknown_read_header(usual, {}));
    for (const char* name : {"x-goog-encryption-key", "X-Amz-New", "x-minio-extract"})
      CHECK(has_unknown_read_header({{name, "1"}}, {}));
  }

  TEST_CASE("an underscore or a presigned URL gains no rights at the store") {
    CHECK(field_names(headers_for_store(
              {{"x-amz-copy_source", "b/k"}, {"x-goog-acl", "a"}, {"x-amz-meta-a_b", "c"}})) ==
          "x-amz-meta-a_b ");
    CHECK(headers_for_store({{"x-goog-acl", "a"}, {"Authorization", "a"}}).empty());
    CHECK(
        headers_for_store({{"x-goog-acl", "a"}, {"Authorization", "AWS4-HMAC-SHA256 a"}}).size() ==
        1);
  }

  TEST_CASE("the source of a rename keeps its form, and stays in its bucket") {
    const auto sent = [](const char* source) {
      const auto parsed =
          parse_request("PUT", "/near/new?renameObject", {{"x-amz-rename-source", source}});
      const auto* request = std::get_if<Request>(&parsed);
      return request != nullptr ? rename_source_for_store(*request, "far") : "refused";
    };
    CHECK(sent("a/b%20c") == "a/b%20c");
    CHECK(sent("/near/a") == "/far/a");
    CHECK(sent("far/a") == "far/far/a");
    for (const char* source : {"/", "near/", "//far/a", "a/%2E%2E/b", "a%00"})
      CHECK(sent(source) == "refused");
  }

  TEST_CASE("a refusal keeps its code and loses what it says about the node's key") {
    const StoreRefusal denied = read_store_refusal(
        403, {}, "<Error><Code>AccessDenied</Code><Message>User AKIA may not</Message></Error>");
    CHECK(denied.is_about_credentials);
    CHECK(denied.error.code == "AccessDenied");
    CHECK(denied.error.message.find("AKIA") == std::string::npos);
    const StoreRefusal digest =
        read_store_refusal(400, {}, "<Error><Code>BadDigest</Code><Message>M</Message></Error>");
    CHECK_FALSE(digest.is_about_credentials);
    CHECK(digest.error.message == "M");
    CHECK(read_store_refusal(301, {{"X-Amz-Bucket-Region", "eu-west-1"}}, "").region ==
          "eu-west-1");
    CHECK(read_store_refusal(400, {}, "<Error><Region>a.test/</Region></Error>").region.empty());
    CHECK(regional_host("s3.amazonaws.com", "eu-west-1") == "s3.eu-west-1.amazonaws.com");
    CHECK(regional_host("s3.us-east-1.amazonaws.com", "eu-west-1") == "s3.eu-west-1.amazonaws.com");
    CHECK(regional_host("s3.example.com", "eu-west-1") == "s3.example.com");
  }

  TEST_CASE("the length of a body with a trailing checksum is known in advance") {
    const auto framing = TrailerFraming::create("X-Amz-Checksum-CRC32", 0x20000 + 17);
    REQUIRE(framing);
    const std::string ending = "0\r\nx-amz-checksum-crc32:YABb/g==\r\n\r\n";
    CHECK(framing->ending({{"x-amz-checksum-crc32", "YABb/g=="}}) == ending);
    CHECK_FALSE(framing->ending({{"x-amz-checksum-crc32", "YABb"}}));
    CHECK(framing->framed_bytes() ==
          std::string("20000\r\n\r\n11\r\n\r\n").size() + 0x20000 + 17 + ending.size());
    CHECK_FALSE(TrailerFraming::create("x-amz-checksum-other", 1));
  }
}

}  // namespace waggle::mirror::s3
