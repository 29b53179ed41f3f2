// A term comes from the proven blob in the cache, or else from the file's one pass.
#include "mirror/huggingface/xet/xet_terms_driver.hpp"

#include "base/io/read_file_driver.hpp"
#include "base/text.hpp"
#include "mirror/huggingface/xet/xet_protocol.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <set>
#include <utility>

namespace waggle::mirror {

namespace {

namespace asio = boost::asio;

constexpr const char* xet_revoked_prefix = "hf-xet-revoked:";

/// With the repository, so that a false claim of a sha256 elsewhere cannot revoke its plans.
std::string xet_file_key(const XetGrant& grant) {
  return sha256_of(as_bytes(grant.route.typed_repository() + " " + grant.file.entity_tag()))
      .hex()
      .substr(0, 32);
}

/// Without fsync, which would wait for the download's own writes. The file has to outlast only the
/// process.
bool replace_early_file(const std::string& path, const Bytes& bytes) {
  const std::string temporary = path + ".new";
  const Descriptor file(::open(temporary.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  return ::write(file.get(), bytes.data(), bytes.size()) == std::ssize(bytes) &&
         std::rename(temporary.c_str(), path.c_str()) == 0;
}

}  // namespace

XetTerms::XetTerms(Deps deps) : deps_(std::move(deps)), waits_(deps_.executor) {
  if (const auto text = read_file(deps_.path, limits::MiB, PipeTimeouts{}))
    saved_ = early_ = EarlyTerms::decode(as_bytes(*text));
}

XetTerms::~XetTerms() {
  for (const auto& [key, pass] : passes_) pass->stop();
}

bool XetTerms::is_local(const Digest& digest) const {
  const auto known = deps_.store.still_serves(digest) ? deps_.store.known(digest) : std::nullopt;
  return known && known->source == content::Source::local;
}

content::Async<std::uint64_t> XetTerms::stamp_plan(XetGrant grant, std::uint64_t offset) {
  const std::string key = xet_file_key(grant);
  if (offset == 0) {
    early_.begin_again(key, grant.issued_ms);
    waits_.notify();
    if (const Pass old = find_pass(key); old && !old->is_reading() && !early_.has_marks(key))
      passes_.erase(key);
  }
  // A new download asks for its first plans at the same time.
  const Waits::Condition may_continue = [&] { return early_.may_continue(key, grant.issued_ms); };
  const bool is_allowed = co_await waits_.until(may_continue, std::chrono::seconds(2));
  if (!is_allowed) co_return MirrorError::rejected;
  const bool is_early = grant.file.digest && grant.file.size > xet_term_bytes &&
                        grant.home == deps_.store.holder_name() && !is_local(*grant.file.digest);
  co_return early_.stamp(unix_now_ms(), key, is_early);
}

void XetTerms::prepare(const XetGrant& grant, const content::BlobRef& blob) {
  if (const Pass pass = find_pass(xet_file_key(grant))) return pass->note_own_request();
  if (deps_.store.can_store() && !is_local(blob.digest)) start_pass(grant, blob);
}

std::string XetTerms::salt_of(const XetGrant& grant) {
  const std::string file = xet_file_key(grant);
  // A file without a sha256 has no entity tag.
  std::string key = file + grant.file.xet_id.value_or("");
  if (!grant.file.digest || early_.may_be_early(file, grant.issued_ms)) {
    if (salts_.size() >= EarlyTerms::files_max && !salts_.contains(file)) salts_.clear();
    salts_.try_emplace(file, grant.issued_ms);
  }
  const auto own = salts_.find(file);
  if (own == salts_.end()) return key;
  if (early_.is_revoked(file, own->second) ||
      own->second + EarlyTerms::remembered_ms <= grant.issued_ms)
    own->second = grant.issued_ms;
  return key + deps_.store.holder_name() + std::to_string(own->second);
}

void XetTerms::watch_passes() {
  std::set<std::string> awaited;
  for (const auto& [key, pass] : passes_) {
    if (pass->has_waiters()) awaited.insert(pass->repository());
  }
  is_watching_ = false;
  for (const auto& [key, pass] : passes_) {
    if (!pass->is_reading() || pass->is_proven()) continue;
    if (awaited.contains(pass->repository())) pass->note_request(pass->repository());
    if (pass->is_idle()) pass->cancel();
    is_watching_ = true;
  }
  if (!is_watching_) return;
  watch_timer_.expires_after(std::chrono::milliseconds(250));
  on_timer(watch_timer_, [this](boost::system::error_code canceled) {
    if (!canceled) watch_passes();
  });
}

bool XetTerms::is_revoked(const XetGrant& grant) const {
  const std::string key = xet_file_key(grant);
  if (grant.home == deps_.store.holder_name()) return early_.is_revoked(key, grant.issued_ms);
  // A load balancer spreads the requests, and the home may have sent wrong terms.
  const auto until = deps_.lookups.refuted_at(content::Refuted::terms,
                                              xet_revoked_prefix + grant.home + " " + key);
  return until && grant.issued_ms <= *until;
}

content::Async<XetTerms::Term> XetTerms::get(HttpExchange* client, XetGrant grant,
                                             content::BlobRef blob, std::uint64_t term) {
  const std::string key = xet_file_key(grant);
  const std::string repository = grant.route.typed_repository();
  for (const auto& other : passes_) other.second->note_request(repository);
  const bool is_last = term + 1 == xet_term_count(grant.file.size);
  const auto needs_pass = [&] { return is_last && early_.has_marks(key); };
  Result<Term> result = MirrorError::unavailable;
  Pass pass = find_pass(key);
  if (!(pass && pass->keeps(term)) && !needs_pass() && is_local(blob.digest)) {
    result = co_await read_alone(client, blob, term);
    if (!result || !result->is_proven || needs_pass()) result = MirrorError::unavailable;
  }
  // A second pass may succeed if the first one's wrong bytes have reached no client.
  for (int attempt = 0; attempt < 2 && !result && result.error() != MirrorError::timeout &&
                        !client->client_gone() && !is_revoked(grant);
       ++attempt) {
    pass = find_pass(key);
    if (!pass) pass = start_pass(grant, blob);
    result = co_await take_from(client, grant, pass, term);
  }
  if (result && is_last) settle(key, result->is_proven || !pass ? TermChain() : pass->chain());
  if (is_revoked(grant)) co_return MirrorError::rejected;
  co_return result;
}

content::Async<XetTerms::Term> XetTerms::take_from(HttpExchange* client, XetGrant grant, Pass pass,
                                                   std::uint64_t term) {
  const std::string key = xet_file_key(grant);
  const bool is_home = grant.home == deps_.store.holder_name();
  const Waits::Condition is_ready = [&] {
    return pass->is_proven() || pass->error() || client->client_gone() ||
           (is_home && early_.may_be_early(key, grant.issued_ms) && mark(key, pass->chain(), term));
  };
  auto waiter = pass->add_waiter();
  client->park();
  client->on_client_gone([this] { waits_.notify(); });
  const bool is_in_time = co_await waits_.until(is_ready, patience);
  waiter.reset();
  pass->note_own_request();
  if (client->client_gone()) {
    for (const auto& other : passes_) other.second->note_departure(pass->repository());
    co_return MirrorError::canceled;
  }
  if (!is_in_time) co_return MirrorError::timeout;
  if (pass->is_wrong()) co_return MirrorError::rejected;
  if (pass->error()) co_return pass->error();
  if (const TermParts kept = pass->take(term)) co_return Term{kept};
  auto read = co_await read_alone(client, pass->blob(), term);
  if (!read) co_return read;
  const std::uint64_t previous = term == 0 ? 0 : pass->chain()[term - 1];
  const auto checksum = co_await chain_term(deps_.workers, read->parts, previous);
  if (!checksum) co_return checksum.error();
  if (*checksum != pass->chain()[term]) co_return MirrorError::rejected;
  read->is_proven = false;  // it stands or falls with the pass
  co_return read;
}

content::Async<XetTerms::Term> XetTerms::read_alone(HttpExchange* client, content::BlobRef blob,
                                                    std::uint64_t term) {
  const ByteRange range = xet_term_range(term, blob.size.value_or(0));
  const RangeSpec spec{RangeSpec::Kind::closed, range.first, range.last, 0};
  blob.policy.kind = content::ReadKind::part;
  return gather(client, deps_.store.open(blob, spec), range);
}

content::Async<XetTerms::Term> XetTerms::gather(HttpExchange* client,
                                                std::shared_ptr<content::BlobReader> reader,
                                                ByteRange range) {
  if (client->client_gone()) co_return MirrorError::canceled;
  client->on_client_gone([this, weak = std::weak_ptr(reader)] {
    if (const auto running = weak.lock()) running->cancel();
    waits_.notify();
  });
  const content::Deadline deadline = std::chrono::steady_clock::now() + patience;
  const auto info = co_await reader->open(deadline);
  if (!info) co_return info.error();
  if (info->size <= range.last) co_return MirrorError::rejected;
  const auto held = std::make_shared<content::HeldParts>();
  Term term{held, true};
  const Waits::Condition has_room = [&] {
    return *gathered_bytes_ < memory_bytes_max || client->client_gone();
  };
  while (range.first <= range.last) {
    auto part = co_await reader->next(range, deadline);
    if (!part) co_return part.error();
    term.is_proven = term.is_proven && reader->is_proven();
    if (info->source != content::Source::local) part->source = info->source;
    if (!held->add(*part)) co_return MirrorError::unavailable;
    range.first += part->size;
    if (term.memory_share || held->memory_bytes() <= xet_chunk_bytes) continue;
    const bool is_in_time = co_await waits_.until(has_room, patience);
    if (!is_in_time) co_return MirrorError::timeout;
    *gathered_bytes_ += xet_term_bytes;
    term.memory_share = {held.get(), [bytes = gathered_bytes_, waits = waits_](void* /*parts*/) {
                           *bytes -= xet_term_bytes;
                           waits.notify();
                         }};
  }
  co_return term;
}

XetTerms::Pass XetTerms::find_pass(const std::string& key) const {
  const auto found = passes_.find(key);
  return found == passes_.end() || found->second->error() ? nullptr : found->second;
}

XetTerms::Pass XetTerms::start_pass(const XetGrant& grant, const content::BlobRef& blob) {
  const std::string key = xet_file_key(grant);
  if (steady_now() - swept_at_ > FilePass::idle_max) {
    swept_at_ = steady_now();
    std::erase_if(passes_, [](const auto& entry) {
      return !entry.second->is_reading() && entry.second->is_idle();
    });
  }
  const auto memory_share = [this] {
    const auto count = std::ranges::count_if(
        passes_, [](const auto& entry) { return entry.second->is_reading(); });
    return memory_bytes_max / std::max<std::uint64_t>(2, static_cast<std::uint64_t>(count));
  };
  const auto on_end = [this, key](const FilePass& pass) {
    if (pass.is_proven()) settle(key, pass.chain());
    if (pass.is_wrong()) settle(key, {});
  };
  Pass pass = passes_[key] =
      std::make_shared<FilePass>(FilePass::Deps{deps_.store, deps_.workers, waits_, memory_share,
                                                on_end, grant.route.typed_repository()},
                                 blob);
  pass->start(deps_.executor);
  if (!is_watching_) watch_passes();
  return pass;
}

bool XetTerms::mark(const std::string& key, TermChain chain, std::uint64_t term) {
  if (term >= chain.size()) return false;
  if (early_.is_marked(key, chain, term)) return saved_.is_marked(key, chain, term);
  if (early_.mark(key, chain)) save_soon();
  return false;
}

void XetTerms::settle(const std::string& key, TermChain proven) {
  const bool had_marks = early_.has_marks(key);
  const std::uint64_t now = unix_now_ms();
  if (early_.settle(now, key, proven)) {
    deps_.lookups.refute(content::Refuted::terms,
                         xet_revoked_prefix + deps_.store.holder_name() + " " + key, {}, now);
  }
  if (had_marks) save_soon();
}

void XetTerms::save_soon() {
  has_changed_ = true;
  if (!std::exchange(is_saving_, true)) spawn(deps_.executor, save());
}

asio::awaitable<void> XetTerms::save() {
  while (std::exchange(has_changed_, false)) {
    EarlyTerms written = early_;
    const std::function<bool()> write = [path = deps_.path, bytes = written.encode()] {
      return replace_early_file(path, bytes);
    };
    const bool is_written = co_await run_blocking(deps_.workers, write);
    if (is_written) saved_ = std::move(written);
    waits_.notify();
  }
  is_saving_ = false;
}

}  // namespace waggle::mirror
