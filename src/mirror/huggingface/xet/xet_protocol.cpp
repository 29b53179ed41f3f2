// Each term is a xorb of its own.
#include "mirror/huggingface/xet/xet_protocol.hpp"

#include "base/assert.hpp"
#include "base/digest.hpp"
#include "base/files/json_text.hpp"
#include "base/text.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace waggle::mirror {

namespace {

constexpr std::string_view xet_token_call = "/xet-read-token/";
constexpr std::uint64_t xet_header_bytes = 8;

std::uint64_t xet_chunk_count(std::uint64_t bytes) {
  return (bytes + xet_chunk_bytes - 1) / xet_chunk_bytes;
}

bool take_xet_prefix(std::string_view& text, std::string_view prefix) {
  const bool has_it = text.starts_with(prefix);
  if (has_it) text.remove_prefix(prefix.size());
  return has_it;
}

std::optional<XetRequest> parse_xet_token_request(std::string_view path) {
  const std::size_t at = path.rfind(xet_token_call);
  if (at == std::string_view::npos) return std::nullopt;
  const HubRoute route =
      parse_hub_route("GET", std::string(path).replace(at, xet_token_call.size(), "/revision/"));
  const HubRoute repository = parse_hub_route("GET", path.substr(0, at));
  if (route.kind != HubRoute::Kind::info || route.revision.empty() ||
      !repository.revision.empty() || repository.repository != route.repository)
    return std::nullopt;
  return XetRequest{XetRequest::Kind::token, route};
}

std::uint64_t last_term_offset(std::uint64_t file_size) {
  return file_size <= xet_term_bytes
             ? 0
             : (file_size - limits::held_tail_bytes) / limits::MiB * limits::MiB;
}

std::uint64_t term_at(std::uint64_t offset, std::uint64_t file_size) {
  const std::uint64_t last = last_term_offset(file_size);
  return (offset < last ? offset : last + xet_term_bytes - 1) / xet_term_bytes;
}

}  // namespace

std::optional<XetRequest> XetRequest::parse(std::string_view method, std::string_view target) {
  std::string_view path = take_until(target, '?');
  // hf_xet sends it to the root of the store's host, with a token that the Hub must not get.
  if (method == "POST" && path == "/v1/telemetry") return XetRequest{Kind::telemetry};
  if (!take_xet_prefix(path, xet_store_path))
    return method == "GET" ? parse_xet_token_request(path) : std::nullopt;
  XetRequest request;
  if (method != "GET" && method != "HEAD") return request;
  if (take_xet_prefix(path, "/data/")) {
    unsigned long long term = 0;
    if (!parse_decimal(path, term)) return request;
    request.kind = Kind::data;
    request.term = term;
    if (take_xet_prefix(target, "grant=")) request.grant = take_until(target, '&');
    return request;
  }
  request.version = path.starts_with("/v2/") ? 2 : 1;
  const bool is_plan = take_xet_prefix(path, "/v2/reconstructions/") ||
                       take_xet_prefix(path, "/v1/reconstructions/") ||
                       take_xet_prefix(path, "/reconstructions/") ||
                       take_xet_prefix(path, "/reconstruction/");
  if (is_plan && is_lower_hex(path, 64)) {
    request.kind = Kind::plan;
    request.file_id = path;
  }
  return request;
}

std::string xet_token_target(const HubRoute& route) {
  return "/api/" + route.typed_repository() + std::string(xet_token_call) + route.revision;
}

std::uint64_t xet_term_count(std::uint64_t file_size) {
  return file_size == 0 ? 0 : term_at(file_size - 1, file_size) + 1;
}

ByteRange xet_term_range(std::uint64_t term, std::uint64_t file_size) {
  WAGGLE_ASSERT(term < xet_term_count(file_size));
  const std::uint64_t last = last_term_offset(file_size);
  if (term * xet_term_bytes >= last) return {last, file_size - 1};
  return {term * xet_term_bytes, std::min(last, (term + 1) * xet_term_bytes) - 1};
}

std::uint64_t xet_framed_size(std::uint64_t bytes) {
  return bytes + xet_chunk_count(bytes) * xet_header_bytes;
}

std::string xet_chunk_header(std::uint64_t bytes) {
  WAGGLE_ASSERT(bytes > 0 && bytes <= xet_chunk_bytes);
  // Version 0 and the stored length, then compression 0 and the plain length.
  const std::string half{'\0', static_cast<char>(bytes), static_cast<char>(bytes >> 8U),
                         static_cast<char>(bytes >> 16U)};
  return half + half;
}

std::string XetPlan::to_json() const {
  using Json = nlohmann::json;
  WAGGLE_ASSERT(range.first <= range.last && range.last < file_size);
  Json terms = Json::array();
  Json xorbs = Json::object();
  const std::uint64_t first = term_at(range.first, file_size);
  for (std::uint64_t term = first; term <= term_at(range.last, file_size); ++term) {
    const std::uint64_t size = xet_term_range(term, file_size).size();
    const std::string id = sha256_of(as_bytes(salt + " " + std::to_string(term))).hex();
    const Json chunks = {{"start", 0}, {"end", xet_chunk_count(size)}};
    const Json bytes = {{"start", 0}, {"end", xet_framed_size(size) - 1}};
    terms.push_back({{"hash", id}, {"unpacked_length", size}, {"range", chunks}});
    Json place = {{"url", store_url + "/data/" + std::to_string(term) + "?grant=" + grant}};
    if (version == 1) {
      place["range"] = chunks;
      place["url_range"] = bytes;
    } else {
      place["ranges"].push_back({{"chunks", chunks}, {"bytes", bytes}});
    }
    xorbs[id].push_back(std::move(place));
  }
  return dump_json(
      Json{{"offset_into_first_range", range.first - xet_term_range(first, file_size).first},
           {"terms", std::move(terms)},
           {version == 1 ? "fetch_info" : "xorbs", std::move(xorbs)}});
}

}  // namespace waggle::mirror
