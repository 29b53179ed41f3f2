// The object table's journal on disk: data_dir/objects/journal. It is created by the first write.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "cache/io/file_ops_driver.hpp"
#include "objects/format/journal.hpp"
#include "objects/host.hpp"

#include <cstdint>
#include <functional>
#include <string>

namespace waggle::node {

/// Blocking. One call at a time, from any thread.
class JournalFile {
 public:
  using Reader = std::function<Result<objects::JournalSummary>(ByteView)>;

  JournalFile(cache::FileOps& ops, std::string data_dir);

  /// Gives the journal's bytes to `read` if there is one, and cuts off a torn end.
  /// @throws StartError if it cannot be read or is not of a known format
  void load(const Reader& read);
  /// Logs the first of a run of failures.
  [[nodiscard]] objects::JournalResult write(const objects::JournalWrite& step);

 private:
  struct Output {
    cache::File file;
    std::uint64_t size = 0;
    Result<void> append(ByteView bytes);
  };

  Result<void> append_and_sync(const objects::JournalWrite& step);
  Result<void> rewrite(const objects::JournalWrite& step);
  Result<void> begin_new_file(ByteView header);
  Result<void> replace_journal();

  cache::FileOps& ops_;
  std::string data_dir_;
  std::string directory_;
  std::string path_;
  std::string new_path_;
  Output journal_;
  Output new_;
  bool is_name_durable_ = false;
  bool is_failing_ = false;
};

}  // namespace waggle::node
