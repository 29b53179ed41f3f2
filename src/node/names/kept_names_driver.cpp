// The journal has no removals: loading it drops the same oldest names.
#include "node/names/kept_names_driver.hpp"

#include "base/limits.hpp"

namespace waggle::node {

KeptNames::KeptNames(StateWriter& writer, std::string path, std::size_t names_max)
    : names_max_(names_max),
      journal_(writer, std::move(path),
               {std::string(name_journal_header), 128 * limits::MiB,
                "loses the latest names, which must then come from the origin or another node"},
               [this] {
                 return snapshot_of(names_, [](const auto& entry, Bytes& out) {
                   append(out, encode_kept_name(entry.second));
                 });
               }) {
  const auto loaded = journal_.load([this](ByteView file) {
    bool is_whole = false;
    for (const KeptName& name : decode_name_journal(file, &is_whole)) remember(name);
    return is_whole;
  });
  was_damaged_ = !loaded;
}

void KeptNames::insert(const KeptName& name, bool must_sync) {
  remember(name);
  journal_.append(encode_kept_name(name), must_sync);
}

void KeptNames::remember(const KeptName& name) {
  if (const auto old = names_.extract(name.key))
    by_age_.erase({old.mapped().observed_ms, name.key});
  if (names_.size() >= names_max_) names_.erase(by_age_.extract(by_age_.begin()).value().second);
  names_.emplace(name.key, name);
  by_age_.emplace(name.observed_ms, name.key);
}

}  // namespace waggle::node
