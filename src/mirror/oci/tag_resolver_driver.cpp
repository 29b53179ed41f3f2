// Shared lookups, what counts as an outage, and announcing what was observed.
#include "mirror/oci/tag_resolver_driver.hpp"

#include "base/io/async_driver.hpp"
#include "http/error.hpp"
#include "http/watchdog_driver.hpp"
#include "mirror/oci/image_walk_driver.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <utility>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

/// A known tag's lookup that failed within `retried_within` is repeated before it counts as an
/// outage.
constexpr unsigned outage_retries = 2;
constexpr Duration retry_delay = std::chrono::milliseconds(50);
/// After a timeout the pool gives up early while it still connects: that attempt gets time to end.
constexpr Duration slow_retry_delay = std::chrono::milliseconds(500);
constexpr Duration retried_within = std::chrono::seconds(1);

/// The registry did not answer, or reported trouble of its own. Any other answer is final.
bool is_outage(const boost::system::error_code& error) {
  return error == MirrorError::timeout || error == MirrorError::connect_failed ||
         error == MirrorError::resolve_failed || error == MirrorError::unavailable ||
         error == MirrorError::short_body || error == MirrorError::protocol;
}

std::string tag_text(const TagRequest& request) {
  return request.registry + "/" + request.repository + ":" + request.tag;
}

/// True if live nodes have all that a pull for this platform needs.
asio::awaitable<bool> is_image_available(content::BlobStore* store, std::string name,
                                         content::NamedBlob root) {
  const BlobOwner owner{content::Protocol::oci, std::move(name)};
  const auto is_available = [store](const ImageBlob& blob) {
    const auto digest = Digest::parse(blob.digest);
    return blob.is_optional || (digest && store->is_available(*digest));
  };
  std::vector<content::NamedBlob> manifests(1, root);
  for (std::size_t i = 0; i < std::min(manifests.size(), ImageWalk::manifests_max); ++i) {
    if (!store->is_available(manifests[i].digest) || manifests[i].size > limits::manifest_bytes_max)
      co_return false;
    const auto blob = co_await read_small_blob(store, owner, manifests[i], false);
    const auto document = blob ? read_image_document(*blob->bytes, own_architecture) : std::nullopt;
    if (!document || !std::ranges::all_of(document->blobs, is_available)) co_return false;
    for (const ImageBlob& child : document->manifests) {
      if (const auto digest = Digest::parse(child.digest))
        manifests.push_back({*digest, child.size, ""});
    }
  }
  co_return true;
}

/// Equal for requests that may share a lookup.
std::string lookup_key(const TagRequest& request) {
  return tag_text(request) + (request.without_node_login ? " caller " : " node ") +
         request.authorization;
}

using RegistryMarks = std::map<std::string, TimePoint>;

void mark_registry(RegistryMarks& marks, const std::string& registry) {
  if (marks.size() >= TagResolver::entries_max) marks.clear();
  marks[registry] = steady_now();
}

bool was_marked_within(const RegistryMarks& marks, const std::string& registry, Duration age) {
  const auto mark = marks.find(registry);
  return mark != marks.end() && steady_now() - mark->second < age;
}

}  // namespace

std::string cluster_name_of(const TagRequest& request) {
  return cluster_name_of(tag_text(request));
}

std::string cluster_name_of(const std::string& image) { return "tag:" + image; }

struct TagResolver::Lookup {
  void answer(const Result<ResolvedTag>& result) {
    for (const auto& done : std::exchange(waiting, {})) done(result);
  }

  TagRequest request;
  TimePoint began;
  std::optional<ResolvedTag> known_before;
  std::vector<content::Callback<ResolvedTag>> waiting;
  bool is_gathering = false;  ///< not sent yet, so further requests may share it
};

TagResolver::TagResolver(asio::any_io_executor strand, UpstreamDriver& upstream,
                         content::NameService& names, RegistryClientConfig config)
    : strand_(std::move(strand)), upstream_(upstream), names_(names), config_(std::move(config)) {}

TagResolver::~TagResolver() { *alive_ = false; }

void TagResolver::async_resolve(const TagRequest& request, content::Callback<ResolvedTag> done) {
  if (config_.tags == TagMode::off) return done(MirrorError::not_found);
  const auto last = known(request);
  if (config_.tags == TagMode::peers && last) return done(*last);
  auto& lookup = running_[lookup_key(request)];
  if (lookup && lookup->is_gathering) {
    if (!request.can_fall_back) lookup->request.can_fall_back = false;
    return lookup->waiting.push_back(std::move(done));
  }
  lookup = std::make_shared<Lookup>(
      Lookup{request, steady_now(), last, {std::move(done)}, lookup != nullptr});
  spawn(strand_, run(lookup));
}

asio::awaitable<void> TagResolver::run(std::shared_ptr<Lookup> lookup) {
  const auto alive = alive_;
  if (lookup->is_gathering) co_await sleep_for(gather_time);
  if (!*alive) co_return;
  lookup->is_gathering = false;
  const std::string registry = lookup->request.registry;
  Watchdog silence(strand_, [this, alive, lookup, registry] {
    if (!*alive) return;
    mark_registry(silent_registries_, registry);
    spawn(strand_, answer_during_outage(lookup, MirrorError::timeout));
  });
  silence.arm(patience_with(registry));
  UpstreamTarget target = tag_target(lookup->request);
  target.without_node_login = lookup->request.without_node_login;
  // Giving up early on a slow registry or name server would bring an old image back.
  const bool is_known = !versions(lookup->request).empty();
  target.can_fall_back = lookup->request.can_fall_back;
  target.is_patient = !is_known && !target.can_fall_back;
  if (is_known) target.silence_max = tag_silence_max + silent_wait;
  target.node_credentials_first = config_.node_credentials_first;
  // Only the registry can say whether it is down, and a pause may be about something else.
  target.ignores_pauses = target.keeps_limit_text = true;
  const HeadObserver count = [this, alive](const auto& head) {
    if (*alive) config_.on_head(head);
  };
  auto result = co_await look_up_tag(upstream_, target, count);
  if (*alive && is_known && std::exchange(target.can_fall_back, false) &&
      result.error() == MirrorError::resolve_failed) {
    if (upstream_.known_failure(registry, lookup->request.repository, true) == result.error())
      handle_silent_dns(*lookup, silence);
    result = co_await look_up_tag(upstream_, target, count);
  }
  // One lost response must not bring an old image back.
  for (unsigned retry = 0; retry < outage_retries; ++retry) {
    if (!*alive || result || !is_outage(result.error()) || lookup->waiting.empty()) break;
    if (!is_known || steady_now() - lookup->began > retried_within) break;
    const bool is_slow =
        result.error() == MirrorError::timeout || result.error() == MirrorError::resolve_failed;
    asio::steady_timer delay(strand_, is_slow ? slow_retry_delay : retry_delay);
    co_await delay.async_wait(no_throw);
    if (*alive) result = co_await look_up_tag(upstream_, target, count);
  }
  if (!*alive) co_return;
  const auto entry = running_.find(lookup_key(lookup->request));
  if (entry != running_.end() && entry->second == lookup) running_.erase(entry);
  if (result) note_observed(*lookup, *result);
  if (!result && is_outage(result.error())) {
    if (is_known) mark_registry(failed_registries_, registry);
    co_await answer_during_outage(lookup, result.error());
  } else {
    failed_registries_.erase(registry);
    silent_registries_.erase(registry);
  }
  lookup->answer(result);
}

Duration TagResolver::patience_with(const std::string& registry) const {
  return was_marked_within(silent_registries_, registry, silent_for) ? silent_wait
                                                                     : tag_silence_max;
}

void TagResolver::handle_silent_dns(Lookup& lookup, Watchdog& silence) {
  const TagRequest& request = lookup.request;
  if (was_marked_within(failed_registries_, request.registry, failed_for))
    return silence.arm(silent_wait);
  // The client's own name server may work. A pinned image must also be served if it does not.
  if (std::ranges::none_of(versions(request), &content::HeldVersion::is_kept))
    lookup.answer(MirrorError::resolve_failed);
}

void TagResolver::note_observed(const Lookup& lookup, const ResolvedTag& tag) {
  // If the known digest changed during this lookup, this answer may be the older observation.
  const auto now_known = known(lookup.request);
  const bool was_overtaken = now_known && lookup.known_before && tag.digest != now_known->digest &&
                             tag.digest == lookup.known_before->digest;
  if (was_overtaken) return;
  if (observed_.size() >= entries_max) observed_.clear();
  observed_.insert_or_assign(tag_text(lookup.request), tag.digest);
  const std::string name = cluster_name_of(lookup.request);
  const content::NamedBlob value{tag.digest, tag.size, tag.media_type};
  // A tag may move back to an older image, and only this says so after a restart of all nodes.
  if (config_.tags == TagMode::upstream && !config_.lookups->versions(name).empty())
    config_.lookups->confirm(name, value, content::SharedLookups::Reach::node);
  names_.publish(name, value);
}

asio::awaitable<void> TagResolver::answer_during_outage(std::shared_ptr<Lookup> lookup,
                                                        boost::system::error_code why) {
  const auto alive = alive_;
  const std::vector<content::HeldVersion> known = versions(lookup->request);
  if (known.empty() || lookup->waiting.empty()) co_return;
  const std::string tag = tag_text(lookup->request);
  content::VersionChoice choice(known.size());
  for (auto index = choice.next(); index && known.size() > 1; index = choice.next()) {
    const bool is_whole = co_await is_image_available(config_.store, tag, known[*index].root);
    if (!*alive) co_return;
    choice.tell(is_whole ? content::Holding::whole : content::Holding::lacking);
  }
  const content::NamedBlob& root = known[choice.chosen()].root;
  const auto line = troubles_.note(
      steady_now(),
      {lookup->request.registry, "the tag lookup failed, so the last known image is served",
       tag + " is " + root.digest.to_string() + ": " + why.message(),
       "if the tag has moved since, pull it again when the registry is back"});
  if (line) config_.warn(*line);
  lookup->answer(ResolvedTag{root.digest, root.size, root.media_type, content::Source::peer});
}

std::optional<ResolvedTag> TagResolver::known(const TagRequest& request) const {
  if (const auto name = names_.resolve(cluster_name_of(request)))
    return ResolvedTag{name->digest, name->size, name->media_type, content::Source::peer};
  return std::nullopt;
}

std::vector<content::HeldVersion> TagResolver::versions(const TagRequest& request) const {
  const std::string name = cluster_name_of(request);
  return content::in_order(config_.lookups->versions(name), names_.resolve(name));
}

std::map<Digest, std::set<std::string>> TagResolver::names() const {
  std::map<Digest, std::set<std::string>> names;
  for (const auto& [name, digest] : observed_) names[digest].insert(name);
  return names;
}

}  // namespace waggle::mirror
