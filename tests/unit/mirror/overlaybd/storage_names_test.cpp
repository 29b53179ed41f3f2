// Which ranges of a signed URL lead to a layer's digest.
#include "mirror/overlaybd/storage_names.hpp"

#include "unit/mirror/memory_lookups.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::mirror;

TEST_SUITE("mirror/storage_names") {
  TEST_CASE("nodes that share a download each name the extents that only the URL has delivered") {
    mirror::test::MemoryLookups lookups;
    StorageNames names(lookups, {}, true);
    const content::Piece layer{sha256_of({}), 32 * limits::MiB};  // two extents of 64 chunks
    const std::string object = names.key_of("https://s.example/a?X-Amz-Signature=1", "", "\"1\"");
    CHECK(names.key_of("https://s.example/a?X-Amz-Signature=2", "", "\"1\"") == object);
    CHECK(names.key_of("https://s.example/a", "Basic eA==", "\"1\"").empty());
    Deliveries first, second;
    for (std::uint32_t chunk = 0; chunk < 128; ++chunk) {
      first.add(ChunkIndex{chunk}, object, true);
      second.add(ChunkIndex{chunk}, object, chunk >= 64);
    }
    first.add(ChunkIndex{100}, "another object", false);
    CHECK_FALSE(second.covers(0, 64));
    names.keep(layer, first);
    const ByteRange across{16 * limits::MiB - 1, 16 * limits::MiB};
    CHECK(names.find(object, layer.size, {0, across.first}) == layer.digest);
    CHECK_FALSE(names.find(object, layer.size, across));
    names.keep(layer, second);
    CHECK(names.find(object, layer.size, across) == layer.digest);
    CHECK_FALSE(names.find(object, layer.size + 1, across));
  }
}
