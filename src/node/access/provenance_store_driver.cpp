// Workers write the journal. A record that a crash loses costs one more download.
#include "node/access/provenance_store_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "node/access/provenance_format.hpp"
#include "node/core_loop_driver.hpp"
#include "node/system/append_file_driver.hpp"
#include "node/system/log_driver.hpp"

#include <atomic>
#include <utility>

#include <sys/stat.h>

namespace waggle::node {
namespace {

/// Nodes of gossip protocol 3 serve a blob with this mark only on the Hub port. They read the
/// protocol from the value's size; this node only asks whether the name exists.
struct HubMark {
  static std::string name(const Digest& digest) { return "restricted:" + digest.to_string(); }
  static content::NamedBlob value() { return {{}, to_value(content::Protocol::huggingface), ""}; }
};

}  // namespace

/// The public functions return at once; the file is touched on the strand only.
class ProvenanceStore::Journal : public std::enable_shared_from_this<Journal> {
 public:
  Journal(const boost::asio::any_io_executor& workers, std::string path, std::size_t size)
      : strand_(strand_of(workers)), file_(std::move(path), 0600, size) {}

  void append(Bytes record, bool must_sync) {
    ++queued_;
    post_task(strand_, [self = shared_from_this(), record = std::move(record), must_sync] {
      self->write(as_text(record), must_sync);
    });
  }
  void replace(std::string text) {
    is_incomplete_ = false;
    post_task(strand_, [self = shared_from_this(), text = std::move(text)] {
      if (self->report(self->file_.replace(text))) self->is_failing_ = false;
    });
  }
  /// Looks whether another program has deleted or cut the file.
  void check() {
    post_task(strand_, [self = shared_from_this()] {
      struct stat file {};
      if (::stat(self->file_.path().c_str(), &file) != 0) file.st_size = 0;
      if (std::cmp_not_equal(file.st_size, self->file_.size())) self->is_incomplete_ = true;
    });
  }
  [[nodiscard]] bool is_incomplete() const { return is_incomplete_; }

 private:
  void write(std::string_view record, bool must_sync) {
    const bool is_last = --queued_ == 0;
    must_sync_ = must_sync_ || must_sync;
    const std::string text =
        std::string(file_.size() == 0 ? provenance_journal_header : "").append(record);
    if (!report(file_.open())) return;  // each time, because the file may have been deleted
    report(file_.append(as_bytes(text)));
    if (is_last && std::exchange(must_sync_, false)) report(file_.sync());
  }
  /// Logs the first of a run of failures. Returns true for a success.
  bool report(const Result<void>& result) {
    if (result) return true;
    is_incomplete_ = true;
    if (std::exchange(is_failing_, true)) return false;
    logger(LogModule::cache)
        .warn(
            "cannot write {}: {}; until that works again, a restart loses the record of where "
            "new blobs came from. Check the disk",
            file_.path(), result.error().message());
    return false;
  }

  boost::asio::any_io_executor strand_;
  AppendFile file_;
  std::atomic<std::size_t> queued_ = 0;
  std::atomic<bool> is_incomplete_ = false;
  bool must_sync_ = false;
  bool is_failing_ = false;
};

ProvenanceStore::ProvenanceStore(const boost::asio::any_io_executor& workers, CoreLoop& core,
                                 content::SharedLookups& lookups, Settings settings)
    : core_(core),
      lookups_(lookups),
      settings_(std::move(settings)),
      marked_({content::Place::of(content::Protocol::huggingface, settings_.hub_server, ""),
               content::Credential::caller, Audience::protocol}) {
  const auto text = read_file(settings_.path, limits::provenance_journal_bytes_max);
  journal_ = std::make_shared<Journal>(workers, settings_.path, text ? text->size() : 0);
  if (!text && text.error().value() == ENOENT) return;
  const auto found = [this](const Digest& digest, const Supplier& supplier) {
    table_.add(TimePoint{}, digest, supplier);
  };
  if (text && decode_provenance_journal(as_bytes(*text), found) == 0) return;
  logger(LogModule::cache)
      .warn("{}: {}; under `access: challenge`, blobs whose record is lost are fetched once more",
            settings_.path, text ? "a part is damaged" : text.error().message());
  journal_->replace(table_.journal());
}

const Provenance& ProvenanceStore::of(const Digest& digest) const {
  static const Provenance unknown;
  static const Provenance image(Supplier{{content::Protocol::oci}});
  static const Provenance upload(Supplier{{content::Protocol::object}});
  if (const Provenance* recorded = table_.find(digest)) return *recorded;
  if (is_marked(digest)) return marked_;
  if (core_.inventory().is_piece(digest)) return upload;
  return core_.inventory().other_store().contains(digest) ? image : unknown;
}

void ProvenanceStore::add(const Digest& digest, const Supplier& supplier) {
  if (!table_.add(core_.now(), digest, supplier)) return;
  // Only here would the loss of a record open the blob.
  const bool must_sync =
      supplier.audience != Audience::everybody && !settings_.policy.challenges_any();
  journal_->append(encode_provenance_record(digest, supplier), must_sync);
}

void ProvenanceStore::add(const Digest& digest, content::Supply supply) {
  const bool is_personal = Supplier::of(supply, {}).audience == Audience::protocol;
  add(digest, Supplier::of(std::move(supply), settings_.policy));
  if (!is_personal || core_.distributor().gossip().cluster_version() >= provenance_version) return;
  lookups_.keep(HubMark::name(digest), HubMark::value(), content::SharedLookups::Reach::cluster);
}

bool ProvenanceStore::is_marked(const Digest& digest) const {
  return lookups_.last(HubMark::name(digest)).has_value();
}

void ProvenanceStore::adopt_marks() {
  const Inventory& inventory = core_.inventory();
  for (const auto& [key, copy] : inventory.catalog().copies()) {
    if (table_.find(key.digest) == nullptr && !inventory.holds().is_replica(key.digest) &&
        is_marked(key.digest))
      add(key.digest, marked_.suppliers().front());
  }
}

void ProvenanceStore::upkeep() {
  const Inventory& inventory = core_.inventory();
  const auto has_bytes = [&inventory](const Digest& digest) {
    return !inventory.catalog().copies_of(digest).empty() ||
           inventory.other_store().contains(digest);
  };
  if (table_.sweep(core_.now(), has_bytes) || journal_->is_incomplete()) {
    journal_->replace(table_.journal());
  } else {
    journal_->check();
  }
}

}  // namespace waggle::node
