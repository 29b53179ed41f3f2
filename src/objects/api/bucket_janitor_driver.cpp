// A removal that fails is found again by a later pass. The pause between passes grows with the
// number of uploads, so that they take a constant share of the time.
#include "objects/api/bucket_janitor_driver.hpp"

#include "base/io/async_driver.hpp"
#include "objects/api/object_reads_driver.hpp"
#include "objects/s3/multipart.hpp"

#include <chrono>
#include <optional>
#include <utility>
#include <vector>

namespace waggle::mirror::s3 {
namespace {

constexpr Duration janitor_interval = std::chrono::seconds(5);
constexpr Duration janitor_interval_per_upload = std::chrono::microseconds(200);

void ignore_outcome(const std::optional<content::ObjectWriteFailure>& /*failure*/) {}

}  // namespace

BucketJanitor::BucketJanitor(const boost::asio::any_io_executor& executor,
                             content::ObjectTable& table, Duration upload_expiry, Log log)
    : table_(table),
      expiry_ms_(static_cast<std::uint64_t>(upload_expiry / std::chrono::milliseconds(1))),
      log_(std::move(log)),
      timer_(executor) {
  pass_after(janitor_interval);
}

void BucketJanitor::pass_after(Duration delay) {
  timer_.expires_after(delay);
  on_timer(timer_, [this](boost::system::error_code cancelled) {
    if (cancelled) return;
    work_ = 0;
    if (table_.is_synced()) pass();
    pass_after(janitor_interval + janitor_interval_per_upload * static_cast<std::int64_t>(work_));
  });
}

void BucketJanitor::pass() {
  now_ms_ = table_.now_ms();
  found_before_ = std::exchange(found_, {});
  std::set<std::string> with_objects;
  std::set<std::string> with_uploads;
  for (const std::string& space : table_.spaces()) {
    if (!content::ObjectTable::is_internal(space)) with_objects.insert(space);
    for (const std::string& prefix : {upload_space(""), part_space("")}) {
      if (space.starts_with(prefix)) with_uploads.insert(space.substr(prefix.size()));
    }
  }
  for (const std::string& bucket : with_objects) {
    if (!table_.find(bucket_space, bucket) && confirm(bucket)) restore_bucket(bucket);
  }
  for (const std::string& bucket : with_uploads) {
    const bool is_deleted =
        table_.is_deleted(bucket_space, bucket) && !with_objects.contains(bucket);
    remove_orphaned_parts(bucket, expire_uploads(bucket, is_deleted));
  }
}

void BucketJanitor::restore_bucket(const std::string& bucket) {
  log_("the bucket " + bucket + " was deleted while an object was written to it; restoring it");
  table_.put(std::string(bucket_space), bucket, {}, bucket, ignore_outcome);
}

std::set<std::string, std::less<>> BucketJanitor::expire_uploads(const std::string& bucket,
                                                                 bool is_deleted) {
  std::set<std::string, std::less<>> ids;
  std::vector<std::string> uploads;
  std::vector<std::string> parts;
  table_.scan(upload_space(bucket), "", [&](std::string_view key, const auto& upload) {
    const std::string id(upload_id_of(key));
    ids.insert(id);
    ++work_;
    const bool is_abandoned = is_deleted || (upload->modified_ms + expiry_ms_ < now_ms_ &&
                                             has_only_old_parts(bucket, id));
    if (is_abandoned && confirm(id)) {
      uploads.emplace_back(key);
      add_keys_below(table_, part_space(bucket), part_prefix(id), parts);
    }
    return true;
  });
  if (uploads.empty()) return ids;
  log_("aborting " + std::to_string(uploads.size()) + " uploads to the bucket " + bucket +
       (is_deleted ? ", which is deleted" : " that were idle for objects.upload_expiry"));
  table_.remove(upload_space(bucket), std::move(uploads), ignore_outcome);
  table_.remove(part_space(bucket), std::move(parts), ignore_outcome);
  return ids;
}

// An upload that is merely unknown may be on its way to this node.
void BucketJanitor::remove_orphaned_parts(const std::string& bucket,
                                          const std::set<std::string, std::less<>>& uploads) {
  const std::string space = part_space(bucket);
  std::set<std::string, std::less<>> orphans;
  for (std::string next;;) {
    std::optional<std::string> id;
    table_.scan(space, next, [&id](std::string_view key, const auto& /*part*/) {
      id = key.substr(0, key.find('/'));
      return false;
    });
    if (!id) break;
    if (!uploads.contains(*id) && confirm(part_prefix(*id))) orphans.insert(*id);
    next = part_prefix(*id) + '\xff';
  }
  if (orphans.empty()) return;
  std::vector<std::string> parts;
  table_.scan_deleted(upload_space(bucket), [&](std::string_view key) {
    const auto orphan = orphans.find(upload_id_of(key));
    if (orphan == orphans.end()) return;
    add_keys_below(table_, space, part_prefix(*orphan), parts);
    orphans.erase(orphan);
  });
  for (const std::string& id : orphans) {
    if (has_only_old_parts(bucket, id)) add_keys_below(table_, space, part_prefix(id), parts);
  }
  table_.remove(space, std::move(parts), ignore_outcome);
}

bool BucketJanitor::has_only_old_parts(const std::string& bucket, std::string_view id) const {
  const std::string prefix = part_prefix(id);
  bool is_old = true;
  table_.scan(part_space(bucket), prefix, [&](std::string_view key, const auto& part) {
    if (!key.starts_with(prefix)) return false;
    is_old = part->modified_ms + expiry_ms_ < now_ms_;
    return is_old;
  });
  return is_old;
}

bool BucketJanitor::confirm(const std::string& name) {
  found_.insert(name);
  return found_before_.contains(name) && table_.is_responsible(name);
}

}  // namespace waggle::mirror::s3
