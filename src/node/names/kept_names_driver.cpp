// Appends each change, and rewrites the journal at the first change and after names_max more.
#include "node/names/kept_names_driver.hpp"

#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"
#include "node/system/log_driver.hpp"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

namespace waggle::node {

KeptNames::KeptNames(std::string path, std::size_t names_max)
    : file_(std::move(path), 0600), names_max_(names_max) {
  constexpr std::size_t file_bytes_max = 128 * limits::MiB;
  const auto text = read_file(file_.path(), file_bytes_max);
  if (!text) return;
  for (const KeptName& name : decode_name_journal(as_bytes(*text))) names_[name.key] = name;
}

void KeptNames::insert(const KeptName& name) {
  names_[name.key] = name;
  if (!std::exchange(is_rewritten_, true) || ++appended_ >= names_max_) return rewrite();
  if (file_.is_intact()) report(file_.append(encode_kept_name(name)));
}

void KeptNames::rewrite() {
  std::vector<KeptName> latest;
  latest.reserve(names_.size());
  for (auto& [key, name] : std::exchange(names_, {})) latest.push_back(std::move(name));
  std::ranges::sort(latest, std::greater(), &KeptName::observed_ms);
  latest.resize(std::min(latest.size(), names_max_));
  std::string text(name_journal_header);
  for (const KeptName& name : latest) {
    text += as_text(encode_kept_name(name));
    names_[name.key] = name;
  }
  appended_ = 0;
  report(file_.replace(text));
}

void KeptNames::report(const Result<void>& written) {
  if (written || std::exchange(has_failed_, true)) return;
  logger(LogModule::huggingface)
      .warn(
          "cannot write {}: {}; after a restart, the file lists of new models must come from the "
          "Hub or another node. Check the disk",
          file_.path(), written.error().message());
}

}  // namespace waggle::node
