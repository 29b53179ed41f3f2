// Which forms of no_proxy keep hf_xet from a proxy.
#include "cli/proxy_variables.hpp"

#include <doctest/doctest.h>

using waggle::cli::is_xet_sent_to_proxy;

TEST_SUITE("cli/proxy_variables") {
  TEST_CASE("hf_xet takes hosts and networks from no_proxy, but no port and no star") {
    for (const char* no_proxy : {"", "*", "127.0.0.1:30002", "localhost"})
      CHECK(is_xet_sent_to_proxy("http://proxy", no_proxy, "127.0.0.1"));
    for (const char* no_proxy : {"127.0.0.1", "localhost, 127.0.0.1", "127.0.0.0/8"})
      CHECK_FALSE(is_xet_sent_to_proxy("http://proxy", no_proxy, "127.0.0.1"));
    CHECK_FALSE(is_xet_sent_to_proxy("http://proxy", ".svc", "waggle.waggle.svc"));
    CHECK_FALSE(is_xet_sent_to_proxy("", "", "127.0.0.1"));
  }
}
