// A URL, and a key that may be read but not listed, are opened at once, because the job needs their
// size.
#include "control/sources/objects/object_listing_driver.hpp"

#include "base/crypto/sha256.hpp"
#include "node/core/core_loop_driver.hpp"
#include "objects/s3/conditions.hpp"
#include "trees/file_hasher_driver.hpp"
#include "trees/file_names.hpp"

namespace waggle::node {

namespace {

constexpr const char* objects_refused_problem =
    "the caller's keys may not read these objects; it needs an AWS_ACCESS_KEY_ID and an "
    "AWS_SECRET_ACCESS_KEY of the store, or of objects.access_keys_file";

Trouble trouble_of(const mirror::s3::Error& error) {
  const bool may_pass = error.status >= 500 && error.code != "NotShareable";
  Trouble trouble(error.code + ": " + error.message, cause_of_status(error.status));
  if (may_pass) trouble.retry = error.is_passing ? Trouble::Retry::passing : Trouble::Retry::later;
  if (error.status == 403 || error.status == 404) trouble.retry = Trouble::Retry::once;
  return trouble;
}

}  // namespace

JobStep ObjectListing::list() {
  if (name().is_url()) {
    objects_.push_back({"", name().file_name(), 0, ""});
  } else {
    const std::function<JobStep()> attempt = [this] { return read_pages(); };
    JobOutcome outcome = co_await job_.blobs.persist(attempt);
    // The node's listing must tell a caller nothing about the bucket, not even sizes.
    if (outcome && request_.reader)
      co_return Trouble(std::string("nothing matches, or ") + objects_refused_problem,
                        FailureCause::denied);
    if (!outcome && !objects_.empty()) outcome = co_await check_reader(objects_.front().key);
    if (outcome) co_return outcome;
    const std::string warning = mirror::sibling_warning(name(), objects_);
    if (!warning.empty() && !request_.reader) job_.progress.warn(warning);
  }
  is_listed_ = !objects_.empty() && !objects_.front().etag.empty();
  if (is_listed_ || objects_.size() != 1) co_return std::nullopt;
  // The first segment saves a round trip, but must not evict anything before the job is admitted.
  const bool begins_read = !job_.options.order.only_resolves &&
                           job_.deps.core.inventory().spare_bytes() > 2 * mirror::segment_bytes;
  JobOutcome outcome =
      co_await ask(objects_.data(), mirror::s3::ReadPurpose::keep, begins_read, &sized_.emplace());
  if (outcome) sized_.reset();
  // The job's attempts ask again.
  if (outcome && !job_.options.order.only_resolves &&
      (outcome->retry == Trouble::Retry::later || outcome->retry == Trouble::Retry::passing))
    co_return std::nullopt;
  co_return about(name().is_url() ? "" : mirror::quote_name(objects_.front().key), outcome);
}

JobStep ObjectListing::read_pages() {
  const mirror::s3::ObjectName prefix{name().bucket, name().key};
  mirror::ObjectSelection selection(prefix.key, job_.options.filter);
  for (std::string token;;) {
    if (auto trouble = job_.blobs.stopped()) co_return trouble;
    const auto page = co_await reads_.list(prefix, token);
    if (const auto* error = std::get_if<mirror::s3::Error>(&page)) {
      // Credentials may allow reading without listing; the prefix is then tried as a key.
      if (error->status != 403 || name().is_directory()) co_return trouble_of(*error);
      static_cast<void>(selection.add(prefix.key, 0, ""));
      break;
    }
    const auto& listing = std::get<mirror::s3::Listing>(page);
    for (const mirror::s3::ListedObject& object : listing.objects) {
      const auto added = selection.add(object.key, object.size, object.etag);
      if (!added) co_return added.error().message;
      if (const SnapshotPtr& repaired = job_.options.repaired;
          repaired && std::cmp_greater(object.modified_seconds, repaired->created_ms / 1000))
        later_keys_.insert(object.key);
    }
    if (token.empty() && listing.objects.empty() && listing.next_token.empty() && !request_.reader)
      job_.progress.note_not_found();
    if (listing.next_token.empty()) break;
    if (listing.next_token == token) co_return "the store repeats one page of the listing";
    token = listing.next_token;
  }
  auto selected = selection.take(makes_files());
  if (!selected) co_return Trouble(selected.error().message, FailureCause::not_found);
  objects_ = std::move(*selected);
  co_return std::nullopt;
}

// A snapshot does not name its packed and empty objects, so only their times tell.
void ObjectListing::drop_later(const Snapshot& snapshot) {
  std::set<std::string_view> keys, paths;
  for (const SnapshotEntry& part : snapshot.parts) keys.insert(part.path);
  for (const SnapshotEntry& file : snapshot.files) paths.insert(file.path);
  std::erase_if(objects_,
                [&, has_packs = snapshot.has_packs()](const mirror::SelectedObject& object) {
                  if (keys.contains(object.key) || paths.contains(object.path)) return false;
                  return later_keys_.contains(object.key) || (object.size > 0 && !has_packs);
                });
}

void ObjectListing::take(const PinnedObjects& pinned) {
  pinned_ = &pinned;
  objects_.clear();
  sized_.reset();
  const std::size_t folder_size = name().key.rfind('/') + 1;
  for (const auto& [key, object] : pinned.all()) {
    const std::string path =
        key.size() > folder_size ? key.substr(folder_size) : name().file_name();
    objects_.push_back({key, path, object.size, std::string(mirror::unquote_etag(object.etag))});
  }
  if (makes_files()) std::erase_if(objects_, mirror::is_folder);
}

JobStep ObjectListing::open(std::size_t index, mirror::s3::ReadPurpose purpose,
                            mirror::s3::OpenObject* opened) {
  mirror::SelectedObject* const object = &objects_[index];
  if (pinned_ != nullptr) {
    if (auto trouble = co_await check_reader(object->key)) co_return trouble;
    co_return open_pinned(object->key, *opened);
  }
  if (sized_) {
    *opened = *std::exchange(sized_, std::nullopt);
    co_return std::nullopt;
  }
  JobOutcome outcome;
  if (index > 0) outcome = co_await check_reader(object->key);
  if (!outcome) outcome = co_await ask(object, purpose, true, opened);
  co_return outcome;
}

JobStep ObjectListing::ask(mirror::SelectedObject* object, mirror::s3::ReadPurpose purpose,
                           bool begins_read, mirror::s3::OpenObject* opened) {
  const mirror::s3::ObjectName key{name().bucket, object->key};
  const auto first_byte = begins_read ? std::optional(mirror::RangeSpec()) : std::nullopt;
  auto opening = name().is_url() ? reads_.open_url(name().url, first_byte)
                                 : reads_.open(key, first_byte, purpose, object->etag);
  auto answer = co_await std::move(opening);
  if (const auto* error = std::get_if<mirror::s3::Error>(&answer)) {
    if (error->status == 404 && name().is_url()) job_.progress.note_not_found();
    co_return trouble_of(*error);
  }
  *opened = std::get<mirror::s3::OpenObject>(std::move(answer));
  if (is_fixed() && !object->etag.empty() && mirror::unquote_etag(opened->etag) != object->etag) {
    if (auto trouble = co_await check_unchanged(object->key, object->etag)) co_return trouble;
  }
  object->size = opened->size;
  object->etag = mirror::unquote_etag(opened->etag);
  co_return std::nullopt;
}

JobStep ObjectListing::check_reader(std::string key) {
  if (!request_.reader) co_return std::nullopt;
  const mirror::s3::ObjectName object{name().bucket, std::move(key)};
  const auto error = co_await reads_.check_reader(object, *request_.reader);
  // Fails the job here, because the trouble of a file would tell the caller its key.
  if (error == mirror::MirrorError::no_credential)
    job_.core.fail({objects_refused_problem, FailureCause::denied});
  if (error) job_.core.fail("cannot check the caller's keys at the store: " + error.message());
  co_return job_.blobs.stopped();
}

JobStep ObjectListing::check_unchanged(std::string key, std::string listed_etag) {
  const mirror::s3::ObjectName prefix{name().bucket, std::move(key)};
  const auto page = co_await reads_.list(prefix, std::string());
  if (const auto* error = std::get_if<mirror::s3::Error>(&page)) co_return trouble_of(*error);
  for (const mirror::s3::ListedObject& object : std::get<mirror::s3::Listing>(page).objects) {
    if (object.key == prefix.key && object.etag == listed_etag) co_return std::nullopt;
  }
  co_return Trouble(
      "it has changed since it was listed, so the files would be of two versions; run the command "
      "again when the writer has finished",
      FailureCause::changed);
}

JobOutcome ObjectListing::open_pinned(const std::string& key, mirror::s3::OpenObject& opened) {
  const PinnedObjects::Object& pinned = pinned_->all().at(key);
  const auto source = opened.version.source = source_of(key);
  opened.etag = pinned.etag;
  opened.read = [this, source, pieces = pinned.pieces](const mirror::ByteRange&, auto on_piece) {
    return reads_.read_pieces(*source, pieces, std::move(on_piece));
  };
  for (const content::Piece& piece : pinned.pieces) {
    if (!job_.deps.store.is_available(piece.digest))
      return Trouble("no node has all of the pinned version", FailureCause::changed);
  }
  return std::nullopt;
}

std::string ObjectListing::version() const {
  Sha256 versions;
  for (const mirror::SelectedObject& object : objects_)
    versions.update(as_bytes(object.key + "\n" + mirror::s3::quote_etag(object.etag) + "\n"));
  return versions.finish().hex().substr(0, 40);
}

// An ETag tells versions apart only within one store, and a bucket's endpoint may change.
mirror::TreeFile ObjectListing::file_of(const mirror::SelectedObject& object) const {
  mirror::ObjectReference reference = name();
  reference.key = object.key;
  const std::string source =
      reference.to_string() + reads_.identity_of({reference.bucket, object.key});
  return {object.path, object.size,
          mirror::version_as_hash(source, mirror::s3::quote_etag(object.etag))};
}

std::vector<content::Piece> ObjectListing::known_pieces(
    const mirror::SelectedObject& object) const {
  if (pinned_ != nullptr) return pinned_->all().at(object.key).pieces;
  return reads_.known_pieces({name().bucket, object.key}, name().url,
                             {object.size, mirror::s3::quote_etag(object.etag), 0, {}},
                             job_.deps.lookups);
}

}  // namespace waggle::node
