// The Hub's answers as names and documents, and what the mirror says to each client version.
#include "base/limits.hpp"
#include "mirror/huggingface/hub_document.hpp"
#include "mirror/huggingface/hub_record.hpp"
#include "mirror/huggingface/hub_text.hpp"

#include <doctest/doctest.h>

#include <string>

using namespace waggle::mirror;

TEST_SUITE("mirror/hub_formats") {
  // From `git hash-object --stdin`.
  TEST_CASE("the git sha1 is that of git") {
    CHECK(git_sha1_of("") == "e69de29bb2d1d6434b8b29ae775ad8c2e48c5391");
    CHECK(git_sha1_of("hello\n") == "ce013625030ba8dba906f756967f9e9ca394464a");
  }

  TEST_CASE("a sha1 may be git's or the plain one, but git's header is no content") {
    HubRecord record;
    record.size = 3;
    record.set_entity_tag("a9993e364706816aba3e25717850c26c9cd0d89d");  // FIPS 180
    CHECK(record.describes("abc"));
    CHECK_FALSE(record.describes("abd"));
    record.set_entity_tag(git_sha1_of("abc"));
    CHECK(record.describes("abc"));
    CHECK_FALSE(record.describes(std::string("blob 3") + '\0' + "abc"));
  }

  TEST_CASE("pages join into one array, also if some are empty") {
    HubDocument document{"[ ]\n", "/2"};
    for (const char* json : {"[1]", "[]", " [[2]]\n"}) CHECK(document.append({json, "/3"}));
    CHECK_FALSE(document.append({"{}", ""}));
    CHECK(document.to_blob() == "/3\n[ 1,[2]]");
  }

  TEST_CASE("an ETag is a sha256, a git sha1 or no hash, and survives as a name") {
    HubRecord record;
    record.commit = std::string(40, 'c');
    record.size = 7;
    record.set_entity_tag('"' + std::string(64, 'a') + '"');
    CHECK(record.digest.value().to_string() == "sha256:" + std::string(64, 'a'));
    CHECK(HubRecord::from_name(record.to_name()) == record);
    record.set_entity_tag("W/\"" + std::string(40, 'b') + '"');
    CHECK(record.entity_tag() == std::string(40, 'b'));
    CHECK(record.to_name().media_type == "200," + record.commit + ",," + record.git_id);
    CHECK(HubRecord::from_name(record.to_name()) == record);
    record.set_entity_tag("\"abc-12\"");
    CHECK(record.entity_tag().empty());
  }

  TEST_CASE("a member's name cannot put other text into a header") {
    const auto record = HubRecord::from_name({{}, 0, "404,x\r\ny: z,Entry\r\nNotFound,\r\n"});
    CHECK(record.value().commit.empty());
    CHECK(record.value().error_code.empty());
    CHECK(record.value().git_id.empty());
    CHECK_FALSE(HubRecord::from_name({{}, 0, "application/json"}));
    CHECK_FALSE(HubRecord::from_name({{}, 0, "99,,,"}));
  }

  // From `git hash-object --stdin` after `git init --object-format=sha256`.
  TEST_CASE("ids of a SHA-256 repository and xet ids fit into a name") {
    HubRecord record;
    record.commit = std::string(64, 'c');
    record.size = 6;
    record.git_id = "2cf8d83d9ee29543b34a87727421fdecb7e3f3a183d337639025de576db9ebb4";
    CHECK(record.describes("hello\n"));
    CHECK_FALSE(record.describes("hallo\n"));
    CHECK(HubRecord::from_name(record.to_name()) == record);
    record.set_entity_tag(std::string(64, 'a'));
    for (const std::string& id : {std::string(), std::string(64, 'f')}) {
      record.xet_id = id;
      CHECK(HubRecord::from_name(record.to_name()) == record);
      CHECK(record.to_name().media_type.size() <= waggle::limits::media_type_bytes_max);
    }
  }

  TEST_CASE("xet ids are hidden until they are shown, and other text stays as it is") {
    const std::string stored =
        clean_hub_json(R"([{"size":3,"xetHash":"1","lfs":{"xetHash":"2","oid":"a"}}])")
            .value()
            .text;
    CHECK(stored.find("xetHash") == std::string::npos);
    CHECK(show_xet_ids(stored, nullptr) == R"([{"size":3,"lfs":{"oid":"a"}}])");
    const auto shows = [](const std::string& oid, std::uint64_t size) {
      return oid == "a" && size == 3;
    };
    CHECK(show_xet_ids(stored, shows) == R"([{"size":3,"lfs":{"oid":"a"},"xetHash":"1"}])");
    CHECK(clean_hub_json(R"({ "b": 1.0e3 })").value().text == R"({ "b": 1.0e3 })");
    CHECK_FALSE(clean_hub_json("<html>"));
    CHECK_FALSE(clean_hub_json(std::string(200, '[') + std::string(200, ']')));
    const std::string deep = std::string(1'000'000, '[') + std::string(1'000'000, ']');
    CHECK_FALSE(clean_hub_json(R"({"a":)" + deep + R"(,"b":1,"c":2})"));
    CHECK(clean_hub_json(R"({"a":"\")" + deep + R"("})"));
  }

  TEST_CASE("a repository is public only if it is neither private nor gated") {
    CHECK(clean_hub_json(R"({"private":false,"gated":false})").value().is_public == true);
    CHECK(clean_hub_json(R"({"private":false,"gated":"manual"})").value().is_public == false);
    CHECK_FALSE(clean_hub_json(R"({"private":false})").value().is_public.has_value());
  }

  TEST_CASE("the next page is found among other links") {
    CHECK(next_link(R"(<https://h/t>; rel="xet-auth", <https://h/p?cursor=a,b>; rel="next")") ==
          "https://h/p?cursor=a,b");
    CHECK(next_link(R"(<https://h/t>; rel="xet-auth")").empty());
  }

  TEST_CASE("above 50 GB the size is hidden from clients that accept that") {
    constexpr std::uint64_t large = 50'000'000'001;
    CHECK(hub_size_rule("unknown/None; hf_hub/0.36.2; python/3.11", large - 1) ==
          HubSizeRule::shown);
    CHECK(hub_size_rule("unknown/None; hf_hub/1.30.0", large) == HubSizeRule::needs_xet);
    CHECK(hub_size_rule("unknown/None; hf_hub/1.31.0", large) == HubSizeRule::hidden);
    CHECK(hub_size_rule("unknown/None; hf_hub/2.4.0", large) == HubSizeRule::hidden);
    CHECK(hub_size_rule("curl/8", large) == HubSizeRule::shown);
  }
}
