// Decoding of text files: byte order marks, UTF-16 and line ends.
#include "base/user_text.hpp"

#include <doctest/doctest.h>

#include <string>
#include <string_view>

using namespace waggle;
using namespace std::string_view_literals;

TEST_SUITE("base/user_text") {
  TEST_CASE("UTF-8 with LF line ends and bytes of other encodings pass unchanged") {
    for (const std::string text : {"", "a\n\nb", "caf\xc3\xa9\n", "caf\xe9", "a\xef\xbb\xbf"})
      CHECK(decode_user_text(text) == text);
  }

  TEST_CASE("a UTF-8 byte order mark is stripped") {
    CHECK(decode_user_text("\xef\xbb\xbfkey") == "key");
    CHECK(decode_user_text("\xef\xbb\xbf").empty());
  }

  TEST_CASE("CRLF and a lone CR each end one line") {
    CHECK(decode_user_text("a\r\nb\rc\n\r\r\nd\r") == "a\nb\nc\n\n\nd\n");
  }

  TEST_CASE("UTF-16 of either byte order becomes UTF-8") {
    // U+0078, U+00E9, U+20AC, U+12345 (the example of RFC 2781, section 5), CR, LF.
    const std::string expected = "x\xc3\xa9\xe2\x82\xac\xf0\x92\x8d\x85\n";
    CHECK(decode_user_text("\xfe\xff\0x\0\xe9\x20\xac\xd8\x08\xdf\x45\0\r\0\n"sv) == expected);
    CHECK(decode_user_text("\xff\xfex\0\xe9\0\xac\x20\x08\xd8\x45\xdf\r\0\n\0"sv) == expected);
  }

  TEST_CASE("a lone surrogate or half a unit becomes the replacement character") {
    CHECK(decode_user_text("\xfe\xff\xd8\x08\0x"sv) == "\xef\xbf\xbdx");
    CHECK(decode_user_text("\xfe\xff\xdf\x45"sv) == "\xef\xbf\xbd");
    CHECK(decode_user_text("\xff\xfex\0y"sv) == "x\xef\xbf\xbd");
  }

  TEST_CASE("printable text has no control characters, line separators or broken UTF-8") {
    const std::string plain = "caf\xc3\xa9 \xe2\x82\xac \xf0\x92\x8d\x85 \\ \"";
    CHECK(printable_text(plain) == plain);
    CHECK(printable_text("a\r\n\x1b[2J\0\x7f"sv) == R"(a\x0d\x0a\x1b[2J\x00\x7f)");
    // U+009B (CSI), U+2028 (line separator) and U+202E (right-to-left override).
    CHECK(printable_text("\xc2\x9b\xe2\x80\xa8") == R"(\xc2\x9b\xe2\x80\xa8)");
    CHECK(printable_text(std::string("\xe2\x80") + "\xae") == R"(\xe2\x80\xae)");
    // A lead byte must not swallow the line feed after it; an overlong one; a cut character.
    CHECK(printable_text("\xc3\n\xc0\x8a\xe2\x82") == R"(\xc3\x0a\xc0\x8a\xe2\x82)");
  }

  TEST_CASE("sizes and durations have a scaled or a fixed unit") {
    CHECK(format_bytes(0) == "0 B");
    CHECK(format_bytes(1023) == "1023 B");
    CHECK(format_bytes(1536) == "1.5 KiB");
    CHECK(format_bytes(std::uint64_t{5} << 40U) == "5.0 TiB");
    CHECK(format_seconds(4.9) == "4s");
    CHECK(format_seconds(192) == "3m12s");
    CHECK(format_seconds(90061) == "1d01h");
    CHECK(format_seconds(18240) == "5h04m");
    CHECK(format_bytes(UINT64_MAX) == "16777216.0 TiB");
    CHECK(format_bytes((std::uint64_t{2} << 30U) - 1, UnitStyle::fixed) == "2047 MiB");
    CHECK(format_seconds(192.9, UnitStyle::fixed) == "192 s");
  }
}
