// What Azure needs translated: the order of its keys, its ETags, and a SAS as people copy it.
#include "objects/s3/opaque_etags.hpp"
#include "objects/stores/azure_walk.hpp"
#include "objects/stores/cloud_credentials.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <set>
#include <string>
#include <vector>

namespace waggle::mirror::s3 {
namespace {

using Names = std::vector<std::string>;

/// The keys and common prefixes that S3 lists.
Names rolled_up(const std::set<std::string>& keys, const std::string& prefix,
                const std::string& delimiter, const std::string& after = "") {
  std::set<std::string> names;
  for (const std::string& key : keys) {
    if (!key.starts_with(prefix)) continue;
    const std::size_t at =
        delimiter.empty() ? std::string::npos : key.find(delimiter, prefix.size());
    names.insert(at == std::string::npos ? key : key.substr(0, at + delimiter.size()));
  }
  return {names.upper_bound(after), names.end()};
}

struct Container {
  enum class Order : std::uint8_t { flat, hierarchical, hierarchical_with_delimiter_too };
  std::set<std::string> keys;
  Order order = Order::flat;
  std::size_t page_entries = 5000;
  std::size_t request_count = 0;

  AzureWalk::Page answer(const AzureWalk::Query& query) {
    ++request_count;
    const bool is_slash_lowest = order == Order::hierarchical_with_delimiter_too ||
                                 (order == Order::hierarchical && query.delimiter.empty());
    std::vector<std::pair<std::string, std::string>> sorted;
    for (const std::string& name : rolled_up(keys, query.prefix, query.delimiter)) {
      std::string rank = name;
      if (is_slash_lowest) std::ranges::replace(rank, '/', '\0');
      std::ranges::replace(rank, '\xef', '\xfe');  // as in UTF-16
      sorted.emplace_back(rank, name);
    }
    std::ranges::sort(sorted);
    const std::string scope = query.prefix + "|" + query.delimiter + "|";
    REQUIRE((query.marker.empty() || query.marker.starts_with(scope)));
    std::size_t next = query.marker.empty() ? 0 : std::stoul(query.marker.substr(scope.size()));
    AzureWalk::Page page;
    while (next < sorted.size() && page.entries.size() < std::min(page_entries, query.entries_max))
      page.entries.push_back({{sorted[next++].second, 0, ""}});
    if (next < sorted.size()) page.next_marker = scope + std::to_string(next);
    return page;
  }

  /// Each page has a walk of its own, which gets the position or the last name of the one before.
  Names list(const std::string& prefix, const std::string& delimiter, std::size_t entries_max,
             const std::string& after = "", bool uses_positions = true) {
    Names names;
    for (std::string position;;) {
      AzureWalk walk(prefix, delimiter, entries_max, names.empty() ? after : names.back());
      if (uses_positions && !position.empty()) REQUIRE(walk.resume(position));
      while (const auto query = walk.next_query()) REQUIRE(walk.add_page(answer(*query)));
      position = walk.position();
      REQUIRE(walk.entries().size() <= entries_max);
      REQUIRE((position.empty() || !walk.entries().empty()));
      for (const AzureWalk::Entry& entry : walk.entries()) names.push_back(entry.object.key);
      if (position.empty()) return names;
    }
  }
};

void add_numbered(Container& container, const std::string& stem, int count) {
  for (int number = 0; number < count; ++number)
    container.keys.insert(stem + std::to_string(10'000 + number));
}

const std::string whole_sas =
    "sp=rl&st=2026-01-01T00:00:00Z&se=2027-01-01T00%3A00%3A00Z&spr=https&sv=2022-11-02&sig=" +
    std::string(43, 'A') + "%3D&sr=c";

ExpiringCredentials azure_secret(const std::string& text) {
  CredentialPlan plan;
  plan.provider = Provider::azure;
  plan.account = "account";
  const CredentialsOrProblem parsed = parse_store_credentials(plan, text);
  REQUIRE(std::holds_alternative<ExpiringCredentials>(parsed));
  return std::get<ExpiringCredentials>(parsed);
}

TEST_SUITE("objects/azure") {
  TEST_CASE("any container is listed in byte order with each name once, however it is paged") {
    const Names parts{"a", "a", "a", "b", "/", "/",      "/",
                      "-", "-", ".", " ", "0", "\uFF21", "\U0001F600"};
    for (unsigned seed = 0; seed < 1500; ++seed) {
      CAPTURE(seed);
      std::mt19937 random(seed);
      const auto name_of = [&](std::size_t part_count) {
        std::string name;
        while (part_count-- > 0) name += parts[random() % parts.size()];
        return name;
      };
      Container container{{}, static_cast<Container::Order>(seed % 3), 1 + random() % 7};
      for (std::size_t count = random() % 30; count > 0; --count)
        container.keys.insert("a" + name_of(random() % 5));
      const std::string prefix = random() % 2 == 0 ? "" : "a" + name_of(random() % 2);
      const std::string delimiter = Names{"", "", "/", "-"}[random() % 4];
      const std::string after = random() % 2 == 0 ? "" : "a" + name_of(random() % 3);
      for (const bool uses_positions : {true, false}) {
        REQUIRE(container.list(prefix, delimiter, 1 + random() % 6, after, uses_positions) ==
                rolled_up(container.keys, prefix, delimiter, after));
      }
    }
  }

  TEST_CASE("large directories cost a request for each page, and a few more") {
    for (const auto order : {Container::Order::flat, Container::Order::hierarchical}) {
      for (const int count : {300, 305}) {
        Container container{{"ckpt.json"}, order};
        for (const char* stem : {"ckpt/", "ckpt-best/", "other/"})
          add_numbered(container, stem, count);
        CHECK(container.list("", "", 10) == rolled_up(container.keys, "", ""));
        CHECK(container.request_count <= 92 + 10);
      }
    }
  }

  TEST_CASE("a probe does not read a large gap") {
    Container container{{"a/1", "a/2", "a/3"}, Container::Order::hierarchical};
    add_numbered(container, "a-", 1000);
    AzureWalk walk("", "", 2, "");
    while (const auto query = walk.next_query()) REQUIRE(walk.add_page(container.answer(*query)));
    CHECK(walk.entries().front().object.key == "a-10000");
    CHECK(container.request_count == 3);
  }

  TEST_CASE(
      "a bare marker goes on as it did, and a malformed position or a stuck page is refused") {
    Container container{{"a.txt", "a/1", "a/2", "a/3"}};
    AzureWalk walk("", "", 2, "");
    REQUIRE(walk.resume("||1"));
    while (const auto query = walk.next_query()) REQUIRE(walk.add_page(container.answer(*query)));
    CHECK(walk.entries().front().object.key == "a/1");
    CHECK(walk.position() == "||3");
    using namespace std::string_literals;
    for (const std::string& position : {"m\0"s, "m\0x\0a"s, "m\00000\0a\0-"s})
      CHECK_FALSE(AzureWalk("", "", 2, "").resume(position));
    AzureWalk stuck("", "", 2, "");
    CHECK(stuck.add_page({{}, "marker"}));
    CHECK_FALSE(stuck.add_page({{}, "marker"}));
  }

  TEST_CASE("an ETag gains a part count, and a condition loses it") {
    CHECK(with_part_count("\"0x8D\"") == "\"0x8D-1\"");
    CHECK(with_part_count("").empty());
    CHECK(with_part_counts("<Key>a</Key><ETag>&quot;0x1&quot;</ETag><ETag>\"0x2\"</ETag><ETag>") ==
          "<Key>a</Key><ETag>&quot;0x1-1&quot;</ETag><ETag>\"0x2-1\"</ETag><ETag>");
    CHECK(without_part_counts("\"0x1-1\", W/\"0x2-1\",0x3-1,\"0x4\"") ==
          "\"0x1\",W/\"0x2\",0x3,\"0x4\"");
    for (const char* other : {"", "*", "\"", "\"ab-12\"", "Mon, 01 Jan 2024 00:00:00 GMT"})
      CHECK(without_part_counts(other) == other);
  }

  TEST_CASE("a SAS is joined wherever it is wrapped, and lines around it stay apart") {
    std::string escaped;
    for (const char c : whole_sas) escaped += c == '&' ? "&amp;" : std::string(1, c);
    for (const std::string& text :
         {whole_sas, escaped, "https://a.blob.core.windows.net/c?" + whole_sas,
          "export AZURE_STORAGE_SAS_TOKEN='" + whole_sas + "'",
          "BlobEndpoint=https://a.test/;SharedAccessSignature=" + whole_sas}) {
      for (std::size_t at = 0; at <= text.size(); ++at) {
        for (const char* line_end : {"\n", "\r\n  ", "\\\n"}) {
          const std::string wrapped = text.substr(0, at) + line_end + text.substr(at);
          CAPTURE(wrapped);
          CHECK(azure_secret(wrapped).credentials.sas == whole_sas);
        }
      }
    }
    for (const char* other : {"production", "AZURE_STORAGE_ACCOUNT=a", "ends in March", "# old"}) {
      CAPTURE(other);
      CHECK(azure_secret(other + ("\n" + whole_sas + "\n") + other).credentials.sas == whole_sas);
    }
    CHECK(azure_secret("sv=2020-01-01&sig=old\n" + whole_sas).credentials.sas == whole_sas);
  }

  TEST_CASE("a SAS that Azure will refuse is doubted, with the cause") {
    constexpr std::int64_t end = 1'798'761'600;
    const auto doubt = [](const std::string& part, const std::string& other, std::int64_t now = 0) {
      std::string sas = whole_sas;
      return doubt_about(azure_secret(sas.replace(sas.find(part), part.size(), other)), now);
    };
    CHECK(doubt("", "", end - 1).empty());
    CHECK(doubt("", "", end) == "the SAS expired on 2027-01-01 00:00 UTC; create a new one");
    CHECK(doubt("T00%3A00%3A00Z", "", end).contains("expired on 2027-01-01"));
    CHECK(doubt("spr=https", "ske=2026-06-01T10:30Z", end - 1).contains("2026-06-01 10:30"));
    CHECK(doubt("sp=rl", "si=policy").empty());
    CHECK(doubt("sp=rl&", "").contains("lacks the parameter sp"));
    CHECK(doubt("&sr=c", "").contains("lacks the parameter sr"));
    CHECK(doubt("AAAA", "").contains("signature"));
    CHECK(doubt("sp=rl", "sp=wl").contains("does not permit reading"));
    CHECK(doubt("sr=c", "ss=f&srt=co").contains("Blob service"));
  }
}

}  // namespace
}  // namespace waggle::mirror::s3
