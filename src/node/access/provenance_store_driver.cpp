// A record that a crash loses costs one more download.
#include "node/access/provenance_store_driver.hpp"

#include "node/access/provenance_format.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/system/log_driver.hpp"

#include <utility>

namespace waggle::node {
namespace {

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
    table_.add(TimePoint{}, digest, supplier);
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

void ProvenanceStore::add(const Digest& digest, const Supplier& supplier) {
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

void ProvenanceStore::replace(const std::set<Digest>& blobs, content::Supply supply) {
  const Supplier supplier = Supplier::of(std::move(supply), settings_.policy);
  if (std::ranges::count_if(blobs,
                            [&](const Digest& blob) { return table_.replace(blob, supplier); }) > 0)
    journal_.rewrite();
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
    return !inventory.catalog().copies_of(digest).empty() || inventory.size_here(digest);
  };
  if (table_.sweep(core_.now(), has_bytes)) {
    journal_.rewrite();
  } else {
    journal_.check();
  }
}

}  // namespace waggle::node
