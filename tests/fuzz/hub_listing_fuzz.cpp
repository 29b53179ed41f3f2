// A stored listing of the Hub, the pages that it is made from, and the answers that it gives.
#include "base/files/json_text.hpp"
#include "base/limits.hpp"
#include "mirror/huggingface/offline/stored_listing.hpp"
#include "target.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>

namespace waggle::fuzz {
namespace {

using mirror::HubRoute;
using mirror::StoredListing;

/// What the input holds after its first two bytes, which choose this and the request.
enum class Part : std::uint8_t { blob, page, documents, request_body, request_target, count };

constexpr std::array<std::string_view, 9> request_targets = {
    "/api/models/a/b/paths-info/main",
    "/api/models/a/b/refs?include_prs=1",
    "/api/models/a/b?blobs=true",
    "/api/models/a/b/revision/main",
    "/api/models/a/b/tree/main?recursive=true",
    "/api/models/a/b/tree/main/d?expand=true",
    "/api/models/a/b/auth-check",
    "/a/b/resolve/main/d/w",
    "/a/b/raw/main/c"};
constexpr std::string_view sample_form = "paths=c&paths[]=d%2Fw&expand=True";
constexpr std::string_view sample_document =
    R"({"lastModified":"2024","branches":[{"name":"main"},{"name":"x"}],"tags":[]})";

std::string sample_page() {
  return R"([{"type":"directory","path":"d"},{"path":"c","size":2,"oid":")" + std::string(40, 'b') +
         R"("},{"path":"d/w","lfs":{"size":900,"pointerSize":130,"oid":")" + std::string(64, 'c') +
         R"("},"xetHash":")" + std::string(64, 'd') + R"("}])";
}

StoredListing sample_listing() {
  StoredListing listing;
  listing.commit = std::string(40, 'a');
  listing.info = listing.refs = sample_document;
  listing.add_page(sample_page());
  for (const char* path : {"c", "d/w"}) listing.entries[path].stored = sha256_of({});
  return listing;
}

void check_answer(const StoredListing& listing, std::string_view target, std::string_view body) {
  const bool is_post = target.find("/paths-info/") != std::string_view::npos;
  const HubRoute route = mirror::parse_hub_route(is_post ? "POST" : "GET", target);
  const auto answer = listing.answer(route, body);
  if (!answer) return;
  const mirror::HubRecord& record = answer->record;
  expect(record.is_about_content() && record.commit == listing.commit,
         "an answer is about the content of the listing's commit");
  if (record.status != 200 || route.kind == HubRoute::Kind::file) return;
  const nlohmann::json json = parse_json(answer->json);
  expect(!json.is_discarded(), "an answer is JSON");
  if (route.kind == HubRoute::Kind::tree && route.path.empty() && route.query == "recursive=true")
    expect(json.size() == listing.entries.size(), "the recursive tree has every entry");
}

void check_file(const StoredListing& listing, const std::string& path,
                const StoredListing::Entry& entry) {
  expect(entry.size <= limits::blob_bytes_max, "the size of a file is bounded");
  HubRoute route;
  route.kind = HubRoute::Kind::file;
  for (const char c : path) route.path += c == '%' ? "%25" : std::string(1, c);
  const auto answer = listing.answer(route, {});
  if (!answer) return;
  expect(answer->record.status == (entry.is_directory ? 404U : 200U), "only files are found");
  if (entry.is_directory) return;
  expect(listing.is_public || entry.stored, "a gated file is served only if the Hub has given it");
  const std::string tag = answer->record.entity_tag();
  expect(answer->record.size == entry.size && tag.size() >= 40 &&
             mirror::is_lower_hex(tag, tag.size()),
         "a file has its listed size, and a hash as its ETag");
}

void run_blob(std::string_view blob, std::string_view target) {
  const auto listing = StoredListing::decode(blob);
  if (!listing) return;
  expect(mirror::is_commit(listing->commit), "a listing names a commit");
  const std::string encoded = listing->encode();
  const auto again = StoredListing::decode(encoded);
  // With xet ids the refs are written anew, perhaps with longer numbers.
  const bool has_ids = blob.find(listing->refs) == std::string_view::npos ||
                       encoded.find("waggleXetId") != std::string::npos;
  expect(has_ids || encoded.size() <= blob.size(), "a listing does not grow");
  expect(again && again->encode() == encoded, "a listing survives a round trip");
  for (const auto& [path, entry] : listing->entries) check_file(*listing, path, entry);
  check_answer(*listing, target, sample_form);
}

void run(ByteView bytes) {
  static const StoredListing sample = sample_listing();
  Input input(bytes);
  const auto part = static_cast<Part>(input.byte() % static_cast<unsigned>(Part::count));
  const std::string_view target = request_targets.at(input.byte() % request_targets.size());
  const std::string_view text = as_text(input.rest());
  if (part == Part::blob) {
    run_blob(text, target);
  } else if (part == Part::request_body) {
    check_answer(sample, request_targets[0], text);
  } else if (part == Part::request_target) {
    check_answer(sample, text, sample_form);
  } else {
    StoredListing listing = sample;
    if (part == Part::page) listing.add_page(text);
    if (part == Part::documents) listing.info = listing.refs = text;
    run_blob(listing.encode(), target);
  }
}

std::vector<Bytes> seeds() {
  std::vector<Bytes> inputs;
  const auto add = [&](Part part, std::size_t request, std::string_view text) {
    inputs.push_back({static_cast<std::byte>(part), static_cast<std::byte>(request)});
    append(inputs.back(), as_bytes(text));
  };
  for (std::size_t request = 0; request < request_targets.size(); ++request) {
    add(Part::blob, request, sample_listing().encode());
    add(Part::request_target, 0, request_targets.at(request));
  }
  add(Part::page, 0, sample_page());
  add(Part::documents, 1, sample_document);
  add(Part::request_body, 0, sample_form);
  add(Part::request_body, 0, R"({"paths":["c","d"],"expand":true})");
  return inputs;
}

const Target target("hub_listing", &run, &seeds);

}  // namespace
}  // namespace waggle::fuzz
