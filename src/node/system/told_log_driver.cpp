// Appending and rewriting.
#include "node/system/told_log_driver.hpp"

#include "base/crypto/siphash.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"
#include "node/system/state_files_driver.hpp"

#include <algorithm>

namespace waggle::node {
namespace {

constexpr std::string_view magic = "waggle-told-1\n";
constexpr std::size_t growth_before_rewrite = 4;
constexpr std::size_t rewrite_bytes_min = 256 * limits::KiB;

Bytes header_of(const std::string& cluster_name) {
  Bytes header = to_bytes(as_bytes(magic));
  append(header, IdKey::for_cluster(cluster_name).bytes);  // ids of another cluster mean nothing
  return header;
}

}  // namespace

Result<ToldLogFile> ToldLogFile::open(const std::string& data_dir,
                                      const std::string& cluster_name) {
  ToldLogFile file(data_dir + "/told", header_of(cluster_name));
  const auto content = read_file(file.file_.path(), limits::told_file_bytes_max);
  const bool is_absent =
      !content && content.error() == boost::system::errc::no_such_file_or_directory;
  if (!content && !is_absent && content.error() != BaseError::limit_exceeded) {
    return content.error();
  }
  if (content) {
    const ByteView bytes = as_bytes(*content);
    const std::size_t begin = file.header_.size();
    const bool is_ours = bytes.size() >= begin &&
                         std::equal(file.header_.begin(), file.header_.end(), bytes.begin());
    if (is_ours) file.state_ = read_told(bytes.subspan(begin)).state;
  }
  // A node must start on a full disk, so that its objects can be read and deleted.
  const auto written = file.rewrite();
  if (!written && !is_disk_full(written.error())) return written.error();
  return file;
}

Result<void> ToldLogFile::append(const gossip::LogTold& change) {
  state_.apply(change);
  const Bytes bytes = encode_told(change);
  // A change that follows a torn one would not be read.
  if (!file_.is_intact() || file_.size() + bytes.size() > rewrite_at_) return rewrite();
  return file_.append(bytes);
}

Result<void> ToldLogFile::rewrite() {
  std::string content(as_text(header_));
  if (state_.log()) content += as_text(encode_told(state_.whole()));
  rewrite_at_ = std::max(rewrite_bytes_min, growth_before_rewrite * content.size());
  return file_.replace(content);
}

}  // namespace waggle::node
