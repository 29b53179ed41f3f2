// What the xet store reads: requests, grants, its file of early terms, and ids in documents and
// names.
#include "base/files/json_text.hpp"
#include "mirror/huggingface/hub_document.hpp"
#include "mirror/huggingface/xet/early_terms.hpp"
#include "mirror/huggingface/xet/xet_grant.hpp"
#include "mirror/huggingface/xet/xet_protocol.hpp"
#include "target.hpp"

#include <nlohmann/json.hpp>

#include <array>

namespace waggle::fuzz {

namespace {

using mirror::XetGrant;

void run_request(ByteView bytes) {
  using Kind = mirror::XetRequest::Kind;
  const auto request = mirror::XetRequest::parse("GET", as_text(bytes));
  if (!request) return;
  expect(request->kind != Kind::plan || mirror::is_lower_hex(request->file_id, 64),
         "a plan names a file id");
  expect(request->kind != Kind::token || request->repository.kind == mirror::HubRoute::Kind::info,
         "a token names a repository");
}

void run_grant(ByteView bytes) {
  SeededRandomSource random(1);
  const KeyRing keys{ClusterKey::generate(random)};
  expect(!XetGrant::open(as_text(bytes), keys) && !XetGrant::open(to_hex(bytes), keys),
         "no text opens without the key");
  const auto grant = XetGrant::decode(bytes);
  const auto opened = grant ? XetGrant::open(grant->seal(keys, random), keys) : std::nullopt;
  if (!grant || !opened) return;
  expect(opened->authorization == grant->authorization &&
             opened->file.digest == grant->file.digest && opened->issued_ms == grant->issued_ms,
         "a grant survives its seal");
}

void run_early_terms(ByteView bytes) {
  auto early = mirror::EarlyTerms::decode(bytes);
  expect(mirror::EarlyTerms::decode(early.encode()).encode() == early.encode(),
         "early terms survive a round trip");
  const std::uint64_t stamp = early.stamp(1, "file", true);
  expect(!early.is_revoked("file", stamp), "a new plan is not revoked");
}

void run_document(ByteView bytes) {
  const auto stored = mirror::clean_hub_json(as_text(bytes));
  if (!stored) return;
  const auto shows = [](const std::string& /*sha256*/, std::uint64_t size) {
    return size % 2 == 0;
  };
  expect(!parse_json(mirror::show_xet_ids(stored->text, shows)).is_discarded(),
         "a document stays JSON");
}

void run_name(ByteView bytes) {
  const auto record = mirror::HubRecord::from_name({sha256_of({}), 1, std::string(as_text(bytes))});
  const std::string id = record ? record->xet_id.value_or("") : "";
  expect(id.empty() || mirror::is_lower_hex(id, 64), "a xet id is safe in a header");
}

void run_plan(ByteView bytes) {
  Input input(bytes);
  const std::uint64_t first = input.integer<std::uint32_t>();
  const mirror::ByteRange range{first, first + input.integer<std::uint32_t>() / 64};
  const mirror::XetPlan plan{1U + input.byte() % 2U,
                             range.last + 1 + input.integer<std::uint32_t>(), range, "http://a",
                             "b"};
  const nlohmann::json json = parse_json(plan.to_json());
  auto end = first - json["offset_into_first_range"].get<std::uint64_t>();
  for (const auto& term : json["terms"]) end += term["unpacked_length"].get<std::uint64_t>();
  expect(end > range.last && end <= plan.file_size, "a plan covers its range within the file");
}

constexpr std::array parts = {run_request,  run_grant, run_early_terms,
                              run_document, run_name,  run_plan};

void run(ByteView bytes) {
  Input input(bytes);
  const auto part = parts.at(input.byte() % parts.size());
  part(input.rest());
}

std::vector<Bytes> seeds() {
  std::vector<Bytes> inputs;
  const auto add = [&](int part, std::string_view text) {
    inputs.push_back({static_cast<std::byte>(part)});
    append(inputs.back(), as_bytes(text));
  };
  add(0, "/api/models/a/b/xet-read-token/main");
  add(0, "/-/xet/v2/reconstructions/" + std::string(64, 'a'));
  add(0, "/-/xet/data/3?grant=ab");
  XetGrant grant;
  grant.route = mirror::parse_hub_route("GET", "/a/b/resolve/main/c");
  add(1, as_text(grant.encode()));
  mirror::EarlyTerms early;
  const std::array chain = {early.stamp(5, "file", true)};
  expect(early.mark("file", chain), "the first mark fits");
  add(2, as_text(early.encode()));
  add(3, R"([{"size":2,"xetHash":"a","lfs":{"oid":"b"}}])");
  add(4, "200," + std::string(64, 'c') + ",,x" + to_base64(Bytes(32)) + ",");
  add(5, "0123456789abc");
  return inputs;
}

const Target target("xet", &run, &seeds);

}  // namespace

}  // namespace waggle::fuzz
