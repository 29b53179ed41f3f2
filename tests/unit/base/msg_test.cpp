// The strict reader: what it takes, and every way it refuses.
#include "base/msg.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>

using namespace waggle;

TEST_SUITE("base/msgpack") {
  TEST_CASE("a message survives, every truncation fails") {
    MsgWriter out;
    out.array(5).uint(300).str("zone").bin(as_bytes("\x01\x02")).boolean(true).array(1).nil();
    const Bytes bytes = out.take();
    MsgReader in = MsgReader::parse(bytes, {});
    CHECK(in.uint() == 300);
    CHECK(in.str() == "zone");
    CHECK(to_hex(in.bin_array<2>()) == "0102");
    CHECK(in.boolean());
    MsgReader nested = in.array();
    CHECK(nested.next_is_nil());
    CHECK(nested.done());
    CHECK(in.done());
    for (std::size_t size = 0; size < bytes.size(); ++size) {
      CHECK_FALSE(MsgReader::parse(ByteView(bytes).first(size), {}).ok());
    }
  }

  // The bytes are those of the MessagePack specification, section "Formats".
  TEST_CASE("each value is written in its shortest format and read back") {
    for (const auto& [value, hex] : {std::pair<std::uint64_t, const char*>{127, "917f"},
                                     {128, "91cc80"},
                                     {255, "91ccff"},
                                     {256, "91cd0100"},
                                     {65'535, "91cdffff"},
                                     {65'536, "91ce00010000"},
                                     {UINT32_MAX, "91ceffffffff"},
                                     {1ULL << 32U, "91cf0000000100000000"},
                                     {UINT64_MAX, "91cfffffffffffffffff"}}) {
      CHECK(to_hex(MsgWriter().array(1).uint(value).bytes()) == hex);
      CHECK(MsgReader::parse(*from_hex(hex), {}).uint() == value);
    }
    struct Heads {
      std::size_t size;
      const char *array, *str, *bin;
    };
    const MsgLimits limits{.str_bytes = 65'536, .bin_bytes = 65'536};
    for (const Heads& heads :
         {Heads{15, "9f", "af", "c40f"}, Heads{16, "dc0010", "b0", "c410"},
          Heads{31, "dc001f", "bf", "c41f"}, Heads{32, "dc0020", "d920", "c420"},
          Heads{256, "dc0100", "da0100", "c50100"},
          Heads{65'536, "dd00010000", "db00010000", "c600010000"}}) {
      const std::string text(heads.size, 'x');
      const std::string body = to_hex(as_bytes(text));
      CHECK(to_hex(MsgWriter().array(heads.size).bytes()) == heads.array);
      const Bytes both = MsgWriter().array(2).str(text).bin(as_bytes(text)).take();
      CHECK(to_hex(both) == "92" + (heads.str + body) + (heads.bin + body));
      MsgReader in = MsgReader::parse(both, limits);
      CHECK(in.str() == text);
      CHECK(as_text(in.bin()) == text);
    }
  }

  TEST_CASE("wider formats are read, and an array that is dropped is skipped whatever it holds") {
    // [[-1, 1.0, [{}, "a"]], int16 5, uint32 6]
    const Bytes bytes = *from_hex("9393ffca3f8000009280a161d10005ce00000006");
    MsgReader in = MsgReader::parse(bytes, {});
    CHECK(in.array().remaining() == 3);
    CHECK(in.uint() == 5);
    CHECK(in.uint() == 6);
    CHECK(in.done());
  }

  TEST_CASE("limits, trailing bytes and foreign types are refused") {
    CHECK(MsgReader::parse(*from_hex("9001"), {}).error() == BaseError::malformed);
    CHECK(MsgReader::parse(*from_hex("80"), {}).error() == BaseError::malformed);
    CHECK(MsgReader::parse(*from_hex("9181a10101"), {}).error() == BaseError::limit_exceeded);
    CHECK(MsgReader::parse(*from_hex("91c1"), {}).error() == BaseError::malformed);
    CHECK(MsgReader::parse(*from_hex("91d40000"), {}).error() == BaseError::limit_exceeded);
    const Bytes minus_one = *from_hex("91d0ff");
    MsgReader negative = MsgReader::parse(minus_one, {});
    CHECK(negative.uint() == 0);
    CHECK(negative.error() == BaseError::malformed);
    CHECK(MsgReader::parse(*from_hex("dd7fffffff"), {}).error() == BaseError::limit_exceeded);
    CHECK(MsgReader::parse(*from_hex("919191919190"), {}).error() == BaseError::limit_exceeded);
    const Bytes three_hundred = *from_hex("91cd012c");
    MsgReader big = MsgReader::parse(three_hundred, {});
    CHECK(big.uint(255) == 0);
    CHECK(big.error() == BaseError::limit_exceeded);
  }
}
