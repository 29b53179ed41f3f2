// A file at a commit never changes, so its xet id is its version and nothing is revalidated.
#include "mirror/huggingface/unhashed_files_driver.hpp"

#include "content/segments/shared_objects_driver.hpp"
#include "mirror/huggingface/hub_origin_driver.hpp"

#include <chrono>

namespace waggle::mirror {

UnhashedFiles::Recent& UnhashedFiles::recent(const HubRoute& file, const HubCaller& caller) {
  const std::string key = caller.scope() + file.target();
  if (const auto found = recent_.find(key); found != recent_.end()) return found->second;
  if (recent_.size() >= recent_max) recent_.clear();
  return recent_[key] = {hub_.origin_of(file, caller)};
}

std::unique_ptr<content::BlobReader> UnhashedFiles::read(const HubRoute& file,
                                                         const HubCaller& caller,
                                                         const HubRecord& described,
                                                         const std::optional<ByteRange>& range) {
  constexpr auto protocol = content::Protocol::huggingface;
  std::optional<RangeSpec> spec;
  if (range) spec = {RangeSpec::Kind::closed, range->first, range->last, 0};
  if (!described.is_xet_only())
    return store_.pass_through(hub_.origin_of(file, caller), protocol, spec);
  Recent& known = recent(file.at(described.commit), caller);
  if (shared_ == nullptr || store_.paused())
    return store_.pass_through(known.origin, protocol, spec);
  if (!known.object.source) {
    ObjectSource source;
    source.identity = "hf-xet:" + hub_.endpoint().url() + " " + file.typed_repository() + " " +
                      described.xet_id.value_or("");
    source.question = source.identity + " " + caller.scope();
    source.label = {file.display_name(), protocol};
    source.supply = known.origin->supply();
    if (const auto server = known.origin->id()) source.server = *server;
    source.always_shares = true;
    source.request = [origin = known.origin, size = described.size](
                         const std::optional<RangeSpec>& part, const WantedVersion&) {
      return origin->get(part, size);
    };
    known.object = {shared_->counted(std::move(source)),
                    known_version({described.size, hub_origin_etag, 0, {}}, nullptr)};
  }
  return shared_->read(known.object, range.value_or(ByteRange{0, described.size - 1}), {});
}

boost::asio::awaitable<bool> UnhashedFiles::needs_hub_store(HubRoute file, HubCaller caller,
                                                            HubRecord described) {
  constexpr Duration patience = std::chrono::seconds(3);
  if (const auto known = recent(file, caller).needs_hub_store) co_return *known;
  const auto reader =
      store_.pass_through(recent(file, caller).origin, content::Protocol::huggingface,
                          RangeSpec{RangeSpec::Kind::closed, 0, 0, 0});
  const auto info = co_await reader->open(std::chrono::steady_clock::now() + patience);
  const bool is_refused =
      info ? info->size != described.size
           : is_permanent(info.error()) || info.error() == MirrorError::not_found;
  if (info) recent(file, caller).needs_hub_store = is_refused;
  co_return is_refused;
}

}  // namespace waggle::mirror
