// Appends each change, and rewrites the journal at the first change and after names_max more.
#include "node/names/kept_names_driver.hpp"

#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/state_files_driver.hpp"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

namespace waggle::node {

KeptNames::KeptNames(std::string path, std::size_t names_max)
    : path_(std::move(path)), names_max_(names_max) {
  constexpr std::size_t file_bytes_max = 32 * limits::MiB;
  const auto text = read_file(path_, file_bytes_max);
  if (!text) return;
  for (const KeptName& name : decode_name_journal(as_bytes(*text))) names_[name.key] = name;
}

void KeptNames::insert(const KeptName& name) {
  names_[name.key] = name;
  if (!std::exchange(is_rewritten_, true) || ++appended_ >= names_max_) return rewrite();
  if (!file_.is_open()) return;
  const Bytes record = encode_kept_name(name);
  if (::write(file_.get(), record.data(), record.size()) != std::ssize(record))
    report(last_system_error());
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
  if (const auto written = write_file_atomically(path_, text, 0600); !written)
    return report(written.error());
  file_.reset(::open(path_.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC));
}

void KeptNames::report(boost::system::error_code error) {
  file_.reset();
  if (std::exchange(has_failed_, true)) return;
  logger(LogModule::huggingface)
      .warn(
          "cannot write {}: {}; after a restart, the file lists of new models must come from the "
          "Hub or another node. Check the disk",
          path_, error.message());
}

}  // namespace waggle::node
