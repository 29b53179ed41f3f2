// Which requests a connection may be answered without the full parser.
#include "http/server/repeat_request.hpp"

#include <doctest/doctest.h>

#include <string>

using namespace waggle::mirror;
using Kind = RepeatRequest::Kind;

namespace {

const std::string target = "/v2/team/app/blobs/sha256:aa?ns=r.test";

std::string get(const std::string& headers) {
  return "GET " + target + " HTTP/1.1\r\n" + headers + "\r\n";
}

}  // namespace

TEST_SUITE("mirror/repeat_request") {
  TEST_CASE("what overlaybd, containerd, curl and wrk send is a repeat, with its range") {
    for (const char* headers :
         {"Host: 127.0.0.1:30000\r\nUser-Agent: curl/7.88.1\r\nAccept: */*\r\n",
          "host: x\r\nAuthorization: Bearer abc\r\naccept-encoding: gzip\r\n", ""}) {
      CAPTURE(headers);
      const std::string text = get(headers);
      const auto request = read_repeat(text + "GET /next", target);
      CHECK(request.kind == Kind::repeat);
      CHECK(request.bytes == text.size());
      CHECK_FALSE(request.range);
    }
    const auto request = read_repeat(get("Host: x\r\nrange:  bytes=5-9 \r\n"), target);
    REQUIRE(request.range);
    CHECK(request.range->to_string() == "bytes=5-9");
  }

  TEST_CASE("each begin of a repeat is incomplete") {
    const std::string text = get("Host: x\r\nRange: bytes=0-1\r\n");
    for (std::size_t size = 0; size < text.size(); ++size) {
      CAPTURE(size);
      CHECK(read_repeat(text.substr(0, size), target).kind == Kind::incomplete);
    }
  }

  TEST_CASE("everything else is for the full parser") {
    const std::string line = "GET " + target + " HTTP/1.1\r\n";
    for (const std::string& text :
         {std::string("HEAD ") + target + " HTTP/1.1\r\n\r\n",
          "GET " + target + "1 HTTP/1.1\r\n\r\n", "GET " + target + " HTTP/1.0\r\n\r\n",
          line + "Connection: close\r\n\r\n", line + "Content-Length: 3\r\n\r\nabc",
          line + "Transfer-Encoding: chunked\r\n\r\n", line + "Expect: 100-continue\r\n\r\n",
          line + "If-Range: \"x\"\r\nRange: bytes=0-1\r\n\r\n", line + "X-Request-Id: 7\r\n\r\n",
          line + "Range: bytes=0-1\r\nRange: bytes=2-3\r\n\r\n",
          line + "Range: bytes=0-1,4-5\r\n\r\n", line + "Range : bytes=0-1\r\n\r\n",
          line + " Accept: folded\r\n\r\n", line + "User-Agent: Mozilla/5.0 (X11)\r\n\r\n",
          line + "Accept-Language: en\r\n\r\n", line + "Origin: null\r\n\r\n",
          line + "no colon\r\n\r\n", line + "Accept: a\nContent-Length: 3\r\n\r\n",
          std::string("\r\n") + line + "\r\n"}) {
      CAPTURE(text);
      CHECK(read_repeat(text, target).kind == Kind::other);
    }
  }
}
