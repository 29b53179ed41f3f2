// The names of the Hub's answers, how long each holds, and what stands in for it during an outage.
#include "mirror/huggingface/hub_client_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/text.hpp"
#include "http/client/bounded_body_driver.hpp"
#include "mirror/huggingface/hub_document.hpp"
#include "mirror/huggingface/hub_origin_driver.hpp"
#include "mirror/huggingface/model_reference.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;
using Reach = content::SharedLookups::Reach;

HubAnswer answer_with_body(std::string bytes, std::string commit) {
  HubAnswer answer;
  answer.record.commit = std::move(commit);
  answer.record.digest = sha256_of(as_bytes(bytes));
  answer.record.size = bytes.size();
  answer.body = std::make_shared<const std::string>(std::move(bytes));
  return answer;
}

/// @param on_described  may be empty; is called if the response describes the file alike
asio::awaitable<Result<HubAnswer>> fetch_git_file(HubEndpoint* endpoint, std::string target,
                                                  HubCaller caller, HubRecord described,
                                                  std::function<void()> on_described) {
  const auto response = co_await endpoint->ask("GET", std::move(target), std::move(caller));
  if (!response) co_return response.error();
  if (response->record.status != 200)
    co_return HubAnswer{response->record, nullptr, content::Source::upstream};
  std::string bytes;
  const auto error = co_await append_body(response->request.get(), &bytes, described.size);
  if (error) co_return error;
  if (!described.describes(bytes)) co_return MirrorError::rejected;
  if (on_described && response->record == described) on_described();
  co_return answer_with_body(std::move(bytes), "");
}

constexpr Duration doubt_time = std::chrono::minutes(10);

/// In place of a scope: what any caller has seen last. It is never served.
constexpr const char* any_scope = "any";

/// Names the commit that the route's branch or tag had last.
std::string branch_name(const HubEndpoint& hub, const HubRoute& route, const std::string& scope) {
  return "hf-branch:" + scope + " " + hub.url() + " " + route.typed_repository() + " " +
         route.plain_revision();
}

/// Names a scope whose answers about the repository are for everybody, because it is public.
std::string public_name(const HubEndpoint& hub, const HubRoute& route) {
  return "hf-public:" + hub.url() + " " + route.typed_repository();
}

/// Names the result of HubClient::hash_file().
std::string hashed_name(const HubEndpoint& hub, const HubRoute& file) {
  return "hf-file:" + hub.url() + file.target();
}

/// True if no push can change the answer. Other documents also hold counters and scan results.
bool is_immutable(const HubRoute& route) {
  const bool is_plain_tree =
      route.kind == HubRoute::Kind::tree && route.query.find("expand") == std::string::npos;
  return is_commit(route.revision) && (route.kind == HubRoute::Kind::file || is_plain_tree);
}

/// As a proxy sends it in the Hub's place.
bool is_web_page(const UpstreamHead& head) {
  return head.status == 200 && head.content_type.starts_with("text/html");
}

bool lacks_body(const Result<HubAnswer>& answer) {
  return answer && !answer->body && answer->record.status == 200;
}

/// True if the Hub has answered, even if with something that the cluster cannot use.
bool is_final_answer(const Result<HubAnswer>& answer) {
  if (answer) return answer->record.status != 429;
  return answer.error() == MirrorError::too_large || answer.error() == MirrorError::rejected;
}

asio::awaitable<void> probe_hub(HubLookups* lookups, HubQuestion question) {
  static_cast<void>(co_await lookups->ask(std::move(question), hub_api_silence_max));
}

}  // namespace

HubClient::HubClient(HubEndpoint& endpoint, content::SharedLookups& shared,
                     content::BlobStore& store, Settings settings)
    : endpoint_(endpoint),
      shared_(shared),
      store_(store),
      settings_(std::move(settings)),
      lookups_(endpoint, shared, store, settings_.revalidate),
      listings_(endpoint.url(), shared, store),
      calls_(endpoint.url(), shared, store),
      listed_hashes_(std::bind_front(&HubClient::document, this)) {}

asio::awaitable<Result<HubAnswer>> HubClient::describe(HubRoute file, HubCaller caller,
                                                       Duration patience) {
  HubQuestion question = question_about(file, caller);
  question.fetch = [this, file, caller] { return fetch_description(file, caller); };
  if (const auto known = kept(question.name)) {
    const bool is_suspect = known->digest ? store_.is_tainted(lfs_file(file, caller, *known))
                                          : !known->git_id.empty() && known->lacks_hub_hash();
    if (is_suspect) doubt(file);
  }
  auto answer = co_await ask(file, caller, question, patience);
  if (!answer || answer->record.status != 200 || answer->record.digest) co_return answer;
  HubRecord& record = answer->record;
  if (!record.lacks_hub_hash() && !has_opaque_tags_) co_return answer;
  if (record.commit.empty() && is_commit(file.revision)) record.commit = file.revision;
  // That hash may be of wrong bytes, so it must not make a new download fail.
  const auto hashed = kept_hash(file.at(record.commit));
  if (hashed && hashed->digest && store_.is_available(*hashed->digest)) {
    record.digest = hashed->digest;
    record.size = hashed->size;
    record.git_id.clear();
    co_return answer;
  }
  if (record.is_xet_only()) co_return answer;
  const auto listed = co_await listed_hashes_.find(file, caller, record);
  if (listed && (listed->digest || record.git_id.empty() || has_opaque_tags_)) {
    record = *listed;
    shared_.keep(name_of(file.at(record.commit), caller.scope()), record.to_name(), Reach::cluster);
  }
  co_return answer;
}

asio::awaitable<Result<HubAnswer>> HubClient::fetch_description(HubRoute file, HubCaller caller) {
  const auto response = co_await endpoint_.ask("HEAD", file.target(), caller);
  if (!response) co_return response.error();
  HubAnswer answer{response->record, nullptr, content::Source::upstream};
  if (is_web_page(response->head) && answer.record.commit.empty() &&
      file.path.find(".htm") == std::string::npos && !listings_.find(file, caller).empty())
    co_return MirrorError::protocol;
  // In a SHA-256 repository, the ETag of a xet file may also be the git id of its pointer.
  const bool is_ambiguous = answer.record.commit.size() == 64 && answer.record.digest;
  if (answer.record.entity_tag().size() != 64 || (response->has_linked_tag && !is_ambiguous))
    co_return answer;
  // A mirror that follows redirects passes on the CDN's ETag, which only looks like a sha256.
  const auto listed = co_await listed_hashes_.find(file, caller, answer.record);
  if (listed && (listed->is_cacheable() || listed->entity_tag().empty())) answer.record = *listed;
  co_return answer;
}

asio::awaitable<Result<HubAnswer>> HubClient::document(HubRoute route, HubCaller caller,
                                                       Duration patience) {
  HubQuestion question = document_question(route, caller);
  auto answer = co_await ask(route, caller, question, patience);
  answer = co_await with_body(std::move(answer), question.owner);
  if (!lacks_body(answer)) co_return answer;
  question.is_forced = true;
  co_return co_await ask(std::move(route), std::move(caller), std::move(question), patience);
}

asio::awaitable<Result<HubAnswer>> HubClient::refresh(HubRoute route, HubCaller caller,
                                                      Duration patience) {
  if (lookups_.is_hub_failing()) co_return MirrorError::unavailable;
  HubQuestion question = document_question(route, caller);
  if (route.kind == HubRoute::Kind::file)
    question.fetch = [this, route, caller] { return fetch_description(route, caller); };
  question.is_forced = true;
  co_return co_await ask_hub(route, caller, question, patience, false);
}

asio::awaitable<Result<HubAnswer>> HubClient::current_info(HubRoute info, HubCaller caller,
                                                           Duration patience, bool asks_afresh) {
  if (!caller.is_offline && !is_commit(info.revision) && has_stand_in(info, caller)) {
    HubQuestion question = document_question(info, caller);
    question.is_forced = asks_afresh;
    auto answer = co_await ask_hub(info, caller, question, command_wait, true);
    answer = co_await with_body(std::move(answer), question.owner);
    if (is_final_answer(answer) && !lacks_body(answer)) co_return answer;
    if (!answer) listings_.note_failure(steady_now());
    if (!is_final_answer(answer)) {
      answer = co_await document(info, caller, patience);
      if (answer)
        answer->is_last_known = answer->source == content::Source::local || answer->is_last_known;
      co_return answer;
    }
  }
  co_return co_await document(std::move(info), std::move(caller), patience);
}

HubQuestion HubClient::document_question(const HubRoute& route, const HubCaller& caller) {
  HubQuestion question = question_about(route, caller);
  question.owner = owner_of(route, caller);
  question.fetch = [this, route, caller] { return fetch_document(route, caller); };
  return question;
}

bool HubClient::has_stand_in(const HubRoute& route, const HubCaller& caller) const {
  return last_known(route, caller) || !listings_.find(route, caller).empty();
}

asio::awaitable<Result<HubAnswer>> HubClient::git_file(HubRoute file, HubCaller caller,
                                                       HubRecord described, Duration patience) {
  auto answer = co_await small_file(file, caller, described, patience);
  if (answer || answer.error() != MirrorError::rejected) co_return answer;
  doubt(file);
  const auto listed = co_await listed_hashes_.find(file, caller, described);
  if (!listed || listed->size != described.size || listed->entity_tag() == described.entity_tag())
    co_return answer;
  answer = co_await small_file(file, caller, *listed, patience);
  if (answer && answer->body && !described.describes(*answer->body)) {
    has_opaque_tags_ = true;
    shared_.keep(name_of(file.at(listed->commit), caller.scope()), listed->to_name(),
                 Reach::cluster);
  }
  co_return answer;
}

asio::awaitable<std::optional<Result<HubAnswer>>> HubClient::new_git_file(HubRoute file,
                                                                          HubCaller caller,
                                                                          HubRecord listed,
                                                                          Duration patience) {
  const auto is_described = std::make_shared<bool>(false);
  HubQuestion question = git_question(file, caller, listed, [=, this] {
    *is_described = true;
    shared_.keep(name_of(file, caller.scope()), listed.to_name(), Reach::cluster);
    listings_.note_answer(file, caller, listed,
                          kept(branch_name(endpoint_, file, caller.scope())).has_value());
  });
  if (caller.is_offline || listed.size == 0 || listed.lacks_hub_hash() || has_opaque_tags_ ||
      kept(question.name) || kept(name_of(file, caller.scope())) || lookups_.is_hub_failing() ||
      !listings_.find(file, caller).empty())
    co_return std::nullopt;
  const BlobOwner owner = question.owner;
  auto answer = co_await lookups_.ask(std::move(question), patience);
  // Another node has just fetched it. Once its copy is in the index, so is its description.
  if (lacks_body(answer)) static_cast<void>(co_await with_body(answer, owner));
  if (answer ? !*is_described : answer.error() != MirrorError::timeout) co_return std::nullopt;
  co_return answer;
}

HubQuestion HubClient::git_question(const HubRoute& file, const HubCaller& caller,
                                    const HubRecord& described,
                                    std::function<void()> on_described) const {
  HubQuestion question;
  question.name = git_name(file, described.entity_tag(), described.size);
  question.scope = question.quota = caller.scope();
  question.valid_for = token_valid_for;
  question.owner = owner_of(file, caller);
  question.pause_max = caller.pause_max;
  question.demand = caller.demand;
  question.is_for_all_scopes = true;
  question.fetch = [endpoint = &endpoint_, target = file.at(described.commit).target(), caller,
                    described, on_described = std::move(on_described)] {
    return fetch_git_file(endpoint, target, caller, described, on_described);
  };
  return question;
}

asio::awaitable<Result<HubAnswer>> HubClient::small_file(HubRoute file, HubCaller caller,
                                                         HubRecord described, Duration patience) {
  HubQuestion question = git_question(file, caller, described, nullptr);
  Result<HubAnswer> answer = HubAnswer{};
  if (described.size == 0) {
    answer = answer_with_body("", "");
  } else if (const auto known = kept(question.name)) {
    shared_.keep(question.name, known->to_name(), Reach::node);
    answer = HubAnswer{*known, nullptr, content::Source::local};
  } else if (caller.is_offline) {
    co_return MirrorError::not_found;
  } else {
    answer = co_await lookups_.ask(question, patience);
  }
  answer = co_await with_body(std::move(answer), question.owner);
  const bool is_wrong = answer && answer->body && !described.describes(*answer->body);
  if (!is_wrong && !lacks_body(answer)) co_return answer;
  if (caller.is_offline) co_return MirrorError::not_found;
  question.is_forced = true;  // the cluster has lost the bytes, or a member has named others
  co_return co_await lookups_.ask(std::move(question), patience);
}

content::BlobRef HubClient::lfs_file(const HubRoute& file, const HubCaller& caller,
                                     const HubRecord& described) const {
  content::BlobRef blob{
      described.digest.value(), described.size, origin_of(file.at(described.commit), caller), {}};
  blob.policy.protocol = content::Protocol::huggingface;
  blob.is_approved = true;
  return blob;
}

std::shared_ptr<const content::Origin> HubClient::origin_of(const HubRoute& file,
                                                            const HubCaller& caller) const {
  return make_hub_origin(endpoint_, file, caller, owner_of(file, caller).supply);
}

asio::awaitable<Result<HubAnswer>> HubClient::hash_file(HubRoute file, HubCaller caller,
                                                        decltype(HubQuestion::fetch) download) {
  HubQuestion question;
  question.name = hashed_name(endpoint_, file);
  question.scope = question.quota = caller.scope();
  question.valid_for = token_valid_for;
  question.wait_max = std::chrono::hours(1);
  question.is_for_all_scopes = true;
  question.fetch = std::move(download);
  // The download has its own timeouts.
  return lookups_.ask(std::move(question), std::chrono::days(7));
}

std::string HubClient::name_of(const HubRoute& route, const std::string& scope) const {
  // Release 0.4.0 takes a commit of 64 digits for a branch, and has kept answers without a hash.
  const bool has_long_commit = is_lower_hex(route.revision, 64);
  return (has_long_commit ? "hf-sha256:" : "hf:") + scope + " " + endpoint_.url() + route.target();
}

HubQuestion HubClient::question_about(const HubRoute& route, const HubCaller& caller) const {
  HubQuestion question;
  question.scope = caller.scope();
  question.quota = caller.quota_of(route.target());
  question.name = name_of(route, question.scope);
  question.pause_max = caller.pause_max;
  question.demand = caller.demand;
  question.valid_for = is_commit(route.revision) ? token_valid_for : settings_.revalidate;
  return question;
}

std::optional<HubRecord> HubClient::kept(const std::string& name) const {
  const auto value = shared_.last(name);
  return value ? HubRecord::from_name(*value) : std::nullopt;
}

std::optional<HubRecord> HubClient::kept_hash(const HubRoute& file) const {
  return kept(hashed_name(endpoint_, file));
}

std::optional<HubRecord> HubClient::last_known(const HubRoute& route,
                                               const HubCaller& caller) const {
  auto own = last_known_in(route, caller.scope());
  // What the Hub has given a caller does not outlast its refusal.
  if (listings_.is_refused(route, caller.scope()))
    return own && !own->is_about_content() ? own : std::nullopt;
  if (own) return own;
  if (listings_.is_refused(route, HubCaller().scope())) return std::nullopt;
  auto anonymous = last_known_in(route, HubCaller().scope());
  if (anonymous && anonymous->is_about_content()) return anonymous;
  // A public repository that was fetched with a token.
  const auto open_scope = shared_.last(public_name(endpoint_, route));
  if (!open_scope || open_scope->media_type.empty()) return std::nullopt;
  const auto other = last_known_in(route, open_scope->media_type);
  return other && other->is_about_content() ? other : std::nullopt;
}

std::optional<HubRecord> HubClient::last_known_in(const HubRoute& route,
                                                  const std::string& scope) const {
  auto exact = kept(name_of(route, scope));
  if (is_commit(route.revision) || (exact && !exact->is_about_content())) return exact;
  // The branch's last commit first, so that all files are of one commit.
  const auto head = kept(branch_name(endpoint_, route, scope));
  const auto at_head = head ? kept(name_of(route.at(head->commit), scope)) : std::nullopt;
  return at_head ? at_head : exact;
}

std::string HubClient::git_name(const HubRoute& route, const std::string& sha1,
                                std::uint64_t size) const {
  std::string name = "hf-git:" + sha1 + " " + std::to_string(size);
  if (settings_.separates_repositories)
    name += " " + endpoint_.url() + " " + route.typed_repository();
  return name;
}

BlobOwner HubClient::owner_of(const HubRoute& route, const HubCaller& caller) const {
  constexpr auto protocol = content::Protocol::huggingface;
  const auto server = endpoint_.upstream().origin_of_url(endpoint_.url());
  content::Supply supply{content::Place::of(protocol, server ? *server : endpoint_.url(),
                                            "hf:" + route.typed_repository())};
  // The repository may have been closed since that was seen.
  const auto open_scope =
      settings_.separates_repositories ? std::nullopt : shared_.last(public_name(endpoint_, route));
  if (!caller.authorization.empty() && (!open_scope || open_scope->media_type.empty()))
    supply.credential = caller.is_clients ? content::Credential::caller : content::Credential::node;
  return {protocol, route.display_name(), std::move(supply)};
}

void HubClient::keep_implied(const HubRoute& route, const HubCaller& caller,
                             const HubAnswer& answer) {
  const HubRecord& record = answer.record;
  if (record.commit.empty() || is_commit(route.revision) || !record.is_about_content()) return;
  const Reach reach = answer.source == content::Source::upstream ? Reach::cluster : Reach::node;
  HubRecord head;
  head.commit = record.commit;
  const std::string scope = caller.scope();
  for (const std::string& owner : {scope, std::string(any_scope)}) {
    const std::string branch = branch_name(endpoint_, route, owner);
    if (reach == Reach::cluster) shared_.confirm(branch, head.to_name(), reach);
    if (reach == Reach::node) shared_.keep(branch, head.to_name(), reach);
  }
  shared_.keep(name_of(route.at(record.commit), scope), record.to_name(), reach);
}

asio::awaitable<Result<HubAnswer>> HubClient::ask(HubRoute route, HubCaller caller,
                                                  HubQuestion question, Duration patience) {
  if (caller.is_offline) {
    const auto pinned = co_await from_listing(route, caller, "");
    if (!pinned) co_return MirrorError::not_found;
    co_return *pinned;
  }
  // Only the Hub's approval of a file ends a refusal, and no kept answer is one.
  if (route.kind == HubRoute::Kind::file && listings_.is_refused(route, caller.scope())) {
    question.is_forced = true;
    auto own = co_await ask_hub(route, caller, question, patience, false);
    if (is_final_answer(own)) co_return own;
    const auto refusal = last_known(route, caller);
    if (refusal) co_return HubAnswer{*refusal, nullptr, content::Source::local, true};
    if (!caller.keeps_public_access) co_return own;
    question.is_forced = false;
  }
  // The token's other answers are no fallback either, but they do not end the refusal.
  if (caller.is_clients && route.kind != HubRoute::Kind::file && !caller.keeps_public_access &&
      listings_.is_refused(route, caller.scope()))
    question.is_forced = true;
  const auto exact = question.is_forced ? std::nullopt : kept(question.name);
  if (exact && exact->is_about_content() && is_immutable(route) && !caller.is_clients &&
      !is_doubted(route)) {
    shared_.keep(question.name, exact->to_name(), Reach::node);
    co_return HubAnswer{*exact, nullptr, content::Source::local};
  }
  Result<HubAnswer> answer = MirrorError::timeout;
  if (const auto wait = wait_before_listing(route, caller)) {
    const Duration time = std::min(*wait, patience);
    if (time > Duration::zero()) answer = co_await ask_hub(route, caller, question, time, true);
    if (is_final_answer(answer) || answer.error() == MirrorError::canceled) co_return answer;
    if (time > Duration::zero() && !answer) listings_.note_failure(steady_now());
    const auto stored = co_await from_listing(route, caller, "");
    // The Hub's own document about the same commit may have more fields.
    if (stored && route.kind == HubRoute::Kind::info && exact && exact->digest &&
        exact->commit == stored->record.commit && store_.is_available(*exact->digest))
      co_return HubAnswer{*exact, nullptr, content::Source::local, true};
    if (stored) co_return *stored;
  }
  const auto fallback = [&] {
    return question.is_forced ? std::nullopt : last_known(route, caller);
  };
  // A slow Hub is still right, so it is waited for, unless it has just failed.
  const Duration hub_time =
      lookups_.is_hub_failing() ? std::chrono::seconds(1) : StoredListings::hub_wait_max;
  const bool has_fallback = fallback().has_value();
  if (has_fallback) patience = std::min(patience, hub_time);
  answer = co_await ask_hub(route, caller, question, patience, has_fallback);
  if (is_final_answer(answer) || answer.error() == MirrorError::canceled) co_return answer;
  // A listing may have arrived, or a newer commit may have been lost, while the Hub was asked.
  const auto stored = co_await from_listing(route, caller, "");
  if (stored) co_return *stored;
  auto known = fallback();
  if (!known && route.kind == HubRoute::Kind::file) known = co_await known_absence(route, caller);
  if (!known) co_return answer;
  warn_stale(route, answer ? "rate limited" : answer.error().message());
  co_return HubAnswer{*known, nullptr, content::Source::local, true};
}

asio::awaitable<Result<HubAnswer>> HubClient::ask_hub(HubRoute route, HubCaller caller,
                                                      HubQuestion question, Duration patience,
                                                      bool has_fallback) {
  auto answer = co_await lookups_.ask(question, patience);
  // A pause may stem from another request, so the Hub itself has to refuse before a branch is
  // stale.
  if (answer && answer->record.status == 429 && !is_commit(route.revision) && has_fallback)
    answer = co_await question.fetch();
  if (answer && answer->record.status == 401) calls_.forget_all(caller);
  if (answer && answer->record.status != 429) {
    keep_implied(route, caller, *answer);
    // A remembered approval may be older than the refusal.
    if (answer->source == content::Source::upstream || answer->record.status != 200) {
      listings_.note_answer(route, caller, answer->record,
                            kept(branch_name(endpoint_, route, caller.scope())).has_value());
    }
  }
  co_return answer;
}

void HubClient::doubt(const HubRoute& route) {
  const TimePoint now = steady_now();
  std::erase_if(doubted_until_, [now](const auto& entry) { return entry.second <= now; });
  doubted_until_[route.typed_repository()] = now + doubt_time;
}

bool HubClient::is_doubted(const HubRoute& route) const {
  const auto until = doubted_until_.find(route.typed_repository());
  return until != doubted_until_.end() && steady_now() < until->second &&
         !lookups_.is_hub_failing();
}

void HubClient::warn_stale(const HubRoute& route, const std::string& cause) {
  if (warned_at_ && steady_now() - *warned_at_ < std::chrono::minutes(1)) return;
  warned_at_ = steady_now();
  settings_.warn(endpoint_.url() + ": " + cause + "; serving what the cluster last knew of " +
                 route.typed_repository() + ", whose branches may have moved since");
}

std::optional<Duration> HubClient::wait_before_listing(const HubRoute& route,
                                                       const HubCaller& caller) {
  if (route.call == "commits" || listings_.find(route, caller).empty()) return std::nullopt;
  return listings_.take_wait(steady_now(), lookups_.answered_at(), lookups_.answer_time());
}

std::optional<Duration> HubClient::wait_before_kept_call(const HubRoute& route,
                                                         const HubCaller& caller,
                                                         const std::string& target) {
  if (!calls_.find(target, caller) || listings_.is_refused(route, caller.scope()))
    return std::nullopt;
  // The answer may be outdated, so a Hub that is merely slow is waited for.
  return lookups_.is_hub_failing() ? std::chrono::seconds(1) : StoredListings::hub_wait_max;
}

asio::awaitable<std::optional<HubAnswer>> HubClient::from_kept_call(HubRoute route,
                                                                    HubCaller caller,
                                                                    std::string target) {
  const auto name = calls_.find(target, caller);
  if (!name || listings_.is_refused(route, caller.scope())) co_return std::nullopt;
  const auto blob = co_await read_small_blob(&store_, owner_of(route, caller), *name, false);
  if (!blob) co_return std::nullopt;
  const HubDocument document{*blob->bytes, {}};
  HubAnswer answer = answer_with_body(document.to_blob(), "");
  answer.source = blob->source;
  answer.is_last_known = true;
  co_return answer;
}

void HubClient::note_proxied(const asio::any_io_executor& executor, const HubRoute& route,
                             const HubCaller& caller, std::optional<unsigned> status) {
  if (status) {
    HubRecord record;
    record.status = *status;
    lookups_.note_answered();
    if (route.kind == HubRoute::Kind::other) return;
    return listings_.note_answer(route, caller, record, false);
  }
  listings_.note_failure(steady_now());
  if (route.kind == HubRoute::Kind::other) return lookups_.note_failure();
  // The call was canceled, so only another request can tell when the Hub is back.
  const HubRoute info{HubRoute::Kind::info, route.type, route.repository, "main", {}, {}};
  spawn(executor, probe_hub(&lookups_, document_question(info, caller)));
}

asio::awaitable<std::optional<HubAnswer>> HubClient::from_listing(HubRoute route, HubCaller caller,
                                                                  std::string body) {
  const auto blobs = listings_.find(route, caller);
  if (blobs.empty()) co_return std::nullopt;
  const BlobOwner owner = owner_of(route, caller);
  const auto head =
      caller.is_offline ? std::nullopt : kept(branch_name(endpoint_, route, any_scope));
  const std::string commit = head ? head->commit : "";
  const auto listing = co_await listings_.choose(blobs, owner, commit);
  if (!listing) co_return std::nullopt;
  const bool is_outdated = co_await has_newer_commit(route, caller, listing);
  if (is_outdated) co_return std::nullopt;
  auto stored = listing->answer(route, body);
  if (!stored) co_return std::nullopt;
  if (!caller.is_offline) warn_stale(route, "no answer in time");
  HubAnswer answer{stored->record, nullptr, content::Source::local};
  if (route.kind != HubRoute::Kind::file && stored->record.status == 200) {
    const HubDocument document{std::move(stored->json), {}};
    answer = answer_with_body(document.to_blob(), listing->commit);
    answer.source = content::Source::local;
  }
  answer.is_last_known = true;
  if (stored->git_digest) {
    HubRecord bytes;
    bytes.digest = stored->git_digest;
    bytes.size = stored->record.size;
    shared_.keep(git_name(route, stored->record.git_id, bytes.size), bytes.to_name(), Reach::node);
  }
  co_return answer;
}

asio::awaitable<bool> HubClient::has_newer_commit(HubRoute route, HubCaller caller,
                                                  std::shared_ptr<const StoredListing> listing) {
  if (route.kind == HubRoute::Kind::read || is_commit(route.revision) || caller.is_offline)
    co_return false;
  const auto head = kept(branch_name(endpoint_, route, caller.scope()));
  if (!head || head->commit == listing->commit) co_return false;
  // A listing that was made with another token may be newer than what this caller has seen.
  const auto latest = kept(branch_name(endpoint_, route, any_scope));
  if (latest && latest->commit == listing->commit) co_return false;
  const HubRoute newer = route.at(head->commit);
  const bool is_info = route.kind == HubRoute::Kind::info;
  const std::string key = listing->commit + (is_info ? name_of(newer, caller.scope())
                                                     : listings_.name_of(newer, caller.scope()));
  if (const auto checked = newer_commits_.find(steady_now(), key)) co_return *checked;
  bool has_all = std::ranges::all_of(listing->entries, [&](const auto& entry) {
    return !entry.second.stored || has_file(newer, entry.first, caller);
  });
  const IsAvailable is_available = [this](const Digest& blob) { return store_.is_available(blob); };
  if (has_all && is_info && is_complete(*listing, is_available))
    has_all = co_await has_snapshot(newer, caller, listing);
  newer_commits_.insert(steady_now(), key, *listing, has_all);
  co_return has_all;
}

asio::awaitable<bool> HubClient::has_snapshot(HubRoute info, HubCaller caller,
                                              std::shared_ptr<const StoredListing> listing) {
  if (!available_document(info, caller)) co_return false;
  const auto tree = co_await cached_tree(info, caller);
  co_return tree&& std::ranges::all_of(tree->entries, [&](const auto& entry) {
    return entry.second.is_directory || listing->entries.contains(entry.first) ||
           has_file(info, entry.first, caller);
  });
}

std::optional<HubRecord> HubClient::available_document(const HubRoute& route,
                                                       const HubCaller& caller) const {
  const auto known = last_known(route, caller);
  return known && known->digest && store_.is_available(*known->digest) ? known : std::nullopt;
}

asio::awaitable<std::optional<HubRecord>> HubClient::known_absence(HubRoute file,
                                                                   HubCaller caller) {
  if (!is_commit(file.revision)) {
    const auto head = kept(branch_name(endpoint_, file, caller.scope()));
    if (!head) co_return std::nullopt;
    file = file.at(head->commit);
  }
  const auto tree = co_await cached_tree(file, caller);
  if (!tree || tree->entries.empty() || tree->entries.contains(percent_decoded(file.path)))
    co_return std::nullopt;
  HubRecord absent;
  absent.status = 404;
  absent.commit = file.revision;
  absent.error_code = "EntryNotFound";
  co_return absent;
}

asio::awaitable<std::optional<StoredListing>> HubClient::cached_tree(HubRoute at,
                                                                     HubCaller caller) {
  const BlobOwner owner = owner_of(at, caller);
  const ModelReference model{at.type, at.repository, {}, {}};
  StoredListing tree;
  for (HubRoute route = model.tree_route(at.revision);;) {
    const auto known =
        route.kind == HubRoute::Kind::tree ? available_document(route, caller) : std::nullopt;
    if (!known) co_return std::nullopt;
    Result<HubAnswer> answer = HubAnswer{*known, nullptr, content::Source::local};
    answer = co_await with_body(std::move(answer), owner);
    if (!answer->body) co_return std::nullopt;
    const HubDocument page = HubDocument::from_blob(*answer->body);
    const std::size_t count_before = tree.entries.size();
    tree.add_page(page.json);
    if (page.next_page.empty()) break;
    if (tree.entries.size() == count_before) co_return std::nullopt;  // the pages form a loop
    route = parse_hub_route("GET", page.next_page);
  }
  co_return tree;
}

bool HubClient::has_file(const HubRoute& route, const std::string& path,
                         const HubCaller& caller) const {
  const ModelReference model{route.type, route.repository, {}, {}};
  auto file = last_known(model.file_route(route.revision, path), caller);
  if (!file || !file->is_about_content()) return false;
  if (file->size == 0) return true;
  if (!file->digest) file = kept(git_name(route, file->git_id, file->size));
  return file && file->digest && store_.is_available(*file->digest);
}

asio::awaitable<Result<HubAnswer>> HubClient::with_body(Result<HubAnswer> answer, BlobOwner owner) {
  if (!lacks_body(answer) || !answer->record.digest || answer->record.size > hub_document_bytes_max)
    co_return answer;
  const content::NamedBlob name = answer->record.to_name();
  const bool is_new = answer->source == content::Source::peer;
  const auto blob = co_await read_small_blob(&store_, std::move(owner), name, is_new);
  if (blob) co_return HubAnswer{answer->record, blob->bytes, blob->source, answer->is_last_known};
  co_return answer;
}

asio::awaitable<Result<HubAnswer>> HubClient::fetch_document(HubRoute route, HubCaller caller) {
  const auto response = co_await endpoint_.ask("GET", route.target(), caller);
  if (!response) co_return response.error();
  if (response->record.status != 200)
    co_return HubAnswer{response->record, nullptr, content::Source::upstream};
  std::string text;
  const auto error = co_await append_body(response->request.get(), &text, hub_document_bytes_max);
  if (error) co_return error;
  auto json = clean_hub_json(text);
  if (!json && is_web_page(response->head) && has_stand_in(route, caller))
    co_return MirrorError::protocol;
  if (!json) co_return MirrorError::rejected;
  if (json->is_public.value_or(false)) listings_.note_public(route, caller);
  if (json->is_public && !caller.authorization.empty()) {
    const content::NamedBlob open_scope{Digest(), 0, *json->is_public ? caller.scope() : ""};
    shared_.keep(public_name(endpoint_, route), open_scope, Reach::cluster);
  }
  // A copy into a bucket lists a branch with a token, and needs the xet ids. Downloads list a
  // commit.
  const bool keeps_xet =
      route.kind == HubRoute::Kind::tree && caller.is_clients && !is_commit(route.revision);
  HubDocument document{keeps_xet ? std::move(text) : std::move(json->text), {}};
  if (const std::string next = next_link(response->head.link); !next.empty()) {
    // A mirror before the Hub may name the Hub's own host, or itself with another scheme.
    const std::size_t api = std::min(next.find("/api/" + route.type + "/"), next.size());
    document.next_page = endpoint_.own_path(next).value_or(next.substr(api));
    if (document.next_page.empty()) co_return MirrorError::rejected;
  }
  co_return answer_with_body(document.to_blob(), std::move(json->commit));
}

}  // namespace waggle::mirror
