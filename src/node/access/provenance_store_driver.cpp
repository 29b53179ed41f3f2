// A record that a crash loses costs one more download.
#include "node/access/provenance_store_driver.hpp"

#include "node/access/provenance_format.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/system/log_driver.hpp"

#include <utility>

namespace waggle::node {
namespace {

constexpr Duration lent_time_min = std::chrono::milliseconds(500);

/// Nodes of gossip protocol 3 serve a blob with this mark only on the Hub port. They read the
/// protocol from the value's size; this node only asks whether the name exists.
struct HubMark {
  static std::string name(const Digest& digest) { return "restricted:" + digest.to_string(); }
  static content::NamedBlob value() { return {{}, to_value(content::Protocol::huggingface), ""}; }
};

}  // namespace

ProvenanceStore::ProvenanceStore(StateWriter& writer, CoreLoop& core,
                                 content::SharedLookups& lookups, Settings settings)
    : core_(core),
      lookups_(lookups),
      settings_(std::move(settings)),
      marked_({content::Place::of(content::Protocol::huggingface, settings_.hub_server, ""),
               content::Credential::caller, Audience::protocol}),
      journal_(writer, settings_.path,
               {std::string(provenance_journal_header), limits::provenance_journal_bytes_max,
                "loses the record of where new blobs came from"},
               [this] { return table_.snapshot(); }) {
  const auto found = [this](const Digest& digest, const Supplier& supplier) {
    table_.add(TimePoint{}, digest, own_view(digest, supplier));
  };
  const auto loaded =
      journal_.load([&](ByteView file) { return decode_provenance_journal(file, found) == 0; });
  if (loaded) return;
  const bool is_damaged = loaded.error() == boost::system::errc::bad_message;
  logger(LogModule::cache)
      .warn("{}: {}; under `access: challenge`, blobs whose record is lost are fetched once more",
            settings_.path, is_damaged ? "a part is damaged" : loaded.error().message());
  journal_.rewrite();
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

Supplier ProvenanceStore::own_view(const Digest& digest, const Supplier& supplier) const {
  if (!supplier.is_publication()) return supplier;
  const auto open = open_.find(supplier.place.name);
  return Supplier::of_publication(supplier.place,
                                  open != open_.end() && open->second.contains(digest));
}

void ProvenanceStore::add(const Digest& digest, const Supplier& given) {
  const Supplier supplier = own_view(digest, given);
  if (!table_.add(core_.now(), digest, supplier)) return;
  // Only here would the loss of a record open the blob.
  const bool must_sync =
      supplier.audience != Audience::everybody && !settings_.policy.challenges_any();
  journal_.append(encode_provenance_record(digest, supplier), must_sync);
}

void ProvenanceStore::add(const Digest& digest, content::Supply supply) {
  const bool is_personal = Supplier::of(supply, {}).audience == Audience::protocol;
  add(digest, Supplier::of(std::move(supply), settings_.policy));
  if (!is_personal || core_.distributor().gossip().cluster_version() >= provenance_version) return;
  lookups_.keep(HubMark::name(digest), HubMark::value(), content::SharedLookups::Reach::cluster);
}

void ProvenanceStore::add_told(const Digest& digest, const Supplier& supplier) {
  add(digest, supplier);
  if (supplier.is_publication() && supplier.audience == Audience::everybody &&
      table_.replace(digest, supplier))
    lent_.push_back({digest, supplier.place, core_.now()});
}

std::vector<Supplier> ProvenanceStore::suppliers_to_tell(const Digest& digest) const {
  std::vector<Supplier> suppliers = of(digest).suppliers();
  for (Supplier& supplier : suppliers) {
    supplier = own_view(digest, supplier);
    supplier.audience = supplier.audience_under(settings_.policy);
  }
  return suppliers;
}

void ProvenanceStore::open_publication(const std::string& name, std::set<Digest> blobs) {
  const content::Place place = content::Place::of_publication(name);
  std::set<Digest>& open = open_[place.name];
  for (const Digest& blob : open) {
    if (!blobs.contains(blob)) table_.replace(blob, Supplier::of_publication(place, false));
  }
  for (const Digest& blob : blobs) {
    if (!open.contains(blob)) table_.replace(blob, Supplier::of_publication(place, true));
  }
  open = std::move(blobs);
  if (open.empty()) open_.erase(place.name);
}

std::vector<std::string> ProvenanceStore::open_publications() const {
  std::vector<std::string> names;
  names.reserve(open_.size());
  for (const auto& [name, blobs] : open_) names.push_back(name);
  return names;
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
  for (; !lent_.empty() && core_.now() - lent_.front().since >= lent_time_min; lent_.pop_front()) {
    const Lent& lent = lent_.front();
    table_.replace(lent.digest, own_view(lent.digest, {lent.place}));
  }
  const Inventory& inventory = core_.inventory();
  const auto has_bytes = [&inventory](const Digest& digest) {
    return !inventory.catalog().copies_of(digest).empty() || inventory.size_here(digest);
  };
  if (table_.sweep(core_.now(), has_bytes)) {
    journal_.rewrite();
  } else {
    journal_.check();
  }
}

}  // namespace waggle::node
