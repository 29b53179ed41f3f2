// Cleans up what clients, crashes and partitions leave in local buckets: it aborts abandoned
// uploads, deletes the parts of ended ones, and brings back a deleted bucket that has objects.
#pragma once

#include "base/time.hpp"
#include "content/object_table.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>

namespace waggle::mirror::s3 {

/// It acts on what two passes in a row have found, which leaves time for requests under way. All
/// calls on the executor's thread.
class BucketJanitor {
 public:
  using Log = std::function<void(const std::string&)>;

  /// @param table  must outlive the object
  /// @param upload_expiry  an upload without a new part for this long is abandoned
  BucketJanitor(const boost::asio::any_io_executor& executor, content::ObjectTable& table,
                Duration upload_expiry, Log log);

 private:
  void pass_after(Duration delay);
  void pass();
  void restore_bucket(const std::string& bucket);
  /// Returns the ids of the bucket's uploads.
  std::set<std::string, std::less<>> expire_uploads(const std::string& bucket, bool is_deleted);
  void remove_orphaned_parts(const std::string& bucket,
                             const std::set<std::string, std::less<>>& uploads);
  /// True if the upload has no part that is younger than the expiry.
  [[nodiscard]] bool has_only_old_parts(const std::string& bucket, std::string_view id) const;
  /// Notes a finding. True if the last pass made it too, and this node is the one to act.
  bool confirm(const std::string& name);

  content::ObjectTable& table_;
  std::uint64_t expiry_ms_;
  Log log_;
  boost::asio::steady_timer timer_;
  std::uint64_t now_ms_ = 0;
  std::size_t work_ = 0;  ///< uploads seen in this pass
  std::set<std::string> found_;
  std::set<std::string> found_before_;
};

}  // namespace waggle::mirror::s3
