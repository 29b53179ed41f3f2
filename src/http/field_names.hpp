// Classes of header names, for code that passes headers on.
#pragma once

#include <algorithm>
#include <initializer_list>
#include <string_view>

namespace waggle::mirror {

/// @param name      in lower case
/// @param patterns  names that may begin or end with `*`, which stands for any text
[[nodiscard]] inline bool matches_field(std::string_view name,
                                        std::initializer_list<std::string_view> patterns) {
  return std::ranges::any_of(patterns, [name](std::string_view pattern) {
    const bool has_any_start = pattern.front() == '*';
    if (has_any_start) pattern.remove_prefix(1);
    if (pattern.back() != '*') return has_any_start ? name.ends_with(pattern) : name == pattern;
    pattern.remove_suffix(1);
    return has_any_start ? name.find(pattern) != std::string_view::npos : name.starts_with(pattern);
  });
}

/// User metadata at any object store: x-amz-meta-*, x-goog-meta-*. The rest of the name is the
/// user's, so no other rule may look at it.
[[nodiscard]] inline bool is_metadata_field(std::string_view name) {
  const std::size_t vendor_end = name.find('-', 2);
  return name.starts_with("x-") && vendor_end != std::string_view::npos &&
         name.substr(vendor_end).starts_with("-meta-");
}

/// Concerns one connection, or the framing of a message on it. @source RFC 9110 section 7.6.1
[[nodiscard]] inline bool is_hop_field(std::string_view name) {
  return matches_field(
      name, {"connection", "content-length", "expect", "http2-settings", "keep-alive", "proxy-*",
             "te", "trailer", "transfer-encoding", "upgrade"});
}

/// A response header that a client would apply to the server that it talks to.
[[nodiscard]] inline bool is_server_field(std::string_view name) {
  return matches_field(
      name, {"access-control-*", "alt-svc", "date", "location", "nel", "report-to", "server",
             "set-cookie", "strict-transport-security", "www-authenticate", "x-amz-bucket-region",
             "x-amz-id-2", "x-amz-request-id", "x-request-id", "x-waggle-*"});
}

/// Identifies a request for logs and distributed tracing.
[[nodiscard]] inline bool is_tracing_field(std::string_view name) {
  return matches_field(name, {"*baggage*", "*correlation*", "*newrelic*", "*request-id*",
                              "*requestid", "*trace*", "b3", "request-context", "sw8*", "uberctx-*",
                              "x-b3-*", "x-datadog-*", "x-instana-*", "x-ot-*"});
}

}  // namespace waggle::mirror
