// A file gets the journal's name only when it is complete and synced.
#include "node/objects/journal_file_driver.hpp"

#include "cache/error.hpp"
#include "node/error.hpp"
#include "node/system/log_driver.hpp"

#include <utility>

namespace waggle::node {

JournalFile::JournalFile(cache::FileOps& ops, std::string data_dir)
    : ops_(ops),
      data_dir_(std::move(data_dir)),
      directory_(data_dir_ + "/objects"),
      path_(directory_ + "/journal"),
      new_path_(path_ + ".new") {}

void JournalFile::load(const Reader& read) {
  const auto check = [this](const auto& result) {
    if (!result)
      throw StartError(1, "cannot use " + path_ + ": " + result.error().message() +
                              "; check the disk and the file's permissions");
  };
  auto file = cache::File::open(ops_, path_, cache::OpenMode::update);
  if (!file && file.error() == cache::CacheError::not_found) return;
  check(file);
  const auto stat = file->stat();
  check(stat);
  Bytes bytes(stat->size);
  check(file->pread_exactly(bytes, 0));
  const auto summary = read(bytes);
  if (!summary && summary.error() == BaseError::unsupported)
    throw StartError(
        1, path_ + " has a newer format than version " + std::to_string(objects::journal_version) +
               ", which this waggled reads; upgrade waggled to the version that wrote it");
  if (!summary)
    throw StartError(1, path_ +
                            " is not an object journal, or its header is damaged; move it away and "
                            "restart, and this node copies the object table from other members");
  if (summary->damaged_bytes > 0)
    logger(LogModule::objects)
        .warn("{}: skipped {} damaged bytes; the other nodes supply those records", path_,
              summary->damaged_bytes);
  if (summary->valid_bytes < bytes.size()) check(file->truncate(summary->valid_bytes));
  // The last run may have been killed before its sync.
  check(file->sync());
  journal_ = {*std::move(file), summary->valid_bytes};
  (void)ops_.unlink(new_path_);
}

objects::JournalResult JournalFile::write(const objects::JournalWrite& step) {
  const Result<void> appended = append_and_sync(step);
  const Result<void> rewritten = appended ? rewrite(step) : appended;
  if (!rewritten) {
    new_ = {};
    (void)ops_.unlink(new_path_);
  }
  if (!std::exchange(is_failing_, !rewritten) && !rewritten)
    logger(LogModule::objects)
        .error("cannot {} {}: {}; free some space or check the disk",
               appended ? "compact" : "write", path_, rewritten.error().message());
  return {appended.has_value(), rewritten.has_value()};
}

Result<void> JournalFile::append_and_sync(const objects::JournalWrite& step) {
  if (step.entries.empty()) return {};
  Result<void> result;
  if (!journal_.file.is_open()) {
    result = begin_new_file(step.header);
    if (result) result = replace_journal();
  }
  if (result && !is_name_durable_) {
    result = ops_.sync_directory(directory_);
    if (result) result = ops_.sync_directory(data_dir_);
    is_name_durable_ = result.has_value();
  }
  if (!result) return result;
  const std::uint64_t size_before = journal_.size;
  result = journal_.append(step.entries);
  if (result) result = journal_.file.sync();
  if (!result) {
    journal_.size = size_before;
    (void)journal_.file.truncate(size_before);
  }
  return result;
}

// Each step is synced, so that the last one does not keep commits waiting for the whole file.
Result<void> JournalFile::rewrite(const objects::JournalWrite& step) {
  Result<void> result;
  if (step.begins_rewrite) result = begin_new_file(step.header);
  if (!result || (step.rewritten.empty() && !step.ends_rewrite)) return result;
  if (!new_.file.is_open()) return cache::CacheError::not_found;
  result = new_.append(step.rewritten);
  if (!result) return result;
  return step.ends_rewrite ? replace_journal() : new_.file.sync();
}

Result<void> JournalFile::begin_new_file(ByteView header) {
  if (auto made = ops_.make_directory(directory_); !made) return made;
  auto file = cache::File::open(ops_, new_path_, cache::OpenMode::truncate);
  if (!file) return file.error();
  new_ = {*std::move(file), 0};
  return new_.append(header);
}

// Until the next append syncs the directory, a crash may bring back the old file, which has every
// committed record too.
Result<void> JournalFile::replace_journal() {
  Result<void> result = new_.file.sync();
  if (result) result = ops_.rename(new_path_, path_);
  if (!result) return result;
  journal_ = std::exchange(new_, {});
  is_name_durable_ = false;
  return {};
}

Result<void> JournalFile::Output::append(ByteView bytes) {
  const Result<void> result = file.pwrite(bytes, size);
  if (result) size += bytes.size();
  return result;
}

}  // namespace waggle::node
