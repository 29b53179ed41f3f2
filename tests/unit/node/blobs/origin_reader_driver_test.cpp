// Direct reads from origins that answer a range with more, or with less, than was asked.
#include "node/blobs/origin_reader_driver.hpp"

#include "unit/content/toy_origin.hpp"
#include "unit/node/blobs/run_operation.hpp"

#include <doctest/doctest.h>
#include <boost/asio/io_context.hpp>

using namespace waggle;
using namespace waggle::node;
using namespace waggle::content::test;

namespace {

struct OriginFixture {
  std::uint64_t open(content::BlobReader& reader) {
    return node::test::run_operation(context, reader.open(content::no_deadline)).value().size;
  }
  /// Opens and reads the bytes from 100,000 to 100,099.
  std::string read_range() {
    OriginReader reader(context.get_executor(), metrics, std::make_shared<ToyOrigin>(server),
                        ops::Protocol::oci, mirror::parse_range("bytes=100000-100099"), nullptr);
    CHECK(open(reader) == server.bytes.size());
    auto reading = content::read_text(&reader, 100'000, 100'100, content::no_deadline);
    return node::test::run_operation(context, std::move(reading)).value();
  }

  ToyServer server{200'000};
  ops::Metrics metrics;
  boost::asio::io_context context;
};

}  // namespace

TEST_SUITE("node/origin_reader") {
  TEST_CASE_FIXTURE(OriginFixture, "only the client's range is requested") {
    CHECK(read_range() == server.bytes.substr(100'000, 100));
    CHECK(server.bytes_served == 100);
  }

  TEST_CASE_FIXTURE(OriginFixture, "the bytes before the range are skipped in a whole body") {
    server.ignores_ranges = true;
    CHECK(read_range() == server.bytes.substr(100'000, 100));
    CHECK(server.get_count == 1);
  }

  TEST_CASE_FIXTURE(OriginFixture, "the rest of a short answer is requested again") {
    server.range_bytes_max = 40;
    CHECK(read_range() == server.bytes.substr(100'000, 100));
    CHECK(server.get_count == 3);
  }

  TEST_CASE_FIXTURE(OriginFixture, "a SizeReader fetches nothing") {
    SizeReader reader(context.get_executor(), metrics, std::make_shared<ToyOrigin>(server));
    CHECK(open(reader) == 200'000);
    CHECK(server.get_count == 0);
  }
}
