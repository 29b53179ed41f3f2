// The file of kept names, whole and damaged.
#include "node/names/name_journal.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::node;

TEST_SUITE("node/name_journal") {
  TEST_CASE("a journal that is cut or changed anywhere keeps the records before that place") {
    const KeptName first{1, 1000, {sha256_of(as_bytes("a")), 5, "200,,,"}};
    const KeptName second{2, 2000, {Digest(), 0, ""}};
    Bytes file = to_bytes(as_bytes(name_journal_header));
    append(file, encode_kept_name(first));
    const std::size_t first_end = file.size();
    append(file, encode_kept_name(second));
    CHECK(decode_name_journal(file) == std::vector{first, second});
    for (std::size_t at = 0; at < file.size(); ++at) {
      CAPTURE(at);
      const auto intact = at < first_end ? std::vector<KeptName>{} : std::vector{first};
      CHECK(decode_name_journal(ByteView(file).first(at)) == intact);
      Bytes changed = file;
      changed[at] ^= std::byte{1};
      CHECK(decode_name_journal(changed) == intact);
    }
  }
}
