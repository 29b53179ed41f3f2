// The request names files only by their sha256, so their paths come from the revision's tree.
#include "mirror/huggingface/lfs_batch_driver.hpp"

#include "base/files/json_text.hpp"
#include "base/io/async_driver.hpp"
#include "base/text.hpp"
#include "base/user_text.hpp"
#include "http/auth/docker_config.hpp"
#include "mirror/huggingface/hub_document.hpp"
#include "trees/file_names.hpp"

#include <nlohmann/json.hpp>

#include <chrono>
#include <map>
#include <utility>

namespace waggle::mirror {
namespace {

using BatchJson = nlohmann::ordered_json;

/// git-lfs gives up a connection that is silent for 30 s.
constexpr Duration lfs_listing_time_max = std::chrono::seconds(15);

std::string lfs_revision_of(const BatchJson& request) {
  std::string name = text_in(request.value("ref", BatchJson::object()), "name");
  for (const std::string_view prefix : {"refs/heads/", "refs/tags/", "refs/remotes/origin/"}) {
    if (name.starts_with(prefix)) name.erase(0, prefix.size());
  }
  return is_safe_path(name) && name != "HEAD" ? name : "main";
}

/// The objects that the answer offers for download, by their sha256.
std::map<std::string, BatchJson*> lfs_downloads_in(BatchJson& answer) {
  std::map<std::string, BatchJson*> objects;
  const std::string transfer = text_in(answer, "transfer");
  if (!answer.contains("objects") || !(transfer.empty() || transfer == "basic")) return objects;
  for (BatchJson& object : answer["objects"]) {
    if (object.contains("actions") && object["actions"].contains("download"))
      objects[text_in(object, "oid")] = &object;
  }
  return objects;
}

void link_lfs_object(BatchJson& object, const LfsBatch& batch, const HubRoute& file) {
  BatchJson download = {{"href", batch.mirror_url + file.target()}};
  if (!batch.caller.authorization.empty())
    download["header"] = {{"Authorization", batch.caller.authorization}};
  object["actions"]["download"] = std::move(download);
  object["authenticated"] = true;
}

}  // namespace

std::optional<LfsBatch> LfsBatch::of(std::string_view method, const HubProxyOptions& request) {
  constexpr std::string_view suffix = "/info/lfs/objects/batch";
  std::string_view path = request.target;
  if (method != "POST" || !path.ends_with(suffix) || request.mirror.origin.empty())
    return std::nullopt;
  path.remove_suffix(suffix.size());
  const auto model = ModelReference::parse("huggingface.co" + std::string(path));
  const BatchJson body = parse_ordered_json(request.body);
  if (!model || text_in(body, "operation") != "download") return std::nullopt;
  LfsBatch batch{*model, request.caller, request.mirror.url()};
  batch.model.revision = lfs_revision_of(body);
  const auto login = parse_authorization(batch.caller.authorization);
  if (login && !login->password.empty()) batch.caller.authorization = "Bearer " + login->password;
  if (printable_text(batch.caller.authorization) != batch.caller.authorization) return std::nullopt;
  return batch;
}

boost::asio::awaitable<std::string> link_to_mirror(HubClient* hub, LfsBatch batch,
                                                   std::string answer) {
  BatchJson json = parse_ordered_json(answer);
  auto wanted = lfs_downloads_in(json);
  if (wanted.empty()) co_return answer;
  const TimePoint deadline = steady_now() + lfs_listing_time_max;
  HubRoute route = batch.model.info_route();
  auto page = co_await hub->document(route, batch.caller, lfs_listing_time_max);
  if (!page || !page->body || page->record.commit.empty()) co_return answer;
  const std::string commit = page->record.commit;
  route = batch.model.tree_route(commit);
  while (route.kind == HubRoute::Kind::tree && !wanted.empty() && steady_now() < deadline) {
    page = co_await hub->document(route, batch.caller, deadline - steady_now());
    if (!page || !page->body) break;
    const HubDocument document = HubDocument::from_blob(*page->body);
    StoredListing listed;
    listed.add_page(document.json);
    for (const auto& [path, entry] : listed.entries) {
      if (const auto object = wanted.extract(entry.lfs_oid))
        link_lfs_object(*object.mapped(), batch, batch.model.file_route(commit, path));
    }
    route = parse_hub_route("GET", document.next_page);
  }
  co_return dump_json(json);
}

}  // namespace waggle::mirror
