// The aws-chunked framing of an S3 request's body.
#include "target.hpp"
#include "unit/objects/s3/signed_examples.hpp"

namespace waggle::fuzz {
namespace {

using namespace waggle::mirror::s3;

/// The size of a read, then the body.
void run(ByteView bytes) {
  static const auto chain = std::get<Payload>(examples::chunked_put().verify()).chain;
  Input input(bytes);
  const std::size_t step = std::size_t{1} + input.byte();
  const std::string_view body = as_text(input.rest());
  const auto decoded = examples::decode_in_steps(body, step);
  expect(decoded == examples::decode_in_steps(body, body.size()),
         "the result does not depend on how the body arrives");
  expect(decoded.payload.size() <= body.size(), "the payload is part of the body");
  const auto checked = examples::decode_in_steps(body, step, chain);
  expect(!checked.error_code.empty() ||
             checked.payload == std::string(examples::chunked_payload_bytes, 'a'),
         "without the secret key, only what was signed passes");
}

std::vector<Bytes> seeds() {
  return {bytes_of("\x02"
                   "3\r\nabc\r\nA\r\n0123456789\r\n0\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n"),
          bytes_of("\x10"
                   "1;chunk-signature=00\r\na\r\n0;chunk-signature=00\r\na:b\n\r\n"
                   "x-amz-trailer-signature:00\r\n\r\n"),
          bytes_of("\xFF" + examples::chunked_body())};
}

const Target target("aws_chunked", &run, &seeds);

}  // namespace
}  // namespace waggle::fuzz
