// Requests that a lane answers without the full parser: it has to be sure of them.
#include "base/text.hpp"
#include "http/server/repeat_request.hpp"
#include "target.hpp"

namespace waggle::fuzz {
namespace {

using namespace waggle::mirror;
using Kind = RepeatRequest::Kind;

constexpr std::string_view target_path = "/v2/a/blobs/sha256:b";

void run(ByteView bytes) {
  const std::string_view input = as_text(bytes);
  const auto request = read_repeat(input, target_path);
  if (request.kind != Kind::repeat) return;
  expect(request.bytes <= input.size(), "a request lies inside its input");
  const std::string_view head = input.substr(0, request.bytes);
  expect(head.starts_with("GET /v2/a/blobs/sha256:b HTTP/1.1\r\n"), "a repeat has the same target");
  expect(head.ends_with("\r\n\r\n") && head.find("\r\n\r\n") == head.size() - 4,
         "it ends at the first empty line");
  const std::string lower = to_lower(head);
  for (const char* name :
       {"\ncontent-length", "\ntransfer-encoding", "\nconnection", "\nexpect", "\nif-range"})
    expect(lower.find(name) == std::string::npos, "it has no body and no condition");
  expect(read_repeat(head, target_path).bytes == request.bytes, "what follows changes nothing");
  expect(read_repeat(head.substr(0, head.size() - 1), target_path).kind == Kind::incomplete,
         "it needs its last byte");
}

std::vector<Bytes> seeds() {
  std::vector<Bytes> out;
  for (const char* headers : {"", "Host: x\r\nRange: bytes=0-99\r\n",
                              "Accept: */*\r\nCookie: a=b\r\n", "Content-Length: 1\r\n"}) {
    Bytes seed;
    append(seed, as_bytes("GET " + std::string(target_path) + " HTTP/1.1\r\n" + headers + "\r\n"));
    out.push_back(seed);
  }
  return out;
}

const Target target("repeat_request", &run, &seeds);

}  // namespace
}  // namespace waggle::fuzz
