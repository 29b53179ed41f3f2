// Spellings of sizes, rates, durations and words. Expected values follow Kubernetes' quantities,
// Go's time.ParseDuration and the YAML 1.1 boolean type.
#include "config/config_value.hpp"

#include <doctest/doctest.h>

#include <initializer_list>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

using namespace waggle;
using namespace waggle::node;
using namespace std::chrono_literals;

namespace {

using Spellings = std::initializer_list<const char*>;

template <typename Value>
void check_spellings(Parsed<Value> (*parse)(std::string_view), std::type_identity_t<Value> expected,
                     Spellings spellings) {
  for (const std::string text : spellings) {
    CAPTURE(text);
    const auto value = parse(text);
    REQUIRE(value.has_value());
    CHECK((*value == expected));
  }
}

template <typename Value>
void check_refusals(Parsed<Value> (*parse)(std::string_view), const std::string& cause,
                    Spellings spellings) {
  for (const std::string text : spellings) {
    CAPTURE(text);
    const auto value = parse(text);
    REQUIRE(value.has_error());
    CHECK_MESSAGE(value.error().reason.find(cause) != std::string::npos, value.error().reason);
  }
}

}  // namespace

TEST_SUITE("config/config_value") {
  TEST_CASE("sizes") {
    check_spellings(parse_size, 10'737'418'240,
                    {"10Gi", "10GiB", "10 GiB", "10gi", "10GIB", "10240Mi", "10\u00a0GiB", "+10Gi",
                     "10737418240", "1.073741824e+10", "10737418240 bytes"});
    check_spellings(parse_size, 10'000'000'000,
                    {"10G", "10GB", "10gb", "10g", "10 Gb", "1e10", "1E10", "10_000M", "0.01T"});
    check_spellings(parse_size, 1'610'612'736, {"1.5Gi", "1.5GiB"});
    check_spellings(parse_size, 1000, {"1_000", "1k", "1K", "1kB", "1KB", "1000B", "01000"});
    check_spellings(parse_size, 500'000'000, {"500M", "500mb", ".5GB"});
    check_spellings(parse_size, 1'100'000'000, {"1.1G"});
    check_spellings(parse_size, 1127, {"1.1Ki"});
    check_spellings(parse_size, 1ULL << 60U, {"1Ei", "1024Pi"});
    check_refusals(parse_size, "ambiguous", {"500m", "1,5GB", "1,000"});
    check_refusals(parse_size, "negative", {"-1", "-1Gi"});
    check_refusals(parse_size, "needs a unit", {"0.2"});
    check_refusals(parse_size, "too large", {"99999999TB", "1e30"});
    check_refusals(parse_size, "is not a size",
                   {"", "Gi", "64XB", "1 0GB", "10Gi5", "nan", "inf", "1.2.3G", "1_G", "1Gbit"});
  }

  TEST_CASE("shares") {
    check_spellings(parse_size_or_percent, {0, 12.5, true}, {"12.5%", "12.5 %"});
    check_spellings(parse_size_or_percent, {1024, 0, false}, {"1Ki"});
    check_refusals(parse_size_or_percent, "a share such as 20%", {"101%", "%", "-1%", "1Gi%"});
    CHECK(parse_size_or_percent("25%")->resolve(1000) == 250);
  }

  TEST_CASE("rates") {
    check_spellings(parse_rate, 125'000'000,
                    {"125MB", "125M", "125MB/s", "125 mb / s", "125MBps", "1Gbit", "1 Gbit/s",
                     "1Gbps", "1000mbps"});
    check_spellings(parse_rate, 0, {"0", "Unlimited"});
    check_refusals(parse_rate, "ambiguous", {"100Mb", "100Mb/s", "100m", "100MBPS"});
    check_refusals(parse_rate, "is not a rate", {"fast", "1GB/h"});
  }

  TEST_CASE("durations") {
    check_spellings(parse_duration, 90s,
                    {"1m30s", "90s", "1.5m", "1m 30s", "0h1m30.0s", "90 S", "1M30S", "90 seconds",
                     "1min 30sec", "90_000ms", "+90s"});
    check_spellings(parse_duration, 90min, {"1.5h", "1h30m"});
    check_spellings(parse_duration, 500us, {"500us", "500\u00b5s", "500\u03bcs", ".5ms"});
    check_spellings(parse_duration, 168h, {"7d", "1w", "7 days", "168h0m0s"});
    check_spellings(parse_duration, 0s, {"0", "0s", "never"});
    check_refusals(parse_duration, "needs a unit", {"10", "1m30"});
    check_refusals(parse_duration, "ambiguous", {"1M", "1,5h"});
    check_refusals(parse_duration, "negative", {"-1s"});
    check_refusals(parse_duration, "too long", {"99999d"});
    check_refusals(parse_duration, "is not a duration", {"", "soon", "s", "1y", "1:30", "1m-5s"});
  }

  TEST_CASE("counts") {
    check_spellings(parse_count, 1000, {"1000", "1_000", "+1000", "1e3", "1000.0", "0x3E8"});
    check_refusals(parse_count, "whole number", {"", "1.5", "1.000", "1,000", "-1", "1e30", "4x"});
  }

  TEST_CASE("booleans and enumerations") {
    check_spellings(parse_bool, true, {"true", "True", "TRUE", "yes", "Y", "On", "1"});
    check_spellings(parse_bool, false, {"false", "False", "FALSE", "No", "n", "OFF", "0"});
    check_refusals(parse_bool, "true or false", {"", "maybe", "2", "true yes"});
    const std::vector<std::string> words = {"not_found", "warn", "on", "off"};
    for (const auto& [text, word] :
         {std::pair("NOT_FOUND", "not_found"), std::pair("not-found", "not_found"),
          std::pair("NotFound", "not_found"), std::pair("Warning", "warn"), std::pair("True", "on"),
          std::pair("no", "off")}) {
      CHECK(*parse_choice(text, words) == word);
    }
    CHECK(parse_choice("false", {"open", "challenge"}).error().reason ==
          "is not one of open | challenge");
  }

  TEST_CASE("blanks and quotes around a value are not part of it") {
    for (const char* text :
         {" a ", "\"a\"", "' a '", "\u201ca\u201d", "\u2018a\u2019\u00a0", "a\r"})
      CHECK(unwrapped(text) == "a");
    for (const char* text : {"\"", "it's", "\"a\",\"b\""}) CHECK(unwrapped(text) == text);
    CHECK(split_items(" a,b, \"c\" d;e,\n") == std::vector<std::string>{"a", "b", "c", "d", "e"});
  }
}
