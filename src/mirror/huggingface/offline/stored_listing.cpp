// The answers have the fields that the Hub's have, without counters and scan results.
#include "mirror/huggingface/offline/stored_listing.hpp"

#include "base/files/json_text.hpp"
#include "base/limits.hpp"
#include "base/msg.hpp"
#include "base/text.hpp"
#include "mirror/huggingface/hub_document.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <utility>
#include <vector>

namespace waggle::mirror {
namespace {

using ListingJson = nlohmann::ordered_json;
using ListingAnswer = std::optional<StoredListing::Answer>;

constexpr std::uint64_t stored_listing_version = 1;

std::uint64_t listed_number(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_number_unsigned() ? found->get<std::uint64_t>() : 0;
}

/// The values of a field of a query or a form.
std::vector<std::string> form_values(std::string_view form, std::string_view name) {
  std::vector<std::string> values;
  for (std::string_view field : split_at(form, '&')) {
    const std::string key = percent_decoded(take_until(field, '='));
    if (key != name && key != std::string(name) + "[]") continue;
    std::string value(field);
    std::ranges::replace(value, '+', ' ');
    values.push_back(percent_decoded(value));
  }
  return values;
}

bool has_form_flag(std::string_view form, std::string_view name) {
  return std::ranges::any_of(form_values(form, name), [](const std::string& value) {
    return iequals(value, "true") || value == "1";
  });
}

StoredListing::Answer listing_answer(const StoredListing& listing, const ListingJson& json) {
  StoredListing::Answer answer{{}, dump_json(json)};
  answer.record.commit = listing.commit;
  return answer;
}

StoredListing::Answer missing_entry(const StoredListing& listing) {
  StoredListing::Answer answer;
  answer.record.status = 404;
  answer.record.commit = listing.commit;
  answer.record.error_code = "EntryNotFound";
  return answer;
}

/// The listing knows no history, so its own commit stands for each entry's last one.
ListingJson last_commit_of(const StoredListing& listing) {
  const std::string date = text_in(parse_json(listing.info), "lastModified");
  return {{"id", listing.commit},
          {"title", ""},
          {"date", date.empty() ? "1970-01-01T00:00:00.000Z" : date}};
}

ListingJson tree_entry(const std::string& path, const StoredListing::Entry& entry,
                       const ListingJson& last_commit) {
  ListingJson json = {{"type", entry.is_directory ? "directory" : "file"},
                      {"oid", entry.oid},
                      {"size", entry.size}};
  if (!entry.lfs_oid.empty())
    json["lfs"] = {
        {"oid", entry.lfs_oid}, {"size", entry.size}, {"pointerSize", entry.pointer_size}};
  if (!entry.xet_id.empty())
    json[entry.lfs_oid.empty() ? "xetHash" : hidden_xet_key] = entry.xet_id;
  json["path"] = path;
  if (!last_commit.is_null()) json["lastCommit"] = last_commit;
  return json;
}

ListingAnswer file_answer(const StoredListing& listing, const HubRoute& route) {
  const auto found = listing.entries.find(percent_decoded(route.path));
  if (found == listing.entries.end() || found->second.is_directory) return missing_entry(listing);
  const StoredListing::Entry& entry = found->second;
  // A gated repository lists its files to callers who may not read them.
  if (!listing.is_public && !entry.stored) return std::nullopt;
  StoredListing::Answer answer;
  answer.record.commit = listing.commit;
  answer.record.size = entry.size;
  answer.record.set_entity_tag(entry.lfs_oid.empty() ? entry.oid : entry.lfs_oid);
  if (entry.lfs_oid.empty() && listing.commit.size() == 64 && answer.record.digest) {
    answer.record.git_id = entry.oid;
    answer.record.digest.reset();
  }
  if (answer.record.git_id.empty()) answer.record.xet_id = entry.xet_id;
  if (entry.lfs_oid.empty() && answer.record.is_cacheable()) {
    answer.git_digest = entry.stored;
  } else if (entry.stored) {
    answer.record.digest = entry.stored;
  }
  return answer.record.entity_tag().empty() ? std::nullopt : ListingAnswer(answer);
}

ListingAnswer info_answer(const StoredListing& listing, const HubRoute& route) {
  ListingJson info = parse_ordered_json(listing.info);
  if (!info.is_object()) return std::nullopt;
  if (!has_form_flag(route.query, "blobs")) return listing_answer(listing, info);
  ListingJson siblings = ListingJson::array();
  for (const auto& [path, entry] : listing.entries) {
    if (entry.is_directory) continue;
    siblings.push_back({{"rfilename", path}, {"blobId", entry.oid}, {"size", entry.size}});
    if (entry.lfs_oid.empty()) continue;
    siblings.back()["lfs"] = {
        {"sha256", entry.lfs_oid}, {"size", entry.size}, {"pointerSize", entry.pointer_size}};
  }
  info["siblings"] = std::move(siblings);
  return listing_answer(listing, info);
}

/// All entries are on one page.
ListingAnswer tree_answer(const StoredListing& listing, const HubRoute& route) {
  if (!form_values(route.query, "cursor").empty()) return std::nullopt;
  const std::string folder = percent_decoded(route.path);
  const auto found = listing.entries.find(folder);
  if (!folder.empty() && (found == listing.entries.end() || !found->second.is_directory))
    return missing_entry(listing);
  const std::string prefix = folder.empty() ? "" : folder + "/";
  const bool is_recursive = has_form_flag(route.query, "recursive");
  const ListingJson last_commit =
      has_form_flag(route.query, "expand") ? last_commit_of(listing) : ListingJson();
  ListingJson entries = ListingJson::array();
  for (auto entry = listing.entries.lower_bound(prefix);
       entry != listing.entries.end() && entry->first.starts_with(prefix); ++entry) {
    if (is_recursive || entry->first.find('/', prefix.size()) == std::string::npos)
      entries.push_back(tree_entry(entry->first, entry->second, last_commit));
  }
  return listing_answer(listing, entries);
}

/// Python's clients send a form, and JavaScript's send JSON.
ListingAnswer paths_answer(const StoredListing& listing, std::string_view body) {
  std::vector<std::string> paths = form_values(body, "paths");
  bool is_expanded = has_form_flag(body, "expand");
  if (const ListingJson json = parse_ordered_json(body); json.is_object()) {
    paths.clear();
    // A single value iterates as a list of one.
    for (const ListingJson& path : json.value("paths", ListingJson::array())) {
      if (path.is_string()) paths.push_back(path.get<std::string>());
    }
    is_expanded = json.value("expand", ListingJson()) == true;
  }
  const ListingJson last_commit = is_expanded ? last_commit_of(listing) : ListingJson();
  ListingJson entries = ListingJson::array();
  for (const std::string& path : paths) {
    if (const auto found = listing.entries.find(path); found != listing.entries.end())
      entries.push_back(tree_entry(path, found->second, last_commit));
  }
  return listing_answer(listing, entries);
}

/// @pre the listing is that of the branch main
ListingAnswer refs_answer(const StoredListing& listing, const HubRoute& route) {
  ListingJson refs = parse_ordered_json(listing.refs);
  if (!refs.is_object()) refs = ListingJson::object();
  ListingJson branches = ListingJson::array();
  branches.push_back(
      {{"name", "main"}, {"ref", "refs/heads/main"}, {"targetCommit", listing.commit}});
  for (const ListingJson& branch : refs.value("branches", ListingJson::array())) {
    if (text_in(branch, "name") != "main") branches.push_back(branch);
  }
  refs["branches"] = std::move(branches);
  for (const char* group : {"tags", "converts"}) refs.emplace(group, ListingJson::array());
  if (has_form_flag(route.query, "include_prs")) refs.emplace("pullRequests", ListingJson::array());
  return listing_answer(listing, refs);
}

/// Earlier releases accept no further field, but ignore an unknown key of the refs.
std::string refs_with_xet_ids(const StoredListing& listing) {
  std::string ids;
  for (const auto& [path, entry] : listing.entries) ids += entry.xet_id + ",";
  if (ids.size() == listing.entries.size()) return listing.refs;
  ListingJson refs = parse_ordered_json(listing.refs);
  if (!refs.is_object()) refs = ListingJson::object();
  refs[hidden_xet_key] = ids;
  return dump_json(refs);
}

void take_xet_ids(StoredListing& listing) {
  ListingJson refs = parse_ordered_json(listing.refs);
  const std::string ids = text_in(refs, hidden_xet_key);
  if (ids.empty()) return;
  std::string_view rest = ids;
  for (auto& [path, entry] : listing.entries) {
    if (const auto id = take_until(rest, ','); is_lower_hex(id, 64)) entry.xet_id = id;
  }
  refs.erase(hidden_xet_key);
  listing.refs = refs.empty() ? "" : dump_json(refs);
}

std::string encode_listing(const StoredListing& listing, const std::string& refs) {
  MsgWriter out;
  out.array(6).uint(stored_listing_version).str(listing.commit).boolean(listing.is_public);
  out.str(listing.info).str(refs).array(listing.entries.size());
  for (const auto& [path, entry] : listing.entries) {
    out.array(7).str(path).boolean(entry.is_directory).uint(entry.size).str(entry.oid);
    out.str(entry.lfs_oid).uint(entry.pointer_size);
    out.bin(entry.stored ? entry.stored->to_wire() : Bytes());
  }
  return std::string(as_text(out.bytes()));
}

}  // namespace

void StoredListing::add_page(std::string_view tree_json) {
  const nlohmann::json page = parse_json(tree_json);
  if (!page.is_array()) return;
  for (const nlohmann::json& listed : page) {
    Entry& entry = entries[text_in(listed, "path")];
    entry.is_directory = text_in(listed, "type") == "directory";
    entry.size = listed_number(listed, "size");
    entry.oid = text_in(listed, "oid");
    const auto lfs = listed.find("lfs");
    const std::string xet_id =
        text_in(listed, listed.contains("xetHash") ? "xetHash" : hidden_xet_key);
    if (is_lower_hex(xet_id, 64)) entry.xet_id = xet_id;
    if (lfs == listed.end() || !lfs->is_object()) {
      if (!xet_id.empty()) entry.oid.clear();
      continue;
    }
    entry.lfs_oid = lfs->contains("oid") ? text_in(*lfs, "oid") : "*";
    entry.pointer_size = listed_number(*lfs, "pointerSize");
    if (lfs->contains("size")) entry.size = listed_number(*lfs, "size");
  }
}

std::string StoredListing::encode() const {
  std::string blob = encode_listing(*this, refs_with_xet_ids(*this));
  return blob.size() <= bytes_max ? blob : encode_listing(*this, refs);
}

std::optional<StoredListing> StoredListing::decode(std::string_view blob) {
  MsgLimits bounds;
  bounds.elements = bounds.str_bytes = blob.size();
  MsgReader in = MsgReader::parse(as_bytes(blob), bounds);
  if (in.uint() != stored_listing_version) return std::nullopt;
  StoredListing listing;
  listing.commit = in.str();
  listing.is_public = in.boolean();
  listing.info = in.str();
  listing.refs = in.str();
  MsgReader list = in.array();
  while (list.ok() && list.remaining() > 0) {
    MsgReader fields = list.array();
    Entry& entry = listing.entries[std::string(fields.str())];
    entry.is_directory = fields.boolean();
    entry.size = fields.uint(limits::blob_bytes_max);
    entry.oid = fields.str();
    entry.lfs_oid = fields.str();
    entry.pointer_size = fields.uint();
    if (const auto digest = Digest::from_wire(fields.bin())) entry.stored = *digest;
    if (!fields.done()) return std::nullopt;
  }
  if (!list.done() || !in.done() || !is_commit(listing.commit)) return std::nullopt;
  take_xet_ids(listing);
  return listing;
}

std::optional<StoredListing::Answer> StoredListing::answer(const HubRoute& route,
                                                           std::string_view body) const {
  if (route.kind == HubRoute::Kind::file) return file_answer(*this, route);
  if (route.kind == HubRoute::Kind::info) return info_answer(*this, route);
  if (route.kind == HubRoute::Kind::tree) return tree_answer(*this, route);
  if (route.call == "paths-info") return paths_answer(*this, body);
  if (route.call == "refs") return refs_answer(*this, route);
  if (route.call == "raw") {
    ListingAnswer file = file_answer(*this, route);
    return file && file->record.status == 200 ? listing_answer(*this, {}) : std::move(file);
  }
  const auto is_stored_lfs = [](const auto& entry) {
    return entry.second.stored && !entry.second.lfs_oid.empty();
  };
  if (route.call == "auth-check" && (is_public || std::ranges::any_of(entries, is_stored_lfs)))
    return listing_answer(*this, ListingJson::object());
  return std::nullopt;
}

}  // namespace waggle::mirror
