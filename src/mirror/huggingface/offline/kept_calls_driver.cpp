// A name leads to the answer's small blob. One without a size records a refusal.
#include "mirror/huggingface/offline/kept_calls_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/text.hpp"

#include <algorithm>
#include <array>

namespace waggle::mirror {

bool KeptCalls::may_keep(const UpstreamHead& head, std::string_view json) {
  if (json.empty() || json.size() > bytes_max || !head.link.empty() ||
      to_lower(head.header("Cache-Control")).find("no-store") != std::string::npos)
    return false;
  // The ends of field names, and the marks of signed URLs and tokens.
  constexpr auto marks = std::to_array<std::string_view>(
      {"token\"", "password\"", "jwt\"", "accesskey\"", "access_key\"", "authorization\"",
       "signature=", "sig=", "token=", "\"hf_", "\"eyj"});
  const std::string text = to_lower(json);
  return std::ranges::none_of(marks, [&](auto mark) { return text.find(mark) != text.npos; });
}

boost::asio::awaitable<void> KeptCalls::keep(std::string target, HubCaller caller, BlobOwner owner,
                                             std::string json) {
  const auto text = std::make_shared<const std::string>(std::move(json));
  const content::NamedBlob blob{sha256_of(as_bytes(*text)), text->size(), ""};
  // A time, so that a generation which has been dropped from the names never returns.
  content::NamedBlob generation = generation_of(caller);
  if (!caller.authorization.empty()) {
    if (generation.size == 0) generation.size = unix_now_ms();
    shared_.keep(generation_name(caller), generation, content::SharedLookups::Reach::cluster);
  }
  shared_.keep(name_of(target, caller), blob, content::SharedLookups::Reach::cluster);
  co_await store_small_blob(&store_, std::move(owner), text, blob.digest);
}

void KeptCalls::forget(const std::string& target, const HubCaller& caller) {
  if (find(target, caller))
    shared_.confirm(name_of(target, caller), {}, content::SharedLookups::Reach::cluster);
}

void KeptCalls::forget_all(const HubCaller& caller) {
  if (generation_of(caller).size > 0)
    shared_.confirm(generation_name(caller), {}, content::SharedLookups::Reach::cluster);
}

std::optional<content::NamedBlob> KeptCalls::find(const std::string& target,
                                                  const HubCaller& caller) const {
  auto blob = shared_.last(name_of(target, caller));
  if (!blob) blob = shared_.last(name_of(target, HubCaller()));
  return blob && blob->size > 0 && blob->size <= bytes_max && store_.is_available(blob->digest)
             ? blob
             : std::nullopt;
}

}  // namespace waggle::mirror
