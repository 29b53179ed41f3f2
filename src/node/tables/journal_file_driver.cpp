// A file gets the journal's name only when it is complete and synced.
#include "node/tables/journal_file_driver.hpp"

#include "cache/error.hpp"
#include "node/system/error.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/state_files_driver.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

namespace waggle::node {

JournalFile::JournalFile(cache::FileOps& ops, std::string data_dir, const JournalFolder& folder)
    : ops_(ops),
      data_dir_(std::move(data_dir)),
      directory_(data_dir_ + "/" + folder.name),
      path_(directory_ + "/journal"),
      new_path_(path_ + ".new"),
      folder_(folder) {}

void JournalFile::load(const Reader& read) {
  const auto check = [this](const auto& result) {
    if (!result)
      throw StartError(1, "cannot use " + path_ + ": " + result.error().message() +
                              "; check the disk and the file's permissions");
  };
  if (const auto removed =
          ops_.unlink(directory_ + std::string(drained_name.substr(drained_name.rfind('/')))))
    (void)ops_.sync_directory(directory_);
  auto file = cache::File::open(ops_, path_, cache::OpenMode::update);
  if (!file && file.error() == cache::CacheError::not_found) return;
  is_read_only_ = file.error() == cache::CacheError::denied;
  if (is_read_only_) file = cache::File::open(ops_, path_, cache::OpenMode::read);
  check(file);
  const auto bytes = file->read_all(UINT64_MAX);
  check(bytes);
  const auto summary = read(*bytes);
  if (!summary && summary.error() == BaseError::unsupported)
    throw StartError(
        1, path_ + " has a newer format than version " + std::to_string(objects::journal_version) +
               ", which this waggled reads; upgrade waggled to the version that wrote it");
  if (!summary && folder_.can_start_anew) {
    (void)ops_.rename(path_, path_ + ".damaged");
    return logger(LogModule::cache)
        .error("{} is damaged; this node takes its records from the members and its snapshots",
               path_);
  }
  if (!summary)
    throw StartError(1, path_ +
                            " is not an object journal, or its header is damaged; move it away and "
                            "restart, and this node copies the table from other members");
  if (summary->damaged_bytes > 0) {
    const bool is_kept =
        write_file_atomically(path_ + ".damaged", std::string(as_text(*bytes)), 0644).has_value();
    logger(LogModule::objects)
        .error(
            "{}: skipped {} damaged bytes; their records are lost unless another node has them{}",
            path_, summary->damaged_bytes, is_kept ? ". A copy is kept as journal.damaged" : "");
  }
  if (!is_read_only_) {
    if (summary->valid_bytes < bytes->size()) check(file->truncate(summary->valid_bytes));
    // The last run may have been killed before its sync.
    check(file->sync());
  }
  journal_ = {*std::move(file), summary->valid_bytes};
  (void)ops_.unlink(new_path_);
}

objects::JournalResult JournalFile::write(const objects::JournalWrite& step) {
  Result<void> appended = keep_in_place(step.header);
  const Result<void> room =
      appended ? reserve(journal_, step.deletions.size() + step.entries.size()) : appended;
  if (appended) appended = append_and_sync(step.deletions, room ? step.entries : ByteView());
  const Result<void> entered = appended && !step.entries.empty() ? room : appended;
  const Result<void> rewritten = entered ? rewrite(step) : entered;
  if (!rewritten) {
    new_ = {};
    (void)ops_.unlink(new_path_);
  }
  if (!rewritten && !is_failing_)
    logger(LogModule::objects)
        .error("cannot {} {}: {}; free some space or check the disk", entered ? "compact" : "write",
               path_, rewritten.error().message());
  if (!rewritten || room) is_failing_ = !rewritten;
  return {appended.has_value(), entered.has_value(), rewritten.has_value()};
}

Result<void> JournalFile::keep_in_place(ByteView header) {
  if (!journal_.file.is_open()) {
    const Result<void> begun = begin_new_file(header);
    return begun ? replace_journal() : begun;
  }
  if (is_read_only_) {
    const Result<void> copied = copy_journal();
    is_read_only_ = !copied;
    return copied;
  }
  const auto is_in_place = journal_.file.is_at(path_);
  if (!is_in_place) return is_in_place.error();
  if (*is_in_place) return {};
  const Result<void> copied = copy_journal();
  if (copied)
    logger(LogModule::objects)
        .error("{} was deleted or replaced while waggled ran; wrote it again. Delete nothing in {}",
               path_, data_dir_);
  return copied;
}

// It takes the place of a compaction under way, which then fails and is begun again.
Result<void> JournalFile::copy_journal() {
  Result<void> result = begin_new_file({});
  Bytes block;
  while (result && new_.size < journal_.size) {
    block.resize(std::min<std::uint64_t>(limits::MiB, journal_.size - new_.size));
    result = journal_.file.pread_exactly(block, new_.size);
    if (result) result = new_.append(block);
  }
  return result ? replace_journal() : result;
}

Result<void> JournalFile::reserve(Output& output, std::uint64_t bytes) const {
  const std::uint64_t step_bytes = folder_.reserve_bytes / 3;
  const std::uint64_t wanted = bytes + folder_.reserve_bytes;
  if (output.size + wanted <= output.reserved_size) return {};
  const Result<void> result =
      output.file.ops().reserve(output.file.descriptor(), output.size, wanted + step_bytes);
  if (result) output.reserved_size = output.size + wanted + step_bytes;
  return result;
}

Result<void> JournalFile::append_and_sync(ByteView first, ByteView second) {
  Result<void> result;
  if (!is_name_durable_) {
    result = ops_.sync_directory(directory_);
    if (result) result = ops_.sync_directory(data_dir_);
    is_name_durable_ = result.has_value();
  }
  if (!result || (first.empty() && second.empty())) return result;
  const std::uint64_t size_before = journal_.size;
  result = journal_.append(first);
  if (result) result = journal_.append(second);
  if (result) result = journal_.file.sync();
  if (result) {  // it may have been deleted meanwhile
    const auto is_in_place = journal_.file.is_at(path_);
    if (is_in_place && *is_in_place) return result;
    result = cache::CacheError::not_found;
  }
  journal_.size = size_before;
  journal_.reserved_size = 0;
  (void)journal_.file.truncate(size_before);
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
  if (!step.ends_rewrite) return new_.file.sync();
  result = reserve(new_, 0);
  return result ? replace_journal() : result;
}

Result<void> JournalFile::begin_new_file(ByteView header) {
  if (auto made = ops_.make_directory(data_dir_); !made) return made;
  if (auto made = ops_.make_directory(directory_); !made) return made;
  if (folder_.is_private && ::chmod(directory_.c_str(), 0700) != 0)
    return cache::CacheError::denied;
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
