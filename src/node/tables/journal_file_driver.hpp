// A replicated table's journal on disk: data_dir/FOLDER/journal. It is created by the first write.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"
#include "cache/io/file_ops_driver.hpp"
#include "table/format/journal.hpp"
#include "table/host.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace waggle::node {

struct JournalFolder {
  std::string name = "objects";
  /// Allocated beyond the journal's end, for about 8,000 deletions while the disk is full.
  std::uint64_t reserve_bytes = 768 * limits::KiB;
  bool is_private = false;      ///< other users may not enter it
  bool can_start_anew = false;  ///< a damaged header does not stop waggled
};

/// Blocking. One call at a time, from any thread.
class JournalFile {
 public:
  /// In data_dir. It tells uninstallers that the node has handed its replicas over.
  static constexpr std::string_view drained_name = "/objects/drained";

  using Reader = std::function<Result<objects::JournalSummary>(ByteView)>;

  JournalFile(cache::FileOps& ops, std::string data_dir, const JournalFolder& folder = {});

  /// Gives the journal's bytes to `read` if there is one, and cuts off a torn end.
  /// @throws StartError if it cannot be read or is not of a known format
  void load(const Reader& read);
  /// Logs the first of a run of failures.
  [[nodiscard]] objects::JournalResult write(const objects::JournalWrite& step);

 private:
  struct Output {
    cache::File file;
    std::uint64_t size = 0;
    std::uint64_t reserved_size = 0;  ///< up to which its blocks are allocated
    Result<void> append(ByteView bytes);
  };

  /// Creates the journal, or puts it back if another program has deleted or replaced it.
  Result<void> keep_in_place(ByteView header);
  Result<void> copy_journal();
  /// Allocates room for `bytes` more, and for the deletions of a full disk after them.
  Result<void> reserve(Output& output, std::uint64_t bytes) const;
  Result<void> append_and_sync(ByteView first, ByteView second);
  Result<void> rewrite(const objects::JournalWrite& step);
  Result<void> begin_new_file(ByteView header);
  Result<void> replace_journal();

  cache::FileOps& ops_;
  std::string data_dir_;
  std::string directory_;
  std::string path_;
  std::string new_path_;
  JournalFolder folder_;
  Output journal_;
  Output new_;
  bool is_name_durable_ = false;
  bool is_failing_ = false;
  bool is_read_only_ = false;  ///< the disk was so at the start; the first write copies the file
};

}  // namespace waggle::node
