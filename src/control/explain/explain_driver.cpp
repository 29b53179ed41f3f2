// One inquiry for each kind of content. Each asks upstream first if it may, and otherwise uses what
// the cluster last knew.
#include "control/explain/explain_driver.hpp"

#include "base/text.hpp"
#include "base/user_text.hpp"
#include "content/segments/object_records_driver.hpp"
#include "content/segments/object_version.hpp"
#include "control/explain/inquiry_driver.hpp"
#include "control/jobs/command_subject.hpp"
#include "http/url.hpp"
#include "mirror/huggingface/hub_document.hpp"
#include "mirror/huggingface/model_listing.hpp"
#include "mirror/oci/api_paths.hpp"
#include "mirror/oci/registries.hpp"
#include "mirror/oci/tag_resolver_driver.hpp"
#include "mirror/overlaybd/blob_url.hpp"
#include "mirror/overlaybd/url_origin_driver.hpp"
#include "node/hub_server_driver.hpp"
#include "node/names/cluster_lookups_driver.hpp"
#include "node/object_server_driver.hpp"
#include "node/read_runner_driver.hpp"
#include "objects/s3/opaque_etags.hpp"
#include "objects/stores/backing_store_driver.hpp"

#include <deque>
#include <set>
#include <variant>
#include <vector>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr std::size_t explained_manifests_max = 64;
constexpr std::size_t explained_parameters_max = 16;
/// Without an object's size, so many unknown segments in a row end the search for more.
constexpr std::uint64_t segment_gap_max = 128;
constexpr const char* last_known_note =
    "the version is the last one that the cluster saw; upstream may have a newer one";

// Images.

asio::awaitable<std::optional<Digest>> resolve_explained_tag(Inquiry* inquiry,
                                                             mirror::ImageName image) {
  Explanation& found = inquiry->found();
  const mirror::TagRequest request{image.registry, image.repository, image.reference, {}};
  const auto known = inquiry->content().name_service().resolve(mirror::cluster_name_of(request));
  const std::string& mode = inquiry->config().mirror.tags;
  if (known && mode == "peers") co_return known->digest;
  if (mode == "off") {
    inquiry->note("mirror.tags is off, so the registry resolves the tag for each client");
  } else if (found.fetch_obstacle && found.fetch_obstacle->reason == "host_not_allowed") {
    found.lookup_obstacle = found.fetch_obstacle;
  } else if (inquiry->may_ask_upstream()) {
    const auto executor = co_await asio::this_coro::executor;
    mirror::CallbackGate<mirror::ResolvedTag> gate(executor);
    inquiry->content().registries().async_resolve_tag(request, gate.callback());
    const auto tag = co_await gate.wait(inquiry->upstream_deadline());
    if (tag && tag->source == content::Source::upstream) co_return tag->digest;
    // During an outage the resolver answers with the known tag.
    const boost::system::error_code outage = mirror::MirrorError::unavailable;
    found.fetch_obstacle = inquiry->obstacle_of(tag ? outage : tag.error());
    if (found.fetch_obstacle->reason == "not_found") found.lookup_obstacle = found.fetch_obstacle;
  }
  if (!known) co_return std::nullopt;
  inquiry->note(last_known_note);
  co_return known->digest;
}

/// A manifest that no node holds is read from the registry, and is not cached.
asio::awaitable<std::optional<std::string>> read_explained_manifest(Inquiry* inquiry,
                                                                    mirror::ImageName image,
                                                                    Digest digest) {
  auto text = co_await inquiry->read_document(digest, content::Protocol::oci);
  if (text || !inquiry->may_ask_upstream()) co_return text;
  mirror::ForwardRequest request;
  request.registry = image.registry;
  request.repository = image.repository;
  request.path_and_query = mirror::manifest_path(image.repository, digest.to_string());
  request.accept = mirror::manifest_accept;
  const auto executor = co_await asio::this_coro::executor;
  mirror::CallbackGate<mirror::ForwardResponse> gate(executor);
  inquiry->content().registries().async_forward(request, gate.callback());
  const auto answer = co_await gate.wait(inquiry->upstream_deadline());
  const auto error = answer ? mirror::error_of_status(answer->status) : answer.error();
  if (!error) co_return answer->body;
  inquiry->found().fetch_obstacle = inquiry->obstacle_of(error);
  co_return std::nullopt;
}

/// @return false if some of them could not be added
bool add_image_blobs(Inquiry& inquiry, const mirror::ImageDocument& document,
                     std::set<Digest>& seen) {
  for (const mirror::ImageBlob& blob : document.blobs) {
    const auto digest = Digest::parse(blob.digest);
    if (!digest || !seen.insert(*digest).second) continue;
    // Clients take foreign and inline blobs from elsewhere.
    if (blob.is_optional && !inquiry.content().store().known(*digest)) continue;
    if (!inquiry.add_part({"blob", *digest, blob.size})) return false;
    inquiry.note_failure(inquiry.content().activity().failures().last_of(*digest));
  }
  return true;
}

asio::awaitable<void> walk_explained_image(Inquiry* inquiry, mirror::ImageName image, Digest root) {
  Explanation& found = inquiry->found();
  found.version = root.to_string();
  found.has_all_parts = true;
  std::set<Digest> seen{root};
  for (std::deque<Digest> next{root}; !next.empty(); next.pop_front()) {
    // First, because reading the manifest from a peer changes who holds it.
    inquiry->add_part({"manifest", next.front()});
    inquiry->note_failure(inquiry->content().activity().failures().last_of(next.front()));
    const auto text = co_await read_explained_manifest(inquiry, image, next.front());
    if (text) found.parts.back().size = text->size();
    const auto document = mirror::read_image_document(text.value_or(""), mirror::own_architecture);
    if (!document || document->manifests.size() + next.size() > explained_manifests_max ||
        !add_image_blobs(*inquiry, *document, seen)) {
      found.has_all_parts = false;
      inquiry->note("this node could not read a manifest, so some layers are not listed");
      break;
    }
    for (const mirror::ImageBlob& entry : document->manifests) {
      const auto digest = Digest::parse(entry.digest);
      if (digest && seen.insert(*digest).second) next.push_back(*digest);
    }
  }
}

asio::awaitable<void> explain_image(Inquiry* inquiry, mirror::ImageName image) {
  Explanation& found = inquiry->found();
  found.kind = Explanation::Kind::image;
  found.what = image.to_string();
  found.upstream = image.registry;
  mirror::UpstreamDriver& upstream = inquiry->content().upstream();
  inquiry->check_server(upstream.origin_of(image.registry));
  if (const auto error = upstream.known_failure(image.registry, image.repository))
    found.fetch_obstacle = inquiry->obstacle_of(error);
  std::optional<Digest> root;
  if (!image.is_by_digest()) {
    root = co_await resolve_explained_tag(inquiry, image);
  } else if (const auto digest = Digest::parse(image.reference)) {
    root = *digest;
  }
  if (root) co_await walk_explained_image(inquiry, image, *root);
  inquiry->check_recent_failures(image.registry, image.repository);
  // Without the list of layers, a failure of any blob of the repository may be the one.
  const std::string repository = image.registry + "/" + image.repository;
  if (!found.has_all_parts && !found.last_problem)
    inquiry->note_failure(inquiry->content().activity().failures().last_of(repository));
}

void explain_blob(Inquiry& inquiry, const Digest& digest) {
  Explanation& found = inquiry.found();
  Activity& activity = inquiry.content().activity();
  found.has_all_parts = inquiry.add_part({"blob", digest});
  inquiry.note_failure(activity.failures().last_of(digest));
  if (const std::string_view name = activity.names().find(digest); !name.empty())
    inquiry.note("a client asked for this blob as part of " + std::string(name));
}

// Models.

/// What the Hub or the cluster says about the route; nullopt unless that is a 200.
asio::awaitable<std::optional<mirror::HubAnswer>> hub_answer(Inquiry* inquiry,
                                                             mirror::HubRoute route,
                                                             mirror::HubCaller caller) {
  mirror::HubClient& hub = inquiry->content().hub().client();
  Explanation& found = inquiry->found();
  if (inquiry->may_ask_upstream()) {
    auto asking = hub.document(route, caller, 2 * Inquiry::upstream_time_max);
    const auto answer = co_await Inquiry::until(inquiry->upstream_deadline(), std::move(asking));
    const auto error = answer ? mirror::error_of_status(answer->record.status) : answer.error();
    if (!error) co_return *answer;
    found.fetch_obstacle = inquiry->obstacle_of(error);
    if (error == mirror::MirrorError::not_found) found.lookup_obstacle = found.fetch_obstacle;
    inquiry->check_pause(hub.endpoint().pause_left(caller.scope()));
  }
  const auto record = hub.last_known(route, caller);
  if (!record || record->status != 200) co_return std::nullopt;
  inquiry->note(last_known_note);
  co_return mirror::HubAnswer{*record, nullptr, content::Source::local};
}

/// nullopt if a page of the list is not to be had.
asio::awaitable<std::optional<mirror::ModelListing>> list_explained_model(
    Inquiry* inquiry, mirror::ModelReference model, mirror::HubCaller caller) {
  const auto info = co_await hub_answer(inquiry, model.info_route(), caller);
  if (!info || info->record.commit.empty()) co_return std::nullopt;
  inquiry->found().version = info->record.commit;
  mirror::ModelListing listing({}, model.path);
  std::set<std::string> pages;
  for (mirror::HubRoute route = model.tree_route(info->record.commit);;) {
    const auto answer = co_await hub_answer(inquiry, route, caller);
    if (!answer || !answer->record.digest) co_return std::nullopt;
    std::optional<std::string> text;
    if (answer->body) text = *answer->body;
    if (!text)
      text =
          co_await inquiry->read_document(*answer->record.digest, content::Protocol::huggingface);
    if (!text) co_return std::nullopt;
    const auto page = mirror::HubDocument::from_blob(*text);
    if (!listing.add_page(page.json)) co_return std::nullopt;
    if (page.next_page.empty()) co_return listing;
    route = mirror::parse_hub_route("GET", page.next_page);
    if (route.kind != mirror::HubRoute::Kind::tree || !pages.insert(page.next_page).second)
      co_return std::nullopt;
  }
}

/// The cache knows a file that is stored in git by its sha256, which the Hub does not tell.
bool add_model_file(Inquiry& inquiry, const mirror::ModelReference& model,
                    const mirror::TreeFile& file) {
  ExplainedPart part{file.path, file.digest(), file.size};
  if (!part.digest) {
    const mirror::HubClient& hub = inquiry.content().hub().client();
    const mirror::HubRoute route = model.file_route(inquiry.found().version, file.path);
    auto kept = hub.kept_hash(route);
    if (!kept && !file.hash.empty()) kept = hub.kept(hub.git_name(route, file.hub_id(), file.size));
    if (kept) part.digest = kept->digest;
  }
  return inquiry.add_part(std::move(part));
}

/// In hf:REPO@A/B, A/B is a branch if the cluster knows one of that name, and otherwise B is a
/// file.
mirror::ModelReference with_file_path(const mirror::ModelReference& model,
                                      const mirror::HubClient& hub,
                                      const mirror::HubCaller& caller) {
  const auto branch = hub.last_known(model.info_route(), caller);
  if (!model.path.empty() || (branch && branch->status == 200)) return model;
  const auto split = mirror::ModelReference::parse("hf://" + model.to_string().substr(3));
  return split ? *split : model;
}

asio::awaitable<void> explain_model(Inquiry* inquiry, mirror::ModelReference model) {
  HubServer& hub = inquiry->content().hub();
  mirror::HubCaller caller;
  if (inquiry->request().is_local) caller = hub.node_caller();
  model = with_file_path(model, hub.client(), caller);
  Explanation& found = inquiry->found();
  found.kind = Explanation::Kind::model;
  found.what = model.to_string();
  found.upstream = hub.client().endpoint().url();
  inquiry->check_pause(hub.client().endpoint().pause_left(caller.scope()));
  const mirror::ModelReference repository{model.type, model.repository, "main", ""};
  const std::string name = repository.to_string() + (model.path.empty() ? "" : "/" + model.path);
  inquiry->note_failure(inquiry->content().activity().failures().last_of(name));
  const auto listing = co_await list_explained_model(inquiry, model, caller);
  if (const auto url = mirror::Url::parse(found.upstream)) {
    inquiry->check_recent_failures(url->origin.authority(), "");
    inquiry->check_recent_failures(url->origin.host_header(), "");
  }
  std::vector<mirror::TreeFile> files;
  if (!listing) {
    const auto file = hub.client().last_known(model.file_route(model.revision, model.path), caller);
    if (file && file->status == 200) {
      found.version = file->commit;
      files.push_back({model.path, file->size, file->entity_tag()});
    } else if (model.path.empty()) {
      inquiry->note("the list of files is unknown; name one file to see who holds it");
    }
  } else if (auto listed = listing->files()) {
    files = *std::move(listed);
  } else {
    found.lookup_obstacle = UpstreamObstacle{"not_found", listed.error().message};
  }
  found.has_all_parts = !files.empty();
  for (mirror::TreeFile& file : files) {
    if (file.hash.empty()) {  // a gated repository hides it in the list
      const auto head = hub.client().last_known(model.file_route(found.version, file.path), caller);
      if (head) file.hash = head->entity_tag();
    }
    found.has_all_parts = add_model_file(*inquiry, model, file);
    if (!found.has_all_parts) break;
  }
}

// Objects and URLs.

/// @param identity  see ObjectSource  @param label  begins the names of the parts
/// @param version   nullopt: the version of which the cluster has named segments
/// @return whether the whole object was added
bool add_segments(Inquiry& inquiry, const std::string& identity, const std::string& label,
                  const std::optional<mirror::ObjectVersion>& version) {
  std::string tag = version ? version->tag() : "";
  std::uint64_t added = 0;
  for (std::uint64_t index = 0;
       version ? index * mirror::segment_bytes < version->size : index < added + segment_gap_max;
       ++index) {
    auto named = mirror::SegmentRecord::last(inquiry.content().lookups(),
                                             mirror::segment_name(identity, index));
    if (named && tag.empty()) tag = named->version_tag;
    if (named && named->version_tag != tag) named.reset();
    if (!named && !version) continue;
    for (; added < index; ++added) {
      const std::string name = label + "segment " + std::to_string(added);
      if (!inquiry.add_part({name, std::nullopt, mirror::segment_bytes})) return false;
    }
    const std::uint64_t size = version ? version->segment(index).size() : named->piece.size;
    ExplainedPart part{label + "segment " + std::to_string(added++), std::nullopt, size};
    if (named) part.digest = named->piece.digest;
    if (!inquiry.add_part(std::move(part))) return false;
    if (!version) inquiry.note(last_known_note);
    if (size < mirror::segment_bytes) return true;
  }
  return version.has_value();
}

void note_unshared(Inquiry& inquiry, const std::string& cause) {
  inquiry.found().is_shared = false;
  inquiry.note(cause);
}

/// Signed URLs allow only GET, so one byte is asked for.
asio::awaitable<Result<mirror::UpstreamHead>> probe_url(mirror::UpstreamDriver* upstream,
                                                        std::string url) {
  const mirror::UrlOrigin origin(*upstream, mirror::UrlSource{std::move(url), ""});
  const mirror::RangeSpec first_byte{mirror::RangeSpec::Kind::closed, 0, 0, 0};
  const auto request = origin.get(first_byte, std::nullopt);
  co_return co_await request->start();
}

asio::awaitable<void> explain_url(Inquiry* inquiry, mirror::ObjectReference reference) {
  Explanation& found = inquiry->found();
  const Config::Mirror& config = inquiry->config().mirror;
  const auto blob = mirror::parse_blobs_target("GET", "/blobs/" + reference.url);
  found.kind = Explanation::Kind::url;
  found.what = reference.shown();
  found.upstream = blob ? blob->host : found.what;
  inquiry->check_server(inquiry->content().upstream().origin_of_url(reference.url));
  if (blob && blob->digest) co_return explain_blob(*inquiry, *blob->digest);
  if (!config.share_unproven || config.lazy_reads == "upstream" || config.on_miss == "not_found") {
    note_unshared(*inquiry,
                  "a URL without a digest is shared only with mirror.share_unproven: "
                  "true, mirror.lazy_reads: peers and mirror.on_miss: fetch");
  }
  const std::string identity = mirror::url_identity(reference.url, config.signature_parameters);
  if (const auto names = mirror::parameter_names(identity); !names.empty()) {
    inquiry->note(
        "URLs that differ in these query parameters are not shared, because they may select other "
        "content: " +
        comma_list(names, explained_parameters_max) +
        "; add those that only sign the URL to mirror.signature_parameters");
  }
  std::optional<mirror::ObjectVersion> version;
  if (inquiry->may_ask_upstream()) {
    auto probing = probe_url(&inquiry->content().upstream(), reference.url);
    const auto head = co_await Inquiry::until(inquiry->upstream_deadline(), std::move(probing));
    if (const auto error = mirror::error_of(head); error && (!head || head->status != 416)) {
      found.fetch_obstacle = inquiry->obstacle_of(error);
    } else {
      const auto size = head->content_range ? head->content_range->total : head->content_length;
      version = mirror::ObjectVersion{size.value_or(0), head->etag, 0, {}};
      found.version = head->etag;
      if (!size || !version->has_strong_etag() ||
          (head->status == 200 && *size > mirror::segment_bytes))
        co_return note_unshared(*inquiry, "the server sends no strong ETag, size or byte ranges");
    }
  }
  // Each read asks the server for the version, also if all segments are cached.
  found.lookup_obstacle = found.fetch_obstacle;
  found.has_all_parts = add_segments(*inquiry, identity, "", version);
}

void explain_local_objects(Inquiry& inquiry, const mirror::ObjectReference& reference) {
  Explanation& found = inquiry.found();
  content::ObjectTable& table = inquiry.content().objects().table();
  if (!table.is_synced()) inquiry.note("this node's object table is still being synchronized");
  if (!table.find(mirror::s3::bucket_space, reference.bucket)) {
    found.lookup_obstacle = UpstreamObstacle{
        "not_found", "there is no such bucket; `waggle objects status` lists the buckets"};
    return;
  }
  std::vector<std::pair<std::string, content::ObjectTable::Object>> objects;
  table.scan(reference.bucket, reference.key, [&](std::string_view key, const auto& object) {
    if (!key.starts_with(reference.key)) return false;
    objects.emplace_back(key, object);
    const bool is_named_object = key == reference.key && !reference.is_directory();
    return !is_named_object && objects.size() <= Explanation::parts_max;
  });
  if (objects.empty())
    found.lookup_obstacle = UpstreamObstacle{"not_found", "the bucket has no such key or prefix"};
  if (objects.size() == 1) found.version = '"' + objects.front().second->etag + '"';
  for (const auto& [key, object] : objects) {
    if (object->pieces.empty() && !inquiry.add_part({key, std::nullopt, object->size, true}))
      return;
    for (const content::Piece& piece : object->pieces) {
      table.locate(reference.bucket, key, piece);
      if (!inquiry.add_part({key, piece.digest, piece.size})) return;
    }
  }
  found.has_all_parts = !objects.empty();
}

using BackedListing = std::variant<mirror::s3::Listing, mirror::s3::Error>;

/// The object of that key, or else the first page of those below that prefix.
asio::awaitable<Result<BackedListing>> list_backed_objects(mirror::s3::ObjectReads* reads,
                                                           mirror::ObjectReference reference) {
  const mirror::s3::ObjectName name{reference.bucket, reference.key};
  if (!reference.is_directory()) {
    const auto opened = co_await reads->open(name);
    if (const auto* object = std::get_if<mirror::s3::OpenObject>(&opened)) {
      mirror::s3::Listing listing;
      listing.objects.push_back({reference.key, object->size, object->etag});
      co_return BackedListing(std::move(listing));
    }
    const auto& error = std::get<mirror::s3::Error>(opened);
    if (error.status != 404) co_return BackedListing(error);
  }
  BackedListing listed = co_await reads->list(name, std::string());
  co_return listed;
}

/// Completes the last part if it is a small object, which has a record instead of a segment.
asio::awaitable<void> add_record_holders(Inquiry* inquiry, std::string bucket, std::string key) {
  std::vector<ExplainedPart>& parts = inquiry->found().parts;
  if (parts.empty() || parts.back().digest || parts.back().name != key + " segment 0" ||
      parts.back().size > mirror::ObjectRecords::tail_bytes_max || !inquiry->may_ask_upstream())
    co_return;
  const mirror::s3::BackingStores& stores = inquiry->content().objects().stores();
  if (!stores.contains(bucket)) co_return;  // a reload has removed it
  const mirror::s3::StoreConfig& store = stores.at(bucket)->config();
  const Digest name = mirror::s3::source_name(store, {key});
  const std::vector<NodeId> holders = co_await inquiry->content().records().holders(name);
  ExplainedPart& part = parts.back();
  for (const NodeId& holder : holders) {
    if (holder != inquiry->self()) part.peers.push_back(holder);
  }
  part.is_here = part.peers.size() < holders.size();
  if (part.is_here) part.have_bytes = part.size.value_or(0);
}

asio::awaitable<void> explain_backed_objects(Inquiry* inquiry, mirror::ObjectReference reference) {
  Explanation& found = inquiry->found();
  mirror::s3::ObjectReads& reads = inquiry->content().objects().reads();
  if (!inquiry->config().mirror.share_unproven)
    note_unshared(*inquiry, "mirror.share_unproven is false");
  if (inquiry->may_ask_upstream()) {
    auto listing = list_backed_objects(&reads, reference);
    const auto listed = co_await Inquiry::until(inquiry->upstream_deadline(), std::move(listing));
    if (!listed) {
      found.lookup_obstacle = inquiry->obstacle_of(listed.error());
    } else if (const auto* error = std::get_if<mirror::s3::Error>(&*listed)) {
      found.lookup_obstacle =
          UpstreamObstacle{error->status == 403 ? "unauthorized" : "upstream_failing",
                           "the store cannot be read: " + error->message};
    } else {
      const auto& page = std::get<mirror::s3::Listing>(*listed);
      if (page.objects.empty())
        found.lookup_obstacle = inquiry->obstacle_of(mirror::MirrorError::not_found);
      if (!page.next_token.empty()) inquiry->note("only the first page of objects was looked at");
      for (const mirror::s3::ListedObject& object : page.objects) {
        const std::string etag =
            object.etag.starts_with('"') ? object.etag : '"' + object.etag + '"';
        if (page.objects.size() == 1)
          found.version =
              reads.has_opaque_etags(reference.bucket) ? mirror::s3::with_part_count(etag) : etag;
        const std::string identity = reads.identity_of({reference.bucket, object.key});
        const mirror::ObjectVersion version{object.size, etag, 0, {}};
        if (!add_segments(*inquiry, identity, object.key + " ", version)) co_return;
        co_await add_record_holders(inquiry, reference.bucket, object.key);
      }
      found.has_all_parts = !page.objects.empty() && page.next_token.empty();
      co_return;
    }
  }
  const std::string identity = reads.identity_of({reference.bucket, reference.key});
  found.has_all_parts = add_segments(*inquiry, identity, reference.key + " ", std::nullopt);
}

asio::awaitable<void> explain_objects(Inquiry* inquiry, mirror::ObjectReference reference) {
  if (reference.is_url()) co_return co_await explain_url(inquiry, reference);
  Explanation& found = inquiry->found();
  found.kind = Explanation::Kind::object;
  found.what = reference.shown();
  found.fetches_on_miss = true;
  const mirror::s3::BackingStores& stores = inquiry->content().objects().stores();
  const auto store = stores.find(reference.bucket);
  if (store == stores.end()) co_return explain_local_objects(*inquiry, reference);
  found.upstream = store->second->config().endpoint;
  co_await explain_backed_objects(inquiry, reference);
}

CommandSubject explained_subject(const std::string& typed) {
  const std::string what(mirror::trim_pasted(typed));
  if (what.empty()) return std::string("the parameter 'what' is missing");
  if (what.starts_with("sha256:") && !Digest::parse(what))
    return std::string("a digest is sha256: and 64 lower-case hex digits");
  if (mirror::PublicationName::is_meant(what))
    return std::string(
        "a publication has no origin to explain; `waggle who-has` names its holders");
  if (mirror::ObjectReference::has_scheme(what)) {
    if (const auto model = mirror::ModelReference::parse(what)) return *model;
  }
  return subject_of(what);
}

}  // namespace

asio::awaitable<ExplainResult> explain_content(ExplainDeps deps, ExplainRequest request) {
  const CommandSubject subject = explained_subject(request.what);
  ExplainResult result;
  if (const auto* problem = std::get_if<std::string>(&subject)) {
    result.problem = *problem;
    co_return result;
  }
  Inquiry inquiry(deps, std::move(request));
  Explanation& found = inquiry.found();
  found.fetches_on_miss = deps.config.mirror.on_miss != "not_found";
  found.trust = trust_of(deps.config.mirror, deps.config.transfer.early_bytes == "own");
  // Before the inquiry, whose own requests may fail too.
  const FailureTable& failures = deps.content.activity().failures();
  if (const auto* digest = std::get_if<Digest>(&subject)) {
    found.what = digest->to_string();
    found.upstream = "the registry that the client names";
    explain_blob(inquiry, *digest);
  } else if (const auto* image = std::get_if<mirror::ImageName>(&subject)) {
    inquiry.note_failure(failures.last_of(image->to_string()));
    co_await explain_image(&inquiry, *image);
  } else if (const auto* model = std::get_if<mirror::ModelReference>(&subject)) {
    co_await explain_model(&inquiry, *model);
  } else {
    const auto& objects = std::get<mirror::ObjectReference>(subject);
    inquiry.note_failure(failures.last_of(objects.shown()));
    co_await explain_objects(&inquiry, objects);
  }
  for (const gossip::Member& member : deps.core.distributor().gossip().members())
    found.members.push_back({member.id, member.name, member.is_self});
  found.is_draining = deps.core.is_draining();
  found.is_index_ready = deps.core.distributor().ready(deps.core.now());
  found.is_paused = deps.core.is_paused();
  found.disk_state = to_text(deps.core.inventory().disk_state());
  if (deps.core.inventory().disk_state() != DiskState::healthy) {
    inquiry.note("this node's disk is " + found.disk_state +
                 ", so what it fetches is streamed and not cached; run `waggle doctor`");
  }
  if (found.parts.empty() && !found.has_all_parts && !found.lookup_obstacle)
    inquiry.note(
        "the cluster has no record of this content; `waggle warm` fetches it ahead of time");
  result.explanation = std::move(found);
  co_return result;
}

}  // namespace waggle::node
